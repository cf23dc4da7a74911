"""A default audit of real peers finds the faults of rare cases and of the dummy calls, and correct peers pass it."""

from unittest import mock

import pytest
from support.bugs import faulty_peers

import p2p_labeldp
from p2p_labeldp import config
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.measuring.computing import saved_rows, small_clusters
from p2p_labeldp.measuring.computing.one_size import measure
from p2p_labeldp.measuring.computing.settings import MeasureSettings

SMALL = {"cluster_size": 8, "flip_probability": 0.25, "engine": "virtual", "peers": 48}


def settings(**more):
    chosen = config.load("breast-cancer", ["mechanism.flip_probability=0.25"])
    return MeasureSettings(config=chosen, engine="virtual", peers=48, accuracy=False, **more)


def test_the_small_clusters_keep_the_rule_and_the_network_and_a_member_leaves_only_a_perfect_one():
    audited = {"engine": "processes", "cluster_size": 4, "flip_probability": 0.1, "seed": 0, "peers": 8}
    perfect = small_clusters.source_beside(NetworkSource(**audited, adversary="malicious"))
    assert (perfect.engine, perfect.adversary, perfect.peers, perfect.pool) == ("processes", "malicious", 8, 3)
    assert (perfect.words(2) != NetworkSource(**audited).words(2)).all()
    on_real_clock = small_clusters.source_beside(NetworkSource(**audited, clock="real"))
    assert (on_real_clock.clock, on_real_clock.pool) == ("real", None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "check"),
    [
        ("TrueLabelForItself", "seeded_flips"),
        ("OwnLabelForAnAbstention", "who_reports"),
        ("OnePeerSkipsOneCall", "dummy_calls"),
        ("TrueLabelForDummyCalls", "dummy_calls"),
    ],
)
def test_a_fault_of_a_rare_case_is_found_by_default(fault, check):
    """The seed is fixed. Fewer than 1 in 1,000 seeds miss any of these faults."""
    with faulty_peers.planted(fault):
        assert check in p2p_labeldp.audit(**SMALL).failed


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:no check failed, but the interval is too wide")
def test_the_small_clusters_find_too_few_flips_of_one_label_with_a_seed_whose_trials_show_none():
    with faulty_peers.planted("FlipsOnesHalfAsOften"):
        assert p2p_labeldp.audit(**SMALL, seed=7, trials=6).failed == ()
        assert p2p_labeldp.audit(**SMALL, seed=7).failed == ("seeded_flips",)


@pytest.mark.slow
def test_a_curious_peer_that_selects_itself_must_call_all_its_decoys():
    with mock.patch.object(*faulty_peers.calling(lambda exchange, due: due[:-1])):
        assert p2p_labeldp.audit(**SMALL, adversary="curious", trials=6).failed == ("dummy_calls",)


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
@pytest.mark.filterwarnings("ignore:no check failed, but the interval is too wide")
def test_a_bad_network_does_not_make_correct_peers_fail(adversary):
    """Fails by chance with probability 1e-9."""
    found = p2p_labeldp.audit(**SMALL, adversary=adversary, conditions={"message_loss": 0.3})
    assert (found.failed, found.conformance["dummy_calls"], found.small_clusters) == ((), 1.0, 48)


@pytest.mark.slow
def test_given_trials_run_alone_and_their_saved_row_does_not_replace_a_default_one(tmp_path):
    rounds = []
    with faulty_peers.planted("OwnLabelForAnAbstention"):
        default = measure(settings(), 8, lambda number, of: rounds.append((number, of)))
        given = measure(settings(trials=default.trials), 8)
    assert rounds == [(number, 7) for number in range(1, 8)]
    assert (default.small_clusters, default.verdict) == (48, "fail")
    assert (given.small_clusters, given.failed) == (0, None)
    assert given.epsilon_measured == default.epsilon_measured
    with saved_rows.opened(tmp_path) as saved:
        saved.append(given)
        assert not saved.answers(settings())
        saved.append(default)
        assert saved.answers(settings()) == {8: default}
