"""``api.chosen_data.with_settings``, which version 0.2.0 released. ``api/python_defaults.py`` does its work today."""

from __future__ import annotations

import msgspec

from p2p_labeldp.api.python_defaults import with_suggested_clusters
from p2p_labeldp.config import Clusters, Config, Learner
from p2p_labeldp.data.user_tables import UserTable


def with_settings(
    base: Config,
    table: UserTable | None,
    *,
    epsilon: float,
    clusters: int | None,
    minimum_size: int,
    tolerated_loss: float,
    test_size: float,
    model: str,
    seed: int | None,
    method: str | None = None,
    engine: str = "population",
) -> Config:
    """Returns ``base`` with these values. For a ``table``, the number of clusters defaults to one that suits it."""
    config = msgspec.structs.replace(
        base,
        data=msgspec.structs.replace(base.data, test_share=test_size),
        clusters=Clusters(count=base.clusters.count if clusters is None else clusters, minimum_size=minimum_size),
        mechanism=msgspec.structs.replace(
            base.mechanism, flip_probability=None, target_epsilon=epsilon, tolerated_loss=tolerated_loss
        ),
        learner=Learner(model=model, method=method or base.learner.method),  # type: ignore[arg-type]  # checked there
    )
    if clusters is not None or table is None:
        return config
    return with_suggested_clusters(config, table, seed=seed, engine=engine)
