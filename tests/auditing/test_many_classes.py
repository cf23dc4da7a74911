"""The attack on three or more classes is nearly the best, its bound is valid, and it finds too few flips."""

import itertools
import json
import math

import numpy as np
import pytest
from scipy.stats import multinomial

import p2p_labeldp
from p2p_labeldp.auditing import many_classes
from p2p_labeldp.auditing.learned_attack.bound import learned_bound
from p2p_labeldp.auditing.lower_bound import log_ratios
from p2p_labeldp.cli.app import main
from p2p_labeldp.engines.population_source import PopulationSource
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import randomized_response

TEN = {"cluster_size": 16, "flip_probability": 0.47, "num_classes": 10}


def joint_distribution(size, classes, flip):
    """Returns P(A reports of 0, B reports of 1) if the victim has label 1, as a sum over all flipped counts."""
    q = flip / (classes - 1)
    zeros, ones = np.indices((size + 1, size + 1))
    outcomes = np.stack([zeros, ones, size - zeros - ones], axis=-1)
    joint = np.zeros(zeros.shape)
    for others in outcomes[zeros + ones < size] - (0, 0, 1):
        for own, probability in zip(np.eye(3), (q, 1 - flip, flip - q), strict=True):
            weight = probability * multinomial.pmf(others, size - 1, (q, q, 1 - 2 * q))
            shares = (others + own) / size
            joint += weight * np.prod(shares ** np.maximum(outcomes, 0), axis=-1)
    orders = [math.comb(size, a) * math.comb(size - a, b) for a, b in itertools.product(range(size + 1), repeat=2)]
    return joint * np.reshape(orders, joint.shape)


def audited(size, classes, flip, *, trials, seed=0, confidence=0.99):
    engine = PopulationSource(cluster_size=size, flip_probability=flip, seed=seed, classes=classes)
    rng, labels = np.random.default_rng(seed), many_classes.neighbours(size)
    counts = tuple(many_classes.counts_of(engine.sample(np.tile(row, (trials // 2, 1)), rng)) for row in labels)
    rounds = engine.draw_rounds(labels=labels)
    return many_classes.audit_classes(counts, rounds, flip_probability=flip, delta=size**-2, confidence=confidence)


@pytest.mark.slow
@pytest.mark.parametrize(("size", "classes", "flip"), [(2, 3, 0.23), (8, 3, 0.27), (16, 10, 0.47), (16, 77, 0.78)])
def test_the_event_is_within_a_hundredth_of_the_best_for_the_exact_joint_distribution(size, classes, flip):
    more = joint_distribution(size, classes, flip)
    assert more.sum() == pytest.approx(1)
    half = 50_000

    def expected_bound(p, q):
        hits = (half * np.minimum(one, 1) for one in (p, q))
        return log_ratios(*hits, trials=half, delta=size**-2, alpha=0.005).max()

    order = np.argsort(-(more / (more.T + 1e-300)).ravel())
    best = expected_bound(more.ravel()[order].cumsum(), more.T.ravel()[order].cumsum())
    found = audited(size, classes, flip, trials=2 * half)
    attack = many_classes.class_attack(cluster_size=size, flip_probability=flip, classes=classes)
    event = attack.scores(np.indices(more.shape)) >= found.events[0].threshold
    assert expected_bound(more[event].sum(), more.T[event].sum()) > best - 0.01 > 0.7
    # Six standard errors: a correct count fails with probability 2e-9.
    for hits, share in ((found.bound.tally.hits, more[event]), (found.bound.tally.hits_neighbour, more.T[event])):
        assert hits == pytest.approx(half * share.sum(), abs=6 * math.sqrt(half * share.sum()))


@pytest.mark.slow
def test_the_bound_exceeds_the_exact_epsilon_no_more_often_than_its_confidence_allows():
    """Each of 40 bounds is wrong with probability at most 0.1, so over 15 are with probability below 1e-6."""
    more = joint_distribution(2, 3, 0.23)
    epsilons = [audited(2, 3, 0.23, trials=4000, seed=seed, confidence=0.9).bound.epsilon_lower for seed in range(40)]
    assert sum(np.maximum(more - math.exp(epsilon) * more.T, 0).sum() < 1 / 4 for epsilon in epsilons) <= 15
    assert np.median(epsilons) > 0.8


@pytest.mark.parametrize(("flip", "least", "most"), [(0.0, 3, math.inf), (0.75, 0, 0)])
def test_no_flips_show_a_large_loss_and_uniform_labels_show_none(flip, least, most):
    """A bound above 0 for uniform labels has probability below 0.01."""
    found = audited(4, 4, flip, trials=2000)
    assert least <= found.bound.epsilon_lower <= most
    assert found.verdict == "pass"


@pytest.mark.slow
def test_correct_code_passes_and_half_of_the_stated_flips_fail(monkeypatch):
    """Correct code fails with probability 2e-9. Each planted difference is far above ten standard errors."""
    correct = p2p_labeldp.audit(**TEN, trials=30_000)
    assert correct.verdict == "pass"
    assert 0.6 < correct.epsilon_lower < correct.epsilon < 1
    assert "  at most  " in repr(correct)
    threshold = randomized_response.flip_threshold
    monkeypatch.setattr(randomized_response, "flip_threshold", lambda flip, classes=2: threshold(flip / 2, classes))
    faulty = p2p_labeldp.audit(**TEN, trials=30_000)
    assert faulty.verdict == "fail"
    assert {"attack_counts", "flip_rate", "epsilon"} <= set(faulty.failed)


@pytest.mark.slow
def test_the_command_takes_the_number_of_classes(capsys):
    assert main(["audit", "--cluster-size", "8", "--classes", "5", "--flip", "0.6", "--trials", "2000", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)
    assert (found["attack"], found["verdict"]) == (many_classes.ATTACK, "pass")
    stated = p2p_labeldp.account(cluster_size=8, flip_probability=0.6, num_classes=5, rule="all_answer")
    assert found["epsilon"] == stated.epsilon


@pytest.mark.parametrize("other", [{"engine": "virtual"}, {"pool": 12}, {"mechanism": "masked_counts"}])
def test_classes_are_refused_where_no_audit_has_them(other):
    with pytest.raises(ConfigurationError, match="num_classes: 10 given, but more than two classes are audited only"):
        p2p_labeldp.audit(**TEN, **other)


@pytest.mark.slow
def test_the_bound_for_any_mechanism_counts_both_classes_too():
    """Counting one class gives less than 0.6 here. The limit is four standard errors below the expected bound."""
    engine = PopulationSource(cluster_size=8, flip_probability=0.27, seed=0, classes=3)
    found, _ = learned_bound(engine, cluster_size=8, trials=60_000, rng=np.random.default_rng(0), delta=1 / 64)
    assert 0.66 < found.epsilon_lower < 1
