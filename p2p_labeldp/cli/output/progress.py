"""Prints the progress of a round to stderr, as counts of events.

On a terminal it updates one line. Otherwise, for example in a log file, it prints a line when a phase begins, and one
with the counts every few seconds.
"""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import IO, TYPE_CHECKING

from p2p_labeldp.engines.phase_lengths import Pace
from p2p_labeldp.events import Accepted, Asked, Committed, Ended, Event, Held, Joined, Listening, Ready, Reported

if TYPE_CHECKING:
    from p2p_labeldp.experiment.run_round import Progress

COUNTED = {
    Listening: "started",
    Joined: "joined",
    Committed: "in a roster",
    Asked: "asked",
    Held: "answered",
    Ready: "ready",
    Reported: "reported",
    Accepted: "accepted",
    Ended: "ended",
}
"""Word for each event, in the order of a round."""
SECONDS_BETWEEN_LINES = 5.0
SECONDS_BETWEEN_UPDATES = 0.1
SECONDS_UNNOTICED, SECONDS_BETWEEN_REMINDERS = 2.0, 10.0
"""Seconds until a long step prints its first progress line, and seconds between its further lines."""


class ProgressLine:
    """Counts the events of a round and prints the counts.

    Args:
        say: Prints a new line.
        update: Shows new counts: in place on a terminal, otherwise on a new line.
        interval: Minimum seconds between two updates.
        clock: Monotonic clock, in seconds.
    """

    def __init__(
        self,
        *,
        say: Callable[[str], None],
        update: Callable[[str], None],
        interval: float,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._say = say
        self._update = update
        self._interval = interval
        self._clock = clock
        self._peers = 0
        self._counts = dict.fromkeys(COUNTED.values(), 0)
        self._updated = clock()

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        """Prints the size of the round that begins."""
        lasts = f"; the phases are planned for {pace.total:.0f} s" if engine == "processes" else ""
        self._peers = peers
        self._updated = self._clock()
        self._say(f"{peers} peers in {clusters} cluster{'' if clusters == 1 else 's'}, on the {engine} engine{lasts}")

    def happened(self, fact: Event) -> None:
        """Counts an event, and prints the counts if an update is due or all peers have reached this step."""
        name = COUNTED.get(type(fact))
        if name is None:
            return
        self._counts[name] += 1
        now = self._clock()
        if now - self._updated >= self._interval or self._counts[name] == self._peers:
            self._updated = now
            self._update(self.line())

    def learning(self) -> None:
        """Prints that the round is over and training begins."""
        self._say("training on the reports and computing the guarantee")

    def line(self) -> str:
        """Returns the progress as text, for example "of 20 peers: 20 joined, 12 reported"."""
        counted = ", ".join(f"{count} {name}" for name, count in self._counts.items() if count)
        return f"of {self._peers} peers: {counted or 'none has joined'}"


class Several:
    """Forwards the progress of a round to several receivers. Receivers given as ``None`` are ignored."""

    def __init__(self, *told: Progress | None) -> None:
        self._receivers = [receiver for receiver in told if receiver is not None]

    def playing(self, *, peers: int, clusters: int, engine: str, pace: Pace) -> None:
        """Notifies every receiver that the round begins."""
        for receiver in self._receivers:
            receiver.playing(peers=peers, clusters=clusters, engine=engine, pace=pace)

    def happened(self, fact: Event) -> None:
        """Forwards an event to every receiver."""
        for receiver in self._receivers:
            receiver.happened(fact)

    def learning(self) -> None:
        """Notifies every receiver that the round is over and training begins."""
        for receiver in self._receivers:
            receiver.learning()


@contextmanager
def long_step(text: str, *, say: bool = True) -> Iterator[None]:
    """Prints a progress line if the enclosed block takes more than two seconds, and again every ten seconds.

    Args:
        text: Description of the step. The elapsed time is appended.
        say: Whether anything is printed.
    """
    if not say:
        yield
        return
    began, done = time.monotonic(), threading.Event()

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
    """Yields an object that prints progress to ``file``. On a terminal the line disappears at the end.

    Without a terminal nothing is printed before the round begins, so that an error in the configuration is the only
    line.
    """
    if not file.isatty():

        def write(line: str) -> None:
            file.write(line + "\n")
            file.flush()

        yield ProgressLine(say=write, update=write, interval=SECONDS_BETWEEN_LINES)
        return

    from rich.console import Console
    from rich.text import Text

    console = Console(file=file, highlight=False)
    with console.status("reading and clustering the data") as status:
        yield ProgressLine(
            say=lambda line: status.update(Text(line)),
            update=lambda line: status.update(Text(line)),
            interval=SECONDS_BETWEEN_UPDATES,
        )
