"""ClusterRR: a curator redraws labels from the noisy label distribution of their cluster.

Algorithm 1 of Esfandiari, Mirrokni, Syed, Vassilvitskii, "Label differential privacy via clustering" (arXiv
2110.02159v1). For each cluster, independently:

1. Count the members of each class, and add discrete Laplace noise of scale sigma to each count (``discrete_laplace``).
2. Turn the counts into a distribution q whose smallest probability is at least tau (``probability_floor``).
3. Replace each label by a draw from q with probability lambda (``redraw``).

The noisy labels and q are released. The learner can correct its loss with beta (``learning.corrected_loss``). The
paper's ClusterRR (Corollary 2) uses beta = 0: clusters are nearly pure, so redrawn labels are mostly right, and a
correction with beta = lambda would subtract what the model should learn from.

Guarantee: epsilon = 2/sigma + ln(1 + (1-lambda)/(lambda tau)) at delta = 0. A changed label changes two counts by one,
and each costs 1/sigma. Section 6 of the paper states 1/sigma in total, which does not hold: for K = 2, one member and
sigma = 1, the counts (1, 0) and (0, 1) become "first at most 0, second above 0" with probabilities 0.0723 and 0.5344, a
loss of exactly 2. For K = 2 it is enough to add noise to one count, because the other is the public size minus it
(``single_count``). The cost is then 1/sigma. The second term is that of ``redraw`` given q, which is at least tau
everywhere by step 2.
"""

import random
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, ClassVar

import numpy as np

from p2p_labeldp.errors import ConfigurationError, check_number
from p2p_labeldp.mechanisms import discrete_laplace
from p2p_labeldp.mechanisms.interface import Labels, Released, draw_words, members_of
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.log_odds import just_below
from p2p_labeldp.mechanisms.probability_floor import Distribution, floor_of, floored
from p2p_labeldp.mechanisms.randomized_response import check_classes
from p2p_labeldp.mechanisms.redraw import Redraw, check_redraw, redraw_epsilon, redraw_for
from p2p_labeldp.mechanisms.uniform_rr import check_level

