"""Compares the learner's signed messages, and a peer's own receipt, with a run's stated guarantee and its events.

``evidence.json`` has the signed manifest, rosters and receipts, in base64. They name members by id. A receipt has the
digest of an encrypted report, which reveals nothing about its content. An *envelope* is a message with its signature,
and the *statement* is the guarantee that the run saved in ``guarantee.json``.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from p2p_labeldp import events
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, ProtocolError, cause
from p2p_labeldp.events import Name
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import report as reports
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.round_outcome import Evidence
from p2p_labeldp.results import adversaries
from p2p_labeldp.results.statement import untrusted_files
from p2p_labeldp.results.statement.check_result import Check, failed, passed, unchecked
from p2p_labeldp.results.statement.content import Engine, StatedCluster, Statement
from p2p_labeldp.results.statement.event_summary import EventSummary
from p2p_labeldp.user_io.wording import rounded_up

if TYPE_CHECKING:
    from p2p_labeldp.network.store import KeptReceipt

NAME = "evidence.json"
MAX_BYTES = 1 << 30
"""Maximum size of the file: enough for the receipts of a million peers."""
READER = Keys(bytes(32))
"""Keys that only verify signatures, for which any secret will do."""


class Contradiction(Exception):
    """Evidence that contradicts the statement, with the reason."""


def to_file(evidence: Evidence) -> str:
    """Returns the text of ``evidence.json``."""
    return msgspec.json.format(msgspec.json.encode(evidence), indent=1).decode() + "\n"


def from_file(data: bytes) -> Evidence:
    """Reads the text of ``evidence.json``.

    Raises:
        ConfigurationError: The data is not evidence.
    """
    try:
        return msgspec.json.decode(data, type=Evidence)
    except (ValueError, RecursionError) as exc:  # msgspec's errors are ValueErrors
        raise ConfigurationError(f"is not evidence of a run: {exc}", field=NAME) from exc


def read(directory: Path) -> Evidence | None:
    """Reads the evidence in the directory of a run, or returns None if there is none.

    Raises:
        ConfigurationError: The file cannot be read.
    """
    try:
        data = untrusted_files.content_of(directory / NAME, longest=MAX_BYTES)
    except FileNotFoundError:
        return None
    except OSError as exc:
        raise ConfigurationError(f"cannot be read: {exc.strerror}", field=NAME) from exc
    return from_file(data)


def checks(statement: Statement, evidence: Evidence | None, happened: EventSummary) -> Iterator[Check]:
    """Checks that the learner signed the manifest, rosters and receipts, and that they agree with the statement."""
    rosters_stated = [cluster.roster for cluster in statement.clusters if cluster.roster is not None]
    if statement.learner is None and evidence is None:
        if statement.round is None and not rosters_stated and not statement.receipts:
            yield unchecked("receipts", "there are none: this round has no signatures")
        else:
            yield failed("receipts", "manifest, rosters or receipts are stated, but this round has no signatures")
        return
    if statement.learner is None or evidence is None:
        yield failed("receipts", f"{NAME} and the learner's signature belong together, and one of them is missing")
        return
    name = "manifest"  # of the check that is running
    try:
        opened = _open_manifest(statement, evidence.manifest)
        text = "signed by the learner, with the stated settings"
        guarantee = statement.guarantee_of(*statement.clusters)
        if guarantee is not None and guarantee.admission:
            text += f". {guarantee.admission}"
        yield passed(name, f"round {opened.round_id.hex()[:16]}, {text}")
        name = "rosters"
        rosters = _open_rosters(statement, evidence, opened)
        _check_names(rosters, happened, names_are_ids=statement.engine is Engine.DEPLOYMENT)
        yield passed(name, f"{len(rosters)}, signed by the learner, with the stated sizes, flips, rules and members")
        name = "receipts"
        yield passed(name, _check_receipts(statement, evidence, rosters, happened))
    except (Contradiction, ProtocolError) as exc:
        yield failed(name, cause(exc))


def _open_manifest(statement: Statement, envelope: bytes) -> OpenedManifest:
    if hashlib.sha256(envelope).hexdigest() != statement.round:
        raise Contradiction("the manifest belongs to another round, not to the round in the statement")
    signer = READER.verify(manifests.KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES).peer_id
    if signer.hex() != statement.learner:
        raise Contradiction(f"signed by {signer.hex()[: events.SHORT_ID]}, not by the stated learner")
    opened = manifests.open_manifest(envelope, keys=READER, learner=signer)
    parameters = opened.manifest
    mechanism = statement.mechanism
    signed = parameters.target_epsilon
    if statement.among_sites and signed is not None and signed < (mechanism.target_epsilon or 0):
        # The study of an earlier invitation states a corrected target. That claims less than the manifest does.
        mechanism = msgspec.structs.replace(mechanism, target_epsilon=signed)
    for name in ("target_epsilon", "flip_probability", "tolerated_loss"):
        if getattr(parameters, name) != getattr(mechanism, name):
            raise Contradiction(
                f"the manifest's {name} is {getattr(parameters, name)}, which differs from the statement"
            )
    share = None if parameters.masking is None else parameters.masking.colluding_share
    if share != (mechanism.colluding_share if statement.has_groups else None):
        raise Contradiction("the manifest and the statement differ in mechanism or colluding_share")
    if parameters.masking is not None and mechanism.one_group not in (None, parameters.masking.one_group):
        raise Contradiction(
            f"the manifest's one_group is {parameters.masking.one_group}, which differs from the statement"
        )
    if parameters.masking is not None and parameters.masking.colluders != (mechanism.colluders or 0):
        raise Contradiction(
            f"the manifest's colluders is {parameters.masking.colluders}, which differs from the statement"
        )
    stated_key = (statement.policy.enrolment_key or "").lower()
    if statement.open_to_all is not None and (parameters.enrolment_key or b"").hex() != stated_key:
        signed_admission = admission.describe_admission(parameters.enrolment_key)
        raise Contradiction(f"the manifest has {signed_admission}, which differs from the statement")
    if len(parameters.classes) != statement.num_classes:
        raise Contradiction(f"the manifest has {len(parameters.classes)} classes, not {statement.num_classes}")
    if parameters.is_local != (statement.engine is not Engine.DEPLOYMENT):
        raise Contradiction(
            "the manifest belongs to a local run, but the statement describes a deployment"
            if parameters.is_local
            else "the manifest belongs to a deployment, but the statement describes a local run"
        )
    return opened


def _open_rosters(statement: Statement, evidence: Evidence, opened: OpenedManifest) -> dict[int, OpenedRoster]:
    envelopes = dict(evidence.rosters)
    if len(envelopes) != len(evidence.rosters) or set(envelopes) != {cluster.id for cluster in statement.clusters}:
        raise Contradiction("the signed rosters and the statement list different clusters")
    opened_rosters = {}
    for cluster in statement.clusters:
        try:
            roster = rosters.open_roster(envelopes[cluster.id], keys=READER, opened=opened, cluster=cluster.id)
        except ProtocolError as exc:
            raise Contradiction(f"cluster {cluster.id}: {cause(exc)}") from exc
        parameters = roster.roster
        signed = len(roster.members), parameters.flip_probability, parameters.delta, parameters.holding_minimum
        stated = cluster.size, statement.signed_flip(cluster), cluster.delta, cluster.holding_minimum
        if signed != stated or roster.digest.hex() != cluster.roster:
            raise Contradiction(f"cluster {cluster.id}: the signed roster is not the stated one")
        if parameters.adversary != cluster.adversary:
            signed_rule, stated_rule = (adversaries.RULES[one.adversary].name for one in (parameters, cluster))
            raise Contradiction(
                f"cluster {cluster.id}: the signed roster has the rule '{signed_rule}', not '{stated_rule}'"
            )
        opened_rosters[cluster.id] = roster
    return opened_rosters


def _check_names(found: dict[int, OpenedRoster], happened: EventSummary, *, names_are_ids: bool) -> None:
    """Compares the members in the events with the rosters. Both lists have the same order."""

    def fits(name: Name, member: bytes) -> bool:
        return str(name) == member.hex() if names_are_ids else member.hex().startswith(happened.ids.get(name, ""))

    for cluster, roster in found.items():
        names = happened.listed.get(cluster, [])
        if len(names) != len(roster.members) or not all(map(fits, names, roster.members, strict=True)):
            raise Contradiction(f"cluster {cluster}: the members in the events differ from the signed roster")


def _check_receipts(
    statement: Statement, evidence: Evidence, found: dict[int, OpenedRoster], happened: EventSummary
) -> str:
    members: dict[Name, tuple[int, bytes]] = {
        name: (cluster, member)
        for cluster, roster in found.items()
        for name, member in zip(happened.listed.get(cluster, ()), roster.members, strict=True)
    }
    digests = [hashlib.sha256(receipt).hexdigest() for _, receipt in evidence.receipts]
    if sorted(digests) != statement.receipts or len(set(digests)) != len(digests):
        raise Contradiction("the receipts are not the stated ones")
    reporters = [name for name, _ in evidence.receipts]
    if len(set(reporters)) != len(reporters) or set(reporters) != set(happened.accepted):
        raise Contradiction(
            f"{len(set(reporters))} peers have a receipt, but {len(happened.accepted)} reports were accepted"
        )
    for name, receipt in evidence.receipts:
        cluster, member = members.get(name, (-1, b""))
        try:
            signer, content = reports.open_receipt(receipt, keys=READER)
        except ProtocolError as exc:
            raise Contradiction(f"peer {name}: {cause(exc)}") from exc
        if signer.hex() != statement.learner:
            raise Contradiction(f"peer {name}: signed by {signer.hex()[:16]}, not by the learner")
        if content.round_id.hex() != statement.round:
            raise Contradiction(f"peer {name}: its receipt belongs to another round")
        if cluster != statement.roster_of(happened.accepted[name][0]) or content.roster != found[cluster].digest:
            raise Contradiction(f"peer {name}: its receipt belongs to another roster")
        if content.reporter != member:
            raise Contradiction(f"peer {name}: its receipt belongs to another peer")
    return f"{len(digests)}, one for each accepted report, signed by the learner for this round and these rosters"


def check_own(statement: Statement, own: KeptReceipt, *, alone: bool) -> Check:
    """Compares a peer's receipt, and the flip probability in its ledger, with the statement.

    The line gives the guarantee of all releases of the label that the ledger has, not only that of this round.
    ``alone`` says that the signed rosters are unavailable, so that the size of the peer's cluster cannot be checked.
    """
    name = "own receipt"
    try:
        cluster = _own_cluster(statement, own)
        spent = own.ledger.spent(own.label_id, num_classes=statement.num_classes)
    except (
        Contradiction,
        ProtocolError,
        ConfigurationError,
    ) as exc:  # the last: the ledger does not fit the stated classes
        return failed(name, cause(exc))
    where = f"in the masked sum of group {cluster.id} of {cluster.size}"
    if cluster.flip_probability is not None:
        where = f"in cluster {cluster.id} of {cluster.size}, flipped with {cluster.flip_probability:g}"
    proviso = ""
    if alone:
        proviso = ", if the cluster was as large as stated"
        if cluster.adversary is not None:
            proviso += " and had the stated rule"
        if statement.open_to_all is False:
            proviso += ", and if the round was closed"
    guarantee = statement.guarantee_of(cluster)
    assert guarantee is not None
    learner = f"{guarantee.epsilon:.6g} at {rounded_up(guarantee.delta)} against this {guarantee.learner}"
    local = guarantee.local_epsilon
    if spent.releases > 1:
        where += f"; the ledger has {spent.releases} releases of this label, in total"
        learner = f"{spent.epsilon:.6g} at 0 against their learners alone"
        local = spent.local_epsilon
        proviso = ""
    everyone = f"local epsilon {local:.6g} at 0 against the learner and all members"
    return passed(name, f"counted, {where}: epsilon {learner}{proviso}; {everyone}")


def _own_cluster(statement: Statement, own: KeptReceipt) -> StatedCluster:
    signer, content = reports.open_receipt(own.receipt, keys=READER)
    short = events.SHORT_ID
    if content.reporter.hex() != own.peer_id:
        raise Contradiction(f"belongs to peer {content.reporter.hex()[:short]}, not to {own.peer_id[:short]}")
    if signer.hex() != statement.learner:
        stated = "no learner" if statement.learner is None else statement.learner[:short]
        raise Contradiction(f"signed by learner {signer.hex()[:short]}, but the statement is signed by {stated}")
    if content.round_id.hex() != statement.round or own.round_id != statement.round:
        raise Contradiction("belongs to another round, not to the round in the statement")
    cluster = next((cluster for cluster in statement.clusters if cluster.roster == content.roster.hex()), None)
    if cluster is None:
        raise Contradiction("belongs to a roster that the statement does not list")
    if hashlib.sha256(own.receipt).hexdigest() not in statement.receipts:
        raise Contradiction("is not among the receipts of the statement")
    if own.flips.get(content.roster.hex()) != cluster.flip_probability:
        raise Contradiction("the peer's ledger and the statement disagree on the flip probability")
    if own.sums.get(content.roster.hex()) != (statement.mechanism.target_epsilon if statement.has_groups else None):
        raise Contradiction("the peer's ledger and the statement disagree on the epsilon of the sum")
    return cluster
