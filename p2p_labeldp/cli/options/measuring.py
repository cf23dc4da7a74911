"""The option and the progress lines that ``measure`` and ``audit`` share."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Annotated

import typer

Steps = Annotated[
    int,
    typer.Option(
        "--steps", metavar="N", help="Length of umbrella sampling: 4 times as many halve the interval; 0: off."
    ),
]
SECONDS_BETWEEN_LINES = 5.0


def progress_lines(quiet: bool, clock: Callable[[], float] = time.monotonic) -> Callable[[str], None]:
    """Returns a callback that prints its text to stderr every few seconds, unless ``quiet`` is set."""
    printed_at = clock()

    def progress(text: str) -> None:
        nonlocal printed_at
        if not quiet and (now := clock()) - printed_at >= SECONDS_BETWEEN_LINES:
            printed_at = now
            typer.echo(text, err=True)

    return progress
