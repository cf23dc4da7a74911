"""``federate``: trains a model in rounds of private updates."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from typing import IO, TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.api.arguments import Default
from p2p_labeldp.cli.options import data_source, measuring, named_engine
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.output import answers, next_commands
from p2p_labeldp.config.public_features import given_updates
from p2p_labeldp.config.uses import Use
from p2p_labeldp.engines import table as engines
from p2p_labeldp.engines.failed_rounds import missed_deadlines, none_reported
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.events import Averaged, Event
from p2p_labeldp.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.updates.engines.interface import Trained
    from p2p_labeldp.updates.experiment import Prepared
    from p2p_labeldp.updates.result import FederatedResult
    from p2p_labeldp.updates.shared_result import SharedResult

HELP = """\
Every peer holds one example and decides at random in each round whether it takes part. If so, it computes an update of
the model, privatises the update's direction and norm, and sends it encrypted. The learner shrinks large updates, adds
them up, divides by the expected number of updates, adds Gaussian noise and changes the model.

With a table of your own, features and labels are both protected, and there is no seed unless you give one. A fifth of
the rows is held out and not protected: classes, categories, scales and the verdict come from these rows alone, or from
--public-table. The number of rounds and the step are chosen from the size of the table. --out saves the model for
`predict`, `verify` and `report`.

By default each peer is a process. The other engines run the same rounds in memory or as arrays; the same seed gives the
same model. Without --engine, a table with too many rows for processes runs on another engine, and a note says so.

The output has the model's accuracy and two guarantees: `central` holds against an adversary that sees the models, and
`local` against the learner, which sees the updates. The value `reconstruction` of --json is not a guarantee of the run:
it assumes that all directions of an update are equally likely. The section `updates` of the configuration has the
settings; without it, the defaults apply.

With updates.masked the peers add the noise themselves, under masks. The learner then sees only noisy sums,
and `central` holds against it too. This needs the virtual or the population engine.

Examples:

\b
    p2p-labeldp federate
    p2p-labeldp federate patients.csv --label diagnosis --engine population --out runs/private
    p2p-labeldp federate updates --engine population --json
    p2p-labeldp federate digits --engine virtual --set data.peers=200 --set updates.central_epsilon=8
    p2p-labeldp federate --engine population --set updates.sigma=0.05
    p2p-labeldp federate masked-updates --engine population
