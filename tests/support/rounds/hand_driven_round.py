"""A round that is small enough to drive by hand: one state machine is real, and the test acts as all other parties.

Peers are known by their numbers. Unless a test says otherwise, the tested peer has the number 1, its cluster consists
of ``MEMBERS``, and the roster protects against a malicious learner. All keys and signatures are real.

A function that builds a message returns what an honest party would send. Its keyword arguments replace single fields,
so that a test names only what is wrong:

    driver = peer_given_roster(roster(flip_probability=0.0))
    assert driver.end == (Outcome.REFUSED, Reason.POLICY)

This module leads a peer or the learner up to the roster, and returns it inside a ``Driver``. ``hand_driven_exchange``
continues from there.
"""

import dataclasses
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Any

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Adversary, Event, Flipped
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.gossip import directory
from p2p_labeldp.protocol.gossip.directory import PeerRecord, sign_record
from p2p_labeldp.protocol.learner.collector import Collector, CollectorState
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.manifest import Deadlines, Manifest, OpenedManifest
from p2p_labeldp.protocol.messages import (
    MAX_RECORD_BYTES,
    STATE_BYTES,
    Begin,
    Digest,
    Done,
    GetManifest,
    GetRoster,
    Offer,
    RosterReply,
)
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.peer.settings import PeerSettings
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.runtime.address import Address
from support.rounds.driver import Driver

LEARNER = Keys(b"L" * 32)
ROUND = Keys(b"R" * 32)  # the learner's keys for this round, which open reports and sealed labels
LEARNER_ADDRESS = Address(LEARNER.peer_id, "learner", 1)
DEADLINES = Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0)
ROSTER_TIME = DEADLINES.join + 3.2  # every peer has requested its roster by then
CLASSES = ("no", "yes")
FEATURES = (0.1, 0.2)  # they belong to cluster 0
MEMBERS = (1, 2, 3, 4, 5)  # their minimum pool size is 5


# -- identities -------------------------------------------------------------------------------------------------------


@lru_cache
def keys(number: int) -> Keys:
    return Keys(number.to_bytes(32, "big"))


def address(number: int) -> Address:
    return Address(keys(number).peer_id, f"peer-{number}", 7000)


def peer_ids(numbers: Iterable[int]) -> tuple[bytes, ...]:
    return tuple(keys(number).peer_id for number in numbers)


def state_id(number: int) -> bytes:
    """Returns the id of a peer's state file."""
    return keys(number).peer_id[:STATE_BYTES]


# -- manifests, peer records and rosters ------------------------------------------------------------------------------


def manifest(**changes: Any) -> Manifest:
    """Returns the unsigned manifest of a local round with three clusters on a line."""
    clustering = Clustering(
        mean=[0.0, 0.0], scale=[1.0, 1.0], centroids=[[0, 0], [10, 0], [20, 0]], cluster_of_centroid=[0, 1, 2]
    )
    fields = {
        "classes": CLASSES,
        "clustering": clustering.to_payload(),
        "target_epsilon": 1.0,
        "flip_probability": None,
        "tolerated_loss": 0.05,
        "minimum_size": 3,
        "deadlines": DEADLINES,
        "gossip_period": 1.0,
        "round_key": ROUND.sealing_public,
        "study": True,
        "opened": 0.0,
        "nonce": bytes(16),
    }
    return Manifest(**(fields | changes))


def open_round(**changes: Any) -> OpenedManifest:
    """Returns a signed and verified manifest. Any change gives the round another id."""
    envelope = manifests.sign(manifest(**changes), LEARNER)
    return manifests.open_manifest(envelope, keys=LEARNER, learner=LEARNER.peer_id)


OPENED = open_round()
NEXT_ROUND = open_round(nonce=b"\1" * 16)  # of the same learner, with the same parameters
EARLY_ROUND = open_round(quorum=len(MEMBERS))  # its phases can end before their deadlines


def unsigned_record(number: int, *, opened: OpenedManifest = OPENED, **changes: Any) -> PeerRecord:
    fields = {
        "round_id": opened.round_id,
        "cluster": 0,
        "host": f"peer-{number}",
        "port": 7000,
        "sealing_key": keys(number).sealing_public,
        "sequence": 0,
        "expires": DEADLINES.report,
        "ordinal": number,
    }
    return PeerRecord(**(fields | changes))


def record(number: int, *, opened: OpenedManifest = OPENED, **changes: Any) -> bytes:
    """Returns the signed record of a peer."""
    return sign_record(unsigned_record(number, opened=opened, **changes), keys(number))


