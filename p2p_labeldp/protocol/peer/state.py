"""State of a peer, which the modules of all phases share, and the table of its transitions.

A round has four phases, and the manifest contains their deadlines. ``early_phases`` explains how they can end sooner.

    state       until      what the peer does
    JOINING     join       gossips records of its cluster
    COMMITTING  (roster)   fetches the learner's roster and checks it; pulls records it lacks
    EXCHANGING  exchange   answers label requests with its flipped label, and requests the label of one member
    CLOSING     closing    gossips which members are ready and hold an answer
    REPORTING   report     sends its report at a uniformly random time, so that the time reveals nothing
    ENDED                  has its outcome; everything about the exchange is erased

The label affects only the content of sealed answers. It does not affect whether or when a message is sent, or its
length.
"""

from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Ended, Name, Outcome, Reason
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.gossip import pace
from p2p_labeldp.protocol.gossip.directory import Directory
from p2p_labeldp.protocol.gossip.ready_records import ReadyRecords
from p2p_labeldp.protocol.machine import after
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import Report
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.timeouts import RetryingMachine
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.stored_events import EndedIn
from p2p_labeldp.randomness import Randomness


class PeerState(Enum):
    """State of a peer. The module's docstring explains each one."""

    JOINING = auto()
    COMMITTING = auto()
    EXCHANGING = auto()
    CLOSING = auto()
    REPORTING = auto()
    ENDED = auto()


class Transition(StrEnum):
    """Cause of a change of a peer's state."""

    JOIN_DEADLINE = "join deadline"
    ROSTER_ACCEPTED = "roster accepted"
    EXCHANGE_DEADLINE = "exchange deadline"
    MAY_REPORT = "may report"
    OUTCOME = "outcome"


class Timer(StrEnum):
    """Timers that a peer's phases share. Those that are due at the same time fire in the order of their values."""

    GOSSIP = pace.ALARM
    SNAPSHOT = "snapshot"
    JOIN = "join"
    ROSTER = "roster"
    FIRST_ASK = "first ask"
    LAST_QUARTER = "last quarter"
    EXCHANGE = "exchange"
    CLOSING = "closing"
    REPORT = "report"
    END = "end"


TRANSITIONS: dict[tuple[PeerState, str], PeerState] = {
    (PeerState.JOINING, Transition.JOIN_DEADLINE): PeerState.COMMITTING,
    (PeerState.COMMITTING, Transition.ROSTER_ACCEPTED): PeerState.EXCHANGING,
    (PeerState.EXCHANGING, Transition.EXCHANGE_DEADLINE): PeerState.CLOSING,
    (PeerState.CLOSING, Transition.MAY_REPORT): PeerState.REPORTING,
    **{(state, Transition.OUTCOME): PeerState.ENDED for state in PeerState if state is not PeerState.ENDED},
}


@dataclass(slots=True)
class Part:
    """Data of a peer that has accepted a roster."""

    roster: OpenedRoster
    exchange: Exchange
    closing: ReadyRecords
    able: bool  # the released name of ``able_to_answer_all``
    report: Report | None = None
    last_failure: Reason = Reason.MATE_TIMEOUT
    silent: list[bytes] = field(default_factory=list)  # called members that have not confirmed their call
    since: float = 0.0  # when the roster was accepted
    probed: list[bytes] | None = None  # without the stand-in; None before the first calls

    @property
    def able_to_answer_all(self) -> bool:
        """Whether the peer could answer all label requests: it had its roster in time and was not suspended."""
        return self.able

    @able_to_answer_all.setter
    def able_to_answer_all(self, able: bool) -> None:
        self.able = able


