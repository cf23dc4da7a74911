"""Refuses values that contradict each other, because the user could rely on the one that is not used.

These are two typed values for one setting. In a private release, they are also a typed value and another key of the
user's file that it would displace, as a flip probability displaces an epsilon.
"""

import itertools
import reprlib
from collections.abc import Iterator, Sequence
from typing import Any

from p2p_labeldp.common_settings import CLUSTER_SIZE, FLIP, GROUPS
from p2p_labeldp.config.changes import EXCLUSIVE, ConfigChange, parsed
from p2p_labeldp.config.clusters import MINIMUM_SIZE, beside_groups, check_one_of
from p2p_labeldp.config.column_lists import LEAVE_OUT
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.origins import GIVEN
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.user_io.remedies import Wording


def check_typed(changes: Sequence[ConfigChange], entry: EntryPoint) -> None:
    """Refuses two values for one key, and values for two keys that exclude each other."""
    by_key_first = sorted(changes, key=lambda change: bool(change.name))  # so that an error names the option
    for one, other in itertools.combinations(by_key_first, 2):
        are_rivals = other.key in EXCLUSIVE.get(one.key, ())
        if (one.is_varied or other.is_varied) and (are_rivals or one.key == other.key):
            varied, fixed = (one, other) if one.is_varied else (other, one)
            problem = f"it is varied, but {fixed.written} decides it too; leave one of them out"
            raise ConfigurationError(problem, field=varied.key)
        if one.key == other.key and not _agree(one, other):
            raise _typed_twice(one, other, entry)
        if are_rivals and one.value is not None and other.value is not None:
            _refuse_rivals(one, other, entry)


def _agree(one: ConfigChange, other: ConfigChange) -> bool:
    if one.key == LEAVE_OUT:  # columns that are left out add up, unless one value is to leave out none
        return bool(one.value) == bool(other.value)
    first, second = (list(value) if isinstance(value, tuple) else value for value in (one.value, other.value))
    return bool(first == second)


def _typed_twice(one: ConfigChange, other: ConfigChange, entry: EntryPoint) -> ConfigurationError:
    if not other.name:
        return ConfigurationError(f"both {one.written} and {other.written} given; give only one", field=one.key)
    if entry.is_command:
        value = ",".join(other.value) if isinstance(other.value, list) else other.value
        problem = f"{value} given, but also --set {one.written}, which is the same setting; give only one"
        return ConfigurationError(problem, field=other.name)
    return two_values((other.name, other.value), (one.name or f"settings[{one.key!r}]", one.value))


def _refuse_rivals(one: ConfigChange, other: ConfigChange, entry: EntryPoint) -> None:
    if one.key == GROUPS.key or other.key in (FLIP.key, CLUSTER_SIZE.key):
        one, other = other, one
    name = one.name or one.key
    rival = other.name or ("--set " if entry.is_command else "") + other.key
    if other.key == GROUPS.key:
        raise beside_groups(one.value, field=name, groups_name=rival)
    if one.key == FLIP.key:
        raise flip_with_epsilon(name, rival)
    if one.key == CLUSTER_SIZE.key:
        with renaming_field({one.key: name}):
            check_one_of(one.value, other.value, count_name=other.name or other.key)
    raise ConfigurationError(f"given together with {rival}, which names other data; leave one of them out", field=name)


def check_displaced(resolved: Resolved) -> None:
    """Refuses a typed value that displaces another key which the user gave in the source."""
    source = resolved.source
    for change, replacement in displaced(resolved):
        key = replacement.key
        remedy = Wording(f"add --set {replacement.override}", python=f"set {key} to {replacement.value}")
        problem = f"{change.value!r} given, but {source.described} has {key}={source.get(key)}"
        raise ConfigurationError(
            resolved.entry.reader(f"{problem}; leave it out, or " + remedy + " to replace that"),
            field=change.name or change.key,
        )


def displaced(resolved: Resolved) -> Iterator[tuple[ConfigChange, ConfigChange]]:
    """Yields each typed value that a private release refuses, with what must be typed too for it to be accepted."""
    for change, replacement in _side_effects(resolved):
        if replacement.key not in resolved.names and resolved.source.origins.get(replacement.key) in GIVEN:
            yield change, replacement


def _side_effects(resolved: Resolved) -> Iterator[tuple[ConfigChange, ConfigChange]]:
    """Yields each typed value that has removed or lowered another key of the source, with the change of that key."""
    source = resolved.source
    for change in resolved.changes:
        if change.value is None or change.key not in EXCLUSIVE:
            continue
        for rival in EXCLUSIVE[change.key]:
            if source.get(rival) is not None:
                yield change, parsed(f"{rival}=none")
        if change.key == CLUSTER_SIZE.key and (source.get(MINIMUM_SIZE) or 0) > resolved.config.clusters.minimum_size:
            yield change, ConfigChange(MINIMUM_SIZE, change.value)


def flip_with_epsilon(flip: str, epsilon: str) -> ConfigurationError:
    """Returns the error for a flip probability beside a target epsilon, which the user gave by these names."""
    problem = f"given together with {epsilon}, which decides the flip probability; leave one of them out"
    return ConfigurationError(problem, field=flip)


def two_values(one: tuple[str, Any], other: tuple[str, Any]) -> ConfigurationError:
    """Returns the error for two arguments that mean the same. Each comes with its value."""
    values = f"{reprlib.repr(one[1])} given, but {other[0]} is {reprlib.repr(other[1])}"
    return ConfigurationError(f"{values} and means the same; leave one of them out", field=one[0])
