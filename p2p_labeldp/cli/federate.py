"""``federate``: trains a model in rounds of private updates."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import IO, TYPE_CHECKING, Annotated

import typer

from p2p_labeldp import config
from p2p_labeldp.cli.options import data_source, measuring
from p2p_labeldp.cli.options.measuring import SECONDS_BETWEEN_LINES as SECONDS_BETWEEN_LINES
from p2p_labeldp.cli.output import answers, next_commands
from p2p_labeldp.engines import table
from p2p_labeldp.engines.failed_rounds import missed_deadlines, none_reported
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.events import Averaged, Event

if TYPE_CHECKING:
    from p2p_labeldp.updates.result import FederatedResult

HELP = """\
Every peer holds one example and decides at random in each round whether it takes part. If so, it computes an update of
the model, privatises the update's direction and norm, and sends it encrypted. The learner shrinks large updates, adds
them up, divides by the expected number of updates, adds Gaussian noise and changes the model.

By default each peer is a process. The other engines run the same rounds in memory or as arrays; the same seed gives the
same model.

The output has the model's accuracy and two guarantees: `central` holds against an adversary that sees the models, and
`local` against the learner, which sees the updates. The value `reconstruction` of --json is no guarantee of the run: it
assumes that all directions of an update are equally likely. The section `updates` of the configuration has the
settings; without it, the defaults apply.

With updates.masked the peers add the noise themselves, under masks. The learner then sees only noisy sums,
and `central` holds against it too. This needs the virtual or the population engine.

Examples:

\b
    p2p-labeldp federate
    p2p-labeldp federate updates --engine population --json
    p2p-labeldp federate digits --engine virtual --set data.peers=200 --set updates.central_epsilon=8
    p2p-labeldp federate --engine population --set updates.sigma=0.05
    p2p-labeldp federate masked-updates --engine population
"""

DEFAULT = "updates"
STUDY = "seeded run: no privacy for these examples"
_MASKED = ("federate", "masked-updates", "--engine", "population")


def command(
    configuration: Annotated[
        str | None, typer.Argument(metavar="[NAME|PATH]", help=f"What to run. Default: {DEFAULT}.", show_default=False)
    ] = None,
    engine: Annotated[
        str,
        typer.Option(
            metavar="processes|virtual|population",
            help="How to run the rounds: one process per peer, in memory, or as arrays.",
        ),
    ] = "processes",
    seed: measuring.Seed = 0,
    overrides: data_source.Overrides = None,
    data_dir: data_source.DataDir = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")] = False,
    quiet: answers.Quiet = False,
) -> None:
    chosen = config.load(configuration or DEFAULT, overrides or [])  # first, so that its errors appear at once

    from p2p_labeldp.updates import experiment, result

    with renaming_field(data_source.OF_ROUNDS):
        prepared = experiment.prepare(chosen, engine=engine, seed=seed, data_directory=data_dir)
    for warning in prepared.warnings:
        typer.echo(f"warning: {warning}", err=True)
    planned = prepared.planned
    if quiet:
        trained = experiment.play(prepared)
    else:
        typer.echo(
            f"{planned.population} peers, {planned.rounds} rounds of about {planned.expected_cohort:.3g} each, on the"
            f" {engine} engine" + f", with the {chosen.network.clock} clock" * table.named(engine).has_processes,
            err=True,
        )
        with watching(sys.stderr, rounds=planned.rounds) as on_event:
            trained = experiment.play(prepared, on_fact=on_event)
    done = experiment.conclude(prepared, trained)
    if as_json:
        typer.echo(f"{STUDY} (seed {seed} determines every update)", err=True)
        typer.echo(result.to_json(done))
    else:
        typer.echo("\n".join(told(done, title=f"{configuration or DEFAULT} on the {engine} engine")))
        if done.masks is None:
            typer.echo(next_commands.formatted({"hide the updates from the learner": _MASKED}))
    if missed := missed_deadlines(trained.facts):
        raise none_reported(missed, real_clock=done.clock == "real")


@contextmanager
def watching(file: IO[str], *, rounds: int) -> Iterator[Callable[[Event], None]]:
    """Yields a callback that prints the last finished round: on a terminal in place, elsewhere every few seconds."""
    from rich.console import Console
    from rich.text import Text

    status = Console(file=file, highlight=False).status("peers are starting") if file.isatty() else None
    write = measuring.progress_lines(False, time.monotonic, file)

    def on_event(event: Event) -> None:
        if isinstance(event, Averaged):
            line = f"round {event.round + 1} of {rounds}: {event.answers} peers answered"
            if status is None:
                write(line)
            else:
                status.update(Text(line))

    with status or nullcontext():
        yield on_event


def told(done: FederatedResult, *, title: str) -> list[str]:
    """Formats a training result as lines: accuracy, and the central and local guarantees, rounded up."""
    from p2p_labeldp.reports.rounding import places_up
    from p2p_labeldp.reports.terminal.answers import small

    accuracy, central, local = done.accuracy, done.central, done.local
    noise = f"noise sigma {central.sigma:.4g}"
    if central.reduced:
        noise += f", reduced: epsilon {central.target_epsilon:g} takes {central.honest_sigma:.4g}"
    adversary = "anyone who sees only the models"
    if done.masks is not None:
        adversary = f"the learner and {done.masks.colluders} malicious peer{'s' * (done.masks.colluders != 1)}"
    at_delta = f"at delta {small(central.delta)}"
    rows = {"central": f"epsilon {places_up(central.epsilon)} {at_delta}, against {adversary} ({noise})"}
    if done.masks is not None:
        with_all = places_up(done.masks.epsilon_with_all)
        rows["local"] = f"epsilon {with_all} {at_delta}, against the learner and any number of malicious peers"
    if local is not None:
        budget = "no budget" if local.budget is None else f"budget {local.budget:g}"
        rows["local"] = (
            f"epsilon {places_up(local.epsilon)} at delta 0, against the learner: at most {local.participations}"
            f" reports of a peer at {local.epsilon_report:g} ({budget})"
        )
    messages = "" if done.messages is None else f"; {done.messages:,} messages"
    size = "" if done.bytes is None else f", {done.bytes / 1e6:,.1f} MB"
    unfinished = "" if done.complete else ", ended early"
    return [
        f"The model's accuracy is {accuracy.private:.3f}; without privacy {accuracy.non_private:.3f}; always predicting"
        f" the most frequent class gets {accuracy.majority:.3f}.",
        f"{STUDY} (seed {done.seed} determines every update)",
        "",
        "the guarantee without a seed",
        *(f"{name:<10}{text}" for name, text in rows.items()),
        "",
        f"{done.model.replace('_', ' ')} with {done.dimension} parameters, digest {done.parameters_digest[:16]}",
        f"{title}: {done.peers} peers, {done.rounds} rounds of about {sum(done.cohorts) / max(1, done.rounds):.1f}"
        f"{unfinished}{messages}{size}; {done.seconds:.1f} s",
    ]
