"""One account for several releases of the same labels."""

import copy
import json
import math
import os
import pickle

import numpy as np
import pytest
from sklearn.base import clone
from support.features import needs

import p2p_labeldp
from p2p_labeldp import Accountant
from p2p_labeldp.accounting.ledger.releases import PureRelease
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, PrivacyError, UnsupportedComposition


@pytest.mark.medium
def test_one_round_has_the_epsilon_of_account():
    spent = Accountant()
    spent.labels(cluster_size=50, flip_probability=0.05, rule="all_answer")
    said = p2p_labeldp.account(cluster_size=50, flip_probability=0.05, rule="all_answer")
    assert (spent.epsilon(), spent.kind) == (said.epsilon, "exact")
    assert spent.epsilon(0.0, view="learner+all") == said.guarantees[-2].epsilon
    assert spent.delta(said.epsilon) == pytest.approx(said.delta, rel=1e-6)


@pytest.mark.slow
def test_reused_flips_are_one_longer_round():
    spent = Accountant()
    spent.labels(cluster_size=50, flip_probability=0.05, rule="all_answer")
    spent.labels(cluster_size=50, flip_probability=0.05, fresh=False, rule="all_answer")
    assert (
        spent.epsilon()
        == p2p_labeldp.account(cluster_size=50, flip_probability=0.05, rounds=2, rule="all_answer").epsilon
    )
    with pytest.raises(UnsupportedComposition, match="only flips of the same clusters can be reused"):
        spent.labels(cluster_size=60, flip_probability=0.05, fresh=False, rule="all_answer")


@pytest.mark.slow
def test_new_flips_cost_what_composition_says():
    spent = Accountant()
    for _ in range(2):
        spent.labels(cluster_size=50, flip_probability=0.05, rule="all_answer")
    two_rounds = p2p_labeldp.account(
        cluster_size=50, flip_probability=0.05, rounds=2, fresh=True, colluders=(), rule="all_answer"
    ).epsilon
    assert two_rounds * 0.999 <= spent.epsilon() <= 1.03 * two_rounds
    assert spent.kind == "bound"


@pytest.mark.slow
def test_releases_exported_to_dp_accounting_compose_there_as_here():
    labels, steps, both = Accountant(), Accountant(), Accountant()
    for one in (labels, both):
        one.labels(cluster_size=50, flip_probability=0.05, rule="all_answer")
    for one in (steps, both):
        one.dp_sgd(noise_multiplier=2.0, sampling_probability=0.01, steps=100)
    there = labels.to_pld().compose(steps.to_pld())
    assert there.get_epsilon_for_delta(1e-5) == pytest.approx(both.epsilon(1e-5), rel=1e-6)
    assert there.get_delta_for_epsilon(1.0) == pytest.approx(both.delta(1.0), rel=1e-6)


@pytest.mark.slow
@needs("dp-accounting")
def test_events_of_dp_accounting_go_both_ways():
    import dp_accounting as dp
    from dp_accounting.pld import PLDAccountant

    steps = dp.SelfComposedDpEvent(dp.PoissonSampledDpEvent(0.01, dp.GaussianDpEvent(2.0)), 100)
    event = dp.ComposedDpEvent([steps, dp.RandomizedResponseDpEvent(0.5, 2), dp.NoOpDpEvent()])
    spent = Accountant()
    spent.compose(event)
    for one in (event, spent.to_event()):
        there = PLDAccountant(dp.NeighboringRelation.REPLACE_ONE).compose(one)
        assert there.get_epsilon(1e-5) == pytest.approx(spent.epsilon(1e-5), rel=1e-3)
    with pytest.raises(UnsupportedComposition, match="UnsupportedDpEvent can't be composed"):
        spent.compose(dp.UnsupportedDpEvent())
    spent.labels(cluster_size=50, flip_probability=0.05, rule="all_answer")
    with pytest.raises(UnsupportedComposition, match="use to_pld"):
        spent.to_event()


@pytest.mark.slow
def test_a_label_costs_only_the_releases_that_it_was_in():
    folds, two = Accountant(), Accountant()
    for fold in range(3):
        folds.labels(
            cluster_size=40, epsilon=1.0, peers=[peer for peer in range(60) if peer % 3 != fold], rule="all_answer"
        )
    for _ in range(2):
        two.labels(cluster_size=40, epsilon=1.0, rule="all_answer")
    assert folds.epsilon() == pytest.approx(two.epsilon(), rel=1e-6)
    assert "3 releases, each label in at most 2" in repr(folds)
    folds.labels(cluster_size=40, epsilon=0.5, peers=range(100, 140), rule="all_answer")
    assert folds.epsilon() == pytest.approx(two.epsilon(), rel=1e-6)
    folds.labels(cluster_size=40, epsilon=1.0, rule="all_answer")  # the maximum over all peers
    assert folds.epsilon() > two.epsilon()


