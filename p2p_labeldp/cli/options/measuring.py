"""The options and the progress lines that ``measure`` and ``audit`` share."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import IO, Annotated

import typer

Engine = Annotated[
    str, typer.Option(metavar="population|virtual|processes", help="How to run the rounds: as arrays, or with peers.")
]
Peers = Annotated[int | None, typer.Option(metavar="N", help="Peers per round, not for population. Default: 256.")]
Seed = Annotated[int, typer.Option(metavar="N", help="Seed of all random choices, 0 to 2^64 - 1.")]
STEPS_HELP = "Steps of umbrella sampling; 4 times as many halve the interval. 0 turns it off."
Steps = Annotated[int, typer.Option(metavar="N", help=STEPS_HELP)]
SECONDS_BETWEEN_LINES = 5.0


def round_lines(quiet: bool) -> Callable[[int, int], None]:
    """Returns a callback that announces each round of peers on stderr, unless ``quiet`` is set."""
    return lambda number, of: None if quiet else typer.echo(f"round {number} of {of} begins", err=True)


def rounds_of_peers(engine: str, quiet: bool) -> AbstractContextManager[None]:
    """Returns a context that prints the elapsed time on an engine with peers, whose rounds report no progress."""
    from p2p_labeldp.cli.output.progress import long_step

    return long_step("measuring the peers", say=not quiet and engine != "population")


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
