"""Helpers of the Python functions that version 0.2.0 released. ``config/resolver.py`` does their work today."""

from __future__ import annotations

import json
import reprlib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec

from p2p_labeldp.api.arguments import dotted_settings
from p2p_labeldp.api.chosen_data import DataArguments
from p2p_labeldp.config import Clusters, Config, Learner
from p2p_labeldp.config.changes import parsed
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import default_count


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
    return default_count.with_suggested(config, engine=engine, seed=seed, table=table)


def chosen_data(
    X: Any,  # noqa: N803  as released
    y: Any,
    data: str | Path | None,
    classes: Sequence[Any] | None,
    overrides: Sequence[str] = (),
) -> tuple[Config, UserTable | None]:
    """Returns the configuration named by ``data``, or a default one with the table of ``X`` and ``y``."""
    source = DataArguments(X=X, y=y, file=data)
    resolved = source.resolved(list(map(parsed, overrides)), "load()", classes=classes)
    return resolved.config, source.table(resolved, classes)


def overrides_of(settings: Mapping[str, Any] | None) -> list[str]:
    """Converts values of a configuration, by their keys, to the texts that ``--set`` takes."""
    return [f"{key}={_as_text(key, value)}" for key, value in dotted_settings(settings).items()]


def _as_text(key: str, value: object) -> str:
    if isinstance(value, float):
        return repr(float(value))  # JSON has other words than TOML for infinity and NaN
    try:
        return "none" if value is None else json.dumps(value, ensure_ascii=False)
    except (TypeError, ValueError) as exc:
        raise ConfigurationError(
            f"{reprlib.repr(value)} given for {key}; a number, a text, a path or a list is needed", field="settings"
        ) from exc
