"""Noisy class counts for each cluster, computed so that no party sees the exact counts.

Each member adds a share of the noise to its own label (``noise_shares``). Members add up their values by secure
aggregation (a *masked sum*), so that only the sums become known. Epsilon holds at delta = 0 against the learner with up
to ``colluding_share`` of the members, and without a trusted party. A changed label changes two counts by one, each at a
cost of 1/scale. With two classes only the second class is counted; the first count is the cluster's public size minus
the second.

A *group* is a set of members whose noise shares are added up. Without ``one_group`` each cluster is a group. With it,
all clusters are one, and each member adds a share to the counts of all clusters. Malicious peers choose their cluster
by stating features, so together they could nearly fill a small cluster. In one group they remain a small fraction.

The learner decides who is in a group, so it can make the fraction ``colluding_share`` a small number of members.
``colluders`` is a lower limit for this corruption threshold, which holds for a group of any size.

``release`` computes the sums directly, because the masks do not change them. ``protocol.summing`` has the protocol.
"""

import math
import random
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, ClassVar

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError, check_integer, check_number
from p2p_labeldp.mechanisms import discrete_laplace
from p2p_labeldp.mechanisms.interface import Labels, Released, members_of, summary_of
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.log_odds import just_below
from p2p_labeldp.mechanisms.noise_shares import MAX_SCALE, WORDS_AT_ONCE, polya
from p2p_labeldp.mechanisms.randomized_response import check_classes
from p2p_labeldp.mechanisms.uniform_rr import check_level
from p2p_labeldp.randomness import ShareWords

LOSS = COLLUDING = 0.05
"""Default shares of a group that may be missing, and that may be malicious."""
MAX_GROUP = 512
"""Largest group of real peers: masks between all pairs would cost too much in a larger one."""
FALSE_ALARM = 1e-9
"""Probability that the plausibility check rejects the counts of honest members."""


@dataclass(frozen=True, slots=True)
class Group:
    """Thresholds for a group of members whose values are added up under masks.

    Args:
        size: Number of members, s.
        tolerated_loss: Share of members that may be missing from the sum, at least 0 and below 1.
        colluding_share: Share of members that may be malicious and work with the learner, at least 0 and below 1.
        least_colluders: Number of members that may be malicious even if the share gives fewer.

    Raises:
        ConfigurationError: No honest member is certain to be in the sum.
    """

    size: int
    tolerated_loss: float = LOSS
    colluding_share: float = COLLUDING
    least_colluders: int = 0

    def __post_init__(self) -> None:
        check_number(self.tolerated_loss, "tolerated_loss", least=0, below=1)
        check_number(self.colluding_share, "colluding_share", least=0, below=1)
        check_integer(self.least_colluders, "colluders", least=0)
        if self.honest < 1:
            by_share = self.least_colluders < self.minimum
            given, what = (self.colluding_share, "share") if by_share else (self.least_colluders, "number")
            raise ConfigurationError(
                f"{given:g} given: a sum can include as few as {self.minimum} of {self.size} members, "
                f"and {self.colluders} of them may be malicious; choose a smaller {what} or larger clusters",
                field="colluding_share" if by_share else "colluders",
            )

    @property
    def minimum(self) -> int:
        """Smallest number of members that a sum must include: ceil((1 - tolerated_loss) size)."""
        return math.ceil((1 - _exact(self.tolerated_loss)) * self.size)

    @property
    def colluders(self) -> int:
        """Largest number of malicious members that the noise allows for: their share, or ``least_colluders``."""
        return max(colluders_among(self.size, self.colluding_share), self.least_colluders)

    @property
    def honest(self) -> int:
        """Smallest number of honest members in a sum. Their noise shares alone must give enough noise."""
        return self.minimum - self.colluders

    @property
    def quorum(self) -> int:
        """Number of members that must confirm the list of summed members. Two different lists cannot both reach it."""
        return (self.size + self.colluders) // 2 + 1

    def for_peers(self) -> Group:
        """Checks that the network protocol for masked sums can run with this group, and returns the group."""
        if self.size > MAX_GROUP:
            raise ConfigurationError(
                f"a group has {self.size} members, but a masked sum allows at most {MAX_GROUP} peers; use one group"
                f" for each cluster and a cluster size of at most {MAX_GROUP // 2}, or simulate it on the population"
                " engine",
                field="one_group",
                code=TOO_LARGE_FOR_PEERS,
            )
        # A *dealer* is a member that has secret-shared the keys of its masks, so that a quorum can recover them.
        # Members send their vectors before they compare any list, so the learner can give one member a list of dealers
        # of its own. If that list could avoid all members of a quorum, the quorum would reveal the mask keys of all the
        # others on it, and so uncover this member's vector. With quorum <= minimum, each list has an honest member of
        # each quorum. See step 4 in docs/reference/proof.md#masked-counts.
        if self.quorum > self.minimum:
            raise ConfigurationError(
                f"{self.tolerated_loss:g} given: {self.minimum} of {self.size} members would be enough for a sum, but"
                f" {self.quorum} must confirm it; tolerate less loss or fewer malicious members",
                field="tolerated_loss",
            )
        return self


