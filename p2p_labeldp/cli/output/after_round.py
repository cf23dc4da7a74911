"""What a learner tells its operator after the round: how to get the result, and how to run a new round."""

from collections.abc import Callable, Sequence

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.user_io import operator_commands
from p2p_labeldp.user_io.operator_commands import OperatorCommands

_FETCH = "Fetch the result:"
_NEW_ROUND = "For a new round, which adds to epsilon, run where you deployed:"


def section(commands: OperatorCommands) -> layout.TextSection:
    """Returns the last lines of a learner that ``deploy`` has written. They have no title, to save a margin."""
    fetch = layout.Commands(commands.fetch)
    new_round = layout.Commands(commands.new_round)
    return layout.TextSection("", [_FETCH, fetch, _NEW_ROUND, new_round])


def say_already_over(what: str, out: str, say: Callable[[str], None]) -> None:
    """Says that a learner has found the result of its round in ``out``. ``what`` is "round", or "run" for updates."""
    over = f"warning: the {what} is over, and its result is in {out}"
    commands = operator_commands.of_this_container()
    if commands is None:
        say(f"{over}; a new {what} needs another --out, and a new key unless it repeats a named question")
        return
    say(f"{over}; nothing is released again")
    _say_commands(_FETCH, commands.fetch, say)
    _say_commands(_NEW_ROUND, commands.new_round, say)


def _say_commands(purpose: str, lines: Sequence[str], say: Callable[[str], None]) -> None:
    say(purpose)
    for line in lines:
        say(layout.TO_COPY + line)
