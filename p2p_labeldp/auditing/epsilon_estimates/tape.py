"""Records the random draws of a mechanism, so that it can run again with other labels or with a few other draws."""

import copy
import functools
from typing import Any

import numpy as np

from p2p_labeldp.auditing.epsilon_estimates.estimate import NoInterval
from p2p_labeldp.auditing.mechanism import AuditedMechanism
from p2p_labeldp.auditing.observations import Array

_PARAMETERS = {
    "random": ("size", "dtype"),
    "integers": ("low", "high", "size", "dtype", "endpoint"),
    "uniform": ("low", "high", "size"),
    "binomial": ("n", "p", "size"),
    "choice": ("a", "size", "replace", "p"),
}
"""Methods of a generator that are replayed. Their entries are independent, so any part can be drawn again."""


class Tape:
    """Stands in for the generator of a mechanism, without knowing what a draw is used for.

    Args:
        mechanism: Any mechanism. If its attribute ``takes_stacks`` is true, it gets all data sets in one call, and
            must not change its draws.
        rows: Number of independent rounds in each run.
    """

    def __init__(self, mechanism: AuditedMechanism, rows: int, rng: np.random.Generator) -> None:
        self._mechanism: Any = mechanism
        self._rows = rows
        self._rng = rng
        self._takes_stacks = getattr(mechanism, "takes_stacks", False)
        self._draws: list[tuple[str, dict[str, Any], Array]] = []
        self._before: list[tuple[Array, Array]] = []
        self._next = 0

    def run(self, labels: Array) -> Array:
        """Returns the outputs for several data sets, all with the same draws. Both have shape (sets, rows, size).

        Raises:
            NoInterval: The mechanism uses its generator in a way that cannot be replayed.
        """
        if self._takes_stacks:
            return self._sample(labels)
        return np.array([self._sample(data_set.astype(int)) for data_set in labels])

    def redraw(self, share: float) -> None:
        """Replaces a random block of columns of each draw by new values. It has about ``share`` of the columns."""
        self._before = []
        for name, arguments, values in self._draws:
            columns = values.reshape(self._rows, -1)
            if width := int(share * columns.shape[1] + self._rng.random()):
                start = self._rng.integers(1 - width, columns.shape[1])  # all columns are equally likely
                block = columns[:, max(start, 0) : start + width]
                self._before.append((block, block.copy()))
                block[:] = getattr(self._rng, name)(**{**arguments, "size": block.shape})

    def undo(self, rows: Any) -> None:
        """Takes the last ``redraw`` back in the rows that a boolean mask selects."""
        for block, before in self._before:
            np.copyto(block, before, where=rows[:, None])

    def __getattr__(self, name: str) -> Any:
        if not hasattr(np.random.Generator, name) or name.startswith("_"):
            raise AttributeError(name)
        if name not in _PARAMETERS:
            raise NoInterval(f"rng.{name} cannot be replayed; use only {', '.join(_PARAMETERS)}")
        return functools.partial(self._draw, name)

    def _sample(self, labels: Array) -> Array:
        self._next = 0
        try:
            return np.asarray(self._mechanism.sample(labels, self))
        except NoInterval:
            raise
        except Exception as exc:  # whatever the user's code raises; it has passed the plain rounds
            raise NoInterval(f"with a substitute for rng, the mechanism raised {type(exc).__name__}") from exc

    def _draw(self, name: str, /, *positional: Any, **keywords: Any) -> Array:
        arguments = dict(zip(_PARAMETERS[name], positional, strict=False), **keywords)
        if self._next == len(self._draws):
            self._draws.append((name, copy.deepcopy(arguments), self._first(name, arguments)))
        recorded_name, recorded, values = self._draws[self._next]
        same = (name, arguments.keys()) == (recorded_name, recorded.keys())
        if not same or not all(_are_equal(new, recorded[key]) for key, new in arguments.items()):
            raise NoInterval("the calls of rng depend on the labels or on earlier draws")
        self._next += 1
        return values if self._takes_stacks else values.copy()

    def _first(self, name: str, arguments: dict[str, Any]) -> Array:
        size = np.ravel(arguments.get("size", ()))
        dimensions = [np.ndim(value) for key, value in arguments.items() if key not in ("size", "dtype")]
        alike = max(dimensions, default=0) <= (name == "choice") and arguments.get("replace", True)
        if size[:1].tolist() != [self._rows] or not alike:
            raise NoInterval(f"rng.{name} needs a size with one row for each round, and entries that are drawn alike")
        return np.asarray(getattr(self._rng, name)(**arguments))


def _are_equal(new: Any, recorded: Any) -> bool:
    if isinstance(new, tuple) and isinstance(recorded, tuple):  # usually a shape, which NumPy compares slowly
        return new == recorded
    return new is recorded or np.array_equal(new, recorded)
