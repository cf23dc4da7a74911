"""How a study ends for a site or the learner: exit status and last line."""

from collections.abc import Callable

import msgspec

from p2p_labeldp.network.exits import Exit

type Say = Callable[[str], None]
"""Shows a line to the user. The line can contain text of other parties."""


class Ending(msgspec.Struct, frozen=True):
    """Exit status, and a line that says what happened, whether labels are spent, and what to do."""

    status: Exit
    line: str


class RoundEnd(msgspec.Struct, frozen=True):
    """How a round ended for a site: whether it was aborted, how many rows have a receipt, and why others have none."""

    void: bool
    reported: int
    why: str


class ChangingLines:
    """Shows a group of lines only when it differs from the last one, so that days of waiting give a short log."""

    def __init__(self, say: Say) -> None:
        self._say = say
        self.lines: tuple[str, ...] = ()

    def __call__(self, *lines: str) -> None:
        """Shows the lines unless they equal those of the previous call."""
        if lines != self.lines:
            self.lines = lines
            for line in lines:
                self._say(line)