def test_adversaries_are_never_mixed():
    spent = Accountant()
    spent.updates(noise_multiplier=5.0, sampling_probability=0.1, rounds=10, report_epsilon=2.0, reports=3)
    assert spent.epsilon(1e-5, view="learner") == pytest.approx(6.0, abs=1e-4)
    assert spent.epsilon(1e-5, view="models") < 1.0
    with pytest.raises(ConfigurationError, match="view: 'everybody' given"):
        spent.epsilon(1e-5, view="everybody")


def test_a_budget_refuses_before_anything_is_recorded():
    spent = Accountant(budget=(0.8, 1e-3))
    spent.labels(cluster_size=50, epsilon=0.7, rule="all_answer")
    before = spent.epsilon()
    with pytest.raises(BudgetExhausted, match=r"above the budget of 0\.8; nothing was released"):
        spent.labels(cluster_size=50, epsilon=0.7, rule="all_answer")
    assert (spent.epsilon(), len(spent.parts)) == (before, 1)


def test_copies_in_this_process_are_the_same_account():
    spent = Accountant()
    assert copy.copy(spent) is copy.deepcopy(spent) is clone(spent, safe=False) is spent


def test_a_copy_from_another_process_is_read_only():
    spent = Accountant()
    spent.labels(cluster_size=50, epsilon=1.0, rule="all_answer")
    other = pickle.loads(pickle.dumps(spent))
    assert other.epsilon() == spent.epsilon()
    with pytest.raises(PrivacyError, match="n_jobs=1"):
        other.labels(cluster_size=50, epsilon=1.0, rule="all_answer")


def test_an_account_survives_as_json_without_the_ids_of_peers():
    spent = Accountant(budget=(9.0, 1e-3))
    spent.labels(cluster_size=40, epsilon=1.0, peers=["ann", "bob"], rule="all_answer")
    spent.labels(cluster_size=40, epsilon=1.0, peers=["cid"], rule="all_answer")
    text = spent.to_json()
    assert "ann" not in text
    again = Accountant.from_json(text)
    assert again.epsilon() == spent.epsilon()
    again.labels(cluster_size=40, epsilon=1.0, peers=["dot"], rule="all_answer")  # may be any of the earlier ones
    assert again.epsilon() > spent.epsilon()
    for broken in ("{}", "[", text.replace("[1]", "[7]"), text.replace('"size":40', '"size":0')):
        with pytest.raises(ConfigurationError, match="text: not the JSON of an Accountant"):
            Accountant.from_json(broken)


def test_several_deltas_give_an_array():
    spent = Accountant()
    spent.labels(cluster_size=50, epsilon=1.0, rule="all_answer")
    found = spent.epsilon([1e-3, 1e-4])
    assert found.tolist() == [spent.epsilon(1e-3), spent.epsilon(1e-4)]
    assert (np.diff(spent.delta(np.array([0.1, 0.5, 1.0]))) < 0).all()


def test_a_frame_and_a_plot_show_the_releases():
    pytest.importorskip("pandas")
    from matplotlib.figure import Figure

    spent = Accountant()
    spent.labels(cluster_size=50, epsilon=1.0, rule="all_answer")
    assert spent.frame()["kind"].tolist() == ["exact"]
    axes = Figure().subplots()
    assert spent.plot(ax=axes) is axes
    assert [line.get_label() for line in axes.lines] == ["learner", "learner+all"]


