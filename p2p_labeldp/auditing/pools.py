"""Audits the ideal experiment of docs/reference/proof.md, in which only some members of a roster are in the pool.

Each of the m members of the pool selects one of the s members of the roster, and reports only if that one is in the
pool too. So the learner sees two numbers: R ~ Bin(m, m/s) reports, of which U have label 1. R says nothing about a
label, but it says what to make of U: three ones among ten reports are more evidence than three among twenty.

The best event has all pairs (R, U) whose likelihood ratio is above some limit (Neyman and Pearson). For each R it is a
tail of U, with a threshold that depends on R. Shifting U by a number that depends on R aligns these thresholds. The
result, the *score*, is a single count whose tail is the best event. The methods for whole clusters, which look at the
tails of one count, therefore work on the score too.

The pool always consists of the first m members. Nothing here comes from the accountant.
"""

import itertools
import math
from dataclasses import dataclass, replace
from functools import lru_cache

import numpy as np

from p2p_labeldp.auditing import p_values
from p2p_labeldp.auditing.audit import Audit, tally
from p2p_labeldp.auditing.conformance import conformance
from p2p_labeldp.auditing.distinguisher import (
    NEGLIGIBLE,
    Direction,
    TailEvent,
    best_tail,
    binomial_distribution,
    event_at,
    flipped_distribution,
    log_choose,
    tail_probabilities,
)
from p2p_labeldp.auditing.lower_bound import lower_bound, union_bound_alpha
from p2p_labeldp.auditing.observations import UNSEEN, Array, OnesSample, Reals, Rounds

