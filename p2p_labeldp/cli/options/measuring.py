"""The options that ``measure`` and ``audit`` share."""

from typing import Annotated

import typer

Engine = Annotated[
    str, typer.Option(metavar="population|virtual|processes", help="How to run the rounds: as arrays, or with peers.")
]
Peers = Annotated[int | None, typer.Option(metavar="N", help="Peers per round, not for population. Default: 256.")]
Seed = Annotated[int, typer.Option(metavar="N", help="Seed of all random choices, 0 to 2^64 - 1.")]
STEPS_HELP = "Steps of umbrella sampling; 4 times as many halve the interval. 0 turns it off."
Steps = Annotated[int, typer.Option(metavar="N", help=STEPS_HELP)]
