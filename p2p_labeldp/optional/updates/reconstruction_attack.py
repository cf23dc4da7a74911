"""Simulates adversaries that reconstruct released updates, and counts how often they succeed.

The true value is drawn from the adversary's prior, released by the mechanism once or several times, and guessed from
the releases alone. A guess that is close enough is a breach. This module only counts. The accountant has the upper
bounds.

    prior                                      guess
    a uniform direction of R^d                 direction of the sum of the releases. For one release of PrivUnit2 or
                                               PrivUnitG it is the best guess, because the most likely directions form
                                               a cap around the output. Otherwise it is one adversary among many.
    m words drawn uniformly from a dictionary  the set of m words with the highest posterior probability of a breach,
    of d words; entry i is 1 if word i was     which means that at most ``wrong`` of its words are not in the true set.
    drawn, otherwise -1                        It is the best guess.

Where the posterior probability of each guess is known, its mean is returned beside the observed share of breaches. The
two differ if a mechanism's samples do not have the density that it states.

Source: Bhowmick et al., arXiv 1812.00984, section 2. The adversaries are this project's.
"""

import itertools
import math
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Protocol

import numpy as np

from p2p_labeldp.auditing import ranges
from p2p_labeldp.auditing.lower_bound import CONFIDENCE, clopper_pearson_low
from p2p_labeldp.errors import ConfigurationError, check_integer, check_number
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.mechanisms.privunit import PrivUnit2
from p2p_labeldp.optional.updates.mechanisms.spherical_cap import cap

MAX_SETS = 1000
"""Largest number of sets in a dictionary. Each guess is compared with each set."""

_ENTRIES_AT_ONCE = 1 << 20


class Releases(Protocol):
    """Interface of an attacked mechanism: any of ``updates.mechanisms`` that privatises rows, or a user's own."""

    @property
    def dimension(self) -> int: ...
    def privatise_many(self, updates: Vector, rng: np.random.Generator) -> Vector: ...


class StatesDensity(Releases, Protocol):
    """Mechanism that can compute the density of its outputs, as every subclass of ``DirectionMechanism`` can."""

    def unit_rows(self, updates: Vector) -> tuple[Vector, Vector]: ...
    def log_density(self, outputs: Vector, points: Vector) -> Vector: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Attack:
    """Result of an attack.

    Args:
        trials: Number of guesses.
        breaches: Number of guesses that were close enough.
        posterior: Mean probability of success by the density that the mechanism states; None if it is unknown.
        standard_error: Standard error of the share of breaches, around ``posterior`` if it is known.
    """

    trials: int
    breaches: int
    posterior: float | None
    standard_error: float

    @property
    def success(self) -> float:
        """Share of the trials in which the guess was close enough to the true value."""
        return self.breaches / self.trials

    def success_lower(self, confidence: float = CONFIDENCE) -> float:
        """Returns a lower bound on the adversary's true probability of success, which holds with probability
        ``confidence``."""
        alpha = 1.0 - ranges.confidence(confidence)
        return float(clopper_pearson_low(self.breaches, self.trials, alpha))


def attack_direction(
    mechanism: Releases, *, alpha: float, trials: int, rng: np.random.Generator, participations: int = 1
) -> Attack:
    """Privatises uniformly random directions, and counts how often an adversary reconstructs them from the outputs.

    Args:
        mechanism: Mechanism under attack. Its inputs are unit vectors.
        alpha: Euclidean distance between guess and truth, both unit vectors, that counts as a breach.
        participations: Number of releases for each of the ``trials`` guesses.
    """
    check_number(alpha, "alpha", above=0)
    _check_counts(trials, participations)
    breaches = 0
    for n in _blocks(trials, mechanism.dimension):
        truth = _scale_to_unit_length(rng.standard_normal((n, mechanism.dimension)))
        releases = sum(mechanism.privatise_many(truth, rng) for _ in range(participations))
        distance = np.linalg.norm(_scale_to_unit_length(np.asarray(releases)) - truth, axis=1)  # guesses have length 1
        breaches += int(np.count_nonzero(distance <= alpha))
    probability = None
    if isinstance(mechanism, PrivUnit2) and participations == 1:
        probability = posterior_chance(mechanism, alpha)
    share = breaches / trials if probability is None else probability
    return Attack(
        trials=trials,
        breaches=breaches,
        posterior=probability,
        standard_error=math.sqrt(max(0.0, share * (1.0 - share)) / trials),
    )


