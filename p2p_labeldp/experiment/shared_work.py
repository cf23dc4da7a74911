"""Lets a series of runs share the work that they have in common.

The runs of a sweep, a comparison or a measurement often differ only in a setting such as epsilon. With the same seed,
they have the same rows, the same clusters and the same model without privacy, and these take most of a run's time.
Inside a block ``with sharing():``, each of them is computed once. The code of a run is the same with and without the
block, and so is its result.

Rows, their estimated label distributions and clusters can be large, so only the latest of each are kept. Order the runs
so that the seed and the data change most slowly, and then the clusters. Of a model without privacy only its scores are
kept, so these are shared in any order. All of it is dropped when the block ends, because it comes from the user's true
labels.

Each value is kept under a *key*, which must have everything that the value depends on. Callers must not change a value.
"""

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, cast

from p2p_labeldp.data.clustering import Clustered
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.learning.terms import Floats


@dataclass(slots=True)
class _Kept:
    """The values of one block by their keys. All but the last have at most one entry."""

    splits: dict[Hashable, Split] = field(default_factory=dict)
    clusters: dict[Hashable, Clustered] = field(default_factory=dict)
    distributions: dict[Hashable, Floats] = field(default_factory=dict)
    scores: dict[Hashable, Any] = field(default_factory=dict)

    def key_of(self, rows: Split) -> Hashable | None:
        """Returns the key of these rows; None if they come from elsewhere, so that nothing is known about them."""
        return next((key for key, kept in self.splits.items() if kept is rows), None)


_kept: ContextVar[_Kept | None] = ContextVar("kept", default=None)  # each thread and task has its own


@contextmanager
def sharing() -> Iterator[None]:
    """Lets the runs inside the block share their work. A block inside another one shares with the outer block."""
    token = _kept.set(_kept.get() or _Kept())
    try:
        yield
    finally:
        _kept.reset(token)


def split(key: Hashable, load: Callable[[], Split]) -> Split:
    """Returns the training and held-out rows that ``load`` gives."""
    kept = _kept.get()
    if kept is None:
        return load()
    if key not in kept.splits:
        kept.splits.clear()  # first, so that two sets of images are never in memory together
        kept.splits[key] = load()
    return kept.splits[key]


def clusters(rows: Split, settings: Hashable, fit: Callable[[], Clustered]) -> Clustered:
    """Returns the clusters that ``fit`` gives. They may depend only on the ``rows`` and the ``settings``."""
    kept = _kept.get()
    if kept is None or (rows_key := kept.key_of(rows)) is None:
        return fit()
    key = rows_key, settings
    if key not in kept.clusters:
        kept.clusters.clear()
        kept.clusters[key] = fit()
    return kept.clusters[key]


def distributions(rows: Split, estimate: Callable[[], Floats]) -> Floats:
    """Returns the label distribution of each row, as ``estimate`` gives it. It may depend only on the ``rows``."""
    kept = _kept.get()
    if kept is None or (key := kept.key_of(rows)) is None:
        return estimate()
    if key not in kept.distributions:
        kept.distributions.clear()
        kept.distributions[key] = estimate()
    return kept.distributions[key]


def scores[Scores](rows: Split, settings: Hashable, compute: Callable[[], Scores]) -> Scores:
    """Returns the few numbers that ``compute`` gives. They may depend only on the ``rows`` and the ``settings``."""
    kept = _kept.get()
    if kept is None or (rows_key := kept.key_of(rows)) is None:
        return compute()
    key = rows_key, settings
    if key not in kept.scores:
        kept.scores[key] = compute()
    return cast("Scores", kept.scores[key])