LARGEST_SIZE = 4096
"""Largest roster whose pool is audited. The time to find the attack grows faster than the size."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class PoolAttack:
    """The best attack on a pool of m members.

    Args:
        event: The two neighbouring data sets, and a tail of the score.
        shifts: What is added to the number of reported ones, for each number of reports, shape (m + 1,).
        distributions: Of the score if ``event.ones`` members have label 1, and if one more has it, shape (2, m + 1).
    """

    event: TailEvent
    shifts: Array
    distributions: Reals

    def scores(self, ones: Array, reports: Array) -> Array:
        """Returns the score of each round, from its numbers of reported ones and of reports."""
        return _scores(self.shifts, ones, reports)


@lru_cache(maxsize=8)
def expected_pool_attack(*, cluster_size: int, pool: int, flip_probability: float, delta: float) -> PoolAttack:
    """Returns the attack with the largest privacy loss at ``delta``. It searches the pairs of ``expected_attack``."""
    pairs = min(pool, pool // 2 + 1 if pool <= 32 else 9)
    reports, joint = _joint_distributions(cluster_size, pool, flip_probability, most_ones=pairs)
    attacks = [
        _best_attack(reports, joint[ones : ones + 2], pool=pool, ones=ones, direction=direction, delta=delta)
        for ones, direction in itertools.product(range(pairs), Direction)
    ]
    return max(attacks, key=lambda attack: attack.event.expected_epsilon_lower)


def _joint_distributions(size: int, pool: int, flip: float, *, most_ones: int) -> tuple[Array, Reals]:
    """Returns the probable values of R, and P(R, U) for each number of true ones, shape (true ones, R, U)."""
    of_reports = binomial_distribution(pool, pool / size)
    reports = np.flatnonzero(of_reports > NEGLIGIBLE)
    flipped = np.array(
        [flipped_distribution(cluster_size=pool, ones=ones, flip_probability=flip) for ones in range(most_ones + 1)]
    )
    probable = np.flatnonzero(flipped.max(0) > NEGLIGIBLE)
    log_one, log_zero = (np.log(np.maximum(count / pool, 1e-300))[:, None] for count in (probable, pool - probable))
    mean = reports[-1] * probable[-1] / pool  # of U, at most
    joint = np.zeros((most_ones + 1, len(reports), min(pool, math.ceil(mean + 12 * math.sqrt(mean) + 40)) + 1))
    for row, count in enumerate(reports.tolist()):
        ones = np.arange(min(count + 1, joint.shape[2]))
        given_flips = np.exp(log_choose(count)[ones] + ones * log_one + (count - ones) * log_zero)
        joint[:, row, ones] = of_reports[count] * (flipped[:, probable] @ given_flips)
    return reports, joint


def _best_attack(
    reports: Array, joint: Reals, *, pool: int, ones: int, direction: Direction, delta: float
) -> PoolAttack:
    """Returns the best attack in one direction on the two neighbours whose distributions ``joint`` has."""
    upper = direction is Direction.REMOVE
    p = joint[int(upper)].ravel()
    q = joint[1 - upper].ravel()
    order = np.argsort(-p / (q + 1e-300), kind="stable")
    in_event = np.zeros(p.size, dtype=bool)
    in_event[order[: int(_losses(np.cumsum(p[order]), np.cumsum(q[order]), delta).argmax()) + 1]] = True
    in_event = in_event.reshape(joint.shape[1:])
    counts = np.arange(joint.shape[2])
    if upper:
        thresholds = np.where(in_event, counts, reports[:, None] + 1).min(1)
    else:
        thresholds = np.where(in_event, counts, -1).max(1)
    common = int(np.clip(thresholds[joint[0].sum(1).argmax()], upper, pool - 1 + upper))
    shifts = np.pad(common - thresholds, (reports[0], pool - reports[-1]), mode="edge")
    scores = _scores(shifts, counts, reports[:, None]).ravel()
    distributions = np.array(
        [np.bincount(scores, distribution.ravel(), pool + 1) for distribution in joint], dtype=np.float64
    )
    more, less = (tail_probabilities(distributions[int(side)], direction) for side in (upper, not upper))
    event = event_at(ones, direction, common, more, less, _losses(more, less, delta))
    return PoolAttack(event=event, shifts=shifts, distributions=distributions)


def _losses(p: Reals, q: Reals, delta: float) -> Reals:
    with np.errstate(all="ignore"):
        return np.where(p > delta, np.log((p - delta) / q), -np.inf)


def _scores(shifts: Array, ones: Array, reports: Array) -> Array:
    return np.asarray(np.clip(ones + shifts[reports], 0, len(shifts) - 1))


def counts_of(outputs: Array) -> Array:
    """Returns the numbers of reported ones and of reports, shape (2, rounds), from one row of outputs per round."""
    return np.array([np.count_nonzero(outputs == 1, axis=1), np.count_nonzero(outputs != UNSEEN, axis=1)])


def expected_shown_members(*, cluster_size: int, pool: int) -> float:
    """Returns the expected number of members whose flipped label is in at least one report of a round."""
    chance_to_be_selected = 1 - (1 - 1 / cluster_size) ** pool
    return pool * chance_to_be_selected


def has_the_due_reports(rounds: Rounds, pool: int) -> bool:
    """Returns whether exactly those members of the pool reported that had selected a member of the pool."""
    assert rounds.mates is not None
    assert rounds.reports is not None
    due = (np.arange(rounds.cluster_size) < pool) & (rounds.mates < pool)
    return np.array_equal(due, rounds.reports != UNSEEN)


def audit_pool(
    attack: PoolAttack,
    counts: tuple[Array, Array],
    rounds: Rounds,
    *,
    flip_probability: float,
    delta: float,
    confidence: float,
) -> Audit:
    """Bounds epsilon of a pool, and tests its rounds. Three tests are added to those of ``conformance``:

        who_reports    a member reports if and only if it and its selected member are in the pool
        pool_reports   the number of reports against Bin(m, m / s)
        pool_scores    the score against its exact distribution

    Args:
        counts: ``counts_of`` the rounds on each of the attack's two data sets, first that with fewer ones.
        rounds: Whole rounds with the selected members and the reports of the roster.
    """
    pool = len(attack.shifts) - 1
    ones = attack.event.ones
    samples = [
        OnesSample(cluster_size=pool, ones=ones + more, counts=attack.scores(*counts[more])) for more in range(2)
    ]
    trials = [sample.counts.size for sample in samples]
    event = best_tail(
        *attack.distributions, trials=min(trials), delta=delta, alpha=union_bound_alpha(confidence), ones=ones
    )
    reports = np.bincount(np.concatenate([data_set[1] for data_set in counts]), minlength=rounds.cluster_size + 1)
    of_reports = np.pad(binomial_distribution(pool, pool / rounds.cluster_size), (0, rounds.cluster_size - pool))
    scores = zip(attack.distributions, samples, strict=True)
    pool_p_values = {
        "who_reports": 1.0 if has_the_due_reports(rounds, pool) else p_values.IMPOSSIBLE,
        "pool_reports": p_values.fit([p_values.Sample(law=of_reports, counts=reports)]),
        "pool_scores": p_values.fit([p_values.Sample(law=law, counts=sample.histogram) for law, sample in scores]),
    }
    tested = conformance(rounds, flip_probability=flip_probability)
    return Audit(
        bound=lower_bound(tally(event, *samples), delta=delta, confidence=confidence),
        events=(event,),
        conformance=replace(tested, p_values=tested.p_values | pool_p_values),
        trials=sum(trials),
    )
