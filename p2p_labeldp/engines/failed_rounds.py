"""Distinguishes a local round that has failed from one in which the peers chose not to report."""

from collections.abc import Iterable

from p2p_labeldp.errors import TransportError
from p2p_labeldp.events import Ended, Event, Outcome, Reason


def missed_deadlines(facts: Iterable[Event], *, too_small: int = 0) -> int:
    """Counts the peers that missed a deadline or crashed, in a round in which none reported. Otherwise returns 0.

    Not counted are peers that refuse the round by their policy, and the ``too_small`` peers whose cluster is too small
    even if all its members come.
    """
    ends = [event for event in facts if isinstance(event, Ended)]
    if any(end.outcome is Outcome.REPORTED for end in ends):
        return 0
    small = sum(end.reason is Reason.CLUSTER_TOO_SMALL for end in ends)
    return sum(end.reason is not Reason.POLICY for end in ends) - min(small, too_small)


def none_reported(missed: int, *, real_clock: bool) -> TransportError:
    """Returns the error for a round in which ``missed`` peers missed a deadline and none reported."""
    remedy = "; on a busy computer, set network.clock=simulated" if real_clock else ""
    return TransportError(f"no peer reported: {missed} missed a deadline or crashed{remedy}")