def peer_records(numbers: Iterable[int], **changes: Any) -> tuple[bytes, ...]:
    return tuple(record(number, **changes) for number in numbers)


def roster(
    members: Sequence[int] = MEMBERS,
    *,
    opened: OpenedManifest = OPENED,
    signer: Keys = LEARNER,
    adversary: Adversary | None = "malicious",
    **changes: Any,
) -> bytes:
    """Returns a signed roster, whose privacy parameters are planned for its ``adversary``."""
    planned_size = max(len(members), 2)  # the planner refuses smaller clusters, but tests need their rosters too
    plan = rosters.plan_for(planned_size, opened.manifest, rule=Rule(adversary or "malicious"))
    fields = {
        "round_id": opened.round_id,
        "cluster": 0,
        "members": b"".join(peer_ids(members)),
        "delta": plan.delta,
        "holding_minimum": plan.holding_minimum,
        "flip_probability": plan.flip_probability,
        "adversary": adversary,
        "states": b"".join(map(state_id, members)) if adversary == "malicious" else b"",
    }
    unsigned = rosters.Roster(**(fields | changes))
    return signer.sign(rosters.KIND, msgspec.msgpack.encode(unsigned))


def open_roster(envelope: bytes | None = None, *, opened: OpenedManifest = OPENED) -> OpenedRoster:
    """Verifies a roster of cluster 0, by default that of ``MEMBERS``."""
    if envelope is None:
        envelope = roster(opened=opened)
    return rosters.open_roster(envelope, keys=LEARNER, opened=opened, cluster=0)


def planned_flip(members: Sequence[int] = MEMBERS, *, adversary: Adversary = "malicious") -> float:
    """Returns the flip probability that an honest learner puts into the roster of these members."""
    return rosters.plan_for(len(members), OPENED.manifest, rule=Rule.of(adversary)).flip_probability


def signed_timetable(ends: Deadlines, *, opened: OpenedManifest = EARLY_ROUND, signer: Keys = LEARNER) -> Begin:
    """Returns the message by which the learner announces earlier deadlines."""
    unsigned = timetable.Timetable(round_id=opened.round_id, ends=ends)
    return Begin(signer.sign(timetable.KIND, msgspec.msgpack.encode(unsigned)))


# -- a peer -----------------------------------------------------------------------------------------------------------


def example(number: int = 1, label: int = 0) -> Example:
    return Example(features=FEATURES, label=label, label_id=str(number))


def peer(
    number: int = 1,
    *,
    kind: type[Peer] = Peer,
    opened: OpenedManifest = OPENED,
    label: int = 0,
    seed: int = 1,
    log: Iterable[Event] = (),
    **changes: Any,
) -> Peer:
    """Returns the state machine of a peer that has not started. The functions below pass their ``changes`` on to here.

    These replace its ``address``, arguments of ``Peer``, or fields of its settings.
    """
    place = changes.pop("address", address(number))
    arguments = {"state_id": state_id(number), "past": restart.read(log)}
    arguments |= {name: changes.pop(name) for name in ("ledger", "state_id", "fan_out") if name in changes}
    settings = PeerSettings(
        keys=keys(number),
        coins=randomness.replay(seed, number),
        example=example(number, label),
        label_space=LabelSpace(classes=CLASSES),
        host=place.host,
        port=place.port,
        learner=LEARNER_ADDRESS,
        contacts=(),
        ordinal=number,
        is_local=True,
    )
    return kind(dataclasses.replace(settings, **changes), opened, **arguments)


def started_peer(number: int = 1, **changes: Any) -> Driver:
    """Returns a peer that has just joined the round, or refused it."""
    driver = Driver(peer(number, **changes))
    driver.start()
    return driver


def peer_awaiting_roster(
    number: int = 1,
    *,
    members: Sequence[int] = MEMBERS,
    opened: OpenedManifest = OPENED,
    records: Iterable[bytes] | None = None,
    **changes: Any,
) -> Driver:
    """Returns a peer that has requested its roster. It knows ``records``, by default those of all ``members``."""
    if records is None:
        records = [record(member, opened=opened) for member in members if member != number]
    driver = started_peer(number, opened=opened, **changes)
    driver.push_records(*records)
    driver.run(ROSTER_TIME)
    assert len(driver.sent(GetRoster)) == 1
    return driver


def peer_given_roster(
    envelope: bytes, *, driver: Driver | None = None, now: float = ROSTER_TIME, **changes: Any
) -> Driver:
    """Returns a peer that has just got this roster. It is that of ``driver``, or a new ``peer_awaiting_roster``."""
    driver = driver or peer_awaiting_roster(**changes)
    driver.answer(driver.sent(GetRoster)[0], RosterReply(envelope), now)
    return driver


