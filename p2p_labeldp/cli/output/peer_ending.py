"""Exit status and last line of ``peer``."""

from p2p_labeldp.events import Ended, Outcome, Reason
from p2p_labeldp.sites.endings import Exit

_CAUSES: dict[Outcome | Reason, str] = {
    Outcome.LATE: "joining had ended",
    Outcome.UNREACHABLE: "the learner did not answer; check --learner",
    Reason.CLOCK_SKEW: "this clock differs too much from the learner's; set it (Linux: timedatectl set-ntp true)",
    Reason.CLUSTER_TOO_SMALL: "the cluster had too few members",
    Reason.CRASHED: "this peer was away for too long, or could not store its state",
    Reason.LABEL_SPENT: "the ledger has an earlier release",
    Reason.NO_POOL: "the cluster agreed on no pool that is large enough; too many members or the learner were away",
    Reason.NO_RECEIPT: "the learner sent no receipt; it may have the report",
    Reason.NOT_ADMITTED: "the round needs another enrolment",
    Reason.NOT_CALLED: "no call reached this peer's address; check --listen and the firewall",
    Reason.NOT_IN_POOL: "this peer or its selected member is not in the pool, or a member of the pool did not answer",
    Reason.POLICY: "the round does not fit this peer's limits",
    Reason.ROSTER_MISMATCH: "the roster does not fit the members that this peer knows; can they reach --listen?",
}


def of(ended: Ended | None, *, spent: bool, stopped: bool) -> tuple[Exit, str]:
    """Returns a peer's exit status and the last line to print.

    ``spent`` says whether its label is recorded as released, and ``stopped`` whether a signal stopped the peer.
    """
    if ended is not None and ended.outcome is Outcome.REPORTED:
        return Exit.REPORTED, "reported"
    label = "Label spent" if spent else "Label free: the same command joins the next round"
    if stopped or ended is None:
        return Exit.STOPPED, f"stopped by a signal. {label}"
    status = Exit.SPENT if spent else Exit.FREE
    if ended.reason in (Reason.POLICY, Reason.LABEL_SPENT):
        status = Exit.REFUSED
    elif (ended.outcome, ended.reason) == (Outcome.FAILED, Reason.CRASHED):
        status = Exit.FAULT
    return status, f"no report: {cause_of(ended)}. {label}"


def cause_of(ended: Ended) -> str:
    """Returns in words why a peer did not report."""
    return _CAUSES.get(ended.reason or ended.outcome, "the exchange with the other members failed")
