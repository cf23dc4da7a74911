"""The part of `learner` that runs after its result is saved, also if it finds that result in ``--out`` at its start.

The learner opens no new round then. It listens for a while, so that peers which have missed the end learn of it.
"""

import base64
import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Protocol

import msgspec

from p2p_labeldp.cli.options import exit_status as statuses
from p2p_labeldp.cli.options.round_source import CommandSource, Plan
from p2p_labeldp.config import Config, canonical_json
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.errors import ConfigurationError, LabelDPError, ProtocolError
from p2p_labeldp.experiment import preparation
from p2p_labeldp.experiment.real_round import learner_start, public_round, tolerated_colluders
from p2p_labeldp.experiment.real_round.signed_columns import SignedRound
from p2p_labeldp.network.collector_host import Farewell, LearnerSetup
from p2p_labeldp.network.store import Store
from p2p_labeldp.network.stored_question import RoundQuestion
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.learner.round_over import RoundOver
from p2p_labeldp.results import run_files, saved_model
from p2p_labeldp.results.statement import evidence_checks
from p2p_labeldp.results.turnout import UNKNOWN, Turnout
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.stop_signals import Stopping
from p2p_labeldp.user_io.wording import clock_time

LISTENING_SECONDS = waiting.SLOW_SECONDS
"""How long a restarted learner listens. A waiting peer asks more often, and a platform may be waiting for the status.
With relaying it listens for ``mail`` seconds if that is longer, because outbound-only peers may poll less often."""


class _Evidence(msgspec.Struct):
    """The signed manifest in a saved run, as text."""

    manifest: str


class _Result(msgspec.Struct):
    """What a result says about the members that are missing."""

    complete: bool = True
    turnout: Turnout | None = None


class FinishedKind(Protocol):
    """What this module needs from a kind of round. ``signed`` is the manifest of the saved result."""

    def decode_manifest(self, text: str) -> bytes:
        """Returns the signed manifest from its text in a saved run, or raises ``ValueError``."""

    def asked_for(
        self, source: CommandSource, plan: Any, signed: bytes, keys: Keys
    ) -> tuple[Config, TableReading, list[str]]:
        """Returns the configuration that the command would save, its column encoders, and conflicts with ``signed``."""

    def end_if_saved(
        self, out: str, *, learner: bytes, store: Store, say: Callable[[str], None], first: Callable[[], None]
    ) -> None:
        """Calls ``first`` and exits with the status of the result in ``out``, if that is this learner's last one."""

    def round_over(self, out: Path, signed: bytes, keys: Keys) -> tuple[RoundOver, float, float]:
        """Returns the state machine, the Unix time at which the round opened, and its ``mail`` timeout."""


def end_if_over(
    out: str,
    kind: FinishedKind,
    source: CommandSource,
    chosen: Plan,
    setup: LearnerSetup,
    stopping: Stopping,
) -> None:
    """Ends the command if ``out`` holds the result of this learner's round, after it has told returning peers.

    The status is that of the result.

    Raises:
        ConfigurationError: The result has other settings, so it is not what this command asks for.
    """
    finished = round_in(out, setup.keys, kind)
    if finished is None or setup.store is None:
        return
    manifest = finished.envelope
    with learner_start.with_signed_columns(source, chosen, finished) as planned:
        if setup.proposal and setup.proposal.envelope != manifest:
            return
        try:
            saved = json.loads(Path(out, "config.json").read_bytes())
            asked, reading, differing = kind.asked_for(source, planned, manifest, setup.keys)
        except OSError, ValueError, ProtocolError:  # it is not this learner's result, so ``--out`` will be refused
            return
    question = RoundQuestion.of(reading)  # its name is a key of the configuration
    answered = msgspec.structs.replace(
        question, label=_label_in(out) or question.label, columns=finished.columns or question.columns
    )
    differing += [change.setting for change in question.changes_since(answered)]
    if Path(out, "result.json").exists() and (differing := _differing_keys(saved, asked) or differing):
        raise ConfigurationError(
            f"{out!r} holds the result of a round that differs in {', '.join(differing)}; a new round needs another"
            " directory",
            field="--out",
        )
    store, say = setup.store, source.say
    setup = replace(setup, question=question)
    tell = partial(_tell_returning_peers, Path(out), manifest, kind, setup, stopping, say=say)
    kind.end_if_saved(out, learner=setup.keys.peer_id, store=store, say=say, first=tell)


def _differing_keys(saved: dict[str, dict[str, object]], asked: Config) -> list[str]:
    before, now = (
        {f"{section}.{key}": value for section, values in tree.items() for key, value in values.items()}
        for tree in (saved, json.loads(canonical_json(asked)))
    )
    return sorted(key for key in before | now if before.get(key) != now.get(key))


