"""The states of a peer, the table of their transitions, and the names of its alarms.

A round has four phases, and the manifest contains their deadlines. ``early_phases`` explains how they can end sooner.
In a round with a grace period (``runtime.waiting``), the states after JOINING can last until the manifest's limit.

    state       until             what the peer does
    JOINING     join deadline     gossips records of its cluster
    COMMITTING  it has a roster   fetches the learner's roster and checks it; pulls records it lacks
    EXCHANGING  it has a pool     answers calls with its flipped label, calls members, and asks the learner for the pool
    CLOSING     a majority votes  signs a vote for the pool, and waits for the quorum certificate
    REPORTING   it has a reply    sends its report, or says that it abstains
    ENDED                         has its outcome; everything about the exchange is erased

``make generated`` draws the manual's picture from ``TRANSITIONS`` and the last column above.

The label affects only the content of sealed answers. It does not affect whether or when a message is sent, or its
length.
"""

from enum import Enum, StrEnum, auto
from typing import Protocol

from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.protocol.gossip import pace
from p2p_labeldp.runtime.transitions import PhaseTracker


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
    POOL_TAKEN = "pool taken"
    MAY_REPORT = "may report"
    RESTART_WITH_ROSTER = "restart with a roster"
    RESTART_WITH_OUTCOME = "restart with an outcome"
    OUTCOME = "outcome"


class Alarm(StrEnum):
    """Alarms that a peer's phases share. Those that are due at the same time fire in the order of their values."""

    GOSSIP = pace.ALARM
    SNAPSHOT = "snapshot"
    JOIN = "join"
    ROSTER = "roster"
    FIRST_ASK = "first ask"
    LAST_QUARTER = "last quarter"
    EXCHANGE = "exchange"
    END = "end"


TRANSITIONS: dict[tuple[PeerState, str], PeerState] = {
    (PeerState.JOINING, Transition.JOIN_DEADLINE): PeerState.COMMITTING,
    (PeerState.COMMITTING, Transition.ROSTER_ACCEPTED): PeerState.EXCHANGING,
    (PeerState.EXCHANGING, Transition.POOL_TAKEN): PeerState.CLOSING,
    (PeerState.CLOSING, Transition.MAY_REPORT): PeerState.REPORTING,
    # A restarted peer begins in JOINING too, and skips the steps that it has stored.
    (PeerState.JOINING, Transition.RESTART_WITH_ROSTER): PeerState.EXCHANGING,
    (PeerState.JOINING, Transition.RESTART_WITH_OUTCOME): PeerState.ENDED,
    **{(state, Transition.OUTCOME): PeerState.ENDED for state in PeerState if state is not PeerState.ENDED},
}


class PeerPhase(PhaseTracker[PeerState, Transition]):
    """The state that a peer is in. Its parts share this object, and change it only through ``go``."""

    def __init__(self) -> None:
        super().__init__(PeerState.JOINING, TRANSITIONS)


class EndRound(Protocol):
    """The function with which a part ends the round for its peer. It stores the outcome, and erases all parts."""

    def __call__(self, outcome: Outcome, reason: Reason | None, now: float, *, receipt: bytes = b"") -> None: ...
