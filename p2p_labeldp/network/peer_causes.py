"""Says in words why a deployed peer did not report. Commands and Python programs share these sentences."""

from p2p_labeldp.events import Ended, Event, Explained, Outcome, Reason, Rejected
from p2p_labeldp.user_io.objections import Phrase, as_argument, spelt
from p2p_labeldp.user_io.remedies import Wording, with_options

_CAUSES: dict[Outcome | Reason, str] = {
    Outcome.LATE: "joining had ended, or the cluster was full, had gone on without this peer or could no longer report",
    Outcome.UNREACHABLE: with_options("the learner did not answer; check {}", "--learner"),
    Reason.CLOCK_SKEW: "this clock differs too much from the learner's; set it if it is wrong"
    " (Linux: timedatectl set-ntp true)",
    Reason.CLUSTER_TOO_SMALL: "the cluster had too few members",
    Reason.CRASHED: "the round has ended while this peer was away or could not reach the learner",
    Reason.LABEL_SPENT: with_options(
        "the ledger has an earlier release. Another {} is only for a different question: with the same one, the learner"
        " gets a second flip of your answer, and the epsilons of both add up",
        "--label-id",
    ),
    Reason.NO_POOL: "the round ended before this peer had an agreed pool that is large enough; it was ended early, or"
    " this peer, too many members or the learner were away",
    Reason.NO_RECEIPT: "the learner sent no receipt; it may have the report",
    Reason.NOT_ADMITTED: "the round needs another enrolment",
    Reason.NOT_CALLED: with_options("no call reached this peer's address; check {} and the firewall", "--listen"),
    Reason.NOT_IN_POOL: "this peer or its selected member is not in the pool, or a member of the pool did not answer",
    Reason.NOT_READY: "this peer has left its round, or was not ready in time",
    Reason.POLICY: "the round does not fit this peer's limits",
    Reason.ROSTER_MISMATCH: "the roster does not fit the members that this peer knows; "
    + with_options("can they reach {}?", "--listen"),
}


def objection_parts(event: Event) -> tuple[Phrase, ...]:
    """Returns why the round does not fit the peer, if the event says so; otherwise nothing."""
    return (event.objection or ()) if isinstance(event, Rejected) else ()


def objection_in(event: Event) -> str:
    """Like ``objection_parts``, as a text for a command and for Python."""
    parts = objection_parts(event)
    return Wording(spelt(parts), python=spelt(parts, as_argument))


def explain_outcome(ended: Ended, objection: str = "", explained: Explained | None = None) -> str:
    """Returns in words why a peer did not report. ``objection`` is the last text of ``objection_in``."""
    if explained is not None and explained.cause:
        return Wording(explained.cause, python=explained.python_cause or None)
    if ended.reason in (Reason.POLICY, Reason.LABEL_SPENT) and objection:
        return "the round does not fit this peer: " + objection
    return _CAUSES.get(ended.reason or ended.outcome, "the exchange with the other members failed")
