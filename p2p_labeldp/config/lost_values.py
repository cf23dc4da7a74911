"""Finds the values of a file or a saved run that the merged settings lack, although the user has not typed their keys.

An entry point's default can replace such a value, and so can another setting, as a flip probability replaces a target
epsilon. ``protection`` restores those that protect more, and the others get their warning.
"""

from collections.abc import Iterator
from typing import Any

from p2p_labeldp.common_settings import CLUSTER_SIZE, EPSILON, FLIP
from p2p_labeldp.config.changes import EXCLUSIVE, ConfigChange
from p2p_labeldp.config.origins import GIVEN, KEYS, ValueOrigin, flat, value_of
from p2p_labeldp.config.resolved import LostValue, Resolved
from p2p_labeldp.user_io.remedies import Wording

MINIMUM_SIZE = "clusters.minimum_size"
_ARGUMENTS = {"data.test_share": "test_size", EPSILON.key: EPSILON.name}  # any other is named like its key


def of_source(resolved: Resolved) -> Iterator[LostValue]:
    """Yields each value of the source that does not apply."""
    typed = {change.key: change for change in resolved.changes if change.value is not None}
    for key, value in flat(resolved.source.values):
        if key not in KEYS or key in resolved.names or value in (None, value_of(resolved.config, key)):
            continue
        excluded = EXCLUSIVE.get(key)
        if excluded in typed:
            yield _excluded_by(typed[excluded], resolved, key, value)
        elif key == FLIP.key:
            yield _flip_lost_to_default(resolved, value)
        elif key == MINIMUM_SIZE and CLUSTER_SIZE.key in typed:
            yield _minimum_lost_to(typed[CLUSTER_SIZE.key], resolved, value)
        elif key in resolved.entry.defaults:
            yield _lost_to_default(resolved, key, value)


def _lost(resolved: Resolved, key: str, value: Any, *, rival: str, remedy: str, warning: str = "") -> LostValue:
    origin = resolved.source.origins.get(key, ValueOrigin.DEFAULT)
    return LostValue(
        key=key,
        value=value,
        origin=origin,
        written=f"{key}={value} of {resolved.source.described}",
        rival=rival,
        remedy=remedy,
        warning=warning if origin in GIVEN else "",
    )


def _excluded_by(rival: ConfigChange, resolved: Resolved, key: str, value: Any) -> LostValue:
    warning = f"{key} of {resolved.source.described} has no effect, because {rival.written} replaces it; give only one"
    if resolved.source.saved is not None and not resolved.entry.prepares_release:
        warning = ""  # such a change is the usual reason to repeat a run, and a release compares the two values
    remedy = "to replace it, " + _setting(key, "none")
    return _lost(resolved, key, value, rival=rival.written, remedy=remedy, warning=warning)


def _flip_lost_to_default(resolved: Resolved, flip: float) -> LostValue:
    """A bundled configuration that has a flip probability was written for it, so it gets this warning too."""
    cause = "epsilon= replaces it, also by its default"
    warning = f"{FLIP.key} of the file has no effect, because {cause}; pass epsilon=, or give `simulate` flip={flip!r}"
    lost = _lost(resolved, FLIP.key, flip, rival="the default of epsilon", remedy="")
    return lost._replace(warning=warning)


def _minimum_lost_to(size: ConfigChange, resolved: Resolved, minimum: int) -> LostValue:
    remedy = "for smaller clusters, " + _setting(MINIMUM_SIZE, size.value)
    return _lost(resolved, MINIMUM_SIZE, minimum, rival=size.written, remedy=remedy)


def _lost_to_default(resolved: Resolved, key: str, value: Any) -> LostValue:
    argument = _ARGUMENTS.get(key, key.rpartition(".")[2])
    cause = f"the argument {argument} replaces it, also by its default"
    warning = f"{key} of the file has no effect, because {cause}; pass {argument}={value!r}"
    remedy = f"pass {argument} to choose its value yourself"
    return _lost(resolved, key, value, rival=f"the default of {argument}", remedy=remedy, warning=warning)


def _setting(key: str, value: object) -> Wording:
    return Wording(f"add --set {key}={value}", python=f"set {key} to {'None' if value == 'none' else value}")
