"""Converts the data arguments of the Python functions into a configuration and a table."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import msgspec
import numpy.typing as npt

from p2p_labeldp import config as configs
from p2p_labeldp import experiment
from p2p_labeldp.api.arguments import ARGUMENTS
from p2p_labeldp.config import Config
from p2p_labeldp.config.given import Given, value_of
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import suggested_clusters

_ALWAYS_REPLACED = (
    *("data.test_share", "clusters.minimum_size", "learner.model"),
    *("mechanism.target_epsilon", "mechanism.tolerated_loss"),
)


def chosen_data(
    X: Any,
    y: npt.ArrayLike | None,
    data: str | Path | None,
    classes: Sequence[Any] | None,
    overrides: Sequence[str] = (),
) -> tuple[Config, UserTable | None]:
    """Returns the configuration named by ``data``, or a default one with the table of ``X`` and ``y``."""
    if (data is None) == (X is None) or (X is None) != (y is None):
        raise ConfigurationError("give both X and y, or the argument data instead", field="X, y")
    if data is not None:
        return configs.load(data, overrides), None
    assert y is not None
    table = user_tables.from_arrays(X, y, classes=None if classes is None else tuple(str(name) for name in classes))
    return configs.from_mapping({"data": {"name": user_tables.NAME}}, overrides), table


def given_with_arguments(config: Config, data: str | Path | None, overrides: Sequence[str] = ()) -> Given:
    """Returns the keys that a caller of ``simulate`` or ``compare`` gave, for a result of ``with_settings``.

    These functions replace values of the file also by arguments that the caller has left out, which can be a surprise.
    """
    given, usual = Given.of(config, data, overrides), configs.Config(data=configs.Data(name="any"))
    replaced = [
        f"{key} of the file has no effect, because the argument {ARGUMENTS[key]} replaces it, also by its default; pass"
        f" {ARGUMENTS[key]}={given.in_file[key]!r}"
        for key in _ALWAYS_REPLACED
        if key in given.in_file and given.in_file[key] != value_of(config, key) == value_of(usual, key)
    ]
    if "mechanism.flip_probability" in given.in_file:
        replaced.append("mechanism.flip_probability of the file has no effect, because epsilon= replaces it")
    return replace(given, contradictions=(*given.contradictions, *replaced))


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
) -> Config:
    """Returns the configuration ``base``, overridden by the arguments that ``simulate`` and ``compare`` share.

    For a user's ``table``, the number of clusters defaults to one that suits the number of rows.
    """
    method = base.learner.method if method is None else method
    config = msgspec.structs.replace(
        base,
        data=msgspec.structs.replace(base.data, test_share=test_size),
        clusters=configs.Clusters(
            count=base.clusters.count if clusters is None else clusters, minimum_size=minimum_size
        ),
        mechanism=msgspec.structs.replace(
            base.mechanism, flip_probability=None, target_epsilon=epsilon, tolerated_loss=tolerated_loss
        ),
        learner=configs.Learner(model=model, method=method),  # type: ignore[arg-type]  # checked when it is created
    )
    if clusters is not None or table is None:
        return config
    split = experiment.split_of(config, seed=seed, table=table)
    count = suggested_clusters.count_for(
        len(split.train_labels),
        minimum_size,
        len(table.label_space),
        kind=base.mechanism.kind,
        target_epsilon=epsilon,
    )
    return msgspec.structs.replace(config, clusters=configs.Clusters(count=count, minimum_size=minimum_size))
