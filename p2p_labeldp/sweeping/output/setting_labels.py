"""How the table and the figure write a varied setting: with its meaning, and with the unit of its values."""

import re
from collections.abc import Sequence
from typing import Any

from p2p_labeldp.sweeping.computing.setting_names import name_of, text_of
from p2p_labeldp.user_io.wording import DAYS, HOURS, SECONDS, given_time, unit_for

_IN_FIGURES = {
    "data.peers": "number of peers",
    "data.test_share": "share of the rows held out",
    "clusters.count": "number of clusters",
    "topology.degree": "contacts of each peer",
    "mechanism.flip_probability": "flip probability (larger is more private)",
    "mechanism.target_epsilon": "target ε (smaller is more private)",
    "mechanism.delta": "target δ (smaller is more private)",
    "mechanism.tolerated_loss": "tolerated loss (share of a cluster that may be missing)",
    "exchange.adversary": "adversary (kind of learner)",
    "conditions.message_loss": "share of the messages lost",
    "conditions.leaving": "share of the peers that leave",
    "conditions.outage_share": "share of the time offline",
    "conditions.without_port": "share of the peers without a port",
}
"""Longer names, for a reader who has not typed the command. An explanation stands in parentheses."""
_IN_SECONDS = re.compile(r"deadlines\.|delay$|seconds$|patience$|mail$|period$")


def figure_name_of(key: str, values: Sequence[Any]) -> str:
    """Returns the name of a setting in a figure, with its meaning in parentheses, or the unit that its values lack."""
    if _IN_SECONDS.search(key) and not _has_long_times(key, values):
        return _with_unit(key, SECONDS.name)
    return _IN_FIGURES.get(key) or name_of(key)


def axis_of(key: str, values: Sequence[Any]) -> tuple[str, Sequence[Any]]:
    """Returns the name of a setting's axis, and its values in the unit that this name gives."""
    if not _has_long_times(key, values):
        return figure_name_of(key, values), values
    shortest = min(value for value in values if value)
    unit = DAYS if shortest >= DAYS.seconds else HOURS
    return _with_unit(key, unit.name), [value and float(f"{value / unit.seconds:.4g}") for value in values]


def _with_unit(key: str, unit: str) -> str:
    meaning = " of allowed absence" if key == "exchange.mail" else ""
    return f"{name_of(key)} ({unit}{meaning})"


def _has_long_times(key: str, values: Sequence[Any]) -> bool:
    """Returns whether the values of a setting are written with units, because some of them are hours or days.

    Values that are too close to be told apart in that way stay in seconds.
    """
    if not _IN_SECONDS.search(key):
        return False
    times = {value for value in values if value is not None}
    are_distinct = len(set(map(given_time, times))) == len(times)
    return are_distinct and unit_for(max(times, default=0)) is not SECONDS


def value_of(key: str, value: Any, among: Sequence[Any]) -> str:
    """Returns one of the values ``among`` which a setting is varied, as a table, a figure or a sentence shows it."""
    if value is not None and _has_long_times(key, among):
        return given_time(value)
    return text_of(value, among)
