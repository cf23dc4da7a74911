"""Lets notes and errors say which table they mean, if a sweep varies its table, its label or how they are read."""

from collections.abc import Iterator
from contextlib import contextmanager

from p2p_labeldp.common_settings import GROUPS
from p2p_labeldp.config import Config
from p2p_labeldp.config.grid import Grid
from p2p_labeldp.config.origins import value_of
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.sweeping.computing.setting_names import name_of

_SAME_TABLE = ("data.peers", "data.test_share", "data.verify")
"""The keys of the section ``data`` that do not change what is read."""


def prefix(grid: Grid, config: Config) -> str:
    """Returns the words that begin a sentence about the table of a point. They are empty if all have the same table."""
    keys = _reading_keys(grid)
    if config.data.csv is None or not keys:
        return ""
    named = " and ".join(f"{name_of(key)} {value_of(config, key)!r}" for key in keys)
    return f"with {named}: "


def _reading_keys(grid: Grid) -> list[str]:
    return [key for key in grid.varied if key.startswith("data.") and key not in _SAME_TABLE]


def refuse_for_given_rows(grid: Grid) -> None:
    """Refuses to vary how a table is read, if the caller's rows or groups have made one table for all points."""
    has_file = grid.first.config.data.csv is not None  # otherwise, only the groups have any effect
    if keys := [key for key in _reading_keys(grid) if has_file or key == GROUPS.key]:
        problem = f"{keys[0]} given, which needs a table in a file, and its groups by the name of their column"
        raise ConfigurationError(f"{problem}; or run one sweep for each value", field="vary")


def each(grid: Grid) -> dict[str, Config]:
    """Returns the configuration of one point for each different table, by its ``prefix``."""
    is_varied = any(key.startswith("data.") for key in grid.varied)
    configs = (grid.at(point).config for point in grid.points()) if is_varied else [grid.first.config]
    return {prefix(grid, config): config for config in configs}


@contextmanager
def naming(table_prefix: str) -> Iterator[None]:
    """Begins the configuration errors of the block with the ``prefix`` of a table."""
    try:
        yield
    except ConfigurationError as exc:
        if not table_prefix:
            raise
        raise ConfigurationError(table_prefix + exc.wording, field=exc.field, code=exc.code) from exc
