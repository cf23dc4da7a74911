"""Released functions and classes that formatted text for the terminal, before one module laid it out.

Where they still can, they return today's content in the form of their release.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import IO

import typer
from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from p2p_labeldp.cli import look
from p2p_labeldp.cli.output import deployment_steps, next_commands
from p2p_labeldp.cli.output.progress import COUNTED, round_heading
from p2p_labeldp.data.user_tables import Look
from p2p_labeldp.engines.phase_lengths import Pace
from p2p_labeldp.events import Averaged, Event, Name
from p2p_labeldp.optional.updates import updates_table
from p2p_labeldp.optional.updates.result import FederatedResult
from p2p_labeldp.reports import chances
from p2p_labeldp.reports.privacy_answer import decided, several_rows
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.adversaries import RULES
from p2p_labeldp.results.result import Result, ViewResult
from p2p_labeldp.results.rounding import digits_up, places_up

SCOPE = "protects labels, not features"
HELD_OUT = "accuracy is measured on held-out rows, whose labels are not protected"
SECONDS_BETWEEN_LINES = 5.0


# Answers


def aligned(rows: Sequence[Sequence[str]], sides: str) -> list[str]:
    """Pads each column to the left (``<``) or right (``>``)."""
    return layout.as_text([layout.TextSection("", [layout.TextTable(rows, sides=sides)])]).splitlines()


def paired(rows: Mapping[str, str]) -> Text:
    """Formats names and their values as two aligned columns."""
    return Text("\n".join(aligned(list(rows.items()), "<<")))


def columns(*names: str, left: tuple[str, ...] = ()) -> Table:
    """Returns an empty table without borders. All columns except those in ``left`` are aligned to the right."""
    table = Table(box=None, padding=(0, 0, 0, 2), pad_edge=False, header_style="")
    for name in names:
        table.add_column(name, justify="left" if name in left else "right", no_wrap=True)
    return table


def show(result: Result, *, title: str, file: IO[str]) -> None:
    """Prints the verbose form of a result to ``file``."""
    layout.show(result_table.sections(result, title=title, verbose=True), file)


def render(result: Result, *, title: str) -> RenderableType:
    """Returns the verbose form of a result, for a Rich console."""
    return Group(*result_table.sections(result, title=title, verbose=True))


def told(done: FederatedResult, *, title: str) -> list[str]:
    """Formats the result of seeded private updates as lines."""
    return layout.as_text(updates_table.of_seeded(done, title=title, verbose=True)).splitlines()


def look_lines(file: str, found: Look, continued: str | None) -> list[str]:
    """Returns what ``look`` prints, as lines."""
    return layout.as_text(look.sections(file, found, continued)).splitlines()


def privacy(result: Result) -> list[str]:
    """States epsilon against the learner and the local epsilon, in one line each. Only a proved epsilon is rated.

    A seeded run has no privacy, so its sentences are about the same run without a seed, and rate nothing.
    """
    claims = decided(result)
    if claims.learner is None:
        return ["No cluster took part, so no label was released and there is no guarantee."]
    if math.isinf(claims.learner.epsilon):
        return ["The labels have no privacy: the learner can learn them."]
    the, verb = ("The", "is") if result.seed is None else ("Without a seed, the", "would be")
    rated = result.seed is None and not result.claim and not several_rows(result.notes)
    proved = not claims.outside_proof and claims.rule != RULES[None]
    whom = claims.whom
    if "," in whom:
        whom += ","
    against_learner = f"{the} epsilon against the {whom} {verb} {_at_delta(claims.learner, rated=rated and proved)}."
    if result.claim:
        against_learner += f" Every epsilon here is {result.claim}."
    if claims.outside_proof:
        against_learner += " This is not proved for a network on which calls can fail."
    if claims.curator:
        return [against_learner, "There is no local epsilon: a trusted curator sees the true labels."]
    if claims.local is None or math.isinf(claims.local.epsilon):
        return [
            against_learner,
            "There is no local epsilon: with the help of others, the learner can learn the labels.",
        ]
    stated = _at_delta(claims.local, rated=rated)
    against_all = f"{the} local epsilon, which holds whatever all others do, {verb} {stated}."
    if rated:
        against_all += f" With it, {chances.about_guessing(claims.local.epsilon, claims.local.delta)}."
    return [against_learner, against_all]


def _at_delta(view: ViewResult, *, rated: bool) -> str:
    text = f"{places_up(view.epsilon)} at delta {digits_up(view.delta)}"
    if rated:
        text += f": {epsilon_scale.rating(view.epsilon, view.delta)} protection"
    return text


# Next commands


def formatted(commands: Mapping[str, Sequence[str]]) -> str:
    """Formats each command as one line, after its purpose."""
    return _with_purposes([next_commands.NextCommand(*command) for command in commands.items()])


def for_saved_run(directory: str, *, claimed: bool = False) -> str:
    """Returns lines that say how to check and show a saved run."""
    return _with_purposes(next_commands.with_saved_run(directory, claimed=claimed))


def for_configuration(configuration: str, settings: Sequence[str], *, peers: int) -> str:
    """Returns lines that say how to measure and deploy resampling."""
    return _with_purposes(next_commands.with_configuration(configuration, settings, peers=peers))


def for_compose(directory: str, *, table: str | None) -> str:
    """Returns lines that say how to run a Compose file, use its result, and clean up."""
    return _with_purposes(deployment_steps.with_compose(directory, table=table))


def for_kubernetes(directory: str, *, table: str | None) -> str:
    """Returns lines that say how to run the Kubernetes files in a directory, use their result, and clean up."""
    return _with_purposes(deployment_steps.with_kubernetes(directory, table=table))


def _with_purposes(commands: Sequence[next_commands.NextCommand]) -> str:
    return "\n".join(aligned([(f"to {command.purpose}:", command.line) for command in commands], "<<"))


# Progress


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
        self._peers = peers
        self._updated = self.clock()
        self.say(round_heading(peers, clusters, engine, pace))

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


@contextmanager
def watching(file: IO[str]) -> Iterator[ProgressLine]:
    """Yields an object that prints the progress of a round to ``file``, with one line for each phase."""
    yield ProgressLine(say=partial(print, file=file, flush=True), update=lambda _: None, interval=SECONDS_BETWEEN_LINES)


@contextmanager
def watching_updates(file: IO[str], *, rounds: int) -> Iterator[Callable[[Event], None]]:
    """Yields a callback that prints the last finished round of private updates every few seconds."""
    write = progress_lines(False, time.monotonic, file)

    def on_event(event: Event) -> None:
        if isinstance(event, Averaged):
            write(f"round {event.round + 1} of {rounds}: {event.answers} peers answered")

    yield on_event


def round_lines(quiet: bool) -> Callable[[int, int], None]:
    """Returns a callback that announces each round of peers on stderr, unless ``quiet`` is set."""
    return lambda number, of: None if quiet else typer.echo(f"round {number} of {of} begins", err=True)


def progress_lines(
    quiet: bool, clock: Callable[[], float] = time.monotonic, file: IO[str] | None = None
) -> Callable[[str], None]:
    """Returns a callback that prints its text every few seconds, unless ``quiet`` is set. The default is stderr."""
    printed_at = clock()

    def progress(text: str) -> None:
        nonlocal printed_at
        if not quiet and (now := clock()) - printed_at >= SECONDS_BETWEEN_LINES:
            printed_at = now
            typer.echo(text, file, err=True)

    return progress
