"""``--exit-status`` of `learner` and `shard`, for platforms that start a process again until it succeeds."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, NoReturn, TypeAlias

import typer

from p2p_labeldp.errors import InUse, LabelDPError

if TYPE_CHECKING:
    from p2p_labeldp.network.store import Store

INTERRUPTED = "stopped by a signal; the same command continues the round"

ExitStatus: TypeAlias = Annotated[
    bool,
    typer.Option(
        "--exit-status",
        help="For Kubernetes and systemd: SIGTERM keeps the round in the state file and gives status 143, and a locked"
        " state file gives 1.",
    ),
]

Once: TypeAlias = Annotated[
    bool,
    typer.Option(
        "--once",
        help="Without an open port: do what can be done now, and exit with status 6 or 7 if another visit is needed.",
    ),
]


@contextmanager
def locks_are_faults(wanted: bool) -> Iterator[None]:
    """Gives a locked file the status of a fault, not of invalid input: the lock of a lost computer ends later."""
    try:
        yield
    except InUse as exc:
        if wanted:
            raise OSError(str(exc)) from exc
        raise


def end_stopped(say: Callable[[str], None]) -> NoReturn:
    """Ends a command that a signal has stopped in the middle of its round."""
    from p2p_labeldp.sites.endings import Exit

    say(INTERRUPTED)
    raise typer.Exit(Exit.STOPPED.value)


def end_with(*, reports: int, members: int, say: Callable[[str], None]) -> NoReturn:
    """Ends a learner whose round had that many reports, and that many members in its rosters."""
    from p2p_labeldp.sites.endings import Exit

    if reports:
        raise typer.Exit(Exit.REPORTED.value)
    say(f"no report: up to {members} labels are spent" if members else "no report: too few peers. No label is spent")
    raise typer.Exit((Exit.SPENT if members else Exit.FREE).value)


def end_if_saved(out: str, *, learner: bytes, store: Store, say: Callable[[str], None]) -> None:
    """Ends a learner that starts again after it has saved its result in ``out``, with the status of that result."""
    from p2p_labeldp.network.learner import stored_round
    from p2p_labeldp.results.statement import content

    try:
        stated = content.from_file((Path(out) / content.NAME).read_bytes())
        own = stated.signer() == learner and (Path(out) / "result.json").exists()
    except (OSError, LabelDPError):
        return
    if own and stored_round(store) in (None, stated.statement.round):
        store.forget()  # the learner can have been stopped before it erased the round
        say(f"the round is over, and its result is in {out}")
        end_with(reports=stated.statement.reports, members=stated.statement.peers, say=say)
