"""Composition of different releases. The oracle enumerates every flip and every selected member of a small cluster."""

import itertools
import math
from functools import cache

import numpy as np
import pytest
from scipy import stats

from p2p_labeldp.accounting import cluster, multiclass
from p2p_labeldp.accounting.dp_sgd import gaussian
from p2p_labeldp.accounting.ledger import sum_of_releases
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.ledger.releases import EVERYBODY, LEARNER, MODELS, NoisySteps, PureRelease, UpdateRounds
from p2p_labeldp.errors import UnsupportedComposition
from p2p_labeldp.mechanisms.randomized_response import local_epsilon


@cache
def law_of_reports(labels, flip, classes):
    """Probability of each histogram of reports, given the true labels of a cluster."""
    size = len(labels)
    law = {}
    for flipped in itertools.product(range(classes), repeat=size):
        kept = sum(a == b for a, b in zip(labels, flipped, strict=True))
        probability = (1 - flip) ** kept * (flip / (classes - 1)) ** (size - kept)
        for members in itertools.product(range(size), repeat=size):
            histogram = tuple(np.bincount([flipped[member] for member in members], minlength=classes).tolist())
            law[histogram] = law.get(histogram, 0.0) + probability / size**size
    return law


def exact_delta(epsilon, rounds, size, flip, classes):
    """Largest hockey-stick divergence of independent rounds, over all labels and both directions."""
    worst = 0.0
    for others in itertools.combinations_with_replacement(range(classes), size - 1):
        for label, other_label in itertools.permutations(range(classes), 2):
            law = law_of_reports((label, *others), flip, classes)
            other_law = law_of_reports((other_label, *others), flip, classes)
            total = 0.0
            for view in itertools.product(law, repeat=rounds):
                probability = math.prod(law[reports] for reports in view)
                other_probability = math.prod(other_law.get(reports, 0.0) for reports in view)
                total += max(0.0, probability - math.exp(epsilon) * other_probability)
            worst = max(worst, total)
    return worst


@pytest.mark.medium
@pytest.mark.parametrize(("size", "classes", "flip"), [(4, 2, 0.2), (3, 3, 0.3)])
@pytest.mark.parametrize("epsilon", [0.2, 0.8])
def test_rounds_with_new_flips_cost_no_more_than_stated(size, classes, flip, epsilon):
    release = LabelRounds(clusters=(Members(size=size, flip_probability=flip),), num_classes=classes)
    once, twice = (exact_delta(epsilon, rounds, size, flip, classes) for rounds in (1, 2))
    assert once * (1 - 1e-9) <= release.delta(LEARNER, epsilon) <= 1.5 * once
    assert twice * (1 - 1e-9) <= sum_of_releases.delta({release: 2}, LEARNER, epsilon) <= 1.5 * twice


@pytest.mark.medium
@pytest.mark.parametrize(("size", "flip"), [(10, 0.1), (100, 0.03), (1000, 0.01)])
def test_a_loss_distribution_has_nearly_the_exact_epsilon(size, flip):
    release = LabelRounds(clusters=(Members(size=size, flip_probability=flip),))
    exact = cluster.epsilon(cluster_size=size, flip_probability=flip, delta=1 / size**2)
    assert exact - 1e-6 <= release.losses(LEARNER).get_epsilon_for_delta(1 / size**2) <= 1.01 * exact


@pytest.mark.slow
def test_gaussian_releases_add_up_to_one():
    releases = {NoisySteps(noise_multiplier=z, sampling_probability=1.0, steps=n): 1 for z, n in ((8.0, 4), (5.0, 1))}
    mu = math.hypot(2 * math.sqrt(4) / 8, 2 / 5)
    assert sum_of_releases.epsilon(releases, LEARNER, 1e-5) == pytest.approx(gaussian.epsilon(mu, 1e-5), rel=1e-3)


def test_randomized_responses_add_up_as_binomials_do():
    level = 0.4
    times = 6
    epsilon = 1.0
    right = 1 / (1 + math.exp(-level))
    counts = np.arange(times + 1)
    p, q = (stats.binom.pmf(counts, times, share) for share in (right, 1 - right))
    exact = np.maximum(p - math.exp(epsilon) * q, 0).sum()
    release = PureRelease(mechanism="uniform_rr", level=level)
    assert sum_of_releases.delta({release: times}, LEARNER, epsilon) == pytest.approx(exact, rel=1e-2)
    assert sum_of_releases.epsilon({release: times}, LEARNER, 0.0) == pytest.approx(times * level)


@pytest.mark.slow
def test_different_releases_cost_less_than_the_sum_and_more_than_each():
    labels = LabelRounds(clusters=(Members(size=100, flip_probability=0.03),))
    steps = NoisySteps(noise_multiplier=2.0, sampling_probability=0.01, steps=100)
    each = [release.epsilon(LEARNER, 1e-4) for release in (labels, steps)]
    both = sum_of_releases.epsilon({labels: 1, steps: 1}, LEARNER, 1e-4)
    assert max(each) < both < sum(each)


