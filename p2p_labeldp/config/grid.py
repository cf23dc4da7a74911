"""The settings of a sweep. A *point* has one value for each varied key, and the *grid* is every combination of them."""

import itertools
import math
import reprlib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from p2p_labeldp.common_settings import SETTINGS
from p2p_labeldp.config import hidden_columns, protection, resolver, unused_keys
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.config.spellings import REPEATED
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError, check_integer

Point = tuple[Any, ...]

TRIALS = 5
MAX_RUNS = 100_000
_KEY_OF = {name: setting.key for setting in SETTINGS for name in setting.names} | {"mechanism": "mechanism.kind"}
_NOT_VARIED = {
    "output.reports": "a sweep saves no reports; leave it out",
    **{f"data.{name}": "its value is a list; run one sweep for each list" for name in ("classes", *REPEATED)},
}


def key_of(name: str) -> str:
    """Returns the key of a varied setting, whose name is a common setting or a key. The resolver refuses any other."""
    key = _KEY_OF.get(name.replace("-", "_"), name)
    if reason := _NOT_VARIED.get(key):
        raise ConfigurationError(f"{name} given, but " + reason, field="--vary")
    return key


def varied_values(given: Iterable[tuple[str, Any]]) -> dict[str, list[Any]]:
    """Returns the distinct values of each setting in the given order, by its key."""
    varied: dict[str, list[Any]] = {}
    for name, values in given:
        key = key_of(str(name))
        if key in varied:
            raise ConfigurationError(f"{name} given twice; give all its values in one list", field="--vary")
        is_list = isinstance(values, Iterable) and not isinstance(values, str | Mapping)
        typed = (
            [ConfigChange.of(key, value).value for value in itertools.islice(values, MAX_RUNS + 1)] if is_list else []
        )
        if not typed or not all(isinstance(value, str | float | int | None) for value in typed):
            problem = f"{reprlib.repr(values)} given for {name}; a list of numbers or words is needed"
            raise ConfigurationError(problem, field="--vary")
        varied[key] = list(dict.fromkeys(typed))
    return varied


def fixed_mechanism(key: str | None, varied: Mapping[str, Sequence[Any]]) -> str | None:
    """Returns the ``key`` of a given mechanism, unless it is the user's class and is varied, beside built-in ones."""
    return None if key == "own" and key in varied.get("mechanism.kind", ()) else key


def changes_at(varied: Mapping[str, Sequence[Any]], point: Point | None = None) -> list[ConfigChange]:
    """Returns the values of a point for the resolver; by default those of the first."""
    values = point or [values[0] for values in varied.values()]
    return [ConfigChange(key, value, text=key, is_varied=True) for key, value in zip(varied, values, strict=True)]


class Grid(NamedTuple):
    """The ``varied`` values by key, and the ``seeds`` of each point.

    The fixed settings come with the ``first`` point, because they need not be valid without the varied ones.
    """

    first: Resolved
    varied: dict[str, list[Any]]
    seeds: range

    @classmethod
    def of(cls, first: Resolved, varied: dict[str, list[Any]], *, seed: int, trials: int) -> Grid:
        """Returns the grid, unless it has too many runs."""
        runs = check_integer(trials, "trials", least=1) * math.prod(map(len, varied.values()))
        if runs > MAX_RUNS:
            problem = f"{runs:,} runs are too many, because the limit is {MAX_RUNS:,}; use fewer values or trials"
            raise ConfigurationError(problem, field="--vary")
        check_integer(seed, "seed", least=0, most=2**64 - trials)
        return cls(first, varied, range(seed, seed + trials))

    def points(self) -> Iterator[Point]:
        """Yields every combination. The last setting changes fastest."""
        return itertools.product(*self.varied.values())

    def at(self, point: Point) -> Resolved:
        """Returns all settings of a point, with the first seed."""
        first = self.first
        fixed = [change for change in first.as_typed if not change.is_varied]
        return resolver.merged(first.source, [*fixed, *changes_at(self.varied, point)], first.entry, seed=first.seed)

    def default_engine(self) -> str:
        """Returns ``virtual`` if a setting of any point defaults to real peers, and otherwise ``population``."""
        points = map(self.at, self.points())
        needs = (unused_keys.defaulting_to_peers(one.config, Use("run"), one.given) for one in points)
        return "virtual" if any(needs) else "population"

    def check_keys(self, engine: str) -> list[str]:
        """Checks each point as ``run`` would, and returns each warning once. A varied key must have some effect."""
        use = Use("run", engine=engine)
        for key in self.varied:
            if not any(SCOPES[key].includes(self.at(point).config, use) for point in self.points()):
                raise unused_keys.error_for(key, self.first.config, use)
        counts = Counter(warning for point in self.points() for warning in protection.check(self.at(point), use))
        counts.update(self._about_hidden_columns())
        points = math.prod(map(len, self.varied.values()))
        warnings = [text if count >= points else "at some points, " + text for text, count in counts.items()]
        if self.first.config.output.reports:
            warnings.append("output.reports has no effect, because " + _NOT_VARIED["output.reports"])
        return warnings

    def _about_hidden_columns(self) -> Iterator[str]:
        """Yields the warnings of each point. They can need its table, so points with the same data share them."""
        by_data = {}
        for resolved in map(self.at, self.points()):
            data = resolved.config.data
            if data not in by_data:
                by_data[data] = hidden_columns.applied(resolved).warnings
            yield from by_data[data]
