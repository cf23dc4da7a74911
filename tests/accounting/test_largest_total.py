"""A total with ``peers`` is never below that of any person, and only few people's releases are added up in full."""

import itertools
import math
import random
from collections import Counter

import numpy as np
import pytest
from support import depth

from p2p_labeldp import Accountant
from p2p_labeldp.accounting.ledger import coarse_sums, largest_total, sum_of_releases
from p2p_labeldp.accounting.ledger.coarse_sums import CoarseSums
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.ledger.option_table import OptionTable
from p2p_labeldp.accounting.ledger.releases import NoisySteps, PureRelease

pytest.importorskip("dp_accounting")

ROUNDING = 1 - 1e-6
PATTERNS = {
    "random": lambda draw, weeks: [week for week in range(weeks) if draw.random() < 0.5],
    "staggered": lambda draw, weeks: range(draw.randrange(weeks), weeks),
    "cohorts": lambda draw, weeks: range(start := draw.randrange(weeks // 2 + 1), start + weeks // 2),
    "equally often": lambda draw, weeks: draw.sample(range(weeks), weeks // 2),
    "nearly always": lambda draw, weeks: draw.sample(range(weeks), weeks - 1),
    "seldom": lambda draw, weeks: draw.sample(range(weeks), draw.randint(1, 3)),
}


def pure(level):
    return PureRelease(mechanism="uniform_rr", level=level)


def labels(size, flip):
    return LabelRounds(clusters=(Members(size=size, flip_probability=flip),))


def drawn_release(draw):
    return draw.choice(
        [
            pure(draw.uniform(0.02, 0.6)),
            labels(draw.choice([5, 20, 60]), draw.choice([0.15, 0.3, 0.45])),
            NoisySteps(noise_multiplier=draw.uniform(8, 40), sampling_probability=1.0, steps=1),
            NoisySteps(noise_multiplier=2.0, sampling_probability=0.01, steps=draw.choice([10, 100])),
        ]
    )


def recorded(releases, attended, account=None):
    """Returns an account in which each person was in the releases whose indices ``attended`` lists for them."""
    account = account or Accountant()
    for week, release in enumerate(releases):
        if present := [person for person, weeks in enumerate(attended) if week in weeks]:
            account.record(release, peers=present)
    return account


def of_each_person(releases, attended):
    return [Counter(releases[week] for week in weeks) for weeks in attended]


@pytest.mark.slow
@pytest.mark.parametrize("pattern", PATTERNS)
def test_the_total_is_that_of_the_worst_person_or_at_most_two_percent_more(pattern):
    for seed in range(depth.choose(usual=2, full=12)):
        draw = random.Random(f"{pattern} {seed}")
        releases = [drawn_release(draw) for _ in range(draw.randint(4, 10))]
        attended = [PATTERNS[pattern](draw, len(releases)) for _ in range(20)]
        account, people = recorded(releases, attended), of_each_person(releases, attended)
        # Part of another's releases cannot cost more, but its bound can be looser: one pure release ignores delta.
        people = [person for person in people if not any(person < other for other in people)]
        view = draw.choice(["learner", "learner", "learner+1", "learner+all"])
        deltas = [0.0, 1e-14, 1e-10, 1e-5, 0.05]
        for delta, found in zip(deltas, account.epsilon(deltas, view=view), strict=True):
            worst = max(sum_of_releases.epsilon(person, view, delta) for person in people)
            assert ROUNDING * worst <= found <= 1.02 * worst, (seed, delta)
        epsilons = [0.0, 0.3, 1.5, 50.0]
        for epsilon, found in zip(epsilons, account.delta(epsilons, view=view), strict=True):
            worst = max(sum_of_releases.delta(person, view, epsilon) for person in people)
            assert ROUNDING * worst - 1e-13 <= found <= 1.02 * worst + 1e-12, (seed, epsilon)


@pytest.mark.medium
@pytest.mark.parametrize("looseness", [1.015, 1.5])
def test_loose_bounds_that_put_the_wrong_person_first_never_lower_the_total(monkeypatch, looseness):
    rng = np.random.default_rng(0)
    epsilon = coarse_sums.Profiles.epsilon

    def loose(profiles, deltas):
        bounds = epsilon(profiles, deltas)
        return bounds * rng.uniform(1, looseness, bounds.shape)

    monkeypatch.setattr(coarse_sums.Profiles, "epsilon", loose)
    releases = [pure(0.1 + week / 5000) for week in range(6)]
    attended = list(itertools.combinations(range(6), 3))
    deltas = [0.01, 0.02, 0.03, 0.04, 0.05]
    worst = np.array([sum_of_releases.epsilon(Counter(releases[3:]), "learner", delta) for delta in deltas])
    found = recorded(releases, attended).epsilon(deltas)
    assert (ROUNDING * worst <= found).all()
    assert (found <= 1.02 * worst).all()


def exact_delta(levels, epsilon):
    """Returns delta of randomized responses with these epsilons, from all their outcomes."""
    return math.fsum(
        math.prod(1 / (1 + math.exp(-loss)) for loss in losses) * max(0.0, -math.expm1(epsilon - sum(losses)))
        for losses in itertools.product(*((level, -level) for level in levels))
    )


@pytest.mark.medium
@pytest.mark.parametrize("tail", [1e-17, 0.9], ids=["usual grid", "grid so narrow that sums wrap round"])
def test_each_coarse_bound_is_above_the_delta_of_all_outcomes(monkeypatch, tail):
    monkeypatch.setattr(coarse_sums, "_TAIL", tail)
    draw = random.Random(0)
    levels = [draw.uniform(0.05, 0.8) for _ in range(9)]
    subsets = [draw.sample(range(9), draw.randint(2, 9)) for _ in range(12)]
    sums = CoarseSums(OptionTable.of_subsets(subsets, list(map(pure, levels))), "learner")
    epsilons, deltas = np.linspace(0, 5, 18), np.array([0.2, 1e-2, 1e-6])
    exact = [[exact_delta([levels[week] for week in weeks], point) for point in epsilons] for weeks in subsets]
    for level in range(3):
        [profiles] = sums.profiles(np.arange(12), level)
        assert (profiles.delta(epsilons) >= exact).all()
        for weeks, found in zip(subsets, profiles.epsilon(deltas), strict=True):
            assert ([exact_delta([levels[week] for week in weeks], point) for point in found] <= deltas).all()


@pytest.mark.slow
@pytest.mark.parametrize("pattern", PATTERNS)
def test_of_a_thousand_people_at_most_three_are_added_up_in_full(monkeypatch, pattern):
    draw = random.Random(pattern)
    releases = [labels(50 + week, 0.1) for week in range(26)]
    account = recorded(releases, [PATTERNS[pattern](draw, 26) for _ in range(1000)])
    added = []
    epsilon = sum_of_releases.epsilon
    monkeypatch.setattr(sum_of_releases, "epsilon", lambda *given: added.append(given[0]) or epsilon(*given))
    assert account.epsilon(1e-5) > 0
    assert 1 <= sum(sum(counts.values()) > 1 for counts in added) <= 3


@pytest.mark.medium
def test_a_person_with_one_costly_release_counts_beside_many_with_cheap_ones():
    releases = [*(pure(0.01 + week / 1000) for week in range(10)), pure(3.0)]
    assert recorded(releases, [*itertools.combinations(range(10), 5), [10]]).epsilon(1e-5) == 3.0


@pytest.mark.medium
def test_a_release_without_flips_makes_the_total_infinite():
    releases = [*(pure(0.1 + week / 100) for week in range(6)), labels(2, 0.0)]
    account = recorded(releases, [*itertools.combinations(range(6), 3), [0, 6]])
    assert account.epsilon([0.0, 1e-5], view="learner+all").tolist() == [math.inf, math.inf]
    assert account.delta(1.0, view="learner+all") == 1.0


@pytest.mark.medium
def test_a_delta_has_the_same_epsilon_alone_and_in_an_array(monkeypatch):
    account = recorded([pure(0.1 + week / 100) for week in range(8)], list(itertools.combinations(range(8), 4)))
    deltas = [0.0, 1e-9, 1e-3, 0.1]
    alone = [account.epsilon(delta) for delta in deltas]
    assert account.epsilon(deltas) == pytest.approx(alone, rel=1e-12)
    monkeypatch.setattr(largest_total, "_MOST_BOUNDS", 150)
    assert account.epsilon(deltas) == pytest.approx(alone, rel=1e-12)


@pytest.mark.slow
def test_a_saved_account_covers_every_pair_of_people_from_two_periods():
    attended = list(itertools.combinations(range(5), 3))
    draw = random.Random(0)
    first, second = ([drawn_release(draw) for _ in range(5)] for _ in range(2))
    account = recorded(second, attended, Accountant.from_json(recorded(first, attended).to_json()))
    pairs = itertools.product(of_each_person(first, attended), of_each_person(second, attended))
    worst = max(sum_of_releases.epsilon(earlier + later, "learner", 1e-5) for earlier, later in pairs)
    assert ROUNDING * worst <= account.epsilon(1e-5) <= 1.03 * worst
