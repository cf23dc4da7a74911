"""Converts the data arguments of the Python functions into a configuration and a table."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, get_args

import msgspec
import numpy.typing as npt

from p2p_labeldp import config as configs
from p2p_labeldp import experiment
from p2p_labeldp.api.arguments import (
    ARGUMENTS,
    Default,
    DefaultShare,
    check_cluster_arguments,
    check_keys,
    dotted_settings,
    is_given,
    overrides_of,
    warn_of_unused,
)
from p2p_labeldp.config import Config
from p2p_labeldp.config.given import Given, value_of
from p2p_labeldp.config.sections import ModelName
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import suggested_clusters

_SOURCE_OF_DATA = ("data.name", "data.csv", "data.label")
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
    names = None if classes is None else tuple(str(name) for name in classes)
    if data is not None:
        config = configs.load(data, overrides)
        if config.data.csv is None:
            warn_of_unused("on a built-in data set, which has its own classes; leave it out", classes=classes)
        elif names is not None:
            config = msgspec.structs.replace(config, data=msgspec.structs.replace(config.data, classes=names))
        return config, None
    assert y is not None
    table = user_tables.from_arrays(X, y, classes=names)
    return configs.from_mapping({"data": {"name": user_tables.NAME}}, overrides), table


def overrides_beside(X: Any, settings: Mapping[str, Any] | None) -> list[str]:
    """Returns ``settings`` as overrides. If ``X`` is given, those that name other data are left out with a warning."""
    overrides = overrides_of(settings)
    other_data = [] if X is None else [key for key in _SOURCE_OF_DATA if key in dotted_settings(settings)]
    warn_of_unused("beside X, which has the data; leave it out", **dict.fromkeys(other_data, True))
    return [override for override in overrides if override.partition("=")[0] not in other_data]


def check_given(
    config: Config, use: Use, data: str | Path | None, overrides: Sequence[str] = (), **arguments: object
) -> None:
    """Warns a caller of ``simulate`` or ``compare`` of keys and ``arguments`` without effect.

    ``config`` is the result of ``with_settings``. These functions replace values of the file also by arguments that the
    caller has left out, which can be a surprise.
    """
    user_settings = Given.of(config, data, overrides)
    usual = configs.Config(data=configs.Data(name="any"))
    replaced = [
        f"{key} of the file has no effect, because the argument {ARGUMENTS[key]} replaces it, also by its default; pass"
        f" {ARGUMENTS[key]}={user_settings.in_file[key]!r}"
        for key in _ALWAYS_REPLACED
        if key in user_settings.in_file and user_settings.in_file[key] != value_of(config, key) == value_of(usual, key)
        if key != "clusters.minimum_size" or user_settings.in_file[key] <= (config.clusters.size or math.inf)
    ]
    if "mechanism.flip_probability" in user_settings.in_file:
        replaced.append("mechanism.flip_probability of the file has no effect, because epsilon= replaces it")
    names = {key: ARGUMENTS[key] for key in _ALWAYS_REPLACED if is_given(arguments.get(ARGUMENTS[key]))}
    typed = {**user_settings.typed, **{key: value_of(config, key) for key in names}}
    contradictions = (*user_settings.contradictions, *replaced)
    check_keys(config, use, replace(user_settings, typed=typed, contradictions=contradictions), names)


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
    cluster_size: int | None = None,
) -> Config:
    """Returns the configuration ``base``, overridden by the arguments that ``simulate`` and ``compare`` share.

    For a user's ``table``, the number of clusters defaults to one that suits its rows and classes, and the ``engine``.
    """
    if hasattr(model, "fit"):
        raise ConfigurationError(
            f"an estimator given; it must be one of {', '.join(get_args(ModelName))}; to train your own model,"
            " first encode any text columns, with X = pandas.get_dummies(X).to_numpy(float); call"
            " run = simulate(X=X, y=y, labels='as given'), and then"
            " estimator.fit(run.noisy.features, run.classes_[run.noisy.labels]), or with three or more classes"
            " estimator.fit(X, run.predict(X))",
            field="model",
        )
    size = base.clusters.size if cluster_size is None and clusters is None else cluster_size
    check_cluster_arguments(clusters=clusters, cluster_size=size, minimum_size=minimum_size)
    if isinstance(minimum_size, Default):
        minimum_size = int(minimum_size)
    if isinstance(epsilon, DefaultShare):
        epsilon = float(epsilon)
    if isinstance(test_size, DefaultShare):
        test_size = float(test_size)
    method = base.learner.method if method is None else method
    config = msgspec.structs.replace(
        base,
        data=msgspec.structs.replace(base.data, test_share=test_size),
        clusters=configs.Clusters(
            count=base.clusters.count if clusters is None else clusters, minimum_size=minimum_size, size=size
        ),
        mechanism=msgspec.structs.replace(
            base.mechanism, flip_probability=None, target_epsilon=epsilon, tolerated_loss=tolerated_loss
        ),
        learner=configs.Learner(model=model, method=method),  # type: ignore[arg-type]  # checked when it is created
    )
    if clusters is not None or size is not None or table is None or table.groups is not None:
        return config
    split = experiment.split_of(config, seed=seed, table=table)
    count = suggested_clusters.count_for(
        len(split.train_labels),
        minimum_size,
        len(table.label_space),
        kind=base.mechanism.kind,
        target_epsilon=epsilon,
        most=suggested_clusters.max_clusters_for_engine(engine, split),
        most_to_save_calls=suggested_clusters.max_clusters_to_save_calls(
            config, split.train_features.shape[1], split.label_space.classes
        ),
    )
    return msgspec.structs.replace(config, clusters=configs.Clusters(count=count, minimum_size=minimum_size))