def posterior_chance(mechanism: PrivUnit2, alpha: float) -> float:
    """Returns the exact probability that a uniformly drawn input is within ``alpha`` of the output's direction.

    These inputs form a spherical cap with cosines of at least 1 - alpha^2/2. The posterior density has the two values
    of ``mechanism.log_densities``: one inside the mechanism's own cap around the output, and one outside.
    """
    if alpha >= 2.0:
        return 1.0
    threshold = 1.0 - 0.5 * alpha * alpha
    if mechanism.dimension == 1 or threshold == 0.0:
        log_share = math.log(0.5)
    else:
        gap_of_alpha = 2.0 * math.log(alpha) + math.log1p(-0.25 * alpha * alpha)
        log_gap = gap_of_alpha if abs(threshold) > 0.5 else math.log1p(-threshold * threshold)
        ball = cap(mechanism.dimension, log_gap)
        log_share = ball.log_mass if threshold > 0.0 else ball.log_complement
    near, beyond = mechanism.log_densities
    if log_share <= mechanism.log_cap_mass:
        return math.exp(near + log_share)
    rest = math.exp(beyond + log_share) * -math.expm1(mechanism.log_cap_mass - log_share)
    return min(1.0, mechanism.cap_probability + rest)


def attack_dictionary(
    mechanism: StatesDensity,
    *,
    members: int,
    wrong: int,
    trials: int,
    rng: np.random.Generator,
    participations: int = 1,
) -> Attack:
    """Privatises uniformly random sets of words, and counts how often an adversary reconstructs them.

    Args:
        mechanism: Mechanism under attack. Its input has one sign per dictionary word, positive for words in the set.
        members: Number of words in a set.
        wrong: Wrong words in the guess that still count as a breach.
        participations: Number of releases for each of the ``trials`` guesses.

    Raises:
        ConfigurationError: There are more than ``MAX_SETS`` sets.
    """
    words = mechanism.dimension
    check_integer(members, "members", least=0, most=words)
    check_integer(wrong, "wrong", least=0)
    _check_counts(trials, participations)
    set_count = math.comb(words, members)
    if set_count > MAX_SETS:
        raise ConfigurationError(
            f"{members} of {words} words given; at most {MAX_SETS} sets can be enumerated, not {set_count}",
            field="members",
        )
    sets = np.zeros((set_count, words))
    for row, chosen in zip(sets, itertools.combinations(range(words), members), strict=True):
        row[list(chosen)] = 1.0
    is_near = (members - sets @ sets.T <= wrong).astype(np.float64)
    points, _ = mechanism.unit_rows(2.0 * sets - 1.0)
    breaches = 0
    expected_breaches = 0.0
    variance = 0.0
    for block_size in _blocks(trials, max(words, set_count)):
        truth = rng.integers(set_count, size=block_size)
        log_posterior = np.zeros((block_size, set_count))
        for _ in range(participations):
            log_posterior += mechanism.log_density(mechanism.privatise_many(points[truth], rng), points)
        posterior = np.exp(log_posterior - log_posterior.max(axis=1, keepdims=True))
        posterior /= posterior.sum(axis=1, keepdims=True)
        probabilities = posterior @ is_near
        guess = probabilities.argmax(axis=1)
        probability = np.minimum(probabilities[np.arange(block_size), guess], 1.0)
        breaches += int(is_near[guess, truth].sum())
        expected_breaches += float(probability.sum())
        variance += float((probability * (1.0 - probability)).sum())
    return Attack(
        trials=trials,
        breaches=breaches,
        posterior=expected_breaches / trials,
        standard_error=math.sqrt(variance) / trials,
    )


def _check_counts(trials: int, participations: int) -> None:
    check_integer(trials, "trials", least=1)
    check_integer(participations, "participations", least=1)


def _blocks(trials: int, width: int) -> Iterator[int]:
    """Splits ``trials`` into parts whose arrays take a few megabytes."""
    rows = max(1, _ENTRIES_AT_ONCE // width)
    for start in range(0, trials, rows):
        yield min(rows, trials - start)


def _scale_to_unit_length(rows: Vector) -> Vector:
    """Scales each row to length 1. A row of zeros becomes (1, 0, ..., 0)."""
    lengths = np.linalg.norm(rows, axis=1, keepdims=True)
    directions = rows / np.where(lengths > 0.0, lengths, 1.0)
    directions[lengths[:, 0] == 0.0, 0] = 1.0
    return np.asarray(directions)
