"""The states of one cluster at the learner, and the table of their transitions.

A cluster begins when its roster is signed, and goes through its states independently of the other clusters.
``cluster_pool`` decides when the time for a transition has come.

    state       what the learner does
    CALLING     collects the reachable sets from the polls, while the members call each other
    VOTING      replies to polls with the pool, and collects the votes for it
    REPORTING   replies to polls with the final pool, and accepts reports
    OVERDUE     no longer waits for missing reports, but still accepts them
    FAILED      refuses polls, and accepts no report

A cluster whose reports have all arrived stays in REPORTING, because a member that has left can still come back.

No message of a peer can cause a transition that the table lacks, because each state ignores what does not belong to it,
such as a vote before the pool. A restarted learner begins in CALLING too, and its stored events lead it through the
same transitions again. Only in a round without a grace period is the step to OVERDUE not stored, since it follows from
the time.

``make generated`` draws the manual's picture from ``TRANSITIONS`` and the table above.
"""

from enum import Enum, StrEnum, auto

from p2p_labeldp.runtime.transitions import PhaseTracker


class ClusterState(Enum):
    """State of a cluster at the learner. The module's docstring explains each one."""

    CALLING = auto()
    VOTING = auto()
    REPORTING = auto()
    OVERDUE = auto()
    FAILED = auto()


class ClusterTransition(StrEnum):
    """Cause of a change of a cluster's state."""

    POOL_PROPOSED = "pool proposed"
    MAJORITY_VOTED = "a majority has voted"
    READY_POOL_FIXED = "pool of the ready members"
    GIVEN_UP = "learner gives up"


TRANSITIONS: dict[tuple[ClusterState, str], ClusterState] = {
    # Against a malicious learner
    (ClusterState.CALLING, ClusterTransition.POOL_PROPOSED): ClusterState.VOTING,
    (ClusterState.VOTING, ClusterTransition.MAJORITY_VOTED): ClusterState.REPORTING,
    # Against a curious learner
    (ClusterState.CALLING, ClusterTransition.READY_POOL_FIXED): ClusterState.REPORTING,
    # If members are missing
    (ClusterState.CALLING, ClusterTransition.GIVEN_UP): ClusterState.FAILED,
    (ClusterState.VOTING, ClusterTransition.GIVEN_UP): ClusterState.FAILED,
    (ClusterState.REPORTING, ClusterTransition.GIVEN_UP): ClusterState.OVERDUE,
}


class ClusterPhase(PhaseTracker[ClusterState, ClusterTransition]):
    """The state that a cluster is in. It changes only through ``go``."""

    def __init__(self) -> None:
        super().__init__(ClusterState.CALLING, TRANSITIONS)