def round_in(out: str, keys: Keys, kind: FinishedKind) -> SignedRound | None:
    """Returns the round whose result is in ``out``, with the columns of its model; None if there is no result."""
    envelope = _manifest_in(out, kind)
    if envelope is None:
        return None
    with suppress(OSError, ValueError, LabelDPError):
        return SignedRound(envelope, keys, saved_model.load(out).reading.columns)
    return SignedRound(envelope, keys, None)


def _label_in(out: str) -> str | None:
    """Returns the name of the label of the result in ``out``, or None. A round without reports saves no columns."""
    for file, key in ((run_files.COLUMNS, "label"), ("result.json", "question")):
        with suppress(OSError, ValueError):
            if label := msgspec.json.decode(Path(out, file).read_bytes(), type=dict[str, object]).get(key):
                return str(label)
    return None


def _manifest_in(out: str, kind: FinishedKind) -> bytes | None:
    """Returns the signed manifest of the result in ``out``, or None."""
    try:
        text = msgspec.json.decode((Path(out) / evidence_checks.NAME).read_bytes(), type=_Evidence).manifest
        return kind.decode_manifest(text)
    except OSError, ValueError:
        return None


def _tell_returning_peers(
    out: Path,
    manifest: bytes,
    kind: FinishedKind,
    setup: LearnerSetup,
    stopping: Stopping,
    *,
    say: Callable[[str], None],
) -> None:
    machine, opened_at, mail = kind.round_over(out, manifest, setup.keys)
    answer(Farewell(machine, setup, opened_at, max(LISTENING_SECONDS, mail)), stopping, say)


def answer(farewell: Farewell, stopping: Stopping, say: Callable[[str], None]) -> None:
    """Answers peers until all missing ones have asked, until none can still be waiting, or until a signal."""
    if farewell.seconds <= 0:
        return
    if farewell.machine.missing is None or farewell.machine.missing:
        say(
            "some peers may have missed the end; the learner tells those that return, at most until"
            f" {clock_time(farewell.seconds)}. Stopping it sooner does not change the result"
        )
    event_loop.run(stopping.around(farewell.answer))


class FinishedLabels(FinishedKind):
    """The saved result of a round of labels."""

    def decode_manifest(self, text: str) -> bytes:
        return base64.b64decode(text, validate=True)

    def asked_for(
        self, source: CommandSource, plan: Config | public_round.PublicRound, signed: bytes, keys: Keys
    ) -> tuple[Config, TableReading, list[str]]:
        manifest = manifests.open_manifest(signed, keys=keys, learner=keys.peer_id).manifest
        plan = learner_start.with_signed_clusters(source, plan, manifest)
        prepared = public_round.prepare_deployed(plan, signed=learner_start.clustering_of(manifest))
        prepared = tolerated_colluders.adopt_signed_threshold(prepared, manifest)
        parameters = prepared.deployed_parameters
        differing = [name for name in ("classes", "clustering") if getattr(manifest, name) != getattr(parameters, name)]
        return preparation.with_deployed_adversary(prepared.config), public_round.reading_of(prepared), differing

    def end_if_saved(
        self, out: str, *, learner: bytes, store: Store, say: Callable[[str], None], first: Callable[[], None]
    ) -> None:
        statuses.end_if_saved(out, learner=learner, store=store, say=say, first=first)

    def round_over(self, out: Path, signed: bytes, keys: Keys) -> tuple[RoundOver, float, float]:
        evidence = evidence_checks.read(out)
        assert evidence is not None
        manifest = manifests.open_manifest(evidence.manifest, keys=keys, learner=keys.peer_id).manifest
        members = {member for _, envelope in evidence.rosters for member in roster.reopen(envelope, keys=keys).members}
        receipts = {bytes.fromhex(str(name)): receipt for name, receipt in evidence.receipts}
        result = msgspec.json.decode((out / "result.json").read_bytes(), type=_Result)
        missing = members - receipts.keys()
        if result.complete and result.turnout is not None and UNKNOWN not in result.turnout.outcomes:
            missing &= {bytes.fromhex(str(name)) for name in result.turnout.silent}  # the others have abstained
        machine = RoundOver(
            evidence.manifest,
            keys=keys,
            until=manifest.limit if manifest.grace_period else 0.0,  # without a grace period, nobody waits for long
            missing=None if manifest.mail and not (members or result.complete) else missing,  # only rosters name peers
            members=members,
            receipts=receipts,
            join_deadline=manifest.deadlines.join,
            is_sum=manifest.masking is not None,
        )
        return machine, manifest.opened, manifest.mail