@pytest.mark.medium
@needs("dp-accounting")
def test_pure_releases_are_stated_at_delta_0_until_another_kind_follows():
    pytest.importorskip("pandas")
    spent = Accountant()
    spent.record(PureRelease(mechanism="uniform_rr", level=1.0))
    assert "epsilon 1.000 at delta 0 against" in repr(spent)

    spent.record(PureRelease(mechanism="uniform_rr", level=0.25, times=2))
    restored = Accountant.from_json(spent.to_json())
    assert "epsilon 1.500 at delta 0 against" in repr(restored)
    assert restored.frame()[["epsilon", "delta"]].to_numpy().tolist() == [[1.0, 0.0], [0.5, 0.0]]

    restored.dp_sgd(noise_multiplier=5.0, sampling_probability=1.0, steps=1)
    assert restored.frame()["delta"].tolist() == [1e-5] * 3


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ({"cluster_size": 50}, "epsilon, flip_probability: exactly one of the two is needed"),
        ({"cluster_size": 50, "epsilon": 1, "flip_probability": 0.1}, "epsilon, flip_probability: exactly one"),
        ({"cluster_size": 1, "epsilon": 1}, "a cluster of 1"),
        ({"cluster_size": 50, "flip_probability": 0.7}, "flip_probability: 0.7 given"),
        ({"cluster_size": [], "epsilon": 1}, "cluster_size: none given"),
    ],
)
def test_bad_input_is_one_line(arguments, line):
    with pytest.raises(p2p_labeldp.LabelDPError) as caught:
        Accountant().labels(**arguments)
    assert str(caught.value).startswith(line)


def test_an_empty_account_says_so():
    assert repr(Accountant()) == "Accountant: nothing was released"
    with pytest.raises(ConfigurationError, match="delta: missing"):
        Accountant().epsilon()
    assert Accountant().epsilon(1e-5) == 0 == Accountant().delta(1.0)
    assert math.isinf(_infinite().epsilon(0.0))


def _infinite():
    spent = Accountant()
    spent.dp_sgd(noise_multiplier=1.0, sampling_probability=0.5, steps=1)
    return spent


@pytest.mark.medium
@pytest.mark.parametrize(("calls", "count"), [(1, 12), (12, 1), (3, 4)])
@needs("dp-accounting")
def test_repeated_pure_releases_have_the_same_epsilon_in_dp_accounting(calls, count):
    import dp_accounting

    spent = Accountant()
    for _ in range(calls):
        spent.compose(dp_accounting.RandomizedResponseDpEvent(0.9, 2), count)
    there = dp_accounting.pld.PLDAccountant(dp_accounting.NeighboringRelation.REPLACE_ONE).compose(spent.to_event())
    assert spent.epsilon(1e-2) == pytest.approx(there.get_epsilon(1e-2), rel=5e-3)
    assert spent.epsilon(1e-2) == pytest.approx(spent.to_pld().get_epsilon_for_delta(1e-2), rel=5e-3)
    assert spent.delta(1.0) == pytest.approx(there.get_delta(1.0), rel=1e-2)


@pytest.mark.parametrize("peers", [[], "ann", [1, 2, 1], [1, math.nan], [None], 3, [[1]]])
def test_ids_that_would_make_epsilon_too_small_are_refused(peers):
    spent = Accountant()
    with pytest.raises(ConfigurationError, match=r"^peers: "):
        spent.labels(cluster_size=10, flip_probability=0.1, peers=peers, rule="all_answer")
    assert not spent.parts


@pytest.mark.parametrize("together", [[], [[]]])
def test_a_saved_account_must_count_each_release(together):
    spent = Accountant()
    spent.labels(cluster_size=10, flip_probability=0.1, rule="all_answer")
    with pytest.raises(ConfigurationError, match="list of releases does not match"):
        Accountant.from_json(json.dumps({**json.loads(spent.to_json()), "together": together}))


def test_an_accountant_in_a_forked_process_records_nothing(monkeypatch):
    spent = Accountant()
    monkeypatch.setattr(os, "getpid", os.getppid)
    with pytest.raises(PrivacyError, match="another process"):
        spent.labels(cluster_size=10, flip_probability=0.1, rule="all_answer")


def test_numbers_of_numpy_are_recorded_and_saved():
    spent = Accountant()
    spent.labels(cluster_size=np.int64(10), flip_probability=np.float64(0.1), rounds=np.int64(2), rule="all_answer")
    assert Accountant.from_json(spent.to_json()).parts == spent.parts
    with pytest.raises(ConfigurationError, match=r"^delta: \['x'\] given"):
        spent.epsilon(["x"])


@pytest.mark.medium
def test_losses_beyond_the_grid_are_added_up():
    spent = Accountant()
    spent.updates(noise_multiplier=1.0, sampling_probability=0.1, rounds=1000, report_epsilon=50.0)
    spent.labels(cluster_size=20, flip_probability=0.1, rule="all_answer")
    assert 50_000 < spent.epsilon(1e-5) < 50_000 + math.log(9)


def test_a_round_without_privacy_has_no_account():
    assert p2p_labeldp.simulate(X=np.eye(60), y=[0, 1] * 30, mechanism="none", seed=0).accountant is None
