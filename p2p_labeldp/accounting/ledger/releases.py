"""Releases that an accountant can add up, each with its guarantee against every adversary.

Neighbouring data sets differ in one label. Adversaries have the names of ``views``: ``learner``, ``learner+t`` with t
colluding members, ``learner+all`` with all of them; and ``models``, an adversary that sees only what the learner
publishes.

A release answers three questions about an adversary: epsilon at a delta, delta at an epsilon, and its privacy loss
distribution, by which different releases are composed.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import TYPE_CHECKING, Self

import msgspec
import numpy as np

from p2p_labeldp.accounting import gaussian_shares
from p2p_labeldp.accounting.array_cache import array_cache
from p2p_labeldp.accounting.distributions.binomial import likely_range, pmf
from p2p_labeldp.accounting.distributions.hockey_stick import Pair
from p2p_labeldp.accounting.distributions.lower_tail import TAIL
from p2p_labeldp.accounting.dp_sgd import gaussian, loss_grid
from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import CONVOLUTION_ERROR, LEAST_DELTA, SubsampledGaussian
from p2p_labeldp.accounting.ledger import privacy_profile
from p2p_labeldp.accounting.ranges import check_count, check_target
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.log_odds import factor_of
from p2p_labeldp.mechanisms.masked_counts import Group

if TYPE_CHECKING:
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

LEARNER = "learner"
EVERYBODY = "learner+all"
MODELS = "models"


def colluders_of(view: str) -> int | None:
    """Returns the number of members that collude with the learner; None if all do.

    Raises:
        ConfigurationError: No adversary has this name.
    """
    if view in (LEARNER, MODELS):
        return 0
    if view == EVERYBODY:
        return None
    learner, _, number = str(view).partition("+")
    if learner != LEARNER or not number.isdecimal() or len(number) > 9:
        raise ConfigurationError(
            f"{view!r} given; it must be learner, learner+1 (or another number), learner+all or models", field="view"
        )
    return int(number)


class Release(msgspec.Struct, frozen=True, kw_only=True, tag_field="release"):
    """Base class of all releases. The tags of its subclasses are stored in users' files."""

    def epsilon(self, view: str, delta: float) -> float:
        """Returns an upper bound on epsilon at ``delta`` against the adversary ``view``."""
        raise NotImplementedError  # abstract; a Struct cannot derive from ABC

    def delta(self, view: str, epsilon: float) -> float:
        """Returns an upper bound on delta at ``epsilon`` against the adversary ``view``."""
        raise NotImplementedError  # abstract; a Struct cannot derive from ABC

    def losses(self, view: str) -> PrivacyLossDistribution:
        """Returns a privacy loss distribution that dominates the release.

        It is on the grid of ``privacy_profile``, or on one that ``loss_grid`` has made coarser.
        """
        raise NotImplementedError  # abstract; a Struct cannot derive from ABC

    def rounding(self, view: str) -> float:
        """Returns the amount by which rounding can lower a delta that is computed from ``losses``."""
        return privacy_profile.CONVOLUTION_ERROR

    def is_exact(self, view: str) -> bool:
        """Returns whether epsilon and delta are exact, not upper bounds."""
        raise NotImplementedError  # abstract; a Struct cannot derive from ABC

    def joined(self, other: Release) -> Self | None:
        """Returns a release whose privacy loss bounds that of ``self`` and that of ``other``; None if there is none."""
        return None

    def describe(self) -> str:
        """Returns a short description of the release, for messages and tables."""
        raise NotImplementedError  # abstract; a Struct cannot derive from ABC


UNIFORM_RR = "uniform_rr"
"""Name of randomized response in configurations."""
NO_NOISE = 1e-6
"""Noise multiplier that stands for shares too small to count; it gives an epsilon of 10^12."""
LARGEST_COMPOSED = 600.0
"""Epsilon above which probabilities underflow. The epsilons of pure releases are then simply added."""
LEAST_NOISE = 0.1
"""Noise multiplier of a Gaussian mechanism below which its losses exceed the grid and count as infinite."""


