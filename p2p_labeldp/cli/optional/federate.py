"""``federate``: trains a model in rounds of private updates. ``usage/federate.py`` has its options."""

import sys
from contextlib import nullcontext
from functools import partial

import typer

from p2p_labeldp.cli.output import next_commands, progress, table_notes
from p2p_labeldp.cli.output.screen import Screen
from p2p_labeldp.cli.usage.federate import FederateOptions
from p2p_labeldp.data.user_tables import UnsettledTable
from p2p_labeldp.engines import table as engines
from p2p_labeldp.engines.failed_rounds import missed_deadlines, none_reported
from p2p_labeldp.engines.processes import sharing
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.events import Averaged, Event
from p2p_labeldp.experiment import default_engine
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.optional.updates import (
    conclusion,
    experiment,
    masking,
    preparation,
    saved_run,
    shared_result,
    updates_table,
)
from p2p_labeldp.optional.updates import result as seeded_result
from p2p_labeldp.optional.updates.engines.interface import Trained
from p2p_labeldp.optional.updates.preparation import Prepared
from p2p_labeldp.optional.updates.result import FederatedResult
from p2p_labeldp.optional.updates.shared_result import SharedResult
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results import run_directory

STUDY = "seeded run: these examples are not private"
_MASKED = ("federate", "masked-updates", "--engine", "population")


def main(options: FederateOptions) -> None:
    """Reads the data, runs the rounds, tests and saves the model, and prints the result."""
    origins = options.source.resolved.origins_json
    with nullcontext() if options.out is None else run_directory.claimed(options.out, origins=origins) as directory:
        with renaming_field(options.source.options), progress.long_step("reading the data", say=not options.quiet):
            prepared = _prepare(options)
        trained = _run_rounds(prepared, quiet=options.quiet, verbose=options.verbose)
        with progress.long_step("testing the model", say=not options.quiet):
            result = _test_and_save(prepared, trained, directory)
    missed = missed_deadlines(trained.facts)
    following = [] if missed else [_next(prepared, options.out)]
    if options.as_json:
        _print_json(result)
        layout.show(following if options.out is not None and not options.quiet else [], sys.stderr)
    else:
        layout.show([*_sections(result, title=options.source.title, verbose=options.verbose), *following])
    if missed:
        has_processes = engines.named(prepared.engine).has_processes
        raise none_reported(missed, real_clock=has_processes and prepared.config.network.clock == "real")


def _prepare(options: FederateOptions) -> Prepared:
    """Makes the peers and plans the rounds. For a table, it also chooses the engine if the user has named none."""
    source = options.source
    if options.out is not None:
        masking.refuse_masks(source.config)
    prepare = partial(preparation.prepare_resolved, data_directory=options.data_dir)
    try:
        prepared = prepare(source.resolved, engine=options.fixed_engine or options.engine)
    except UnsettledTable as exc:
        raise table_notes.unsettled(exc) from exc
    if options.fixed_engine is None and source.config.data.csv is not None:  # only now are the peers counted
        request = JobRequest(settings=source.resolved, listener=Screen(quiet=options.quiet, verbose=options.verbose))
        engine, request = default_engine.chosen(request, options.use, peers=len(prepared.study))
        config = request.config
        if (engine, config) != (prepared.engine, source.config):
            prepared = prepare(source.resolved._replace(config=config), engine=engine)
    prepared.check_processes()
    return prepared


def _test_and_save(
    prepared: Prepared, trained: Trained, directory: run_directory.RunDirectory | None
) -> SharedResult | FederatedResult:
    if prepared.own is None and directory is None:
        return conclusion.conclude(prepared, trained)
    done = conclusion.finish(prepared, trained)
    if directory is not None:
        saved_run.save(done, directory, keys=trained.keys, manifest=trained.manifest)
    return conclusion.conclude(prepared, trained) if prepared.own is None else done.result


def _run_rounds(prepared: Prepared, *, quiet: bool, verbose: bool) -> Trained:
    """Prints notes and warnings, and runs the rounds."""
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
        return experiment.play(prepared, on_event=on_event)


def _heading(prepared: Prepared) -> str:
    """Says how large the run is, and how it is run."""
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
    if result.seed is not None:
        layout.say(f"{STUDY} (seed {result.seed} determines every update)")
    if isinstance(result, shared_result.SharedResult):
        typer.echo(shared_result.to_json(result))
    else:
        typer.echo(seeded_result.to_json(result))


def _sections(result: SharedResult | FederatedResult, *, title: str, verbose: bool) -> list[layout.TextSection]:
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
