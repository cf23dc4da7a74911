"""Exit status and last line of ``peer``."""

from p2p_labeldp.cli.options.exit_status import AFTER_A_FAULT, INTERRUPTED
from p2p_labeldp.events import Ended, Explained, Outcome, Reason
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.peer_causes import explain_outcome
from p2p_labeldp.user_io.wording import printable

EARLIER = "nothing was sent now; this is the stored outcome of the last round"
_FREE = "Label free: the same command joins a round that repeats its question"
_LEFT_FREE = (
    "Label free: the same command joins again. If this peer had accepted a roster, it has left that round for good"
)


def status_of(ended: Ended, *, spent: bool) -> Exit:
    """Returns the exit status of a peer that has finished by itself."""
    if ended.outcome is Outcome.REPORTED:
        return Exit.REPORTED
    if ended.reason in (Reason.POLICY, Reason.LABEL_SPENT):
        return Exit.REFUSED
    return Exit.SPENT if spent else Exit.FREE


def of(
    ended: Ended | None,
    *,
    spent: bool,
    stopped: bool,
    interrupted: bool = False,
    objection: str = "",
    explained: Explained | None = None,
) -> tuple[Exit, str]:
    """Returns a peer's exit status and the last line to print.

    ``spent`` says whether its label is recorded as released, and ``stopped`` whether a signal stopped the peer. If
    it was only ``interrupted``, its round is still in its state file. The last two arguments go to ``explain_outcome``.
    """
    if explained is not None and explained.is_fault:
        return Exit.FAULT, printable(f"{explained.cause}. {AFTER_A_FAULT}")
    earlier = f"{EARLIER}: " if explained is not None and explained.is_earlier else ""
    if ended is not None and ended.outcome is Outcome.REPORTED:
        return Exit.REPORTED, f"{earlier}reported"
    label = "Label spent: it counts as released" if spent else _FREE
    if interrupted:
        return Exit.STOPPED, f"{INTERRUPTED}. To withdraw instead, add --leave"
    if stopped and spent:
        return Exit.STOPPED, f"stopped by a signal: this peer has left its round for good. {label}"
    if stopped or ended is None:
        return Exit.STOPPED, f"stopped by a signal. {label if spent else _LEFT_FREE}"
    status = status_of(ended, spent=spent)
    if status is Exit.REFUSED and not spent:
        label = "Label free"  # the same command would refuse again
    return status, printable(f"{earlier}no report: {explain_outcome(ended, objection, explained)}. {label}")
