"""``federate``: trains a model in rounds of private updates."""

from __future__ import annotations

import sys
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.api.arguments import Default
from p2p_labeldp.cli.options import data_source, named_engine
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.output import answers, next_commands
from p2p_labeldp.config.public_features import given_updates
from p2p_labeldp.config.uses import Use
from p2p_labeldp.engines import table as engines
from p2p_labeldp.engines.failed_rounds import missed_deadlines, none_reported
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.events import Averaged, Event
from p2p_labeldp.reports.terminal import layout

if TYPE_CHECKING:
    from p2p_labeldp.optional.updates.engines.interface import Trained
    from p2p_labeldp.optional.updates.experiment import Prepared
    from p2p_labeldp.optional.updates.result import FederatedResult
    from p2p_labeldp.optional.updates.shared_result import SharedResult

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
    verbose: answers.Verbose = False,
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
    from p2p_labeldp.optional.updates import experiment, saved_run
    from p2p_labeldp.results import run_directory

    chosen = source.config
    given = given_updates(source.changes, source=source.file)
    with run_directory.claimed(out) if out is not None else nullcontext() as directory:
        with renaming_field(source.options), progress.long_step("reading the data", say=not quiet):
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
        trained = _run_rounds(prepared, quiet=quiet, verbose=verbose)
        result: SharedResult | FederatedResult
        with progress.long_step("testing the model", say=not quiet):
            done = experiment.finish(prepared, trained) if prepared.own is not None or out is not None else None
            if done is not None and directory is not None:
                saved_run.save(done, directory, keys=trained.keys, manifest=trained.manifest)
            result = done.result if done and prepared.own is not None else experiment.conclude(prepared, trained)
    missed = missed_deadlines(trained.facts)
    following = [] if missed else [_next(prepared, out)]
    if as_json:
        _print_json(result)
        layout.show(following if out is not None and not quiet else [], sys.stderr)
    else:
        layout.show([*_sections(result, title=source.title, verbose=verbose), *following])
    if missed:
        raise none_reported(missed, real_clock=engines.named(engine).has_processes and chosen.network.clock == "real")


def _run_rounds(prepared: Prepared, *, quiet: bool, verbose: bool) -> Trained:
    """Prints notes and warnings, and runs the rounds."""
    from p2p_labeldp.cli.output import progress
    from p2p_labeldp.optional.updates import experiment

    for note in prepared.notes if verbose else prepared.brief_notes:
        layout.say(f"note: {note}")
    for warning in prepared.warnings:
        layout.say(f"warning: {warning}")
    rounds = prepared.planned.rounds
    with progress.long_step("starting the peers", say=not quiet) as step:

        def on_event(event: Event) -> None:
            if isinstance(event, Averaged):
                step.update(f"{event.round + 1} of {rounds} rounds done", (event.round + 1) / rounds)

        step.announce(_heading(prepared), verbose=verbose)
        return experiment.play(prepared, on_fact=on_event)


def _heading(prepared: Prepared) -> str:
    """Says how large the run is, and how it is run."""
    from p2p_labeldp.engines.processes import sharing

    planned = prepared.planned
    engine = prepared.engine
    network = prepared.config.network
    cohort = f"{planned.expected_cohort:.3g}" if planned.expected_cohort < 999 else f"{planned.expected_cohort:.0f}"
    heading = f"{planned.population} peers, {planned.rounds} rounds of about {cohort} each, on the {engine} engine"
    if not engines.named(engine).has_processes:
        return heading
    shared = sharing.described(planned.population, sharing.processes(planned.population, network.peers_per_process))
    return f"{heading}, with the {network.clock} clock{shared}"


def _print_json(result: SharedResult | FederatedResult) -> None:
    from p2p_labeldp.optional.updates import result as seeded_result
    from p2p_labeldp.optional.updates import shared_result

    if result.seed is not None:
        layout.say(f"{STUDY} (seed {result.seed} determines every update)")
    if isinstance(result, shared_result.SharedResult):
        typer.echo(shared_result.to_json(result))
    else:
        typer.echo(seeded_result.to_json(result))


def _sections(result: SharedResult | FederatedResult, *, title: str, verbose: bool) -> list[layout.TextSection]:
    from p2p_labeldp.optional.updates import updates_table
    from p2p_labeldp.optional.updates.shared_result import SharedResult

    if isinstance(result, SharedResult):
        return updates_table.of_shared(result, verbose=verbose)
    return updates_table.of_seeded(result, title=f"{title} on the {result.engine} engine", verbose=verbose)


def _next(prepared: Prepared, out: str | None) -> layout.TextSection:
    if out is not None:
        return next_commands.of_saved_run(out, table=prepared.config.data.csv)
    if prepared.own is not None:
        return next_commands.section([], "Nothing was saved. To keep the model and its guarantee, add --out DIR.")
    masking = next_commands.NextCommand("hide the updates from the learner", _MASKED)
    return next_commands.section([masking] if prepared.masked is None else [])
