"""Decides which value wins. Every command and Python function gets its configuration from ``resolve``.

Each line of this list replaces the values of those above it:

1. The defaults of the keys.
2. The source: a bundled configuration, a user's file or a saved run.
3. The ``defaults`` of the entry point. They replace nothing in a saved run, and no smaller epsilon of a user's file.
4. Its ``weaker`` options or arguments.
5. The items of ``--set`` or ``settings``, in their order. One that removes a key replaces no option or argument.
6. All other options and arguments. ``conflicts`` refuses most of them beside another typed value for their setting.
7. In a private release, a value of the user's that protects more, unless a typed value of its own key has replaced it
   in the source; see ``protection``.

What depends on the data is chosen later, and only if the origin allows it; see ``experiment.default_count``.
"""

import itertools
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from p2p_labeldp.common_settings import CLUSTER_SIZE, CLUSTERS, EPSILON, FLIP, SETTINGS
from p2p_labeldp.config import (
    clusters,
    column_lists,
    conflicts,
    directions,
    infinite_epsilon,
    key_checks,
    lost_values,
    pipelines,
    pixels,
    protection,
    repeats,
    spellings,
    tolerated_loss,
)
from p2p_labeldp.config.changes import EXCLUSIVE, ConfigChange
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.hint_checks import RefusedInvocation
from p2p_labeldp.config.origins import KEYS, ValueOrigin, flat, value_of, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.sources import ConfigSource
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.user_io import decoding
from p2p_labeldp.user_io.wording import as_typed

_BUNDLED_SEED = 0


def resolve(
    source: ConfigSource, changes: Iterable[ConfigChange], entry: EntryPoint, *, seed: int | None = None
) -> Resolved:
    """Returns the settings of a round. It skips an option or argument whose value is None.

    Raises:
        ConfigurationError: A key is unknown, a value is not allowed, or two changes contradict each other.
    """
    resolved = merged(source, changes, entry, seed=seed)
    resolved = _with_seed(resolved)
    return protection.applied(resolved)


def merged(source: ConfigSource, changes: Iterable[ConfigChange], entry: EntryPoint, *, seed: int | None) -> Resolved:
    """Takes the steps 1 to 6. It issues no warning and reads no file, so a sweep can call it for each point."""
    given = [change for change in changes if change.value is not None or not change.name]
    _check_varied(given)
    call = call_of(source, given, entry)
    entry = call.entry
    key_checks.check_typed(given, call)

    joined = column_lists.with_lists_of(source, given)
    ordered = _in_order(joined, entry)
    applied, lost_in_call = conflicts.settled(ordered, entry)
    names = {change.key: change.name or change.key for change in applied}

    tree = _copy(source.values)
    for change in (*repeats.removals(source, applied, entry), *applied):
        _apply(tree, change)
    with renaming_field(names if entry.is_command else {}):  # a function renames the fields of all its errors
        _refuse_infinite_epsilon(tree, call, seed)
        _check(tree, names, call)
        typed = {key for key, _ in flat(tree) if key in names}
        defaults = _defaults(tree, source, typed, entry)
        for key, value in defaults.items():
            _apply(tree, ConfigChange(key, value))
        config = _built(tree, deployed=entry.deployed)

    origins = _origins(tree, config, source, defaults, typed)
    resolved = Resolved(config, origins, source, entry, changes=tuple(applied), as_typed=tuple(given), seed=seed)
    lost_in_source = lost_values.of_source(resolved)
    return resolved._replace(lost=(*lost_in_call, *lost_in_source))


def call_of(source: ConfigSource, changes: Sequence[ConfigChange], entry: EntryPoint) -> RefusedInvocation:
    """Returns the judge of the hints for these settings, which need not be valid."""
    return RefusedInvocation(source, changes, _with_pipeline(entry, source, changes), merge=merged)


def common_changes(given: Mapping[str, Any], spelt: Callable[[str], str]) -> list[ConfigChange]:
    """Returns the mechanism and the common settings among options or arguments that have not been checked."""
    keys = {"mechanism": "mechanism.kind"} | {name: setting.key for setting in SETTINGS for name in setting.names}
    named = [(name, value) for name, value in given.items() if name in keys and isinstance(value, str | int | float)]
    return [ConfigChange.of(keys[name], value, spelt(name)) for name, value in named]


def _with_seed(resolved: Resolved) -> Resolved:
    """A command that names no seed takes that of a saved run, and repeats its simulations of bundled data."""
    if resolved.source.saved is not None:
        return repeats.completed(resolved, resolved.source.saved)
    simulates = resolved.entry.is_command and not resolved.entry.deployed
    has_bundled_data = resolved.config.data.csv is None
    if simulates and has_bundled_data and resolved.seed is None:
        return resolved._replace(seed=_BUNDLED_SEED)
    return resolved


def _check_varied(changes: Sequence[ConfigChange]) -> None:
    """Refuses any other value for a setting that a sweep varies."""
    for one, other in itertools.permutations(changes, 2):
        if one.is_varied and other.key in (one.key, EXCLUSIVE.get(one.key)):
            problem = f"it is varied, but {other.written} decides it too; leave one of them out"
            raise ConfigurationError(problem, field=one.key)


