"""Records which label was in which releases, and finds the labels that can have the largest privacy loss."""

from __future__ import annotations

import reprlib
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TypeAlias

import msgspec

from p2p_labeldp.accounting.ledger import sum_of_releases
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds
from p2p_labeldp.accounting.ledger.releases import MaskedSums, NoisySteps, PureRelease, Release, UpdateRounds
from p2p_labeldp.accounting.ranges import usual_delta
from p2p_labeldp.errors import ConfigurationError, UnsupportedComposition

AnyRelease: TypeAlias = LabelRounds | MaskedSums | NoisySteps | PureRelease | UpdateRounds
Subset: TypeAlias = tuple[int, ...]
"""Indices of releases in a history."""


@dataclass(frozen=True, kw_only=True, eq=False)
class History:
    """Immutable record of which labels were in which releases. Adding a release returns a new history.

    Args:
        releases: All releases, in their order.
        unnamed: Tuples of indices into ``releases``, for releases recorded without peer ids. Any peer's label can be in
            all releases of one tuple.
        of_peer: For each peer id, the indices of the further releases that contain this peer's label.
    """

    releases: tuple[AnyRelease, ...] = ()
    unnamed: tuple[Subset, ...] = ((),)
    of_peer: Mapping[Hashable, Subset] = field(default_factory=dict)

    def with_releases(self, more: Sequence[AnyRelease], peers: Iterable[Hashable] | None) -> History:
        """Adds releases of the labels of ``peers``, which must pass ``check_peers``, or of all labels."""
        releases = (*self.releases, *more)
        indices = tuple(range(len(self.releases), len(releases)))
        if peers is None:
            return replace(self, releases=releases, unnamed=tuple(subset + indices for subset in self.unnamed))
        changed = {peer: self.of_peer.get(peer, ()) + indices for peer in check_peers(peers)}
        return replace(self, releases=releases, of_peer={**self.of_peer, **changed})

    def with_same_flips(self, more: LabelRounds) -> History:
        """Returns a history in which the last ``LabelRounds`` also has the rounds of ``more``, with the same flips.

        Raises:
            UnsupportedComposition: There is no ``LabelRounds``, or the last one has other clusters or parameters.
        """
        indices = [index for index, release in enumerate(self.releases) if isinstance(release, LabelRounds)]
        last = self.releases[indices[-1]] if indices else None
        if not isinstance(last, LabelRounds) or msgspec.structs.replace(_as_made(last), rounds=more.rounds) != more:
            before = "none was released before" if last is None else f"the last release was: {last.describe()}"
            raise UnsupportedComposition(
                f"{more.describe()}: only flips of the same clusters can be reused, and {before}; leave out"
                " fresh=False if the labels were flipped anew"
            )
        releases = list(self.releases)
        releases[indices[-1]] = msgspec.structs.replace(more, rounds=last.rounds + more.rounds)
        return replace(self, releases=tuple(releases))

    def epsilon(self, view: str, delta: float) -> float:
        """Returns epsilon at ``delta`` over all releases, for the label with the largest privacy loss."""
        return max(sum_of_releases.epsilon(counts, view, delta) for counts in self.worst_counts)

    def delta(self, view: str, epsilon: float) -> float:
        """Returns delta at ``epsilon`` over all releases, for the label with the largest privacy loss."""
        return max(sum_of_releases.delta(counts, view, epsilon) for counts in self.worst_counts)

    @property
    def default_delta(self) -> float | None:
        """1/s^2, where s is the size of the smallest cluster; None if there is no cluster or if s = 1."""
        sizes = [release.smallest for release in self.releases if isinstance(release, LabelRounds)]
        return usual_delta(min(sizes)) if min(sizes, default=1) > 1 else None

    @property
    def subsets(self) -> set[Subset]:
        """For each label, the indices of the releases that can contain it. Equal index tuples appear only once."""
        own = set(self.of_peer.values()) or {()}
        return {unnamed + subset for unnamed in self.unnamed for subset in own}

    @cached_property
    def worst_counts(self) -> list[Counter[Release]]:
        """Number of releases of each kind, for each label that could have the largest epsilon."""
        kinds = sum_of_releases.kinds(self.releases)
        counts = {frozenset(Counter(kinds[index] for index in subset).items()) for subset in self.subsets}
        candidates: list[Counter[Release]] = [Counter(dict(count)) for count in counts]
        return [candidate for candidate in candidates if not any(candidate < other for other in candidates)]

    @property
    def largest_counts(self) -> Counter[Release]:
        """For each kind of release, how many such releases contain the same label, at most."""
        largest: Counter[Release] = Counter()
        for counts in self.worst_counts:
            largest |= counts
        return largest


def check_peers(peers: Iterable[Hashable]) -> list[Hashable]:
    """Checks that ``peers`` contains distinct peer ids, and returns them as a list.

    Raises:
        ConfigurationError: There is no id, or an id is missing or repeated. Each would make epsilon too small.
    """
    try:
        ids = [] if isinstance(peers, str | bytes) else list(peers)
        counts = Counter(ids)
        usable = bool(ids) and all(peer is not None and peer == peer for peer in counts)  # NaN differs from itself
    except TypeError:
        usable = False
    if not usable:
        description = " ".join(reprlib.repr(peers).split())
        raise ConfigurationError(
            f"{description} given; a list with a number or text for each label is needed", field="peers"
        )
    [(peer, times)] = counts.most_common(1)
    if times > 1:
        raise ConfigurationError(
            f"{peer} given {times} times; the guarantee is for one label, so keep one row for each peer", field="peers"
        )
    return ids


def _as_made(release: LabelRounds) -> LabelRounds:
    """Returns the release without the adversary of clusters in which all answered, because that changes no epsilon."""
    clusters = tuple(
        msgspec.structs.replace(members, adversary=None) if members.holding_minimum is None else members
        for members in release.clusters
    )
    return msgspec.structs.replace(release, clusters=clusters)
