"""Decides what a request has left open before its round: the engine, the clusters' number and minimum size."""

from dataclasses import dataclass, replace

from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.clustering import Clustered
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.experiment import default_count, default_engine, grouped_clusters, preparation
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.kinds import Kind


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class PlannedRun:
    """A request in which nothing is left open.

    Args:
        request: The request, with the chosen values.
        engine: The engine to try first.
        kind: The mechanism in place of the configured one.
        clustered: The clusters, if the caller has them.
        split: The rows, if they have been loaded to count them.
        has_suggested_clusters: Whether the program has chosen the number of clusters.
    """

    request: JobRequest
    engine: str
    kind: Kind | None
    clustered: Clustered | None
    split: Split | None
    has_suggested_clusters: bool

    def prepare(self, engine: str) -> PreparedRun:
        """Makes the peers and their clusters, and tells the listener."""
        request = self.request
        prepared = preparation.prepare(
            request.config,
            engine=engine,
            seed=request.seed,
            table=request.table,
            data_directory=request.data_directory,
            clustered=self.clustered,
            kind=self.kind,
            split=self.split,
        )
        prepared = replace(prepared, removed_columns=request.removed_columns)
        request.listener.round_is_prepared(prepared, has_suggested_clusters=self.has_suggested_clusters)
        return prepared


def of(request: JobRequest, *, engine: str | None, kind: Kind | None, clustered: Clustered | None = None) -> PlannedRun:
    """Returns the plan. Without an ``engine``, the number of peers decides it."""
    mechanism = kind or kinds.named(request.config.mechanism.kind)
    request = replace(request, settings=grouped_clusters.with_private_minimum(request.settings, mechanism))
    is_engine_open = engine is None
    split = None
    if engine is None and default_engine.depends_on_size(request.config):
        split = request.split()
        engine, request = default_engine.chosen(request, Use("run"), peers=len(split.train_labels))
    engine = engine or engine_table.DEFAULT
    is_suggested = clustered is None and default_count.is_suggested(
        request.settings,
        engine=engine,
        note=request.listener.advise,
        kind=kind,
        can_fall_back=is_engine_open and default_engine.can_fall_back(engine, request),
        table=request.table,
    )
    if is_suggested:
        split = split or request.split()
        request = request.with_config(default_count.with_suggested_for(request.config, split, engine=engine))
    return PlannedRun(
        request=request, engine=engine, kind=kind, clustered=clustered, split=split, has_suggested_clusters=is_suggested
    )