class Participant(RetryingMachine):
    """Setup and state of a peer in a round. ``Peer`` adds the phases, and explains the arguments.

    ``enrolment_key`` is the id of the key that must have enrolled the signers of peer records; None for open rounds.
    """

    def __init__(
        self,
        *,
        opened: OpenedManifest,
        example: Example,
        keys: KeyRing,
        randomness: Randomness,
        learner: Address,
        name: Name,
        cluster: int,
        study: bool,
        policy: Policy,
        ledger: Ledger,
        enrolment_key: bytes | None = None,
    ) -> None:
        super().__init__()
        self.state = PeerState.JOINING
        self.outcome: Ended | None = None
        self.part: Part | None = None
        self.opened = opened
        self.deadlines = opened.manifest.deadlines  # or those of the timetable
        self.timetable = b""  # the learner's, if this peer follows one
        self.round_secret = b""  # only in a masked sum; stored with the peer record, whose key derives from it
        self.period = opened.manifest.gossip_period
        self.example = example
        self.keys = keys
        self.randomness = randomness
        self.rng = randomness.gossip()
        self.learner = learner
        self.name = name
        self.cluster = cluster
        self.study = study
        self.policy = policy
        self.ledger = ledger
        self.directory = Directory(
            cluster=cluster,
            clusters=opened.clustering.count,
            keys=keys,
            round_id=opened.round_id,
            expires_by=self.deadlines.report,
            enrolment_key=enrolment_key,
        )

    @property
    def over(self) -> bool:
        """Whether the peer has its outcome."""
        return self.outcome is not None

    @property
    def my(self) -> Part:
        """This peer's roster, label exchange and ready records. Available once it has accepted a roster."""
        assert self.part is not None
        return self.part

    def go(self, event: Transition) -> None:
        """Moves to the next state in ``TRANSITIONS``. Raises ``LocalProtocolError`` if there is none."""
        self.state = after(event, state=self.state, table=TRANSITIONS)

    def end(self, outcome: Outcome, reason: Reason | None, now: float, *, receipt: bytes = b"") -> None:
        """Ends the round for this peer and erases everything about the exchange."""
        self.go(Transition.OUTCOME)
        self.outcome = Ended(peer=self.name, at=now, outcome=outcome, reason=reason)
        round_id = self.opened.round_id
        self.persist(
            EndedIn(peer=self.name, at=now, outcome=outcome, reason=reason, round_id=round_id, receipt=receipt)
        )
        if self.part is not None:
            self.part.exchange.erase()
            self.part.report = None

    def refuse(self, reason: Reason, about: str, now: float) -> None:
        """Refuses the round. ``about`` says why."""
        self.reject(about, now)
        self.end(Outcome.REFUSED, reason, now)

    def mistrust(self, exc: ProtocolError, now: float) -> None:
        """Records that an invalid message was rejected."""
        self.reject(cause(exc), now)

    def name_of(self, peer_id: bytes) -> Name:
        """Returns the name by which events refer to a member: its index in a local run, otherwise its id in hex."""
        entry = self.directory.find(peer_id)
        return entry.content.ordinal if self.study and entry is not None else peer_id.hex()

    def spent_elsewhere(self) -> str | None:
        """Returns why the label cannot be released in this round, or None if it can."""
        round_id, label_space = self.opened.round_id, self.opened.label_space.digest
        return self.ledger.against_round(self.example.label_id, round_id=round_id, label_space=label_space)

    def place_of(self, accepted: OpenedRoster) -> dict[str, bytes]:
        """Returns the round's id and the roster's digest, as keyword arguments for the methods of ``Ledger``."""
        return {"round_id": self.opened.round_id, "roster": accepted.digest}

    def spend(self, now: float) -> None:
        """Records in the ledger that the label is released in this roster, unless that is recorded already.

        Called before the first answer, or at the end of the exchange.
        """
        accepted = self.my.roster
        if self.ledger.holds(self.example.label_id, **self.place_of(accepted)):
            return
        release = self.my.exchange.release(peer=self.name, now=now, label_space=self.opened.label_space.digest)
        self.ledger.enter(release)
        self.persist(release)