@dataclass(frozen=True, slots=True, kw_only=True)
class MaskedCounts:
    """Mechanism that releases noisy class counts for each cluster, without a curator.

    Args:
        num_classes: Number of classes, K, from 2 to 256.
        noise_scale: Scale of the discrete Laplace noise that the shares of ``Group.honest`` members add up to.
        tolerated_loss: Share of a group's members that may be missing from the sum.
        colluding_share: Share of a group's members that may be malicious and work with the learner.
        one_group: Whether all peers compute one masked sum, instead of one per cluster. None: up to 512 peers do.
        colluders: Number of members of any group that may be malicious, even if the share gives fewer.
    """

    num_classes: int
    noise_scale: Fraction
    tolerated_loss: float = LOSS
    colluding_share: float = COLLUDING
    one_group: bool | None = None
    colluders: int = 0
    needs_curator: ClassVar[bool] = False  # no party sees a label or a count without noise

    def __post_init__(self) -> None:
        check_classes(self.num_classes)
        if discrete_laplace.check_scale(self.noise_scale) > MAX_SCALE:
            least = self.changed_counts / MAX_SCALE
            raise ConfigurationError(f"{self.epsilon:.3g} given; it must be more than {least:g}", field="epsilon")
        Group(1 << 20, self.tolerated_loss, self.colluding_share)  # checks the two shares

    @classmethod
    def calibrated(
        cls,
        *,
        num_classes: int,
        epsilon: float,
        tolerated_loss: float = LOSS,
        colluding_share: float = COLLUDING,
        one_group: bool | None = None,
        colluders: int | None = None,
    ) -> MaskedCounts:
        """Returns the mechanism for a given epsilon: scale 2/epsilon, or 1/epsilon with two classes."""
        counts = 1 if check_classes(num_classes) == 2 else 2
        return cls(
            num_classes=num_classes,
            noise_scale=discrete_laplace.scale_up(counts / just_below(check_level(epsilon))),
            tolerated_loss=tolerated_loss,
            colluding_share=colluding_share,
            one_group=one_group,
            colluders=colluders or 0,
        )

    @property
    def changed_counts(self) -> int:
        """Number of noisy counts that change, each by 1, if one member's label changes."""
        return 1 if self.num_classes == 2 else 2

    @property
    def numbers(self) -> int:
        """Number of counts per cluster in a member's vector: K, or only that of the second class if K = 2."""
        return 1 if self.num_classes == 2 else self.num_classes

    @property
    def epsilon(self) -> float:
        """Epsilon at delta = 0 against the learner with the malicious members that the noise allows for."""
        return self.changed_counts / float(self.noise_scale)

    def is_one_group(self, peers: int) -> bool:
        """Returns whether this many peers compute one masked sum together, instead of one per cluster."""
        return is_one_group(self.one_group, peers)

    def group(self, size: int) -> Group:
        """Returns the thresholds for a group of ``size`` members."""
        return Group(size, self.tolerated_loss, self.colluding_share, self.colluders)

    def groups(self, sizes: Sequence[int]) -> dict[int, Group]:
        """Returns the group of each cluster that has members.

        Raises:
            ConfigurationError: A cluster is too small to be a group.
        """
        one_group = self.is_one_group(peers := sum(sizes))
        by_size = {size: self.group(size) for size in ({peers} if one_group else set(sizes)) if size}
        return {cluster: by_size[peers if one_group else size] for cluster, size in enumerate(sizes) if size}

    def release(
        self,
        labels: Labels,
        clusters: Labels,
        *,
        count: int,
        rng: random.Random,
        words: ShareWords | None = None,
    ) -> Released:
        """Releases noisy class counts, and for each member a label drawn from the noisy counts of its cluster.

        The first arguments are those of ``LabelMechanism``. With ``words``, all engines draw the same noise. Otherwise
        ``rng`` seeds the noise, and a ``SystemRandom`` leaves it unseeded.
        """
        by_cluster = list(members_of(labels, clusters, num_classes=self.num_classes, count=count))
        sizes = np.array([len(members) for members in by_cluster], dtype=np.int64)
        counts = np.zeros((count, self.num_classes), dtype=np.int64)
        np.add.at(counts, (clusters, labels), 1)
        words = words or ShareWords(None if isinstance(rng, random.SystemRandom) else rng.getrandbits(64))
        counts = self.counts(counts[:, -self.numbers :] + self._noise(clusters, sizes.tolist(), words), sizes)
        drawn = np.empty(len(labels), dtype=np.int64)
        for cluster, members in enumerate(by_cluster):
            drawn[members] = drawn_labels(counts[cluster].tolist(), size=len(members), cluster=cluster)
        # The labels are not flipped, so training needs no bias correction.
        return Released(labels=drawn, distributions=nearest_distributions(counts, sizes), correction=0.0, counts=counts)

    def vector(self, label: int, *, row: int, length: int, group: Group, words: ShareWords) -> npt.NDArray[np.int64]:
        """Returns what one member adds: its share of the noise of every count, plus 1 for its label.

        Args:
            label: The member's true label.
            row: Index of the member's cluster among the clusters of ``group``.
            length: Number of the group's counts.
            group: The members whose vectors are added up.
            words: The member's own source of random integers, which is read at peer index 0.
        """
        values = self._shares(group.honest, words.of(0, 1, 2 * length), np.zeros(1, dtype=np.intp), words)
        values = values.reshape(-1, self.numbers)
        values[row] += np.arange(self.num_classes)[-self.numbers :] == label
        return values.ravel()

    def counts(self, total: npt.NDArray[np.int64], sizes: npt.NDArray[np.int64]) -> npt.NDArray[np.int64]:
        """Returns the noisy counts of all classes, shape (C, K), from the sum of vectors and the clusters' sizes."""
        rows = total.reshape(len(sizes), self.numbers)
        return np.column_stack([sizes - rows[:, 0], rows]) if self.num_classes == 2 else rows

    def is_plausible(self, counts: npt.NDArray[np.int64], sizes: npt.NDArray[np.int64], group: Group) -> bool:
        """Returns whether true labels plus honest noise can explain ``counts``. If not, a member falsified its input.

        The noise is a difference of two Polya variables. By Chernoff's bound, such a variable of shape rho exceeds b
        with probability at most 2^rho e^(-b / (2 scale)).
        """

        def tail_bound(numbers: int) -> float:
            shape = numbers * group.size / group.honest
            return 2 * float(self.noise_scale) * (shape * math.log(2) + math.log(4 * counts.size / FALSE_ALARM))

        within = (counts >= -tail_bound(1)) & (counts <= sizes[:, None] + tail_bound(1))
        return bool(within.all() and (abs(counts.sum(axis=1) - sizes) <= tail_bound(self.numbers)).all())

    def _noise(self, clusters: Labels, sizes: list[int], words: ShareWords) -> npt.NDArray[np.int64]:
        """Returns the sum of all members' shares for each count, shape (C, K), or (C, 1) with two classes."""
        noise = np.zeros((len(sizes), self.numbers), dtype=np.int64)
        one_group = self.is_one_group(len(clusters))
        width = 2 * (noise.size if one_group else noise.shape[1])
        honest = np.zeros(len(sizes), dtype=np.int64)
        for cluster, group in self.groups(sizes).items():
            honest[cluster] = group.honest
        step = max(1, WORDS_AT_ONCE // width)
        for start in range(0, len(clusters), step):
            own = clusters[start : start + step]
            block = words.of(start, len(own), width)
            for honest_count in np.unique(honest[own]).tolist():
                members = np.flatnonzero(honest[own] == honest_count)
                share = self._shares(honest_count, block[members], members + start, words)
                if one_group:
                    noise += share.sum(axis=0).reshape(noise.shape)
                else:
                    np.add.at(noise, own[members], share)
        return noise

    def _shares(
        self, honest: int, block: npt.NDArray[np.uint64], peers: npt.NDArray[np.intp], words: ShareWords
    ) -> npt.NDArray[np.int64]:
        """Returns the noise shares of ``peers``, one row per peer. Each entry uses two random integers of ``block``."""
        width = block.shape[1]

        def further(index: int) -> Iterator[int]:
            return words.further(int(peers[index // width]), index % width)

        drawn = polya(self.noise_scale, honest).draw(block, further)
        return drawn[:, 0::2] - drawn[:, 1::2]

    def summary(self) -> dict[str, Any]:
        """Returns the guarantee and those parameters that do not depend on the group's size."""
        return summary_of(
            self,
            noise_scale=float(self.noise_scale),
            tolerated_loss=self.tolerated_loss,
            colluding_share=self.colluding_share,
            **({"colluders": self.colluders} if self.colluders else {}),
        )


def groups_for_peers(*, least_size: int, tolerated_loss: float, colluding_share: float, colluders: int) -> list[Group]:
    """Returns all groups that peers accept in a round with these settings, the smallest first.

    The thresholds are rounded, so a size can be missing between two others.
    """
    groups = []
    for size in range(least_size, MAX_GROUP + 1):
        with suppress(ConfigurationError):
            groups.append(Group(size, tolerated_loss, colluding_share, colluders).for_peers())
    return groups


def is_one_group(setting: bool | None, peers: int) -> bool:
    """Returns whether so many peers compute one masked sum together, given the ``setting`` of ``one_group``."""
    return peers <= MAX_GROUP if setting is None else setting


def colluders_among(members: int, share: float) -> int:
    """Returns the number of malicious members that a share stands for: ceil(share * members)."""
    return math.ceil(_exact(share) * members)


def drawn_labels(counts: Sequence[int], *, size: int, cluster: int) -> list[int]:
    """Draws a label for each member of a cluster from its noisy counts.

    This uses only released numbers, so the generator is public. Anyone can draw the same labels again.
    """
    [weights] = nearest_distributions(np.array([counts]), np.array([size])).tolist()
    return random.Random(cluster).choices(range(len(counts)), weights=weights, k=size)  # noqa: S311  hides nothing


def nearest_distributions(counts: npt.NDArray[np.int64], sizes: npt.NDArray[np.int64]) -> npt.NDArray[np.float64]:
    """Converts noisy counts to a class distribution for each cluster, shape (clusters, classes).

    Each row is projected onto the non-negative vectors that sum to the cluster's public size, and divided by that size.
    An empty cluster counts as size 1.
    """
    size = np.maximum(sizes, 1)[:, None]
    ordered = -np.sort(-counts, axis=1)
    levels = (np.cumsum(ordered, axis=1) - size) / np.arange(1, counts.shape[1] + 1)
    last = (ordered > levels).sum(axis=1) - 1
    level = levels[np.arange(len(counts)), last][:, None]
    above = counts - level
    projected = np.maximum(above, 0)
    return np.asarray(projected / size)


def _exact(share: float) -> Fraction:
    """Converts a float to the exact decimal number that it prints as, for example 0.1 to 1/10."""
    return Fraction(repr(float(share)))


KIND = Kind(
    key="masked_counts",
    name="masked counts",
    trusted="nobody",  # there is no trusted curator; the next line has the corruption threshold
    against="the learner with 5 % of a group",
    releases="noisy label counts of clusters",
    create=MaskedCounts.calibrated,
    settings=("tolerated_loss", "colluding_share", "one_group", "colluders"),
    explanation="Each participant adds random noise to its own label. Participants with similar features add up these"
    " values in such a way that only the sum becomes known: about how many of them have each label. The learner trains"
    " a model on these numbers.",
    fits="at most 5 % of a group help the learner and none sends false sums; real peers can run it",
    by_peers=True,
    masked=True,
    order=20,
)
