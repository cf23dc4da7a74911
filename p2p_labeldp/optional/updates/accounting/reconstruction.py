"""Upper bound on the probability that an adversary reconstructs a peer's data. It is useful even for a large epsilon.

A breach means that an adversary with all of a peer's releases estimates a function of its data within distance alpha.
Before any release, the best estimate succeeds with probability p(alpha), the prior. A release of epsilon eps changes
the odds of any event by a factor of at most e^eps, so

    success <= e^eps p / (1 + (e^eps - 1) p),

which is never above 1. A Bayesian adversary reaches it for PrivUnit2 if alpha is the radius of the cap. The paper
states the weaker bound e^eps p. A peer that takes part t times has a total epsilon of t eps.

Priors are given for a uniform direction on the sphere of R^k and for a uniform subset of a dictionary. Any other prior
can be given as log p. All calculations use logarithms, because p = 1e-50 and e^eps = 1e48 are usual values. Bounds on
success are rounded up, and the largest allowed epsilon is rounded down.

Source: Bhowmick et al., arXiv 1812.00984, section 2. The tighter bound and the formulas for both priors are derived in
this project.
"""

import math
from dataclasses import dataclass

from p2p_labeldp.errors import ConfigurationError, check_integer, check_number
from p2p_labeldp.mechanisms.log_odds import log_sigmoid
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import cap, check_dimension

MAX_DICTIONARY = 10**6
MAX_MEMBERS = 10**4
"""Limits of the dictionary's prior. It uses exact integers, and larger numbers would take seconds."""


def log_sphere_prior(*, dimension: int, alpha: float, on_sphere: bool = True) -> float:
    """Returns the log of the best probability of guessing a uniform direction within ``alpha`` before any release.

    Args:
        dimension: Number of coordinates of the direction, which is a unit vector.
        alpha: Euclidean distance that counts as a breach; positive.
        on_sphere: Whether the estimate is a unit vector too. It then succeeds if its cosine with the direction is at
            least 1 - alpha^2/2. Otherwise the best estimate lies inside the sphere, and needs a cosine of
            sqrt(1 - alpha^2).
    """
    check_dimension(dimension)
    check_number(alpha, "alpha", above=0)
    if alpha >= (2.0 if on_sphere else 1.0):
        return 0.0
    threshold = 1.0 - 0.5 * alpha * alpha if on_sphere else math.sqrt((1.0 - alpha) * (1.0 + alpha))
    if dimension == 1 or threshold == 0.0:
        return math.log(0.5)
    if abs(threshold) < 0.5:
        log_gap = math.log1p(-threshold * threshold)
    elif on_sphere:
        log_gap = 2.0 * math.log(alpha) + math.log1p(-0.25 * alpha * alpha)
    else:
        log_gap = 2.0 * math.log(alpha)
    c = cap(dimension, log_gap)
    return c.log_mass if threshold > 0.0 else c.log_complement


def log_dictionary_prior(*, size: int, members: int, wrong: int) -> float:
    """Returns the log-probability of guessing a uniform subset of a dictionary with at most ``wrong`` wrong words.

    The probability is the sum over j <= h of C(m, j) C(N-m, j) / C(N, m), for a guess of m members with j wrong ones.

    Args:
        size: N, words in the dictionary, up to 10^6.
        members: m, words in the subset, up to 10^4.
        wrong: h, wrong members that still count as a breach. Every guess is a breach if h >= m.
    """
    size = check_integer(size, "size", least=1, most=MAX_DICTIONARY)
    members = check_integer(members, "members", least=0, most=min(size, MAX_MEMBERS))
    check_integer(wrong, "wrong", least=0, most=MAX_DICTIONARY)
    most = min(members, size - members)
    if wrong >= most:
        return 0.0
    within = term = 1
    for j in range(1, wrong + 1):  # C(m, j) C(N-m, j) from its predecessor; both divisions are exact
        term = term * (members - j + 1) // j * (size - members - j + 1) // j
        within += term
    return min(0.0, math.log(within) - math.log(math.comb(size, most)))


@dataclass(frozen=True, slots=True, kw_only=True)
class ReconstructionBound:
    """Bound on how well an adversary can reconstruct a peer's data from its private releases.

    Args:
        log_prior: Log-probability that the best guess succeeds before any release; at most 0.
        epsilon: Epsilon of one release: for ``separated``, that of direction and length together.
    """

    log_prior: float
    epsilon: float
    participations: int = 1

    def __post_init__(self) -> None:
        check_number(self.log_prior, "log_prior", most=0)
        check_number(self.epsilon, "epsilon", least=0)
        check_integer(self.participations, "participations", least=0, most=10**9)

    @property
    def total_epsilon(self) -> float:
        """Epsilon of all releases by basic composition, which is exact for pure local privacy."""
        return self.epsilon * self.participations

    @property
    def log_success(self) -> float:
        """Logarithm of ``success``, whose odds are the prior odds times e^total_epsilon."""
        if self.log_prior == 0.0:
            return 0.0
        bound = log_sigmoid(self.total_epsilon + _log_odds(self.log_prior))
        return min(0.0, bound + _rounding_error_bound(self.log_prior, self.total_epsilon))

    @property
    def success(self) -> float:
        """Upper bound on the probability that the adversary reconstructs the data, at most 1."""
        return math.exp(self.log_success)

    @property
    def log_success_of_paper(self) -> float:
        """Logarithm of the bound of Bhowmick et al., min(1, prior * e^total_epsilon); never below ``log_success``."""
        return min(0.0, self.total_epsilon + self.log_prior + _rounding_error_bound(self.log_prior, self.total_epsilon))

    def summary(self) -> dict[str, float]:
        """Returns the values that ``account reconstruction`` prints."""
        return {
            "log_prior": self.log_prior,
            "epsilon": self.epsilon,
            "participations": self.participations,
            "total_epsilon": self.total_epsilon,
            "success": self.success,
            "log_success": self.log_success,
            "log_success_of_paper": self.log_success_of_paper,
        }


def largest_epsilon(*, log_prior: float, success: float, participations: int = 1) -> float:
    """Returns the largest epsilon of one release that keeps the probability of a breach at or below ``success``.

    Args:
        log_prior: Log-probability of a breach (a successful reconstruction) before any release.
        success: Accepted probability of a breach; above the prior.
        participations: Number of releases with that epsilon.

    Raises:
        ConfigurationError: No epsilon helps, because the prior is already as large as ``success``.
    """
    check_number(log_prior, "log_prior", most=0)
    check_integer(participations, "participations", least=1, most=10**9)
    check_number(success, "success", above=0, below=1)
    total = -math.inf
    if log_prior < 0.0:
        total = math.log(success) - math.log1p(-success) - _log_odds(log_prior)
        total -= 2.0 * _rounding_error_bound(log_prior, max(total, 0.0)) / (1.0 - success)
    if not total > 0.0:
        raise ConfigurationError(
            f"{success} given; it must exceed {math.exp(log_prior):.6g}, the probability before any release",
            field="success",
        )
    return total / participations * (1.0 - 4e-16)


def _log_odds(log_probability: float) -> float:
    """Returns log(p / (1-p)) for log p < 0."""
    return log_probability - math.log(-math.expm1(log_probability))


def _rounding_error_bound(log_prior: float, total: float) -> float:
    """Returns an upper bound on the rounding error of a bound's logarithm."""
    return 3e-14 * (1.0 + abs(log_prior) + total)
