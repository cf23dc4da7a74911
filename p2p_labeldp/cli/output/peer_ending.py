"""Exit status and last line of ``peer``."""

from p2p_labeldp.events import Ended, Outcome, Reason
from p2p_labeldp.network.peer_causes import cause_of
from p2p_labeldp.sites.endings import Exit


def of(ended: Ended | None, *, spent: bool, stopped: bool) -> tuple[Exit, str]:
    """Returns a peer's exit status and the last line to print.

    ``spent`` says whether its label is recorded as released, and ``stopped`` whether a signal stopped the peer.
    """
    if ended is not None and ended.outcome is Outcome.REPORTED:
        return Exit.REPORTED, "reported"
    label = "Label spent: it counts as released" if spent else "Label free: the same command joins the next round"
    if stopped or ended is None:
        return Exit.STOPPED, f"stopped by a signal. {label}"
    status = Exit.SPENT if spent else Exit.FREE
    if ended.reason in (Reason.POLICY, Reason.LABEL_SPENT):
        status = Exit.REFUSED
    elif (ended.outcome, ended.reason) == (Outcome.FAILED, Reason.CRASHED):
        status = Exit.FAULT
    return status, f"no report: {cause_of(ended)}. {label}"
