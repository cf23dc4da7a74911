"""Records which label was in which releases, and finds the labels that can have the largest privacy loss."""

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

import msgspec
import numpy as np

from p2p_labeldp.accounting.distributions.binomial import Floats
from p2p_labeldp.accounting.ledger import largest_total, sum_of_releases, worst_label
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds
from p2p_labeldp.accounting.ledger.option_table import OptionTable
from p2p_labeldp.accounting.ledger.peer_ids import check_peers
from p2p_labeldp.accounting.ledger.releases import MaskedSums, NoisySteps, PureRelease, Release, UpdateRounds
from p2p_labeldp.accounting.ranges import check_delta, check_epsilon, usual_delta
from p2p_labeldp.errors import UnsupportedComposition

AnyRelease = LabelRounds | MaskedSums | NoisySteps | PureRelease | UpdateRounds
type Subset = tuple[int, ...]
"""Indices of releases in a history."""
Period = tuple[Subset, ...]
"""Releases between which it is known who shares a label: each label is in the releases of at most one subset."""


@dataclass(frozen=True, kw_only=True, eq=False)
class History:
    """Immutable record of which labels were in which releases. Adding a release returns a new history.

    Args:
        releases: All releases, in their order.
        unnamed: The releases without peer ids, which were either not given or not saved. Any peer's label can be in one
            subset of each period.
        of_peer: For each peer id, the indices of the further releases that contain this peer's label.
    """

    releases: tuple[AnyRelease, ...] = ()
    unnamed: tuple[Period, ...] = ()
    of_peer: Mapping[Hashable, Subset] = field(default_factory=dict)

    @classmethod
    def restored(cls, releases: tuple[AnyRelease, ...], periods: Iterable[Period]) -> History:
        """Returns the history of a saved account, without the subsets that cost exactly as much as another one.

        A stored file can have millions of those, because it can list every combination of its periods.
        """
        numbers: dict[Release, int] = {}
        kinds = [numbers.setdefault(kind, len(numbers)) for kind in sum_of_releases.kinds(releases)]
        if (last := _last_rounds(releases)) is not None:
            kinds[last] = len(numbers)  # it can still get more rounds, and would then differ from its kind
        unnamed = tuple(_without_repeats(period, kinds) for period in periods if any(period))
        return cls(releases=releases, unnamed=unnamed)

    def with_releases(self, more: Sequence[AnyRelease], peers: Iterable[Hashable] | None) -> History:
        """Adds releases of the labels of ``peers``, which must pass ``check_peers``, or of all labels."""
        releases = (*self.releases, *more)
        indices = tuple(range(len(self.releases), len(releases)))
        if peers is None:
            earlier = self.unnamed
            if earlier and len(earlier[-1]) == 1:  # these releases concern all labels too
                earlier, indices = earlier[:-1], earlier[-1][0] + indices
            return replace(self, releases=releases, unnamed=(*earlier, (indices,)))
        changed = {peer: self.of_peer.get(peer, ()) + indices for peer in check_peers(peers)}
        return replace(self, releases=releases, of_peer={**self.of_peer, **changed})

    def with_same_flips(self, more: LabelRounds) -> History:
        """Returns a history in which the last ``LabelRounds`` also has the rounds of ``more``, with the same flips.

        Raises:
            UnsupportedComposition: There is no ``LabelRounds``, or the last one has other clusters or parameters.
        """
        index = _last_rounds(self.releases)
        last = None if index is None else self.releases[index]
        if not isinstance(last, LabelRounds) or msgspec.structs.replace(_as_made(last), rounds=more.rounds) != more:
            before = "none was released before" if last is None else f"the last release was: {last.describe()}"
            raise UnsupportedComposition(
                f"{more.describe()}: only flips of the same clusters can be reused, and {before}; leave out"
                " fresh=False if the labels were flipped anew"
            )
        assert index is not None
        releases = list(self.releases)
        releases[index] = msgspec.structs.replace(more, rounds=last.rounds + more.rounds)
        return replace(self, releases=tuple(releases))

    def epsilons(self, view: str, deltas: Iterable[float]) -> Floats:
        """Returns epsilon over all releases at each of the ``deltas``, for the label with the largest privacy loss."""
        targets = np.array([check_delta(delta) for delta in deltas])
        return largest_total.epsilons(self._candidates, view, targets)

    def deltas(self, view: str, epsilons: Iterable[float]) -> Floats:
        """Returns delta over all releases at each of the ``epsilons``, for the label with the largest privacy loss."""
        targets = np.array([check_epsilon(epsilon) for epsilon in epsilons])
        return largest_total.deltas(self._candidates, view, targets)

    @property
    def default_delta(self) -> float | None:
        """1/s^2, where s is the size of the smallest cluster; None if there is no cluster or if s = 1."""
        sizes = [release.smallest for release in self.releases if isinstance(release, LabelRounds)]
        return usual_delta(min(sizes)) if min(sizes, default=1) > 1 else None

    @cached_property
    def periods(self) -> tuple[Period, ...]:
        """The periods of ``unnamed``, and then that of the releases whose peer ids are known."""
        return (*self.unnamed, tuple(sorted(set(self.of_peer.values())))) if self.of_peer else self.unnamed

    @property
    def most_releases(self) -> int:
        """Largest number of releases that can contain the same label."""
        return sum(max(map(len, period)) for period in self.periods)

    @property
    def largest_counts(self) -> Counter[Release]:
        """For each kind of release, how many such releases contain the same label, at most."""
        largest: Counter[Release] = Counter()
        for table in self._options:
            largest.update(dict(zip(table.kinds, table.counts.max(axis=0).tolist(), strict=True)))
        return largest

    @cached_property
    def _candidates(self) -> OptionTable:
        """Number of releases of each kind, for each label that could have the largest epsilon."""
        return worst_label.candidates(self._options)

    @cached_property
    def _options(self) -> list[OptionTable]:
        """For each period, the number of releases of each kind in those subsets that could cost the most."""
        kinds = sum_of_releases.kinds(self.releases)
        return [OptionTable.of_subsets(period, kinds).largest() for period in self.periods]


def _last_rounds(releases: Sequence[AnyRelease]) -> int | None:
    """Returns the index of the last ``LabelRounds``, the only release that can still get more rounds."""
    return max((index for index, release in enumerate(releases) if isinstance(release, LabelRounds)), default=None)


def _without_repeats(period: Period, kinds: Sequence[int]) -> Period:
    """Drops each subset that has as many releases of each kind as an earlier one, and no release of its own."""
    kept = []
    seen: set[tuple[int, ...]] = set()
    counted: set[int] = set()
    for subset in period:
        counts = tuple(sorted(map(kinds.__getitem__, subset)))
        if counts not in seen or not counted.issuperset(subset):
            kept.append(subset)
            seen.add(counts)
            counted.update(subset)
    return tuple(kept)


def _as_made(release: LabelRounds) -> LabelRounds:
    """Returns the release without the adversary of clusters in which all answered, because that changes no epsilon."""
    clusters = tuple(
        msgspec.structs.replace(members, adversary=None) if members.holding_minimum is None else members
        for members in release.clusters
    )
    return msgspec.structs.replace(release, clusters=clusters)
