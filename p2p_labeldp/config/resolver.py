"""Decides which value wins. Every command and Python function gets its configuration from ``resolve``.

Each line of this list replaces the values of those above it:

1. The defaults of the keys.
2. The source: a bundled configuration, a user's file or a saved run.
3. The ``defaults`` of the entry point. They replace nothing in a saved run, and no smaller epsilon of a user's file.
4. Its ``weaker`` options or arguments.
5. The items of ``--set`` or ``settings``, in their order. One that removes a key replaces no option or argument.
6. All other options and arguments.

Two typed values for one setting are an error, because the user could rely on the one that is not used. They get only a
warning where ``entry_points`` says that this was released. Columns that are left out add up instead.

What depends on the data is chosen later, and only if the origin allows it; see ``experiment.default_count``.
"""

import itertools
import reprlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import msgspec

from p2p_labeldp.common_settings import CLUSTERS, EPSILON, FLIP, PEERS, QUORUM
from p2p_labeldp.config import clusters, key_checks, pixels, protection, repeats, spellings, tolerated_loss
from p2p_labeldp.config.changes import EXCLUSIVE, Change
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.origins import KEYS, Origin, flat, value_of, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.sources import Source
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.user_io.wording import as_typed

_LEAVE_OUT = "data.leave_out"
_OPPOSITES = {"leave_out": "data.keep", "keep": _LEAVE_OUT}
_ARGUMENTS = {"data.test_share": "test_size", EPSILON.key: EPSILON.name}  # any other is named like its key


def resolve(source: Source, changes: Iterable[Change], entry: EntryPoint, *, seed: int | None = None) -> Resolved:
    """Returns the settings of a round. It reads no data, and skips an option or argument whose value is None.

    Raises:
        ConfigurationError: A key is unknown, a value is not allowed, or two changes contradict each other.
    """
    resolved = merged(source, changes, entry, seed=seed)
    if source.saved is not None:
        return repeats.completed(resolved, source.saved)
    needs_seed = entry.is_command and not entry.deployed and seed is None and resolved.config.data.csv is None
    return resolved._replace(seed=0) if needs_seed else resolved


def merged(source: Source, changes: Iterable[Change], entry: EntryPoint, *, seed: int | None) -> Resolved:
    """The part of ``resolve`` that gives no warning, so that it can be repeated."""
    given = [change for change in changes if change.value is not None or not change.name]
    _check_varied(given)
    if entry.pipeline is None:
        entry = entry._replace(pipeline="updates" if protection.asks_for_updates(source, given) else "labels")
    ordered = _in_order(_with_lists_of(source, given), entry)
    applied, warnings = _without_conflicts(ordered, entry) if entry.command else (ordered, [])
    names = {change.key: change.name or change.key for change in applied}

    tree = _copy(source.values)
    for change in (*repeats.removals(source, applied, entry), *applied):
        _apply(tree, change)
    with renaming_field(names if entry.is_command else {}):  # a function renames the fields of all its errors
        _check(tree, names)
        typed = names.keys() & dict(flat(tree)).keys()
        defaults = dict(_defaults(tree, source, typed, entry))
        for key, value in defaults.items():
            _apply(tree, Change(key, value))
        config = _built(tree, deployed=entry.deployed)

    origins = dict.fromkeys(KEYS, Origin.DEFAULT)
    origins |= {key: source.origins.get(key, Origin.DEFAULT) for key, _ in flat(tree)}
    if source.origins.get(CLUSTERS.key) is Origin.CHOSEN and config.clusters.size is None:
        origins[CLUSTERS.key] = Origin.CHOSEN
    origins |= {key: Origin.DEFAULT for key in defaults if source.get(key) != value_of(config, key)}
    origins |= dict.fromkeys(typed, Origin.TYPED)
    resolved = Resolved(config, origins, source, entry, tuple(applied), seed=seed)
    return resolved._replace(warnings=(*warnings, *_replaced_in_file(resolved)))


def _check_varied(changes: Sequence[Change]) -> None:
    """Refuses any other value for a setting that a sweep varies."""
    for one, other in itertools.permutations(changes, 2):
        if one.is_varied and other.key in (one.key, EXCLUSIVE.get(one.key)):
            problem = f"it is varied, but {other.written} decides it too; leave one of them out"
            raise ConfigurationError(problem, field=one.key)


