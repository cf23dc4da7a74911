"""The part of `learner` that runs after its result is saved, also if it finds that result in ``--out`` at its start.

The learner opens no new round then. It listens for a while, so that peers which have missed the end learn of it.
"""

import base64
import json
import math
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import msgspec
import typer

from p2p_labeldp.cli.optional import update_learner
from p2p_labeldp.cli.options import exit_status as statuses
from p2p_labeldp.cli.options.round_source import CommandSource, Plan
from p2p_labeldp.config import Config, canonical_json
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.errors import ConfigurationError, LabelDPError, ProtocolError
from p2p_labeldp.experiment import preparation, stronger_noise
from p2p_labeldp.experiment.real_round import learner_start, public_round, tolerated_colluders
from p2p_labeldp.experiment.real_round.signed_columns import SignedRound
from p2p_labeldp.network.collector_host import Farewell, LearnerSetup
from p2p_labeldp.optional.updates.protocol.manifest import open_federation
from p2p_labeldp.optional.updates.public_run import PublicRun
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.learner.round_over import RoundOver
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.statement import evidence_checks
from p2p_labeldp.results.turnout import UNKNOWN, Turnout
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.stop_signals import Stopping
from p2p_labeldp.user_io.wording import clock_time

SUPERVISED_SECONDS = 2 * waiting.QUIET_SECONDS
"""How long it listens with ``--exit-status``, where an orchestrator waits for it. A waiting peer asks this often.
With relaying it listens for ``mail`` seconds if that is longer, because outbound-only peers may poll less often."""


class _Evidence(msgspec.Struct):
    """The signed manifest in a saved run. Private updates write it in hex, and rounds of labels in base64."""

    manifest: str


class _Result(msgspec.Struct):
    """What a result says about the members that are missing."""

    complete: bool = True
    turnout: Turnout | None = None


def end_if_over(
    out: str, source: CommandSource, chosen: Plan, setup: LearnerSetup, stopping: Stopping, *, exit_status: bool
) -> None:
    """Ends the command if ``out`` holds the result of this learner's round, after it has told returning peers.

    The status is that of the result with ``exit_status``, and otherwise 0.

    Raises:
        ConfigurationError: The result has other settings, so it is not what this command asks for.
    """
    finished = round_in(out, setup.keys, is_of_updates=isinstance(chosen, PublicRun))
    manifest = None if finished is None else finished.envelope
    with learner_start.with_signed_columns(source, chosen, finished) as planned:
        if setup.store is None or manifest is None or (setup.proposal and setup.proposal.envelope != manifest):
            return
        try:
            saved = json.loads(Path(out, "config.json").read_bytes())
            if not isinstance(planned, PublicRun):
                signed = manifests.open_manifest(manifest, keys=setup.keys, learner=setup.keys.peer_id).manifest
                planned = learner_start.with_signed_clusters(source, planned, signed)
            asked, reading, differing = _asked_for(planned, source.resolved, manifest, setup.keys)
        except (OSError, ValueError, ProtocolError):  # it is not this learner's result, so ``--out`` will be refused
            return
    if _label_in(out) not in (None, reading.label):
        differing.append("--label")
    if Path(out, "result.json").exists() and (differing := _differing_keys(saved, asked) or differing):
        raise ConfigurationError(
            f"{out!r} holds the result of a round that differs in {', '.join(differing)}; a new round needs another"
            " directory",
            field="--out",
        )
    store, say = setup.store, source.say
    setup = replace(setup, columns=reading.columns)
    tell = partial(_tell_returning_peers, Path(out), manifest, chosen, setup, stopping, say=say, supervised=exit_status)
    end_if_saved = update_learner.end_if_saved if isinstance(chosen, PublicRun) else statuses.end_if_saved
    try:
        end_if_saved(out, learner=setup.keys.peer_id, store=store, say=say, first=tell)
    except typer.Exit as ending:
        raise ending if exit_status else typer.Exit() from None


