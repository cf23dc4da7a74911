"""Runs those rounds of a sweep that are not saved yet, and collects the result. Each is one point with one seed."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

from p2p_labeldp.config.grid import Point
from p2p_labeldp.config.origins import default_of
from p2p_labeldp.engines import table as engines
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError, check_integer, warn_caller
from p2p_labeldp.experiment import quicker_engine, shared_work
from p2p_labeldp.series.data_names import data_name
from p2p_labeldp.sweeping import row as columns
from p2p_labeldp.sweeping.computing import advice, order
from p2p_labeldp.sweeping.computing.advice import Advice
from p2p_labeldp.sweeping.computing.one_run import Outcome, run_batch
from p2p_labeldp.sweeping.computing.order import Task
from p2p_labeldp.sweeping.computing.plan import Plan
from p2p_labeldp.sweeping.output import result_files as files
from p2p_labeldp.sweeping.output import settings_file
from p2p_labeldp.sweeping.result import Sweep


class Finished(NamedTuple):
    """The ``result`` of a sweep, the main files that were ``written``, and the error if they could not be."""

    result: Sweep
    written: Sequence[Path] = ()
    write_error: OSError | None = None


def run_all(
    plan: Plan,
    out: Path | None,
    *,
    jobs: int,
    dask: str | None,
    command: str = "",
    on_run: Callable[[int, int], None] | None = None,
) -> Finished:
    """Runs the sweep, and saves it in ``out`` together with the ``command`` that was typed, if any.

    ``on_run`` gets the number of new runs so far, and of all that were missing.
    """
    jobs, dask = _workers(plan.engine, jobs, dask)
    seeds = plan.grid.seeds
    digests = {point: plan.digest_of(point) for point in plan.grid.points()}
    description = settings_file.description(plan, command)
    with files.opened(out, description, has_own_rows=plan.grid.first.has_own_rows) as (saved, save):
        known = {(outcome.digest, outcome.seed): outcome for outcome in saved}
        usable = {run for run, outcome in known.items() if columns.are_complete(outcome.figures)}
        wanted = order.tasks(plan.grid, digests)
        missing = [task for task in wanted if (task.digest, task.seed) not in usable]
        _announce_quicker_engine(plan, missing, jobs)
        batches = order.batches(plan, missing, jobs=jobs, dask=dask)
        new = tasks.results(partial(run_batch, plan), batches, jobs=jobs, dask=dask, ordered=False)
        with shared_work.sharing(), closing(new):
            for number, outcome in enumerate(chain.from_iterable(new), start=1):
                known[outcome.digest, outcome.seed] = outcome
                if outcome.error is None:  # an error can pass, as a lack of memory does
                    save(outcome)
                if on_run is not None:
                    on_run(number, len(missing))
        done = _collected(plan, [(point, known[digest, seed]) for point, digest in digests.items() for seed in seeds])
        if out is None:
            return Finished(done)
        try:
            written = files.write_results(done, out, description, other_runs=len(known) - len(wanted))
        except OSError as exc:
            return Finished(done, write_error=exc)
        return Finished(done, written)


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


def _collected(plan: Plan, runs: Sequence[tuple[Point, Outcome]]) -> Sweep:
    """Returns the result, and gives each warning once. If nothing could run, it raises the first reason instead."""
    grid = plan.grid
    finished = [outcome for _, outcome in runs if outcome.error is None]
    if not finished:
        raise ConfigurationError(str(runs[0][1].error))
    warn_caller(dict.fromkeys(warning for outcome in finished for warning in outcome.warnings), UserWarning)
    rows = []
    for point, outcome in runs:
        settings = dict(zip(grid.varied, point, strict=True))
        rows.append(columns.row(settings, outcome.figures, seed=outcome.seed, error=outcome.error))
    data = "Several data sets" if grid.varied.keys() & {"data.name", "data.csv"} else data_name(grid.first.config)
    defaults = dict(_changing_defaults([outcome for outcome in finished if outcome.seed == finished[0].seed]))
    clocks = grid.varied.get("network.clock", [grid.first.config.network.clock])
    clock = " or ".join(map(str, clocks)) if engines.named(plan.engine).has_processes else "simulated"
    method = None if "learner.method" in grid.varied else grid.first.config.learner.method
    return Sweep(data, plan.engine, clock, grid.varied, len(grid.seeds), defaults, rows, _advice(plan, runs), method)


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
