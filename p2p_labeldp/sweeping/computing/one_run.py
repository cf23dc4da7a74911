"""Runs one point of a sweep with one seed. It calls the same function as the command ``run``."""

from collections.abc import Sequence
from typing import Any

import msgspec

from p2p_labeldp import experiment
from p2p_labeldp.config.origins import changed
from p2p_labeldp.data.thread_limit import one_thread
from p2p_labeldp.engines import table as engines
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, printing_warnings
from p2p_labeldp.experiment import PreparedRun, Run, shared_work
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.sweeping import row
from p2p_labeldp.sweeping.computing import advice, trade_off, varied_tables
from p2p_labeldp.sweeping.computing.advice import Advice
from p2p_labeldp.sweeping.computing.order import Task
from p2p_labeldp.sweeping.computing.plan import SweepPlan


class RunOutcome(msgspec.Struct):
    """What a sweep keeps of a run. ``digest`` is that of its point, and ``error`` says why it could not run."""

    digest: str
    seed: int
    figures: dict[str, Any] = {}
    defaults: dict[str, Any] = {}
    warnings: list[str] = []
    error: str | None = None
    advice: list[Advice] = []


def run_batch(plan: SweepPlan, batch: Sequence[Task]) -> list[RunOutcome]:
    """Runs the tasks that a worker gets together. It keeps nothing of them for its next batch."""
    with shared_work.sharing():
        return [run_one(plan, task) for task in batch]


def run_one(plan: SweepPlan, task: Task) -> RunOutcome:
    """Runs a point with one seed. Warnings are collected, so that each is shown only once."""
    point, digest, seed = task
    resolved = plan.at(point)._replace(seed=seed)
    table = varied_tables.prefix(plan.grid, resolved.config)
    listener = _SweptRunListener()
    try:
        with printing_warnings(listener.warnings.append), one_thread():  # threads could change the rounding
            request = JobRequest(
                settings=resolved,
                table=plan.table_for(resolved.config),
                data_directory=plan.data_directory,
                listener=listener,
                is_in_series=True,
            )
            # The warnings of weak privacy have other numbers in each run, so `advice` passes them on.
            done = experiment.run(
                request, engine=plan.engine, seed=seed, kind=plan.kind_for(resolved.config), warn=False
            )
    except (ConfigurationError, ClusterTooSmall) as exc:
        return RunOutcome(digest, seed, error=table + str(exc))
    defaults = _defaults(listener.prepared, done, {*resolved.given, *plan.grid.varied})
    due = advice.of_run(done.result, done.config.mechanism.tolerated_loss)
    worded = [table + resolved.entry.reader(warning) for warning in listener.warnings]
    figures = row.figures_of(done) | trade_off.figures_of(listener.prepared, done.model)
    return RunOutcome(digest, seed, figures, defaults, worded, advice=due)


class _SweptRunListener(JobListener):
    """Keeps the warnings of one run, and its prepared round."""

    prepared: PreparedRun

    def __init__(self) -> None:
        self.warnings: list[str] = []

    def round_is_prepared(self, prepared: PreparedRun, *, has_suggested_clusters: bool) -> None:
        self.prepared = prepared


def _defaults(prepared: PreparedRun, done: Run, given: set[str]) -> dict[str, Any]:
    """Returns the values that the user did not give and that can follow other settings, by key."""
    values = changed(done.config) | {"mechanism.tolerated_loss": done.config.mechanism.tolerated_loss}
    values["learner.method"] = done.result.learner and done.result.learner.method
    if engines.named(prepared.engine).has_peers:
        for phase in done.config.exchange.deadlines.__struct_fields__:
            values[f"exchange.deadlines.{phase}"] = getattr(prepared.pace, phase)
        values["exchange.patience"] = prepared.parameters.patience
    return {key: value for key, value in values.items() if key not in given}