def _with_pipeline(entry: EntryPoint, source: ConfigSource, changes: Sequence[ConfigChange]) -> EntryPoint:
    """Lets the settings choose the pipeline, if the entry point serves both."""
    if entry.pipeline is not None:
        return entry
    is_of_updates = pipelines.asks_for_updates(source, changes)
    return entry._replace(pipeline="updates" if is_of_updates else "labels")


def _in_order(changes: Sequence[ConfigChange], entry: EntryPoint) -> list[ConfigChange]:
    """Sorts the changes as the steps 4 to 6 do, and gives each option the key that it means in this round."""
    by_key = [change for change in changes if not change.name]
    named = [change._replace(key=entry.key_of_option(change.key)) for change in changes if change.name]
    weaker = [change for change in named if change.name in entry.weaker]
    others = [change for change in named if change.name not in entry.weaker]
    return [*weaker, *by_key, *others]


def _copy(raw: Mapping[str, Any], depth: int = 8) -> dict[str, Any]:
    """Copies the tables that overrides can change. No configuration has deeper ones."""
    return {
        key: _copy(value, depth - 1) if depth and isinstance(value, Mapping) else value for key, value in raw.items()
    }


def _apply(tree: dict[str, Any], change: ConfigChange) -> None:
    *sections, name = change.key.split(".")
    for depth, section in enumerate(sections, start=1):
        tree = tree.setdefault(section, {})
        if not isinstance(tree, dict):
            raise ConfigurationError("is a single value; it has no keys of its own", field=".".join(sections[:depth]))
    if change.value is None:
        tree.pop(name, None)
        return
    tree[name] = change.value
    if change.key in EXCLUSIVE:
        excluded_name = EXCLUSIVE[change.key].rpartition(".")[2]
        tree.pop(excluded_name, None)


def _refuse_infinite_epsilon(tree: Mapping[str, Any], call: RefusedInvocation, seed: int | None) -> None:
    for key, value in flat(tree):
        if key in infinite_epsilon.KEYS and infinite_epsilon.is_infinite(value):
            remedy = infinite_epsilon.remedy(key, call, has_seed=seed is not None)
            raise ConfigurationError(f"{value} given; it must be a finite number above 0; " + remedy, field=key)


def _check(tree: dict[str, Any], names: Mapping[str, str], call: RefusedInvocation) -> None:
    """Gives the values their usual spelling and checks them. ``names`` is as in ``Resolved``."""
    policy = tree.get("policy")
    if isinstance(policy, dict) and isinstance(policy.get("enrolment_key"), str):
        policy["enrolment_key"] = as_typed(policy["enrolment_key"])
        if advice := decoding.about_argument(policy["enrolment_key"]):
            raise ConfigurationError(f"an id is needed{advice}", field="policy.enrolment_key")
    if isinstance(tree.get("data"), dict):
        tree["data"] = spellings.like_options(tree["data"])
    key_checks.check(tree, names, call)
    clusters.settle(tree.get("clusters", {}), overridden=names)


def _defaults(tree: Mapping[str, Any], source: ConfigSource, typed: set[str], entry: EntryPoint) -> dict[str, Any]:
    """Returns those defaults of the entry point that apply."""
    values = dict(flat(tree))
    kept = set(typed)
    if source.saved is not None:
        kept.update(entry.defaults)
    if entry.needs_target and FLIP.key in values:  # a typed epsilon would have removed the flip probability
        kept.discard(EPSILON.key)
    if FLIP.key in typed or _has_smaller_epsilon(source, values, entry):
        kept.add(EPSILON.key)
    if CLUSTER_SIZE.key in values:  # the size decides the default of the minimum
        kept.add(lost_values.MINIMUM_SIZE)
    return {key: default for key, default in entry.defaults.items() if key not in kept}


def _has_smaller_epsilon(source: ConfigSource, values: Mapping[str, Any], entry: EntryPoint) -> bool:
    """Returns whether the user's file has a smaller epsilon than the entry point's default."""
    is_in_file = source.origins.get(EPSILON.key) is ValueOrigin.FILE
    default = entry.defaults.get(EPSILON.key)
    return is_in_file and directions.protects_more(EPSILON.key, values.get(EPSILON.key), than=default)


def _built(tree: Mapping[str, Any], *, deployed: bool) -> Config:
    """Returns the configuration, with the defaults that depend on other keys."""
    config = msgspec.convert(tree, Config)
    config = pixels.settled(config, count_is_given="count" in tree.get("clusters", {}))
    if "tolerated_loss" in tree.get("mechanism", {}):
        return config
    default = tolerated_loss.default_for(config, deployed=deployed)
    return with_value(config, "mechanism.tolerated_loss", default)


def _origins(
    tree: Mapping[str, Any], config: Config, source: ConfigSource, defaults: Mapping[str, Any], typed: set[str]
) -> dict[str, ValueOrigin]:
    """Returns the origin of every value. Each step replaces some of those before it."""
    origins = dict.fromkeys(KEYS, ValueOrigin.DEFAULT)
    for key, _ in flat(tree):
        origins[key] = source.origins.get(key, ValueOrigin.DEFAULT)
    if source.origins.get(CLUSTERS.key) is ValueOrigin.CHOSEN and config.clusters.size is None:
        origins[CLUSTERS.key] = ValueOrigin.CHOSEN
    for key in defaults:
        if source.get(key) != value_of(config, key):
            origins[key] = ValueOrigin.DEFAULT
    for key in typed:
        origins[key] = ValueOrigin.TYPED
    return origins
