"""What a simulation observes in one round. ``invariants`` checks these records."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction

from p2p_labeldp.events import Adversary, Event, Name


@dataclass(frozen=True, slots=True, kw_only=True)
class Rules:
    """The last deadline and the privacy parameters of a round."""

    end: float
    """End of the report phase, including the grace period, in seconds after the round opened."""
    flip_probability: float
    tolerated_loss: float
    minimum_size: int
    adversary: Adversary


@dataclass(frozen=True, slots=True, kw_only=True)
class RosterSeen:
    """A roster that the learner signed, with its members in order. ``digest`` is the SHA-256 of the signed bytes."""

    members: tuple[Name, ...]
    flip_probability: float
    delta: float
    holding_minimum: int
    digest: bytes = b""

    def named(self, bitmap: bytes) -> frozenset[Name]:
        """Returns the members whose bits are set."""
        number = int.from_bytes(bitmap, "little")
        return frozenset(member for place, member in enumerate(self.members) if number >> place & 1)


@dataclass(frozen=True, slots=True)
class SeenEndorsement:
    """A vote for a pool (an endorsement) with a valid signature. ``roster`` and ``pool`` are the two digests in it."""

    signer: Name
    roster: bytes
    pool: bytes


@dataclass(slots=True, kw_only=True)
class Conduct:
    """What one peer sent and was sent in a round.

    Args:
        called: Members that it called between its last start and taking its pool, or else before its stored claim.
        reached: Members whose answers were delivered to it since that start, or before its stored claim.
        answered: (caller, digest of the roster that the call named) of every call that it answered.
        votes: Signed votes that it sent.
        certificates: Lists of votes, offered as quorum certificates, that were delivered to it before its report.
        labels: The label in each report that it sent; None if the learner's key does not open it.
    """

    called: set[Name] = field(default_factory=set)
    reached: set[Name] = field(default_factory=set)
    answered: set[tuple[Name, bytes]] = field(default_factory=set)
    votes: set[SeenEndorsement] = field(default_factory=set)
    certificates: set[frozenset[SeenEndorsement]] = field(default_factory=set)
    labels: set[int | None] = field(default_factory=set)


@dataclass(frozen=True, slots=True, kw_only=True)
class Witnessed:
    """Everything that happened in one round. Only a simulation can know all of it.

    Args:
        rules: Parameters of the round.
        facts: Events of all parties, including those before a restart.
        reports: The label in each peer's report that the learner has at the end.
        rosters: The learner's rosters at the end, by cluster.
        liars: Malicious peers, to which no rule applies.
        honest_learner: Whether the learner follows the protocol.
        running: Parties that were still running at the end. ``unfinished`` are those of them that had not finished the
            round.
        unable_until: Last time at which each party was stopped, disconnected or waiting for its disk.
        known: Members that each peer knew half a gossip period before the join deadline.
        commitments: The roster that each peer accepted.
        sent_reports: (peer, report) of every report that an honest peer sent.
        receipts: (peer, report) of every receipt that the learner sent.
        conduct: The calls, votes, certificates and reports of each peer.
        erased: Peers that lost their state. Of their outcomes, ``facts`` has only the one after that.
        made_up: Members whose keys the learner has created, and which nobody has enrolled.
        all_came_back: Whether the round was patient, nobody lied, and every party was back well before its limit.
        left_joining: Peers that told the learner that they had left, before it signed the rosters. They may be back.
        left_roster: Peers that told it so later.
    """

    rules: Rules
    facts: Sequence[Event]
    reports: Mapping[Name, int]
    rosters: Mapping[int, RosterSeen]
    liars: frozenset[Name] = frozenset()
    honest_learner: bool = True
    running: frozenset[Name] = frozenset()
    unfinished: frozenset[Name] = frozenset()
    unable_until: Mapping[Name, float] = field(default_factory=dict)
    known: Mapping[Name, frozenset[Name]] = field(default_factory=dict)
    commitments: Mapping[Name, RosterSeen] = field(default_factory=dict)
    sent_reports: Sequence[tuple[Name, bytes]] = ()
    receipts: Sequence[tuple[Name, bytes]] = ()
    conduct: Mapping[Name, Conduct] = field(default_factory=dict)
    erased: frozenset[Name] = frozenset()
    made_up: frozenset[Name] = frozenset()
    all_came_back: bool = False
    left_joining: frozenset[Name] = frozenset()
    left_roster: frozenset[Name] = frozenset()

    def honest[E: Event](self, kind: type[E]) -> Iterable[E]:
        """Yields the events of one kind, without those of malicious peers."""
        return (event for event in self.facts if isinstance(event, kind) and event.peer not in self.liars)


def holding_minimum(size: int, tolerated_loss: float) -> int:
    """Returns the size of the smallest pool: ceil((1 - tolerated_loss) size), in exact decimal arithmetic."""
    return math.ceil((1 - Fraction(str(tolerated_loss))) * size)
