"""Checks all points of a sweep before the first one runs, and reads their data."""

import hashlib
import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from p2p_labeldp import experiment
from p2p_labeldp.config import Config, Data, config_hash, saved_sweeps, text_files
from p2p_labeldp.config.grid import Grid, Point
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.experiment import config_checks, preparation, quicker_engine, suggested_clusters
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.results.versions import versions
from p2p_labeldp.sweeping.computing import varied_tables


class SweepPlan(NamedTuple):
    """All that a worker needs to run any point. It has the user's ``tables``, because a worker may lack their files."""

    grid: Grid
    engine: str
    kind: Kind | None
    data_directory: str | None
    tables: dict[Data, UserTable | None]
    digests: dict[Data, str]  # of the data, with the code that runs on them
    training_rows: dict[Data, int]
    translate: Callable[[Config], Config] | None = None  # for a sweep that an earlier version has begun

    def at(self, point: Point) -> Resolved:
        """Returns the settings with which a point runs."""
        resolved = self.grid.at(point)
        return resolved if self.translate is None else resolved._replace(config=self.translate(resolved.config))

    def continued_in(self, directory: Path | None) -> SweepPlan:
        """Returns the plan whose runs are like those that the same settings have saved in this directory."""
        if directory is None or not (earlier := saved_sweeps.of_other_versions(directory)):
            return self
        from p2p_labeldp.migrations import corrected_loss  # migration: up to 0.15.0, `plain` could mean `corrected`

        configs = [self.grid.at(point).config for point in self.grid.points()]
        is_earlier = corrected_loss.continues_sweep(earlier, configs)
        return self._replace(translate=corrected_loss.translated) if is_earlier else self

    def kind_for(self, config: Config) -> Kind:
        """Returns the mechanism of a point. A user's class can run at some points, and built-in ones at the others."""
        key = config.mechanism.kind
        return self.kind if self.kind is not None and self.kind.key == key else kinds.named(key)

    def table_for(self, config: Config) -> UserTable | None:
        """Returns the user's table of a point; None for a built-in data set."""
        return self.tables[_with_all_rows(config).data]

    def rounds_at(self, point: Point, trials: int) -> quicker_engine.RepeatedRounds:
        """Describes the runs of a point before their clusters are fitted, as if these had equal sizes."""
        resolved = self.grid.at(point)
        config = resolved.config
        peers = config.data.peers or self.training_rows[_with_all_rows(config).data]
        count = config.clusters.count
        table = self.table_for(config)
        if table is not None and table.group_names:
            count = len(table.group_names)
        elif config.clusters.size is not None:
            count = max(1, peers // config.clusters.size)
        elif resolved.source.is_table and "clusters.count" not in resolved.given:
            count = suggested_clusters.count_for(peers, config.clusters.minimum_size)
        count = min(count, peers)
        return quicker_engine.RepeatedRounds(resolved, [peers / count] * count, trials)

    def digest_of(self, point: Point) -> str:
        """Returns a digest of all that decides the rows of a point but the seed, by which saved runs are recognised."""
        resolved = self.at(point)
        config = resolved.config
        settings = config_hash(config), sorted(resolved.given), resolved.source.is_table  # origins decide the clusters
        graph = config.topology.path and text_files.read(config.topology.path, field="topology.path")
        parts = settings, self.digests[_with_all_rows(config).data], graph
        return hashlib.sha256(json.dumps(parts).encode()).hexdigest()


def plan_of(grid: Grid, engine: str | None, request: JobRequest, mechanism: object = None) -> SweepPlan:
    """Returns the plan, or refuses a point whose settings do not suit each other."""
    table, directory = request.table, request.data_directory
    engine = grid.default_engine() if engine is None else engine
    experiment.check_engine(engine)
    warnings = grid.check_keys(engine)
    kind = None if mechanism is None else own_mechanism.kind_of(mechanism)
    fingerprint = own_mechanism.fingerprint(own_mechanism.Code.of(mechanism)) if kind and kind.claim else ""
    warnings += config_checks.about_unused_epsilon(grid.first, kind)
    plan = SweepPlan(grid, engine, kind, directory, tables={}, digests={}, training_rows={})
    classes = {}
    for point in grid.points():
        config = grid.at(point).config
        with varied_tables.naming(varied_tables.prefix(grid, config)):
            whole = _with_all_rows(config)
            if whole.data not in plan.tables:
                plan.tables[whole.data] = table or experiment.own_table(whole)
                split = experiment.split_of(whole, seed=0, table=table, data_directory=directory)
                digest = hashlib.sha256(repr((split.feature_names, engine, fingerprint, versions())).encode())
                for array in (split.train_features, split.train_labels, split.test_features, split.test_labels):
                    digest.update(array.tobytes())
                if (own := plan.tables[whole.data]) is not None and own.groups is not None:
                    digest.update(own.groups.tobytes())  # of all rows, because each seed holds out others
                plan.digests[whole.data] = digest.hexdigest()
                classes[whole.data] = len(split.label_space)
                plan.training_rows[whole.data] = len(split.train_labels)
            _check(plan, config, classes[whole.data], plan.training_rows[whole.data])
    warn_caller(map(grid.first.entry.reader, warnings), UserWarning)
    return plan


def _check(plan: SweepPlan, config: Config, classes: int, rows: int) -> None:
    peers = config.data.peers or rows
    config_checks.check_supported(config, plan.engine)
    config_checks.check_cluster_size(config, config.data.peers or sys.maxsize)  # too few rows fail only this point
    if plan.table_for(config) is None:
        config_checks.check_peers(config, peers)
    preparation.create_mechanism(plan.kind_for(config), config, classes, peers)


def _with_all_rows(config: Config) -> Config:
    return with_value(config, "data.peers", None)
