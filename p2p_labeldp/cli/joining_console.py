"""The part of `learner` that shows who has joined, and obeys the typed words ``start`` and ``end``.

``end`` does what SIGUSR1 does, which Windows lacks.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from p2p_labeldp.cli.options.exit_status import END
from p2p_labeldp.cli.typed_lines import TypedLines
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment.real_round.organiser import OrganiserControl, describe

if TYPE_CHECKING:
    from p2p_labeldp.reports.dashboard.server import Dashboard


START = "start"  # a bare Enter is pressed too easily for a step that cannot be undone
_SECONDS_BETWEEN_READS = 0.5


class JoiningConsole:
    """Connects the organiser's terminal and dashboard to the round.

    Args:
        can_start: Whether the round uses relaying (``exchange.mail``). Only then can it be started early.
        answer: Prints the reply to a typed line, also if the command is quiet.
    """

    def __init__(
        self,
        organiser: OrganiserControl,
        terminal: TypedLines,
        page: Dashboard | None,
        *,
        can_start: bool,
        answer: Callable[[str], None],
    ) -> None:
        self._organiser = organiser
        self._terminal = terminal
        self._page = page
        self._can_start = can_start
        self._answer = answer
        self._named_costs: list[str] = []

    def joined_text(self) -> str | None:
        """Returns who has joined, for the learner's line of progress; None if nobody sits at the terminal."""
        if not self._terminal.is_attended:
            return None
        text = describe(self._organiser.presence())
        return f"{text}; type '{START}' to go on without the rest" if self._is_ready() else text

    def _is_ready(self) -> bool:
        try:
            self._organiser.costs_of_start()
        except ConfigurationError:
            return False
        return not self._organiser.is_joining_over

    async def beside[T](self, work: Callable[[asyncio.Event], Awaitable[T]], stopped: asyncio.Event) -> T:
        """Returns the result of ``work(stopped)``, and attends to the organiser meanwhile."""
        attending = asyncio.create_task(self._attend(stopped))
        try:
            return await work(stopped)
        finally:
            attending.cancel()

    async def _attend(self, stopped: asyncio.Event) -> None:
        while not stopped.is_set():
            for line in self._terminal.take():
                with suppress(OSError):  # of a closed terminal, or of the state file, which the round itself raises
                    self.obey(line, stopped)
            await asyncio.sleep(_SECONDS_BETWEEN_READS)
            if self._page is not None and not self._organiser.is_joining_over:
                presence = self._organiser.presence()
                self._page.joined(len(presence.present), expected=presence.expected)

    def obey(self, line: str, stopped: asyncio.Event) -> None:
        """Acts on a typed line. It sets ``stopped`` to end the round."""
        word = line.strip().strip("'\"").casefold()
        can_start = self._can_start and not self._organiser.is_joining_over
        if word == END:
            stopped.set()
        elif word == START and can_start:
            self._try_to_start()
        elif word and can_start:
            self._answer(f"only '{START}', which ends joining, or '{END}', which ends the round, can be typed here")
        elif word and word != START:
            self._answer(f"only '{END}' can be typed here; it ends the round with the reports so far")

    def _try_to_start(self) -> None:
        try:
            self._start()
        except ConfigurationError as refusal:
            self._answer(f"not started: {refusal}")

    def _start(self) -> None:
        """Starts the round. If that would cost a peer its report, it first says so and waits for a second request."""
        costs = self._organiser.costs_of_start()
        if costs and costs != self._named_costs:
            self._named_costs = costs
            self._answer(f"if you start now, {', and '.join(costs)}. Wait for them, or type '{START}' again")
            return
        self._organiser.start()
        self._answer(f"starting; {describe(self._organiser.presence())}")