def test_each_adversary_has_an_account_of_its_own():
    steps = NoisySteps(noise_multiplier=8.0, sampling_probability=0.1, steps=10)
    updates = UpdateRounds(models=steps, report_epsilon=6.0, reports=3)
    assert updates.epsilon(MODELS, 1e-5) == steps.epsilon(MODELS, 1e-5)
    assert updates.epsilon(LEARNER, 1e-5) == updates.epsilon(EVERYBODY, 1e-5) == pytest.approx(18.0, abs=1e-4)
    labels = LabelRounds(clusters=(Members(size=10, flip_probability=0.1),))
    assert labels.delta(LEARNER, 0.5) < labels.delta("learner+1", 0.5) < labels.delta(EVERYBODY, 0.5)
    assert labels.epsilon("learner+10", 1e-3) == labels.epsilon(EVERYBODY, 1e-3) == local_epsilon(0.1)


@pytest.mark.parametrize("view", ["learner+1", "learner+2"])
def test_a_coalition_has_a_loss_distribution_above_its_exact_profile(view):
    release = LabelRounds(clusters=(Members(size=20, flip_probability=0.1),))
    losses = release.losses(view)
    for epsilon in (0.5, 1.0, 1.5):
        exact = release.delta(view, epsilon)
        assert exact * (1 - 1e-9) <= losses.get_delta_for_epsilon(epsilon) <= 1.3 * exact


@pytest.mark.parametrize("view", [EVERYBODY, "learner+20"])
def test_against_all_members_the_loss_distribution_is_that_of_the_flip(view):
    flip = 0.1
    losses = LabelRounds(clusters=(Members(size=20, flip_probability=flip),)).losses(view)
    for epsilon in (0.5, 1.0, 1.5):
        exact = 1 - flip - math.exp(epsilon) * flip
        assert exact * (1 - 1e-9) <= losses.get_delta_for_epsilon(epsilon) <= 1.01 * exact


@pytest.mark.parametrize(("sampling", "is_exact"), [(1, True), (0.01, False)])
def test_noisy_steps_name_their_parameters_and_are_exact_only_without_sampling(sampling, is_exact):
    steps = NoisySteps(noise_multiplier=2.0, sampling_probability=sampling, steps=100)
    assert steps.describe() == f"DP-SGD, 100 steps, noise 2, sampling {sampling}"
    assert steps.is_exact(LEARNER) is is_exact


@pytest.mark.slow
def test_a_roster_has_a_loss_distribution_between_that_of_a_full_round_and_its_bound():
    all_answer = LabelRounds(clusters=(Members(size=30, flip_probability=0.05),))
    release = LabelRounds(clusters=(Members(size=30, flip_probability=0.05, holding_minimum=28),))
    losses = release.losses(LEARNER)
    for epsilon in (0.3, 0.9):
        from_losses = losses.get_delta_for_epsilon(epsilon)
        assert all_answer.delta(LEARNER, epsilon) <= from_losses <= 1.1 * release.delta(LEARNER, epsilon)


def test_disjoint_clusters_cost_the_largest():
    sizes = [Members(size=size, flip_probability=0.05) for size in (30, 60)]
    alone = [LabelRounds(clusters=(members,)) for members in sizes]
    both = LabelRounds(clusters=tuple(sizes))
    assert both.epsilon(LEARNER, 1e-3) == max(release.epsilon(LEARNER, 1e-3) for release in alone)
    assert both.delta(LEARNER, 0.5) == max(release.delta(LEARNER, 0.5) for release in alone)


@pytest.mark.medium
def test_noise_too_small_for_the_grid_counts_as_infinite_loss():
    loud = NoisySteps(noise_multiplier=0.01, sampling_probability=0.5, steps=1)
    assert loud.losses(LEARNER).get_delta_for_epsilon(10.0) == 1.0


def test_rounds_with_losses_are_not_repeated():
    with pytest.raises(UnsupportedComposition, match="all members answer"):
        LabelRounds(clusters=(Members(size=30, flip_probability=0.05, holding_minimum=28),), rounds=2)


def test_nothing_released_has_no_loss_distribution():
    assert sum_of_releases.epsilon({}, LEARNER, 1e-5) == sum_of_releases.delta({}, LEARNER, 1.0) == 0.0
    with pytest.raises(UnsupportedComposition, match="nothing was released"):
        sum_of_releases.losses({}, LEARNER)


@pytest.mark.medium
def test_more_classes_have_the_bound_of_their_cluster():
    release = LabelRounds(clusters=(Members(size=40, flip_probability=0.4),), num_classes=5)
    members = multiclass.Classes(cluster_size=40, num_classes=5, flip_probability=0.4)
    assert release.epsilon(LEARNER, 1e-3) == multiclass.epsilon(members, 1e-3)
    assert release.losses(LEARNER).get_epsilon_for_delta(1e-3) == pytest.approx(
        multiclass.epsilon(members, 1e-3), rel=1e-2
    )


def test_extra_reports_are_refused_against_a_coalition():
    """The bound for coalitions assumes one report per member, so it would be too small."""
    release = LabelRounds(clusters=(Members(size=20, flip_probability=0.05),), reports=400)
    with pytest.raises(UnsupportedComposition):
        release.delta("learner+1", 0.3)
    with pytest.raises(UnsupportedComposition):
        release.losses("learner+1")


def test_fewer_reports_keep_the_bound_against_a_coalition():
    clusters = (Members(size=20, flip_probability=0.05),)
    fewer = LabelRounds(clusters=clusters, reports=10)
    usual = LabelRounds(clusters=clusters)
    assert fewer.delta(LEARNER, 0.3) < fewer.delta("learner+1", 0.3) == usual.delta("learner+1", 0.3)
