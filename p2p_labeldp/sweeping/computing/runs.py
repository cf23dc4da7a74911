"""Runs those rounds of a sweep that are not saved yet, and collects the result. Each is one point with one seed."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing
from functools import partial
from itertools import chain
from typing import Any

from p2p_labeldp.config.grid import Point
from p2p_labeldp.config.origins import default_of
from p2p_labeldp.engines import table as engines
from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError, check_integer, warn_caller
from p2p_labeldp.experiment import quicker_engine, shared_work
from p2p_labeldp.series.data_names import data_name
from p2p_labeldp.sweeping import row
from p2p_labeldp.sweeping.computing import advice, order
from p2p_labeldp.sweeping.computing.advice import Advice
from p2p_labeldp.sweeping.computing.one_run import RunOutcome, run_batch
from p2p_labeldp.sweeping.computing.order import Task
from p2p_labeldp.sweeping.computing.plan import SweepPlan
from p2p_labeldp.sweeping.computing.saved_runs import SavedRuns
from p2p_labeldp.sweeping.record import AdviceEntry, SweepRecord


def run_all(
    plan: SweepPlan,
    digests: Mapping[Point, str],
    saved: SavedRuns,
    *,
    jobs: int,
    dask: str | None,
    on_run: Callable[[int, int], None] | None = None,
) -> tuple[SweepRecord, int]:
    """Runs and saves what is missing. Returns the result, and the number of saved runs that do not belong to it.

    ``digests`` has ``plan.digest_of`` for each point. ``on_run`` gets the number of new runs so far, and of all that
    were missing.
    """
    known = {(outcome.digest, outcome.seed): outcome for outcome in saved.outcomes}
    usable = {run for run, outcome in known.items() if row.are_complete(outcome.figures)}
    wanted = order.tasks(plan.grid, digests)
    missing = [task for task in wanted if (task.digest, task.seed) not in usable]
    _announce_quicker_engine(plan, missing, jobs)
    batches = order.batches(plan, missing, jobs=jobs, dask=dask)
    new = tasks.results(partial(run_batch, plan), batches, jobs=jobs, dask=dask, ordered=False)
    with shared_work.sharing(), closing(new):
        for number, outcome in enumerate(chain.from_iterable(new), start=1):
            known[outcome.digest, outcome.seed] = outcome
            if outcome.error is None:  # an error can pass, as a lack of memory does
                saved.append(outcome)
            if on_run is not None:
                on_run(number, len(missing))
    runs = [(point, known[digest, seed]) for point, digest in digests.items() for seed in plan.grid.seeds]
    return _collected(plan, runs), len(known) - len(wanted)


def usable_workers(engine: str, jobs: int, dask: str | None) -> tuple[int, str | None]:
    """Checks ``jobs`` and ``dask``, and returns those that the engine can use."""
    check_integer(jobs, "jobs", least=1)
    if engines.named(engine).has_processes and (jobs > 1 or dask is not None):
        warn_caller(["rounds of processes run here, one after another, so jobs and Dask have no effect"], UserWarning)
        return 1, None
    if jobs > 1 and dask is not None:
        warn_caller(["the number of jobs has no effect, because Dask's workers run the rounds"], UserWarning)
    return jobs, dask


def _announce_quicker_engine(plan: SweepPlan, missing: Sequence[Task], jobs: int) -> None:
    if engines.named(plan.engine).has_virtual_network:
        trials = Counter(task.point for task in missing)
        planned = [plan.rounds_at(point, trials[point]) for point in plan.grid.points()]
        quicker_engine.announce(planned, engine=plan.engine, jobs=jobs)


def _collected(plan: SweepPlan, runs: Sequence[tuple[Point, RunOutcome]]) -> SweepRecord:
    """Returns the result, and gives each warning once. If nothing could run, it raises the first reason instead."""
    grid = plan.grid
    finished = [outcome for _, outcome in runs if outcome.error is None]
    if not finished:
        raise ConfigurationError(str(runs[0][1].error))
    warn_caller(dict.fromkeys(warning for outcome in finished for warning in outcome.warnings), UserWarning)
    rows = []
    for point, outcome in runs:
        settings = dict(zip(grid.varied, point, strict=True))
        rows.append(row.of_run(settings, outcome.figures, seed=outcome.seed, error=outcome.error))
    data = "Several data sets" if grid.varied.keys() & {"data.name", "data.csv"} else data_name(grid.first.config)
    defaults = dict(_changing_defaults([outcome for outcome in finished if outcome.seed == finished[0].seed]))
    if "mechanism.kind" in grid.varied:  # each point then names its method
        defaults.pop("learner.method", None)
    clocks = grid.varied.get("network.clock", [grid.first.config.network.clock])
    clock = " or ".join(map(str, clocks)) if engines.named(plan.engine).has_processes else "simulated"
    method = None if "learner.method" in grid.varied else grid.first.config.learner.method
    return SweepRecord(
        data, plan.engine, clock, grid.varied, len(grid.seeds), defaults, rows, _advice(plan, runs), method
    )


def _advice(plan: SweepPlan, runs: Sequence[tuple[Point, RunOutcome]]) -> list[AdviceEntry]:
    by_point: dict[Point, list[Advice]] = {}
    for point, outcome in runs:
        if outcome.error is None:
            by_point.setdefault(point, []).extend(outcome.advice)
    return advice.of_sweep(plan.grid, by_point)


def _changing_defaults(points: Sequence[RunOutcome]) -> Iterator[tuple[str, list[Any]]]:
    for key in dict.fromkeys(key for point in points for key in point.defaults):
        values = {point.defaults.get(key, default_of(key)) for point in points} - {None}
        if len(values) > 1:
            yield key, sorted(values)
