"""Releases all labels at once, by a mechanism other than resampling, without peers or messages."""

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np
import numpy.typing as npt
from scipy.special import expit

from p2p_labeldp import randomness
from p2p_labeldp.data import far_values
from p2p_labeldp.events import Accepted, Counted, Ended, Event, Outcome
from p2p_labeldp.learning import from_sums
from p2p_labeldp.learning.corrected_loss import soft_targets
from p2p_labeldp.learning.label_sums import LabelSums, directions
from p2p_labeldp.learning.terms import Terms
from p2p_labeldp.mechanisms.interface import LabelMechanism, Labels
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.masked_feature_sums import GRID, Integers, MaskedFeatureSums, to_integers
from p2p_labeldp.randomness import ShareWords


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class CentralRelease:
    """Output of a mechanism that randomizes all peers' labels in one step.

    Args:
        mechanism: The mechanism.
        clusters: Cluster of each peer, shape (n,).
        labels: Noisy label of each peer, shape (n,).
        targets: Soft targets to train on, shape (n, K); None for the ordinary loss.
        counts: Noisy counts of ``masked_counts``, shape (C, K); None for other mechanisms.
        feature_sums: Noisy sums of ``masked_feature_sums``, if they are for a risk model.
    """

    mechanism: LabelMechanism | MaskedFeatureSums
    clusters: npt.NDArray[np.int64]
    labels: npt.NDArray[np.int64]
    targets: npt.NDArray[np.float64] | None
    counts: npt.NDArray[np.int64] | None = None
    feature_sums: LabelSums | None = None

    def counted(self) -> list[Counted]:
        """Returns an event with each cluster's noisy class counts; empty unless the mechanism is ``masked_counts``."""
        sizes = np.bincount(self.clusters).tolist()
        rows = [] if self.counts is None else self.counts.tolist()
        return [Counted(peer="learner", cluster=i, members=sizes[i], counts=tuple(row)) for i, row in enumerate(rows)]

    def events(self) -> Iterator[Event]:
        """Yields a report and an outcome for each peer. There are no label requests."""
        yield from self.counted()
        for peer, (cluster, label) in enumerate(zip(self.clusters.tolist(), self.labels.tolist(), strict=True)):
            yield Accepted(peer=peer, cluster=cluster, label=label)
            yield Ended(peer=peer, outcome=Outcome.REPORTED)

    facts = events  # migration: a run that a version up to 0.10.0 has pickled names this method


def play(
    mechanism: LabelMechanism | MaskedFeatureSums,
    labels: Labels,
    clusters: npt.NDArray[np.int64],
    *,
    seed: int | None,
    features: npt.NDArray[np.float64] | None = None,
    risks: bool = True,
) -> CentralRelease:
    """Releases all labels, with random choices from the seed, or from the operating system if it is None.

    Clusters must be numbered from 0, and none may be empty. Only masked feature sums need the ``features``. With two
    classes and ``risks``, they sum the derived features of a risk model, and each label is drawn from the risk of its
    row.
    """
    if isinstance(mechanism, MaskedFeatureSums):
        assert features is not None
        if risks and mechanism.num_classes == 2:
            labels, sums = _release_feature_sum(mechanism, features, labels, seed)
        else:
            labels = model_labels(mechanism, features, labels, seed=seed)
            sums = None
        return CentralRelease(mechanism=mechanism, clusters=clusters, labels=labels, targets=None, feature_sums=sums)
    count = int(clusters.max()) + 1
    rng = randomness.curator(seed)
    if isinstance(mechanism, MaskedCounts):
        released = mechanism.release(labels, clusters, count=count, rng=rng, words=ShareWords(seed))
    else:
        released = mechanism.release(labels, clusters, count=count, rng=rng)
    targets = None
    if released.counts is not None:
        assert released.distributions is not None
        targets = released.distributions[clusters]
    elif released.correction > 0:
        assert released.distributions is not None
        targets = soft_targets(
            released.labels,
            num_classes=mechanism.num_classes,
            distributions=released.distributions[clusters],
            correction=released.correction,
        )
    return CentralRelease(
        mechanism=mechanism, clusters=clusters, labels=released.labels, targets=targets, counts=released.counts
    )


def _release_feature_sum(
    mechanism: MaskedFeatureSums, features: npt.NDArray[np.float64], labels: Labels, seed: int | None
) -> tuple[Integers, LabelSums]:
    """Releases the noisy sum of class 1's derived features. Returns labels drawn from the fitted risks, and the sum."""
    terms = Terms.of(features)(features)
    variance = len(terms) * mechanism.share_variance / GRID**2
    rows = (GRID * directions(terms, variance)).astype(np.int64)  # rounds towards 0, so no norm grows
    [totals] = mechanism.release(rows, labels, ShareWords(seed))
    sums = LabelSums(weights=rows.T / GRID, totals=totals / GRID, variance=variance)
    fitted = sums.fit(terms)
    public = randomness.numpy_generator(0, randomness.Stream.DATA, 4)
    drawn = public.random(len(rows)) < expit(fitted[0] + terms @ fitted[1:])  # needs no secret
    return drawn.astype(np.int64), replace(sums, coefficients=fitted)


def weights(
    mechanism: MaskedFeatureSums, rows: Integers, labels: Labels, *, seed: int | None
) -> npt.NDArray[np.float64]:
    """Releases noisy per-class sums of the feature ``rows``, and returns the weights of a linear model fitted to these
    sums, shape (classes, features + 1)."""
    sums = mechanism.release(rows, labels, ShareWords(seed))
    deviation = math.sqrt(len(rows) * mechanism.share_variance)
    return from_sums.fit(rows / GRID, sums / GRID, deviation=deviation / GRID, rng=np.random.default_rng(seed))


def model_labels(
    mechanism: MaskedFeatureSums, features: npt.NDArray[np.float64], labels: Labels, *, seed: int | None
) -> Integers:
    """Fits a linear model to noisy per-class feature sums, and returns its predicted label for each peer. Any other
    model can be trained on these labels."""
    features = far_values.bounded(features)
    scale = features.std(axis=0)
    rows = to_integers((features - features.mean(axis=0)) / np.where(scale > 1e-12, scale, 1.0))
    return np.asarray((rows @ weights(mechanism, rows, labels, seed=seed).T).argmax(axis=1))