def committed_peer(
    number: int = 1,
    *,
    members: Sequence[int] = MEMBERS,
    opened: OpenedManifest = OPENED,
    adversary: Adversary | None = "malicious",
    **changes: Any,
) -> Driver:
    """Returns a peer that has just got an honest roster. It has accepted it, unless its limits or ledger forbid it."""
    envelope = roster(members, opened=opened, adversary=adversary)
    return peer_given_roster(envelope, number=number, members=members, opened=opened, **changes)


def peer_awaiting_early_roster(
    *, witnesses: int = 2, members: Sequence[int] = MEMBERS, opened: OpenedManifest = EARLY_ROUND
) -> Driver:
    """Returns a peer that knows ``members``, and that so many ``witnesses`` have told whom they know."""
    driver = started_peer(opened=opened)
    driver.push_records(*(record(member, opened=opened) for member in members if member != 1))
    sent_before = len(driver.sent(Digest))
    # The peer puts off this first roster, and asks the witnesses.
    driver.receive(RosterReply(roster(opened=opened)), LEARNER.peer_id, driver.now)
    questions = driver.sent(Digest)[sent_before:]
    for question in questions[:witnesses]:
        driver.answer(question, Offer((), b""), driver.now)
    return driver


def peer_with_early_roster(now: float, *, adversary: Adversary = "malicious") -> Driver:
    """Returns a peer of ``EARLY_ROUND`` that has accepted its roster before the join deadline."""
    driver = peer_awaiting_early_roster()
    message = RosterReply(roster(opened=EARLY_ROUND, adversary=adversary))
    assert driver.receive(message, LEARNER.peer_id, now) == Done()
    assert driver.machine.state is PeerState.EXCHANGING
    return driver


def restarted_peer(driver: Driver, now: float, *, number: int = 1, **changes: Any) -> Driver:
    """Returns the peer of ``driver`` after a crash, which has left it only its stored events."""
    ledger = Ledger(driver.persisted(Flipped))
    restarted = Driver(peer(number, log=driver.persisted(object), ledger=ledger, **changes))
    restarted.start(now)
    return restarted


# -- the learner ------------------------------------------------------------------------------------------------------


def collector(
    *, opened: OpenedManifest = OPENED, envelope: bytes = b"manifest", adversary: Adversary | None = "malicious"
) -> Collector:
    """Returns the state machine of a learner that has not started. Only a masked sum has no ``adversary``."""
    context = LearnerRoundContext(envelope=envelope, opened=opened, keys=LEARNER, adversary=adversary)
    return Collector(context, round_keys=ROUND, rng=randomness.replay(0, 0).gossip())


def started_learner(**changes: Any) -> Driver:
    """Returns a ``collector`` that has just opened its round."""
    driver = Driver(collector(**changes))
    driver.start()
    return driver


def manifest_request(number: int) -> GetManifest:
    """Returns the first message of a peer to the learner."""
    return GetManifest(f"peer-{number}", 7000, state_id(number))


def offer_records(learner: Driver, *records: bytes, now: float = 2.0) -> None:
    """Lets the learner get these records from peer 1. The signer of each also requests the manifest."""
    learner.receive(manifest_request(1), keys(1).peer_id, now)
    request = learner.await_request(Digest)
    learner.answer(request, Offer(records, b""), now + 2.0)
    for envelope in records:
        _request_manifest_as_signer(learner, envelope)


def _request_manifest_as_signer(learner: Driver, envelope: bytes) -> None:
    try:
        signed = LEARNER.verify(directory.KIND, envelope, max_bytes=MAX_RECORD_BYTES)
    except ProtocolError:
        return  # a damaged record has no signer
    content = msgspec.msgpack.decode(signed.payload, type=PeerRecord)
    request = GetManifest(content.host, content.port, signed.peer_id[:STATE_BYTES])
    learner.receive(request, signed.peer_id, learner.now)


def learner_with_roster(
    *further_records: bytes,
    opened: OpenedManifest = OPENED,
    members: Sequence[int] = MEMBERS,
    adversary: Adversary = "malicious",
) -> Driver:
    """Returns a learner that has just signed its rosters, from the records of ``members`` and any further ones."""
    learner = started_learner(opened=opened, adversary=adversary)
    offer_records(learner, *peer_records(members, opened=opened), *further_records)
    learner.run(DEADLINES.join)
    assert learner.machine.state is CollectorState.ROSTERED
    assert all(signed.adversary == adversary for signed in learner.machine.rosters.values())
    return learner
