"""Joins the lists of columns that come by several routes, such as a file's ``data.leave_out`` and ``--leave-out``.

If one list replaced another, leaving out one more column would publish those that were left out before.
"""

from collections.abc import Sequence
from typing import Any

from p2p_labeldp.config import spellings
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.sources import ConfigSource

LABEL = "data.label"
LEAVE_OUT = "data.leave_out"
KEEP = "data.keep"
_OPPOSITES = {LEAVE_OUT: KEEP, KEEP: LEAVE_OUT}


def as_list(value: Any) -> list[Any]:
    """Returns the items of a list of columns, which can also be given as a single name."""
    if value is None:
        return []
    listed = spellings.like_options({"keep": value})["keep"]
    return listed if isinstance(listed, list) else [listed]


def with_lists_of(source: ConfigSource, changes: Sequence[ConfigChange]) -> list[ConfigChange]:
    """Lets each option that can be repeated add to the source's list, and take its items from the opposite list."""
    options = {change.key: change.value for change in changes if change.name}
    joined: dict[str, ConfigChange] = {}
    for name in spellings.REPEATED:
        key = f"data.{name}"
        added = list(options.get(key, ()))
        opposite = list(options.get(_OPPOSITES.get(key, ""), ()))
        listed = as_list(source.get(key))
        remaining = [item for item in listed if item not in added + opposite]
        if key in options or remaining != listed:
            option = "--" + name.replace("_", "-")
            joined[key] = ConfigChange(key, remaining + added, option)
    others = [change for change in changes if not (change.name and change.key in joined)]
    return [*joined.values(), *others]


def added_to(earlier: ConfigChange | None, later: ConfigChange) -> ConfigChange:
    """Returns a typed list with the columns of an ``earlier`` one. A change that removes the key stays as it is."""
    if earlier is None or later.value is None:
        return later
    columns = as_list(later.value)
    missing = [column for column in as_list(earlier.value) if column not in columns]
    if not missing:
        return later
    return ConfigChange(later.key, missing + columns, earlier.name)
