"""Prints the progress of a round to stderr: one line for each phase, with the number of peers that completed it.

On a terminal, a further line counts the peers of the current phase.
"""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import IO, TYPE_CHECKING

from p2p_labeldp.engines import table
from p2p_labeldp.engines.phase_lengths import Pace
from p2p_labeldp.events import Committed, Event, Listening, Name, Ready, Reported, Took
from p2p_labeldp.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.experiment.run_round import Progress

COUNTED = {
    Listening: "started",
    Committed: "in a roster",
    Ready: "done with the exchange",
    Took: "done with the exchange",
    Reported: "reported",
}
"""Words for the event with which a peer completes a phase, in the order of a round. A peer has ``Took`` under the rule
of the agreed pool, and otherwise ``Ready``."""
SECONDS_BETWEEN_LINES = 5.0
"""Seconds without a further peer, after which a phase counts as over if a later phase has begun."""
SECONDS_BETWEEN_UPDATES = 0.1
SECONDS_UNNOTICED = 2.0
"""Seconds until a long step prints its first progress line."""
SECONDS_BETWEEN_REMINDERS = 10.0
"""Seconds between the further progress lines of a long step."""


@dataclass(kw_only=True, eq=False)
class ProgressLine:
    """Counts the peers that complete each phase, and prints one line when the phase is over.

    Args:
        say: Prints a new line.
        update: Shows the count of the current phase, in place.
        interval: Minimum seconds between two updates.
        clock: Monotonic clock, in seconds.
    """

    say: Callable[[str], None]
    update: Callable[[str], None]
    interval: float
    clock: Callable[[], float] = time.monotonic

    def __post_init__(self) -> None:
        self._peers = 0
        self._counts = dict.fromkeys(COUNTED.values(), 0)
        self._counted: set[tuple[str, Name]] = set()
        self._waiting: dict[str, float] = {}  # time of the last event of each phase that has no line yet
        self._updated = self.clock()

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        """Prints the size of the round that begins."""
        from p2p_labeldp.engines.processes import sharing

        how = ""
        if table.named(engine).has_processes:
            how = f", with the {pace.clock} clock" + sharing.described(peers, pace.processes or peers)
        self._peers = peers
        self._updated = self.clock()
        self.say(f"{peers} peers in {counted(clusters, 'cluster')}, on the {engine} engine{how}")

    def happened(self, fact: Event) -> None:
        """Counts an event, and prints the phases that are over."""
        name = COUNTED.get(type(fact))
        if name is None or (name, fact.peer) in self._counted:  # a peer of a seeded run has both Took and Ready
            return
        self._counted.add((name, fact.peer))
        now = self.clock()
        self._counts[name] += 1
        if self._counts[name] == 1 or name in self._waiting:
            self._waiting[name] = now
        complete = self._counts[name] == self._peers
        for phase in self._counts:
            if phase == name:
                break
            if complete or now - self._waiting.get(phase, now) >= SECONDS_BETWEEN_LINES:
                self._close(phase)
        if complete:
            self._close(name)
        if complete or now - self._updated >= self.interval:
            self._updated = now
            self.update(self.line())

    def learning(self) -> None:
        """Prints the phases that some peers never completed, and that training begins."""
        for phase in self._counts:
            self._close(phase)
        self.say("training on the reports and computing the guarantee")

    def line(self) -> str:
        """Returns the progress of the current phase, for example "12 of 20 reported"."""
        current = next((phase for phase in reversed(self._counts) if phase in self._waiting), None)
        return "waiting for the next phase" if current is None else self._count(current)

    def _close(self, phase: str) -> None:
        if self._waiting.pop(phase, None) is not None:
            self.say(self._count(phase))

    def _count(self, phase: str) -> str:
        count = self._counts[phase]
        return f"{count} {phase}" if count == self._peers else f"{count} of {self._peers} {phase}"


class Several:
    """Forwards the progress of a round to several receivers. Receivers given as ``None`` are ignored."""

    def __init__(self, *told: Progress | None) -> None:
        self._receivers = [receiver for receiver in told if receiver is not None]

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        for receiver in self._receivers:
            receiver.playing(peers=peers, clusters=clusters, engine=engine, pace=pace)

    def happened(self, fact: Event) -> None:
        for receiver in self._receivers:
            receiver.happened(fact)

    def learning(self) -> None:
        for receiver in self._receivers:
            receiver.learning()


@contextmanager
def long_step(text: str, *, say: bool = True) -> Iterator[None]:
    """Prints ``text`` and the elapsed time if the block takes more than two seconds, and again every ten seconds."""
    if not say:
        yield
        return
    began = time.monotonic()
    done = threading.Event()

    def remind() -> None:
        wait = SECONDS_UNNOTICED
        while not done.wait(wait):
            print(f"{text}: {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
            wait = SECONDS_BETWEEN_REMINDERS

    thread = threading.Thread(target=remind, daemon=True)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@contextmanager
def watching(file: IO[str]) -> Iterator[ProgressLine]:
    """Yields an object that prints progress to ``file``. On a terminal the counting line disappears at the end.

    Without a terminal nothing is printed before the round begins, so that an error in the configuration is the only
    line.
    """
    if not file.isatty():
        write = partial(print, file=file, flush=True)
        yield ProgressLine(say=write, update=lambda _: None, interval=SECONDS_BETWEEN_LINES)
        return

    from rich.console import Console
    from rich.text import Text

    console = Console(file=file, highlight=False)
    with console.status("reading and clustering the data") as status:

        def say(line: str) -> None:
            status.update(" ")  # Rich ignores an empty text
            console.print(Text(line), soft_wrap=True)

        yield ProgressLine(say=say, update=lambda line: status.update(Text(line)), interval=SECONDS_BETWEEN_UPDATES)