def _with_lists_of(source: Source, changes: Sequence[Change]) -> Iterator[Change]:
    """Lets an option that can be repeated add to the source's list.

    If it replaced the list, leaving out one more column would publish those that a file leaves out.
    """
    options = {change.key: change.value for change in changes if change.name}
    lists = {}
    for name in spellings.REPEATED:
        key = f"data.{name}"
        named = [*options.get(key, ()), *options.get(_OPPOSITES.get(name, ""), ())]
        listed = _as_list(source.get(key))
        if key in options or any(item in named for item in listed):
            lists[key] = [item for item in listed if item not in named] + list(options.get(key, ()))
            yield Change(key, lists[key], "--" + name.replace("_", "-"))
    yield from (change for change in changes if not (change.name and change.key in lists))


def _as_list(value: Any) -> list[Any]:
    listed = spellings.like_options({"keep": value})["keep"]
    return listed if isinstance(listed, list) else [listed] * (value is not None)


def _in_order(changes: Iterable[Change], entry: EntryPoint) -> list[Change]:
    """Sorts the changes as the list above does, and gives each option the key that it means in this round."""
    meanings = {PEERS.key: QUORUM.key} if entry.command == "learner" else {}
    if entry.pipeline == "updates":
        meanings = {EPSILON.key: "updates.central_epsilon"}
    meant = (one._replace(key=meanings.get(one.key, one.key)) if one.name else one for one in changes)
    return sorted(meant, key=lambda one: (one.name not in entry.weaker, bool(one.name)))


def _without_conflicts(changes: Sequence[Change], entry: EntryPoint) -> tuple[list[Change], list[str]]:
    """Returns the changes to apply, and a warning for each that a later one replaces. Refuses other conflicts."""
    applied, warnings = [], []
    latest: dict[str, Change] = {}
    for change in changes:
        same = latest.get(change.key, change)
        if change.value is None and same.name:
            continue
        if change.key == _LEAVE_OUT and change.value is not None:
            columns = _as_list(change.value)
            if earlier := [column for column in _as_list(same.value) if column not in columns]:
                change = Change(_LEAVE_OUT, earlier + columns, same.name)
        elif change.value is not None:
            rivals = [same] if same is not change and same.value != change.value else []
            rivals += filter(None, [latest.pop(EXCLUSIVE.get(change.key, ""), None)])
            warnings += [warning for rival in rivals for warning in _conflict(rival, change, entry)]
        latest[change.key] = change
        applied.append(change)
    return applied, warnings


def _conflict(earlier: Change, later: Change, entry: EntryPoint) -> list[str]:
    """Refuses two values for one setting, or returns the warning if the entry point lets the later one win."""
    names = [one.name for one in (earlier, later) if one.name]
    is_released = len(names) < 2 and set(names) <= {*entry.weaker, *entry.stronger}
    if earlier.value is None and (is_released or not entry.is_command or earlier.key != later.key):
        return []
    if is_released:
        return [f"{earlier.written} has no effect, because {later.written} replaces it; give only one"]
    by_key = "--set " if entry.is_command else ""
    if earlier.key != later.key:
        flip, epsilon = (earlier, later) if earlier.key == FLIP.key else (later, earlier)
        raise flip_with_epsilon(flip.name or flip.key, epsilon.name or by_key + epsilon.key)
    if entry.is_command:
        problem = f"{later.value} given, but also --set {earlier.written}, which is the same setting; give only one"
        raise ConfigurationError(problem, field=later.name)
    raise two_values((later.name, later.value), (earlier.name or f"settings[{earlier.key!r}]", earlier.value))


def flip_with_epsilon(flip: str, epsilon: str) -> ConfigurationError:
    """Returns the error for a flip probability beside a target epsilon, which the user gave by these names."""
    problem = f"given together with {epsilon}, which decides the flip probability; leave one of them out"
    return ConfigurationError(problem, field=flip)


