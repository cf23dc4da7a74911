"""Runs one point of a sweep with one seed, by the same steps as the command ``run``, and makes its row."""

from typing import Any

import msgspec

from p2p_labeldp import experiment
from p2p_labeldp.api.sweeping.plan import Plan
from p2p_labeldp.config.grid import Point
from p2p_labeldp.config.origins import changed
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data.clustering import thread_pools
from p2p_labeldp.engines import table as engines
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, printing_warnings
from p2p_labeldp.experiment import PreparedRun, Run, default_count, run_experiment
from p2p_labeldp.reports import losses, privacy_answer


class Outcome(msgspec.Struct):
    """What a sweep keeps of a run. ``digest`` is that of its point, and ``error`` says why it could not run."""

    digest: str
    seed: int
    figures: dict[str, Any] = {}
    defaults: dict[str, Any] = {}
    warnings: list[str] = []
    error: str | None = None


def run(plan: Plan, task: tuple[Point, str, int]) -> Outcome:
    """Runs a point, which comes with its digest and a seed. Warnings are collected, so that each is shown only once."""
    point, digest, seed = task
    resolved = plan.grid.at(point)._replace(seed=seed)
    warnings: list[str] = []
    try:
        with printing_warnings(warnings.append), thread_pools().limit(limits=1):  # threads could change the rounding
            prepared = _prepare(plan, resolved, warnings)
            # The warnings of weak privacy have other numbers in each run, and the answer shows those numbers anyway.
            done = run_experiment.prepare_and_run(lambda engine: prepared, resolved, engine=plan.engine, warn=False)
    except (ConfigurationError, ClusterTooSmall) as exc:
        return Outcome(digest, seed, error=str(exc))
    defaults = _defaults(prepared, done, {*resolved.given, *plan.grid.varied})
    return Outcome(digest, seed, _figures(done), defaults, list(map(resolved.entry.reader, warnings)))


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