class PureRelease(Release, frozen=True, kw_only=True, omit_defaults=True, tag="pure"):
    """Labels released with epsilon-label differential privacy at delta 0, against all adversaries except a curator.

    If ``with_members`` is set, it is the epsilon against every adversary other than the learner alone.
    """

    mechanism: str
    """Name of the mechanism, for the reader."""
    level: float
    """Epsilon of one release, above 0."""
    times: int = 1
    """Number of independent releases."""
    with_members: float | None = None
    """Epsilon of one release against the learner with any number of members; None if it is ``level``."""
    claim: str | None = None
    """For a user's mechanism, words that say whose unproved claim ``level`` is."""
    curator: bool = False
    """Whether a curator sees the true labels."""

    def __post_init__(self) -> None:
        if self.mechanism in kinds.table() and kinds.named(self.mechanism).trusted == "a curator":
            msgspec.structs.force_setattr(self, "curator", True)  # earlier versions did not save it
        check_target(self.level, "epsilon")
        check_count(self.times, "count")
        if self.with_members is not None:
            check_target(self.with_members, "with_members")

    def _epsilon_per_release(self, view: str) -> float:
        return self.level if self.with_members is None or view == LEARNER else self.with_members

    def epsilon(self, view: str, delta: float) -> float:
        """Returns epsilon of ``times`` releases, composed as randomized responses. One release ignores ``delta``."""
        total = self.times * self._epsilon_per_release(view)
        if self.times == 1:
            return total
        composed = self._dominating_pair(view).epsilon(delta)
        return min(total, composed) if composed < LARGEST_COMPOSED else total

    def delta(self, view: str, epsilon: float) -> float:
        """Returns the delta of ``times`` composed randomized responses."""
        if epsilon >= self.times * self._epsilon_per_release(view):
            return 0.0
        return self._dominating_pair(view).delta(min(epsilon, LARGEST_COMPOSED))

    def _dominating_pair(self, view: str) -> Pair:
        """Returns a dominating pair: the distributions of the number of flips in ``times`` randomized responses."""
        level = self._epsilon_per_release(view)
        flip = 1 / (1 + factor_of(level))
        first, last = likely_range(self.times, flip, TAIL)
        left = pmf(self.times, flip, first, last)
        losses = level * (self.times - 2 * np.arange(first, last + 1))
        # Outcomes with a negative loss add nothing to delta.
        return Pair(left=left, right=left * np.exp(-np.maximum(losses, 0.0)), omitted=2 * TAIL)

    def losses(self, view: str) -> PrivacyLossDistribution:
        """Returns the privacy loss distribution of ``times`` composed randomized responses."""
        if self.times * self._epsilon_per_release(view) > LARGEST_COMPOSED:  # a convolution can take gigabytes
            return privacy_profile.losses(privacy_profile.of_pair(self._dominating_pair(view)))
        profile = privacy_profile.pure(self._epsilon_per_release(view))
        if profile[-1] == 1:  # all losses lie beyond the grid, and dp-accounting cannot compose only infinite ones
            return privacy_profile.no_privacy()
        return loss_grid.repeated(privacy_profile.losses(profile), self.times)

    def is_exact(self, view: str) -> bool:
        """Returns True only for a single release by uniform randomized response; other values are upper bounds."""
        return self.mechanism == UNIFORM_RR and self.times == 1

    def describe(self) -> str:
        parts = [f"{self.mechanism} at epsilon {self.level:.4g}"]
        if self.times > 1:
            parts.append(f"{self.times} times")
        if self.claim:
            parts.append(self.claim)
        if self.curator:
            parts.append("with a trusted curator")
        return ", ".join(parts)


class NoisySteps(Release, frozen=True, kw_only=True, tag="dp_sgd"):
    """Release of a model that a trusted party trained with DP-SGD. Every adversary sees the model."""

    noise_multiplier: float
    """Standard deviation of the noise divided by the clipping norm."""
    sampling_probability: float
    """Probability with which each example is in a batch."""
    steps: int
    """Number of batches."""

    def __post_init__(self) -> None:
        self._mechanism()

    def epsilon(self, view: str, delta: float) -> float:
        """Returns epsilon, exact without sampling. With sampling it is a PLD bound, infinite for delta below 1e-12."""
        if self.sampling_probability == 1 or self.noise_multiplier < NO_NOISE:  # doubles cannot resolve such losses
            return gaussian.epsilon(self._mu, delta)
        remaining = delta - CONVOLUTION_ERROR * self.steps
        if delta < LEAST_DELTA or remaining <= 0:
            return math.inf
        return loss_grid.epsilon(_noisy_steps(self._mechanism(), None), remaining)

    def delta(self, view: str, epsilon: float) -> float:
        """Returns delta: exact without sampling, otherwise a bound from the privacy loss distribution."""
        if self.sampling_probability == 1:
            return float(gaussian.delta(self._mu, epsilon))
        return min(1.0, float(self.losses(view).get_delta_for_epsilon(epsilon)) + CONVOLUTION_ERROR * self.steps)

    def losses(self, view: str) -> PrivacyLossDistribution:
        """Returns the privacy loss distribution, given that a changed label can reverse a clipped gradient."""
        mechanism = self._mechanism()
        if self.sampling_probability == 1:  # then all steps are one Gaussian mechanism
            mechanism = replace(mechanism, noise_multiplier=self.noise_multiplier / math.sqrt(self.steps), steps=1)
        if mechanism.noise_multiplier < LEAST_NOISE or CONVOLUTION_ERROR * mechanism.steps >= 1:
            return privacy_profile.no_privacy()
        return _noisy_steps(mechanism, privacy_profile.INTERVAL)

    def rounding(self, view: str) -> float:
        """Returns the error of all convolutions. With sampling, each step has one."""
        convolved = 0 if self.sampling_probability == 1 else self.steps
        return privacy_profile.CONVOLUTION_ERROR + CONVOLUTION_ERROR * convolved

    def is_exact(self, view: str) -> bool:
        """Returns True without sampling, because all steps then compose to one Gaussian mechanism."""
        return self.sampling_probability == 1

    def describe(self) -> str:
        return f"DP-SGD, {self.steps} steps, noise {self.noise_multiplier:g}, sampling {self.sampling_probability:g}"

    @property
    def _mu(self) -> float:
        return 2 * math.sqrt(self.steps) / self.noise_multiplier

    def _mechanism(self) -> SubsampledGaussian:
        return SubsampledGaussian(
            noise_multiplier=self.noise_multiplier, sampling_probability=self.sampling_probability, steps=self.steps
        )


