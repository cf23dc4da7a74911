"""Runs those rounds of a sweep that are not saved yet, and writes its files.

Each is one point with one seed. It takes the same steps as the command ``run``, and gives one row.
Saved runs of other settings, data or versions stay in their file, so that their own command finds them again.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, nullcontext
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

import msgspec

from p2p_labeldp import experiment
from p2p_labeldp.api import row_file
from p2p_labeldp.api.chosen_data import data_name
from p2p_labeldp.api.sweeping import advice, order
from p2p_labeldp.api.sweeping.advice import Advice
from p2p_labeldp.api.sweeping.order import Task
from p2p_labeldp.api.sweeping.plan import Plan
from p2p_labeldp.api.sweeping.result import Sweep
from p2p_labeldp.config.grid import Point
from p2p_labeldp.config.origins import changed, default_of
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data.clustering import thread_pools
from p2p_labeldp.engines import table as engines
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, check_integer, printing_warnings, warn_caller
from p2p_labeldp.experiment import PreparedRun, Run, default_count, quicker_engine, run_experiment, shared_work
from p2p_labeldp.reports import losses, plots, privacy_answer
from p2p_labeldp.results import output_files
from p2p_labeldp.user_io.wording import counted

SAVED = "sweep.jsonl"
TABLE = "runs.csv"
FIGURES = ("sweep.png", "sweep.svg")


class Outcome(msgspec.Struct):
    """What a sweep keeps of a run. ``digest`` is that of its point, and ``error`` says why it could not run."""

    digest: str
    seed: int
    figures: dict[str, Any] = {}
    defaults: dict[str, Any] = {}
    warnings: list[str] = []
    error: str | None = None
    advice: list[Advice] = []


def run_all(
    plan: Plan, out: Path | None, *, jobs: int, dask: str | None, on_run: Callable[[int, int], None] | None = None
) -> Sweep:
    """Returns the finished sweep. ``on_run`` gets the number of new runs so far, and of all that were missing."""
    jobs, dask = _workers(plan.engine, jobs, dask)
    seeds = plan.grid.seeds
    digests = {point: plan.digest_of(point) for point in plan.grid.points()}
    file = out and row_file.opened(out / SAVED, _read_line, work="saved sweep", foreign_files=_existing_results)
    with file or nullcontext((None, list[Outcome]())) as (descriptor, saved):
        known = {(outcome.digest, outcome.seed): outcome for outcome in saved}
        wanted = order.tasks(plan.grid, digests)
        missing = [task for task in wanted if (task.digest, task.seed) not in known]
        _announce_quicker_engine(plan, missing, jobs)
        batches = order.batches(plan, missing, jobs=jobs, dask=dask)
        new = tasks.results(partial(run_batch, plan), batches, jobs=jobs, dask=dask, ordered=False)
        with shared_work.sharing(), closing(new):
            for number, outcome in enumerate(chain.from_iterable(new), start=1):
                known[outcome.digest, outcome.seed] = outcome
                if descriptor is not None and outcome.error is None:  # an error can pass, as a lack of memory does
                    line = json.dumps(msgspec.to_builtins(outcome)) + "\n"
                    row_file.append(descriptor, line.encode(), name=SAVED)
                if on_run is not None:
                    on_run(number, len(missing))
        done = _collected(plan, [(point, known[digest, seed]) for point, digest in digests.items() for seed in seeds])
        if out is not None:
            _write(done, out, other_runs=len(known) - len(wanted))
    return done


def _workers(engine: str, jobs: int, dask: str | None) -> tuple[int, str | None]:
    check_integer(jobs, "jobs", least=1)
    if engines.named(engine).has_processes and (jobs > 1 or dask is not None):
        warn_caller(["rounds of processes run here, one after another, so jobs and Dask have no effect"], UserWarning)
        return 1, None
    if jobs > 1 and dask is not None:
        warn_caller(["the number of jobs has no effect, because Dask's workers run the rounds"], UserWarning)
    return jobs, dask


def _announce_quicker_engine(plan: Plan, missing: Sequence[Task], jobs: int) -> None:
    if engines.named(plan.engine).has_virtual_network:
        trials = Counter(task.point for task in missing)
        planned = [plan.rounds_at(point, trials[point]) for point in plan.grid.points()]
        quicker_engine.announce(planned, engine=plan.engine, jobs=jobs)


def _existing_results(directory: Path) -> list[str]:
    return [name for name in (TABLE, *FIGURES) if (directory / name).exists()]


def _read_line(line: bytes) -> Outcome:
    try:
        return msgspec.convert(json.loads(line), Outcome)
    except (ValueError, RecursionError) as exc:
        problem = f"{SAVED} has a line that is no saved run, {line[:30]!r}; remove it, or choose another directory"
        raise ConfigurationError(problem, field="--out") from exc


def _collected(plan: Plan, runs: Sequence[tuple[Point, Outcome]]) -> Sweep:
    """Returns the result, and gives each warning once. If nothing could run, it raises the first reason instead."""
    grid = plan.grid
    finished = [outcome for _, outcome in runs if outcome.error is None]
    if not finished:
        raise ConfigurationError(str(runs[0][1].error))
    warn_caller(dict.fromkeys(warning for outcome in finished for warning in outcome.warnings), UserWarning)
    no_figures = dict.fromkeys(finished[0].figures)
    rows = []
    for point, outcome in runs:
        settings = dict(zip(grid.varied, point, strict=True))
        rows.append({**settings, "seed": outcome.seed, **no_figures, **outcome.figures, "error": outcome.error})
    data = "Several data sets" if grid.varied.keys() & {"data.name", "data.csv"} else data_name(grid.first.config)
    defaults = dict(_changing_defaults([outcome for outcome in finished if outcome.seed == finished[0].seed]))
    clocks = grid.varied.get("network.clock", [grid.first.config.network.clock])
    clock = " or ".join(map(str, clocks)) if engines.named(plan.engine).has_processes else "simulated"
    return Sweep(data, plan.engine, clock, grid.varied, len(grid.seeds), defaults, rows, _advice(plan, runs))


def _advice(plan: Plan, runs: Sequence[tuple[Point, Outcome]]) -> list[dict[str, Any]]:
    by_point: dict[Point, list[Advice]] = {}
    for point, outcome in runs:
        if outcome.error is None:
            by_point.setdefault(point, []).extend(outcome.advice)
    return advice.of_sweep(plan.grid, by_point)


def _changing_defaults(points: Sequence[Outcome]) -> Iterator[tuple[str, list[Any]]]:
    for key in dict.fromkeys(key for point in points for key in point.defaults):
        values = {point.defaults.get(key, default_of(key)) for point in points} - {None}
        if len(values) > 1:
            yield key, sorted(values)


def _write(done: Sweep, directory: Path, *, other_runs: int) -> None:
    """Writes the table and the figure, each completely or not at all."""
    output_files.write_csv(directory / TABLE, done.rows)
    for name in FIGURES:  # an old figure must not stay beside a new table
        (directory / name).unlink(missing_ok=True)
    with plots.warning_of_failure(f"but {TABLE} has its numbers"):
        plots.save(done.figure(), directory / FIGURES[0], without="pdf")
    if other_runs > 0:
        left_out = f"{TABLE} leaves out {counted(other_runs, 'saved run')} of other settings, seeds, data or versions"
        warn_caller([f"{left_out}; {SAVED} keeps all runs, so repeat a sweep to see its own again"], UserWarning)


def run_batch(plan: Plan, batch: Sequence[Task]) -> list[Outcome]:
    """Runs the tasks that a worker gets together. It keeps nothing of them for its next batch."""
    with shared_work.sharing():
        return [run_one(plan, task) for task in batch]


def run_one(plan: Plan, task: Task) -> Outcome:
    """Runs a point with one seed. Warnings are collected, so that each is shown only once."""
    point, digest, seed = task
    resolved = plan.grid.at(point)._replace(seed=seed)
    warnings: list[str] = []
    try:
        with printing_warnings(warnings.append), thread_pools().limit(limits=1):  # threads could change the rounding
            prepared = _prepare(plan, resolved, warnings)
            # The warnings of weak privacy have other numbers in each run, so `advice` passes them on.
            done = run_experiment.prepare_and_run(
                lambda engine: prepared, resolved, engine=plan.engine, warn=False, needs_all_views=False
            )
    except (ConfigurationError, ClusterTooSmall) as exc:
        return Outcome(digest, seed, error=str(exc))
    defaults = _defaults(prepared, done, {*resolved.given, *plan.grid.varied})
    due = advice.of_run(done.result, done.config.mechanism.tolerated_loss)
    return Outcome(digest, seed, _figures(done), defaults, list(map(resolved.entry.reader, warnings)), advice=due)


def _prepare(plan: Plan, resolved: Resolved, warnings: list[str]) -> PreparedRun:
    config, seed, engine, kind = resolved.config, resolved.seed, plan.engine, plan.kind
    table = plan.table_for(config)
    if default_count.is_suggested(resolved, engine=engine, note=warnings.append, kind=kind, table=table):
        config = default_count.with_suggested(config, engine=engine, seed=seed, table=table)
    directory = plan.data_directory
    return experiment.prepare(config, engine=engine, seed=seed, table=table, data_directory=directory, kind=kind)


def _figures(done: Run) -> dict[str, Any]:
    """Returns the columns of ``runs.csv`` that a round fills. docs/reference/files.md explains them."""
    result = done.result
    claims = privacy_answer.decided(result)
    risk = result.verdict and result.verdict.risk
    return {
        "peers": result.peers,
        "reported": losses.outcomes(result).get("reported", 0),
        "accuracy": result.accuracy.private,
        "auc": risk and risk.auc.value,
        "accuracy_non_private": result.accuracy.non_private,
        "accuracy_majority": result.accuracy.majority,
        "epsilon": claims.learner and claims.learner.epsilon,
        "delta": claims.learner and claims.learner.delta,
        "epsilon_proved": claims.learner and not (claims.outside_proof or result.claim),
        "local_epsilon": max((cluster.local_epsilon for cluster in result.clusters), default=None),
        "clusters": len(result.clusters),
        "smallest_cluster": min((cluster.size for cluster in result.clusters), default=None),
        "tolerated_loss": float(done.config.mechanism.tolerated_loss),
        "messages": result.messages,
        "round_seconds": result.round_seconds,
        "knew_cluster": result.gossip and result.gossip.knew_cluster,
        "periods": result.gossip and result.gossip.periods,
    }


def _defaults(prepared: PreparedRun, done: Run, given: set[str]) -> dict[str, Any]:
    """Returns the values that the user did not give and that can follow other settings, by key."""
    values = changed(done.config) | {"mechanism.tolerated_loss": done.config.mechanism.tolerated_loss}
    values["learner.method"] = done.result.learner and done.result.learner.method
    if engines.named(prepared.engine).has_peers:
        for phase in done.config.exchange.deadlines.__struct_fields__:
            values[f"exchange.deadlines.{phase}"] = getattr(prepared.pace, phase)
        values["exchange.patience"] = prepared.parameters.patience
    return {key: value for key, value in values.items() if key not in given}
