"""An account that is saved and loaded each month stays small, and its epsilon is never too small."""

import itertools
import json
import random
from collections import Counter

import pytest

from p2p_labeldp import Accountant
from p2p_labeldp.accounting.ledger import sum_of_releases, worst_label
from p2p_labeldp.accounting.ledger.option_table import OptionTable
from p2p_labeldp.accounting.ledger.releases import NoisySteps, PureRelease
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError

pytest.importorskip("dp_accounting")

DELTA = 1e-4
ROUNDING = 1 - 1e-6


def pure(level):
    return PureRelease(mechanism="uniform_rr", level=level)


def gaussian(noise):
    return NoisySteps(noise_multiplier=noise, sampling_probability=1.0, steps=1)


CROSSING = (pure(0.05), gaussian(42.0))
"""Two releases that cost about as much, and of which neither bounds the other."""


def saved_and_unsaved(months):
    """Returns both accounts of ``months``, each of which is a list of releases with their peers."""
    saved, unsaved = Accountant(), Accountant()
    for month in months:
        for release, peers in month:
            saved.record(release, peers=peers)
            unsaved.record(release, peers=peers)
        saved = Accountant.from_json(saved.to_json())
    return saved, unsaved


def of_sites(releases):
    return [(release, [site]) for site, release in enumerate(releases)]


def random_release(draw):
    return pure(draw.choice([0.02, 0.05, 0.08])) if draw.random() < 0.5 else gaussian(draw.choice([30.0, 42.0, 80.0]))


@pytest.mark.medium
@pytest.mark.parametrize("seed", range(8))
def test_saving_costs_at_most_five_percent_if_the_same_sites_release_each_month(seed):
    draw = random.Random(seed)
    month = of_sites([random_release(draw) for _ in range(draw.randint(2, 6))])
    months = [month + [(random_release(draw), None)] * (draw.random() < 0.2) for _ in range(draw.randint(2, 36))]
    saved, unsaved = saved_and_unsaved(months)
    assert ROUNDING <= saved.epsilon(DELTA) / unsaved.epsilon(DELTA) <= 1.05
    assert saved.epsilon(0.0, view="learner+all") == pytest.approx(unsaved.epsilon(0.0, view="learner+all"))


@pytest.mark.medium
@pytest.mark.parametrize("seed", range(8))
def test_saving_never_lowers_epsilon_whoever_takes_part(seed):
    draw = random.Random(seed)
    months = [
        [(random_release(draw), draw.sample(range(5), draw.randint(1, 3))) for _ in range(draw.randint(0, 3))]
        for _ in range(draw.randint(2, 8))
    ]
    saved, unsaved = saved_and_unsaved(months)
    assert saved.epsilon(DELTA) >= ROUNDING * unsaved.epsilon(DELTA)
    assert saved.delta(0.1) >= ROUNDING * unsaved.delta(0.1)
    assert saved.to_pld().get_epsilon_for_delta(DELTA) >= ROUNDING * unsaved.epsilon(DELTA)


@pytest.mark.medium
def test_epsilon_covers_a_person_who_moves_between_the_sites():
    months = worst_label.MOST_COMBINATIONS + 4  # so that combinations are joined
    saved, _ = saved_and_unsaved([of_sites(CROSSING)] * months)
    moves = (Counter(dict(zip(CROSSING, (times, months - times), strict=True))) for times in range(months + 1))
    worst = max(sum_of_releases.epsilon(+counts, "learner", DELTA) for counts in moves)
    assert ROUNDING <= saved.epsilon(DELTA) / worst <= 1.02


def test_the_text_grows_linearly_with_months_and_sites():
    def size(months, sites):
        return len(saved_and_unsaved([of_sites([pure(0.1)] * sites)] * months)[0].to_json())

    assert max(size(36, 3), size(12, 9)) < 3.1 * size(12, 3)


@pytest.mark.medium
def test_the_work_grows_linearly_if_every_release_differs():
    def option(number):
        return frozenset({(CROSSING[number % 2], 1), (pure(0.001 + number * 1e-6), 1)})

    months = [OptionTable.of([option(2 * month), option(2 * month + 1)]) for month in range(36)]
    table = worst_label.candidates(months)
    assert len(table) == 1
    assert sum(len(joined.options) for joined in table.releases(0)) == 9 * worst_label.MOST_COMBINATIONS


def test_the_text_does_not_depend_on_the_ids():
    texts = {
        saved_and_unsaved([[(pure(0.1), [first]), (pure(0.2), [second])]] * 3)[0].to_json()
        for first, second in [("ann", "bob"), (2, 1)]
    }
    assert len(texts) == 1


def test_a_budget_holds_across_loadings():
    text = Accountant(budget=(0.35, 1e-9)).to_json()
    for _ in range(3):
        spent = Accountant.from_json(text)
        spent.record(pure(0.1), peers=["ann"])
        spent.record(pure(0.05), peers=["bob"])
        text = spent.to_json()
    with pytest.raises(BudgetExhausted):
        Accountant.from_json(text).record(pure(0.1), peers=["ann"])


def test_a_file_that_lists_every_combination_keeps_its_epsilon_and_shrinks():
    months = 10
    _, unsaved = saved_and_unsaved([of_sites([pure(0.05), pure(0.1)])] * months)
    stored = json.loads(unsaved.to_json())
    del stored["earlier"]
    stored["together"] = list(itertools.product(*((2 * month, 2 * month + 1) for month in range(months))))
    loaded = Accountant.from_json(json.dumps(stored))
    assert len(json.loads(loaded.to_json())["together"]) <= 3 * months
    assert Accountant.from_json(loaded.to_json()).epsilon(DELTA) == loaded.epsilon(DELTA) == unsaved.epsilon(DELTA)


def test_further_rounds_of_a_loaded_release_are_charged_to_its_own_labels():
    spent = Accountant()
    spent.record(pure(0.1), peers=["cid"])
    spent.record(pure(1.0), peers=["ann", "bob"])
    spent.labels(cluster_size=10, flip=0.2, peers=["ann"])
    spent.labels(cluster_size=10, flip=0.2, peers=["bob", "cid"])
    loaded = Accountant.from_json(spent.to_json())
    for one in (spent, loaded):
        one.labels(cluster_size=10, flip=0.2, fresh=False)
    assert loaded.epsilon(DELTA) == spent.epsilon(DELTA)


@pytest.mark.parametrize("earlier", [[], [[]], [[[0], [9]]], [[[0], [1]], []]])
def test_earlier_periods_must_count_each_release(earlier):
    saved, _ = saved_and_unsaved([of_sites([pure(0.05), pure(0.1)])] * 2)
    with pytest.raises(ConfigurationError, match="list of releases does not match"):
        Accountant.from_json(json.dumps({**json.loads(saved.to_json()), "earlier": earlier}))