class SeenInPart(Release, frozen=True, kw_only=True):
    """A release of which each adversary sees a different part. Subclasses define ``_part_visible_to``."""

    def epsilon(self, view: str, delta: float) -> float:
        return self._part_visible_to(view).epsilon(view, delta)

    def delta(self, view: str, epsilon: float) -> float:
        return self._part_visible_to(view).delta(view, epsilon)

    def losses(self, view: str) -> PrivacyLossDistribution:
        return self._part_visible_to(view).losses(view)

    def rounding(self, view: str) -> float:
        return self._part_visible_to(view).rounding(view)

    def is_exact(self, view: str) -> bool:
        """Returns False: epsilon and delta of this release are only upper bounds."""
        return False

    def _part_visible_to(self, view: str) -> Release:
        raise NotImplementedError  # abstract; a Struct cannot derive from ABC


class MaskedSums(SeenInPart, frozen=True, kw_only=True, tag="masked_sums"):
    """Secure aggregation of features or updates, with Gaussian noise that the members add in shares."""

    sums: NoisySteps
    """The release that the learner sees together with at most ``colluders`` members."""
    own: NoisySteps
    """The release that the learner can see with more colluders: one member's values with only its own noise."""
    colluders: int
    """Corruption threshold: the number of malicious members that the noise allows for."""

    @classmethod
    def of(
        cls, group: Group, *, share_variance: int, norm: float, numbers: int, sampling: float = 1.0, rounds: int = 1
    ) -> Self:
        """Returns the release of ``rounds`` masked sums, each of length ``numbers`` and sensitivity 2 ``norm``.

        Discrete noise costs a tiny extra privacy loss tau (see ``gaussian_shares``). Dividing the noise multiplier by
        1 + 10^4 tau covers this loss for epsilon >= 0.001.
        """

        def steps(honest: int) -> NoisySteps:
            noise = gaussian_shares.deviation(honest=honest, share_variance=share_variance) / norm
            noise /= 1 + 1e4 * rounds * numbers * gaussian_shares.SLACK
            return NoisySteps(
                noise_multiplier=max(noise, NO_NOISE),
                sampling_probability=sampling if noise >= LEAST_NOISE else 1.0,
                steps=rounds,
            )

        return cls(sums=steps(group.honest), own=steps(1), colluders=group.colluders)

    def describe(self) -> str:
        return f"masked sums, {self.sums.steps} rounds, for up to {self.colluders} malicious members"

    def _part_visible_to(self, view: str) -> Release:
        colluders = colluders_of(view)
        return self.own if colluders is None or colluders > self.colluders else self.sums


class UpdateRounds(SeenInPart, frozen=True, kw_only=True, tag="updates"):
    """Rounds of private model updates. The learner sees each report; the adversary ``models`` sees only the models."""

    models: NoisySteps
    """Release of the models. Its noise is relative to the largest norm of a report."""
    report_epsilon: float
    """Local epsilon of one report."""
    reports: int
    """Largest number of reports of a peer."""

    def __post_init__(self) -> None:
        check_target(self.report_epsilon, "report_epsilon")
        check_count(self.reports, "reports")

    def describe(self) -> str:
        return f"updates, {self.models.steps} rounds, up to {self.reports} reports at epsilon {self.report_epsilon:g}"

    def _part_visible_to(self, view: str) -> Release:
        if view == MODELS:
            return self.models
        return PureRelease(mechanism="updates", level=self.report_epsilon, times=self.reports)


@array_cache(megabytes=50, size_of=loss_grid.bytes_of)
def _noisy_steps(mechanism: SubsampledGaussian, finest: float | None) -> PrivacyLossDistribution:
    return mechanism.losses(finest)