"""

DEFAULT = "updates"
STUDY = "seeded run: no privacy for these examples"
_MASKED = ("federate", "masked-updates", "--engine", "population")
_TABLE_OPTIONS = "csv label classes leave_out keep separator decimal encoding read sheet epsilon"
_NO_SEED = Default(0)


def _seed_if_given(context: typer.Context, value: int) -> int:
    """Tells the default from the same number on the command line, because a table has no seed unless one is given."""
    source = context.get_parameter_source("seed")
    return _NO_SEED if source is not None and source.name == "DEFAULT" else value


@dataclass(frozen=True, slots=True, kw_only=True)
class _TableOptions(data_source.TableOptions):
    label: Annotated[str | None, typer.Option(metavar="COLUMN", help="The column that the model predicts.")] = None
    classes: Annotated[
        str | None, typer.Option(metavar="A,B", help="Label classes. Default: those of the held-out rows.")
    ] = None
    epsilon: Annotated[
        float | None, typer.Option(metavar="E", help="Target of the central epsilon. Default: as configured, or 2.")
    ] = None


@grouped("table", _TableOptions, after={"quiet": _TABLE_OPTIONS})
def command(
    configuration: Annotated[
        str | None,
        typer.Argument(
            metavar="[NAME|PATH|TABLE]",
            help=f"What to run: a configuration, or a table such as patients.xlsx. Default: {DEFAULT}.",
            show_default=False,
        ),
    ] = None,
    engine: Annotated[
        str,
        typer.Option(
            metavar="processes|virtual|population",
            help="How to run the rounds: in real processes, in memory, or as arrays. Default: processes, unless there"
            " are too many peers for them.",
            show_default=False,
            callback=named_engine.mark_default,
        ),
    ] = named_engine.DEFAULT,
    seed: Annotated[
        int,
        typer.Option(
            metavar="N",
            help="Seed of all random choices, 0 to 2^64 - 1. Default: 0; with a table none.",
            show_default=False,
            callback=_seed_if_given,
        ),
    ] = _NO_SEED,
    overrides: data_source.Overrides = None,
    data_dir: data_source.DataDir = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")] = False,
    quiet: answers.Quiet = False,
    public_table: Annotated[
        str | None, typer.Option(metavar="FILE", help="A table that needs no protection, in place of held-out rows.")
    ] = None,
    out: Annotated[
        str | None, typer.Option(metavar="DIR", help="Save model, guarantee and result in a new or empty directory.")
    ] = None,
    *,
    table: _TableOptions,
) -> None:
    source = replace(table, epsilon=None).subject(  # first, so that errors of the configuration appear at once
        configuration or (None if table.csv else DEFAULT),
        seed=None if seed is _NO_SEED else seed,
        overrides=overrides,
        shortcuts={
            "updates.central_epsilon": ("--epsilon", table.epsilon),
            "updates.public_table": ("--public-table", public_table),
        },
    )
    depends_on_size = not named_engine.is_named(engine) and source.config.data.csv is not None
    engine = str(engine)
    with renaming_field(source.options):
        engines.named(engine)
    use = Use("federate", "updates", engine)
    source.check_keys(use)

    from p2p_labeldp.cli.options import default_engine
    from p2p_labeldp.cli.output import progress, table_notes
    from p2p_labeldp.data.user_tables import UnsettledTable
    from p2p_labeldp.results import run_directory
    from p2p_labeldp.updates import experiment, saved_run

    chosen = source.config
    given = given_updates(source.changes, source=source.file)
    with run_directory.claimed(out) if out is not None else nullcontext() as directory:
        with renaming_field(source.options):
            if out is not None:
                experiment.refuse_masks(chosen)
            prepare = partial(experiment.prepare, seed=source.seed, data_directory=data_dir, given=given)
            try:
                prepared = prepare(chosen, engine=engine)
            except UnsettledTable as exc:
                raise table_notes.unsettled(exc) from exc
            if depends_on_size:  # only preparing tells how many rows are peers
                engine, chosen = default_engine.announced(source, use, peers=len(prepared.study))
                if (engine, chosen) != (prepared.engine, source.config):
                    prepared = prepare(chosen, engine=engine)
            prepared.check_processes()
        trained = _run_rounds(prepared, quiet=quiet)
        done = None
        if prepared.own is not None or directory is not None:
            with progress.long_step("testing the model", say=not quiet):
                done = experiment.finish(prepared, trained)
            if directory is not None:
                saved_run.save(done, directory, keys=trained.keys, manifest=trained.manifest)
    if done is not None and prepared.own is not None:
        _print_shared(done.result, as_json=as_json)
    else:
        _print_seeded(experiment.conclude(prepared, trained), title=source.title, as_json=as_json)
    if missed := missed_deadlines(trained.facts):
        raise none_reported(missed, real_clock=engines.named(engine).has_processes and chosen.network.clock == "real")
    if out is not None and not (as_json and quiet):
        typer.echo(next_commands.for_saved_run(out, table=chosen.data.csv), err=as_json)
    elif prepared.own is not None and not as_json:
        typer.echo("nothing was saved; to keep the model and the guarantee of a run, add --out DIR")


def _run_rounds(prepared: Prepared, *, quiet: bool) -> Trained:
    """Prints notes and warnings, and runs the rounds."""
    from p2p_labeldp.updates import experiment

    for note in prepared.notes:
        typer.echo(f"note: {note}", err=True)
    for warning in prepared.warnings:
        typer.echo(f"warning: {warning}", err=True)
    if quiet:
        return experiment.play(prepared)
    from p2p_labeldp.engines.processes import sharing

    planned = prepared.planned
    engine = prepared.engine
    network = prepared.config.network
    shared = sharing.described(planned.population, sharing.processes(planned.population, network.peers_per_process))
    cohort = f"{planned.expected_cohort:.3g}" if planned.expected_cohort < 999 else f"{planned.expected_cohort:.0f}"
    heading = f"{planned.population} peers, {planned.rounds} rounds of about {cohort} each, on the {engine} engine"
    if engines.named(engine).has_processes:
        heading += f", with the {network.clock} clock{shared}"
    typer.echo(heading, err=True)
    with watching(sys.stderr, rounds=planned.rounds) as on_event:
        return experiment.play(prepared, on_fact=on_event)


def _print_shared(result: SharedResult, *, as_json: bool) -> None:
    from p2p_labeldp.reports import updates_summary
    from p2p_labeldp.updates import shared_result

    if as_json and result.seed is not None:
        typer.echo(f"{STUDY} (seed {result.seed} determines every update)", err=True)
    typer.echo(shared_result.to_json(result) if as_json else "\n".join(updates_summary.lines(result)))


def _print_seeded(done: FederatedResult, *, title: str, as_json: bool) -> None:
    from p2p_labeldp.updates import result

    if as_json:
        typer.echo(f"{STUDY} (seed {done.seed} determines every update)", err=True)
        typer.echo(result.to_json(done))
    else:
        typer.echo("\n".join(told(done, title=f"{title} on the {done.engine} engine")))
        if done.masks is None:
            typer.echo(next_commands.formatted({"hide the updates from the learner": _MASKED}))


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
    from p2p_labeldp.reports.rounding import digits_up, places_up
    from p2p_labeldp.updates.guarantees import compared_rows

    accuracy = done.accuracy
    central = done.central
    local = done.local
    noise = f"noise sigma {central.sigma:.4g}"
    if central.reduced:
        noise += f", reduced: epsilon {central.target_epsilon:g} takes {central.honest_sigma:.4g}"
    adversary = "anyone who sees only the models"
    if done.masks is not None:
        adversary = f"the learner and {counted(done.masks.colluders, 'malicious peer')}"
    at_delta = f"at delta {digits_up(central.delta)}"
    rows = {"central": f"epsilon {places_up(central.epsilon)} {at_delta}, against {adversary} ({noise})"}
    if central.sigma:
        rows["central"] += f"; {compared_rows(central.epsilon_changed_row)}"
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
