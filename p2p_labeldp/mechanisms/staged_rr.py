"""RRWithPrior with a prior for each cluster that is estimated privately, in one stage or two.

*One stage* (``OneStageRR``). A curator counts the labels of each cluster, adds discrete Laplace noise of scale sigma to
each count, and uses the noisy distribution as the prior of every member. Each label is used twice, for the counts and
for its own release, so epsilon is 2/sigma plus the epsilon of RRWithPrior. For K = 2 only one count gets noise, and
1/sigma replaces 2/sigma.

*Two stages* (``TwoStageRR``, similar to LP-2ST of Ghazi, Golowich, Kumar, Manurangsi, Zhang, arXiv 2102.06062). Some
members, drawn at random and independently of their labels, release their labels by UniformRR. An estimate from these
labels is the prior for the other members of the cluster, who use RRWithPrior. Every label is released once, and the
prior depends only on other members' released labels. So epsilon is that of a single release, and no curator is needed.
"""

import random
from dataclasses import dataclass, field
from fractions import Fraction
from typing import Any, ClassVar

import numpy as np
import numpy.typing as npt

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms.cluster_rr import NOISE_SHARE, ClusterRR
from p2p_labeldp.mechanisms.interface import Labels, Released, draw_words, members_of, summary_of
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.log_odds import MIN_EPSILON, just_below
from p2p_labeldp.mechanisms.rr_with_prior import RRWithPrior
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

FIRST_SHARE = 0.5
"""Default share of the members that release their labels in the first of two stages."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OneStageRR:
    """RRWithPrior with noisy counts of the cluster as the prior.

    Args:
        counts: Mechanism whose noisy class distribution is the prior. Its redrawing of labels is not used.
        told: Mechanism that randomizes each label, given the prior.
    """

    counts: ClusterRR
    told: RRWithPrior
    needs_curator: ClassVar[bool] = True  # the mechanism counts true labels

    def __post_init__(self) -> None:
        if self.counts.num_classes != self.told.num_classes:
            raise ConfigurationError(
                f"{self.counts.num_classes} and {self.told.num_classes} given;"
                " the mechanisms 'counts' and 'told' must have the same number of classes",
                field="num_classes",
            )

    @classmethod
    def calibrated(cls, *, num_classes: int, epsilon: float, noise_share: float = NOISE_SHARE) -> OneStageRR:
        """Returns the mechanism that spends the share ``noise_share`` of ``epsilon``, in (0, 1), on noisy counts."""
        counts = ClusterRR.calibrated(num_classes=num_classes, epsilon=epsilon, floor=0.0, noise_share=noise_share)
        remaining = just_below(epsilon - counts.epsilon_noise)
        if remaining < MIN_EPSILON:
            least = MIN_EPSILON / (1 - noise_share)
            raise ConfigurationError(f"{epsilon} given; it must be more than {least:g}", field="epsilon")
        return cls(counts=counts, told=RRWithPrior(num_classes=num_classes, epsilon=remaining))

    @property
    def num_classes(self) -> int:
        return self.told.num_classes

    @property
    def epsilon(self) -> float:
        """Upper bound on epsilon at delta = 0."""
        return self.counts.epsilon_noise + self.told.epsilon

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Releases noisy labels; see ``LabelMechanism``."""
        noisy = np.empty(len(labels), dtype=np.int64)
        for members in members_of(labels, clusters, num_classes=self.num_classes, count=count):
            own = labels[members].astype(np.int64)
            prior = self.counts.distribution(np.bincount(own, minlength=self.num_classes).tolist(), rng)
            noisy[members] = self.told.randomize(own, [float(p) for p in prior], draw_words(len(own), rng))
        return Released(labels=noisy, distributions=None, correction=0.0)

    def summary(self) -> dict[str, Any]:
        """Returns the parameters of the mechanism."""
        return {
            "epsilon": self.epsilon,
            "delta": 0.0,
            "epsilon_noise": self.counts.epsilon_noise,
            "epsilon_told": self.told.epsilon,
            "num_classes": self.num_classes,
            "noise_scale": float(self.counts.noise_scale),
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class TwoStageRR:
    """RRWithPrior with the released labels of some members as the prior of the others.

    Args:
        num_classes: Number of classes, K, from 2 to 256.
        epsilon: Epsilon that the mechanism guarantees at delta = 0, from 1e-6 to 700.
        first_share: Probability that a member releases its label in the first stage, above 0 and below 1.
    """

    num_classes: int
    epsilon: float
    first_share: float = FIRST_SHARE
    _first: UniformRR = field(init=False, repr=False, compare=False)
    _second: RRWithPrior = field(init=False, repr=False, compare=False)
    needs_curator: ClassVar[bool] = False  # each peer randomizes its own label, so no other party sees a true label

    def __post_init__(self) -> None:
        check_number(self.first_share, "first_share", above=0, below=1)
        first = UniformRR.calibrated(num_classes=self.num_classes, epsilon=self.epsilon)
        object.__setattr__(self, "_first", first)
        object.__setattr__(self, "_second", RRWithPrior(num_classes=self.num_classes, epsilon=self.epsilon))

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Releases noisy labels; see ``LabelMechanism``."""
        noisy = np.empty(len(labels), dtype=np.int64)
        threshold = np.uint64(Fraction(self.first_share) * (1 << 64) // 1)
        for members in members_of(labels, clusters, num_classes=self.num_classes, count=count):
            own = labels[members].astype(np.int64)
            early = draw_words(len(own), rng) < threshold
            noisy[members[early]] = self._first.randomize(own[early], draw_words(int(early.sum()), rng))
            prior = self.prior(np.bincount(noisy[members[early]], minlength=self.num_classes))
            words = draw_words(int((~early).sum()), rng)
            noisy[members[~early]] = self._second.randomize(own[~early], prior, words)
        return Released(labels=noisy, distributions=None, correction=0.0)

    def prior(self, told: npt.NDArray[np.integer[Any]]) -> npt.NDArray[np.float64]:
        """Estimates the prior from the labels of the first stage: inverts the channel and sets negative values to 0.

        Args:
            told: Number of times each label was released, shape (K,). Without any, the prior is uniform.
        """
        redraw = self._first.redraw_probability
        excess = np.maximum(told / max(1, told.sum()) - redraw / self.num_classes, 0.0)
        if not excess.sum() > 0:
            return np.full(self.num_classes, 1.0 / self.num_classes)
        return np.asarray(excess / excess.sum())

    def summary(self) -> dict[str, Any]:
        """Returns the parameters of the mechanism."""
        return summary_of(self, first_share=self.first_share, redraw_probability=self._first.redraw_probability)


ONE_STAGE = Kind(
    key="one_stage_rr",
    name="RRWithPrior, 1 stage",
    trusted="a curator",
    against="everybody but the curator",
    create=OneStageRR.calibrated,
    method="bound: noisy counts, then redrawn labels; the curator apart",
    explanation="A trusted curator counts the true labels of each cluster and adds random noise to the counts. It then"
    " randomly replaces labels by ones that are frequent in the cluster. The learner trains a model on the result.",
    order=60,
)
TWO_STAGE = Kind(
    key="two_stage_rr",
    name="RRWithPrior, 2 stages",
    trusted="nobody",
    against="everybody",
    releases="noisy labels, released in two stages",
    create=TwoStageRR,
    explanation="Half of the participants randomly change their labels first. The others then randomly replace theirs"
    " by labels that seem frequent in their cluster. The learner trains a model on the result.",
    order=30,
)