def two_values(one: tuple[str, Any], other: tuple[str, Any]) -> ConfigurationError:
    """Returns the error for two arguments that mean the same. Each comes with its value."""
    values = f"{reprlib.repr(one[1])} given, but {other[0]} is {reprlib.repr(other[1])}"
    return ConfigurationError(f"{values} and means the same; leave one of them out", field=one[0])


def _copy(raw: Mapping[str, Any], depth: int = 8) -> dict[str, Any]:
    """Copies the tables that overrides can change. No configuration has deeper ones."""
    return {
        key: _copy(value, depth - 1) if depth and isinstance(value, Mapping) else value for key, value in raw.items()
    }


def _apply(tree: dict[str, Any], change: Change) -> None:
    *sections, name = change.key.split(".")
    for depth, section in enumerate(sections, start=1):
        tree = tree.setdefault(section, {})
        if not isinstance(tree, dict):
            raise ConfigurationError("is a single value; it has no keys of its own", field=".".join(sections[:depth]))
    if change.value is None:
        tree.pop(name, None)
    else:
        tree[name] = change.value
        if change.key in EXCLUSIVE:
            tree.pop(EXCLUSIVE[change.key].rpartition(".")[2], None)


def _check(tree: dict[str, Any], names: Mapping[str, str]) -> None:
    """Gives the values their usual spelling and checks them. ``names`` is as in ``Resolved``."""
    if isinstance(policy := tree.get("policy"), dict) and isinstance(policy.get("enrolment_key"), str):
        policy["enrolment_key"] = as_typed(policy["enrolment_key"])
    if isinstance(tree.get("data"), dict):
        tree["data"] = spellings.like_options(tree["data"])
    key_checks.check(tree, names)
    clusters.settle(tree.get("clusters", {}), overridden=names)


def _defaults(tree: Mapping[str, Any], source: Source, typed: set[str], entry: EntryPoint) -> Iterator[tuple[str, Any]]:
    """Yields those defaults of the entry point that apply."""
    values = dict(flat(tree))
    for key, default in entry.defaults.items():
        stays = source.saved is not None or (key == "clusters.minimum_size" and "clusters.size" in values)
        if key == EPSILON.key:
            is_smaller = source.origins.get(key) is Origin.FILE and values.get(key, default) < default
            needs_target = entry.command == "compare" and FLIP.key in values
            stays = (stays and not needs_target) or is_smaller or FLIP.key in typed
        if not stays and key not in typed:
            yield key, default


def _built(tree: Mapping[str, Any], *, deployed: bool) -> Config:
    """Returns the configuration, with the defaults that depend on other keys."""
    config = pixels.settled(msgspec.convert(tree, Config), count_is_given="count" in tree.get("clusters", {}))
    if "tolerated_loss" in tree.get("mechanism", {}):
        return config
    return with_value(config, "mechanism.tolerated_loss", tolerated_loss.default_for(config, deployed=deployed))


def _replaced_in_file(resolved: Resolved) -> Iterator[str]:
    """Yields a warning for each value of the user's file that is lost as a side effect of another setting.

    A bundled configuration that has a flip probability was written for it, so its loss by a default gets one too.
    """
    data = resolved.config.data
    for column in _as_list(resolved.source.get(_LEAVE_OUT)) if data.leave_out else ():
        if column not in (*data.leave_out, *data.keep):
            yield f"{_LEAVE_OUT} replaces the file's list, so {column!r} is no longer left out; add it to keep it out"
    last = {change.key: change for change in resolved.changes if change.value is not None}
    for key, value in flat(resolved.source.values):
        if key in resolved.names or value is None or resolved.origins.get(key) is not Origin.DEFAULT:
            continue
        is_users = resolved.source.origins.get(key) is Origin.FILE
        lost = f"{key} of the file has no effect, because"
        if rival := last.get(EXCLUSIVE.get(key, "")):
            if is_users:
                yield f"{lost} {rival.written} replaces it; give only one"
        elif key == FLIP.key:
            yield f"{lost} epsilon= replaces it, also by its default; pass epsilon=, or give `simulate` flip={value!r}"
        elif is_users and key in resolved.entry.defaults:
            argument = _ARGUMENTS.get(key, key.rpartition(".")[2])
            yield f"{lost} the argument {argument} replaces it, also by its default; pass {argument}={value!r}"