def _asked_for(chosen: Plan, resolved: Resolved, signed: bytes, keys: Keys) -> tuple[Config, TableReading, list[str]]:
    """Returns the configuration that the command would save, its column encoders, and conflicts with a manifest."""
    if isinstance(chosen, PublicRun):
        run = open_federation(signed, keys=keys, learner=keys.peer_id).manifest
        reading = chosen.public.reading
        differing = ["classes"] if run.classes != reading.classes else []
        return chosen.config, reading, differing
    manifest = manifests.open_manifest(signed, keys=keys, learner=keys.peer_id).manifest
    prepared = public_round.prepare_deployed(chosen, signed=learner_start.clustering_of(manifest))
    prepared = stronger_noise.applied(prepared, resolved)
    prepared = tolerated_colluders.adopt_signed_threshold(prepared, manifest)
    parameters = prepared.deployed_parameters
    differing = [name for name in ("classes", "clustering") if getattr(manifest, name) != getattr(parameters, name)]
    return preparation.with_deployed_adversary(prepared.config), public_round.reading_of(prepared), differing


def _differing_keys(saved: dict[str, dict[str, object]], asked: Config) -> list[str]:
    before, now = (
        {f"{section}.{key}": value for section, values in tree.items() for key, value in values.items()}
        for tree in (saved, json.loads(canonical_json(asked)))
    )
    return sorted(key for key in before | now if before.get(key) != now.get(key))


def round_in(out: str, keys: Keys, *, is_of_updates: bool) -> SignedRound | None:
    """Returns the round whose result is in ``out``, with the columns of its model; None if there is no result."""
    envelope = _manifest_in(out, is_hex=is_of_updates)
    if envelope is None:
        return None
    with suppress(OSError, ValueError, LabelDPError):
        return SignedRound(envelope, keys, saved_model.load(out).reading.columns)
    return SignedRound(envelope, keys, None)


def _label_in(out: str) -> str | None:
    """Returns the name of the label of the result in ``out``, or None. A round without reports saves no columns."""
    for file, key in ((saved_model.COLUMNS, "label"), ("result.json", "question")):
        with suppress(OSError, ValueError):
            if label := msgspec.json.decode(Path(out, file).read_bytes(), type=dict[str, object]).get(key):
                return str(label)
    return None


def _manifest_in(out: str, *, is_hex: bool) -> bytes | None:
    """Returns the signed manifest of the result in ``out``, or None."""
    try:
        text = msgspec.json.decode((Path(out) / evidence_checks.NAME).read_bytes(), type=_Evidence).manifest
        return bytes.fromhex(text) if is_hex else base64.b64decode(text, validate=True)
    except (OSError, ValueError):
        return None


def _tell_returning_peers(
    out: Path,
    manifest: bytes,
    chosen: Plan,
    setup: LearnerSetup,
    stopping: Stopping,
    *,
    say: Callable[[str], None],
    supervised: bool,
) -> None:
    is_run = isinstance(chosen, PublicRun)
    machine, opened_at, mail = _of_updates(manifest, setup.keys) if is_run else _of_labels(out, setup.keys)
    longest = max(SUPERVISED_SECONDS, mail) if supervised else math.inf
    answer(Farewell(machine, setup, opened_at, longest), stopping, say)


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


def _of_labels(out: Path, keys: Keys) -> tuple[RoundOver, float, float]:
    """Returns the state machine, the Unix time at which the round opened, and its ``mail`` timeout."""
    evidence = evidence_checks.read(out)
    assert evidence is not None
    manifest = manifests.open_manifest(evidence.manifest, keys=keys, learner=keys.peer_id).manifest
    members = {member for _, signed in evidence.rosters for member in roster.reopen(signed, keys=keys).members}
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


def _of_updates(signed: bytes, keys: Keys) -> tuple[RoundOver, float, float]:
    """Like ``_of_labels``. A run has no overall deadline: each peer's timeout starts when it misses the learner."""
    manifest = open_federation(signed, keys=keys, learner=keys.peer_id).manifest
    return RoundOver(signed, keys=keys, until=time.time() - manifest.opened + manifest.patience), manifest.opened, 0.0