NOISE_SHARE = 0.5
"""Default share of epsilon that is spent on the distributions."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterRR:
    """Mechanism in which a trusted curator redraws labels from the noisy label distribution of their cluster.

    Use ``calibrated`` to derive the parameters from an epsilon.

    Args:
        num_classes: Number of classes, K, from 2 to 256.
        noise_scale: Scale sigma of the discrete Laplace noise on the class counts; a ``Fraction``.
        floor: Smallest probability tau of a class in a redraw: above 0 (or 0 if all labels are redrawn) and at most
            1/K. It must not be computed from the labels, because it would reveal something about them. The paper sets
            it to about the heterogeneity of the clusters.
        redraw_probability: Probability lambda that a label is replaced by a random draw, above 0 and at most 1.
        correction: Strength beta with which the learner's loss corrects for redrawing: 0 to lambda, and below 1.
        single_count: Whether only one count gets noise; possible for K = 2.
    """

    num_classes: int
    noise_scale: Fraction
    floor: Fraction
    redraw_probability: float
    correction: float = 0.0
    single_count: bool = False
    needs_curator: ClassVar[bool] = True  # the mechanism counts true labels

    def __post_init__(self) -> None:
        check_classes(self.num_classes)
        discrete_laplace.check_scale(self.noise_scale)
        object.__setattr__(self, "floor", floor_of(self.floor, self.num_classes))
        if check_redraw(self.redraw_probability) < 1 and self.floor == 0:
            raise ConfigurationError(
                f"0 given; the floor must be above 0 unless redraw_probability is 1,"
                f" but redraw_probability is {self.redraw_probability}",
                field="floor",
            )
        if isinstance(self.correction, bool) or not (
            0 <= self.correction <= self.redraw_probability and self.correction < 1
        ):
            raise ConfigurationError(
                f"{self.correction} given; the correction must be at least 0, below 1,"
                f" and at most redraw_probability ({self.redraw_probability})",
                field="correction",
            )
        if self.single_count and self.num_classes != 2:
            raise ConfigurationError(
                f"given with {self.num_classes} classes; this option needs exactly 2 classes",
                field="single_count",
            )

    @classmethod
    def calibrated(
        cls,
        *,
        num_classes: int,
        epsilon: float,
        floor: float | Fraction,
        noise_share: float = NOISE_SHARE,
        correction: float = 0.0,
    ) -> ClusterRR:
        """Returns the mechanism that splits ``epsilon`` into e1 for the noisy counts and e2 for redrawing labels.

        The noise scale is 2/e1, or 1/e1 with two classes, where only one count needs noise. The redraw probability is
        1/(1 + (e^e2 - 1) floor).

        Args:
            num_classes: Number of classes, K.
            epsilon: Total epsilon, 1e-6 to 700.
            floor: Smallest probability of a class in a redraw, 0 to 1/K. At 0 every label is redrawn and e2 is not
                spent.
            noise_share: Share of ``epsilon`` that is spent on the counts, above 0 and below 1.
            correction: Strength with which the learner's loss corrects for redrawing; 0 for no correction.
        """
        target = just_below(check_level(epsilon))
        check_number(noise_share, "noise_share", above=0, below=1)
        tau = floor_of(floor, check_classes(num_classes))
        single = num_classes == 2
        scale = discrete_laplace.scale_up((1 if single else 2) / (noise_share * target))
        return cls(
            num_classes=num_classes,
            noise_scale=scale,
            floor=tau,
            redraw_probability=redraw_for((1.0 - noise_share) * target, float(tau)),
            correction=correction,
            single_count=single,
        )

    @property
    def epsilon_noise(self) -> float:
        """Epsilon spent on the noisy class counts: 2/``noise_scale``, or 1/``noise_scale`` if one count gets noise."""
        return (1 if self.single_count else 2) / float(self.noise_scale)

    @property
    def epsilon_redraw(self) -> float:
        """Epsilon spent on redrawing labels: ln(1 + (1 - redraw_probability)/(redraw_probability * floor))."""
        return redraw_epsilon(self.redraw_probability, float(self.floor))

    @property
    def epsilon(self) -> float:
        """Upper bound on epsilon at delta = 0, even if the adversary knows all other labels."""
        return self.epsilon_noise + self.epsilon_redraw

    def distribution(self, counts: Sequence[int], rng: random.Random) -> Distribution:
        """Returns a cluster's noisy label distribution q: adds noise to its counts and applies the probability floor.

        Args:
            counts: True number of members in each class, length K.
            rng: Source of the noise. A seeded generator gives no privacy.
        """
        size = int(sum(counts))
        if self.single_count:
            first = int(counts[0]) + discrete_laplace.draw(self.noise_scale, rng)
            return floored((first, size - first), size, self.floor)
        noisy = [int(count) + discrete_laplace.draw(self.noise_scale, rng) for count in counts]
        return floored(noisy, size, self.floor)

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Releases noisy labels; see ``LabelMechanism``."""
        noisy = np.empty(len(labels), dtype=np.int64)
        distributions = np.empty((count, self.num_classes))
        by_cluster = members_of(labels, clusters, num_classes=self.num_classes, count=count)
        for cluster, members in enumerate(by_cluster):
            true_labels = labels[members].astype(np.int64)
            q = self.distribution(np.bincount(true_labels, minlength=self.num_classes).tolist(), rng)
            redraw = Redraw(redraw_probability=self.redraw_probability, distribution=q)
            noisy[members] = redraw.randomize(true_labels, draw_words(len(true_labels), rng))
            distributions[cluster] = [float(probability) for probability in q]
        return Released(labels=noisy, distributions=distributions, correction=self.correction)

    def summary(self) -> dict[str, Any]:
        """Returns the guarantee and the parameters, which the command ``account cluster-rr`` prints."""
        return {
            "epsilon": self.epsilon,
            "delta": 0.0,
            "epsilon_noise": self.epsilon_noise,
            "epsilon_redraw": self.epsilon_redraw,
            "num_classes": self.num_classes,
            "noise_scale": float(self.noise_scale),
            "noised_counts": 1 if self.single_count else self.num_classes,
            "floor": float(self.floor),
            "redraw_probability": self.redraw_probability,
            "correction": self.correction,
        }


KIND = Kind(
    key="cluster_rr",
    name="ClusterRR",
    trusted="a curator",
    against="everybody but the curator",
    releases="noisy labels, noisy label shares of clusters",
    create=ClusterRR.calibrated,
    settings=("floor", "noise_share"),
    method="bound: noisy counts, then redrawn labels; the curator apart",
    explanation="A trusted curator collects the true labels. It counts them in each cluster, adds random noise to the"
    " counts, and randomly replaces labels by ones that are frequent in the cluster. The learner trains a model on the"
    " result.",
    order=50,
)
