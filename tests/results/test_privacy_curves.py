"""The curves of a page agree with the accountant."""

import math

import pytest
from support.results.example_runs import changed, cluster, kept

from p2p_labeldp.accounting import multiclass, planning
from p2p_labeldp.accounting.distributions.exact_loss import local_delta
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.results import privacy_curves


@pytest.mark.medium
def test_curves_agree_with_the_accountant():
    for at in (0.0, 0.5, 1.0, 2.0):
        assert privacy_curves.pure(math.log(4), at) == pytest.approx(local_delta(0.2, at))
    one = cluster(
        size=25, flip_probability=0.052703, epsilon=1.0, delta=1 / 625, local_epsilon=math.log(1 / 0.052703 - 1)
    )
    run = kept(changed(clusters=[cluster(), one]), happened=[])
    found = privacy_curves.profile(run)
    assert found.cluster is one
    learner, local = dict(found.learner), dict(found.local)
    assert 0.9 / 625 < learner[1.0] <= 1 / 625  # the smallest flip probability for epsilon 1
    assert all(learner[at] <= local[at] + 1e-12 for at in learner)  # both end here, except for rounding
    assert privacy_curves.classes_of(one) == 2
    three = cluster(flip_probability=0.02, local_epsilon=math.log(0.98 / 0.01))
    assert privacy_curves.classes_of(three) == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("exchange", "size"), [("resample", 60), ("permute", 60), ("resample", privacy_curves.CLASS_ROSTER_SIZE + 1)]
)
def test_curves_of_more_than_two_classes_agree_with_the_accountant(exchange, size):
    f, delta = 0.05, 1 / size**2
    classes = Classes(cluster_size=size, num_classes=3, flip_probability=f)
    if exchange == "permute":
        promised = multiclass.shuffled_epsilon(classes, delta)
    else:
        promised = planning.roster_epsilon(
            size, planning.holding_minimum(size, 0.05), f, delta, num_classes=3, rule="malicious"
        )
    stated = {"epsilon": promised, "delta": delta, "local_epsilon": math.log(0.95 * 2 / f)}
    one = cluster(size=size, flip_probability=f, adversary="malicious", **stated)
    run = kept(changed(clusters=[one]), happened=[], exchange={"kind": exchange})
    found = privacy_curves.profile(run)
    learner, local = dict(found.learner), dict(found.local)
    assert found.bound
    assert found.losses == (exchange == "resample" and size == 60)
    assert learner[promised] <= delta * (
        1 + 1e-6
    )  # the curve meets the stated guarantee, or is below it if all members answer
    assert learner[promised] > (0.99 * delta if found.losses or exchange == "permute" else 0.2 * delta)
    assert all(learner[at] <= local[at] + 1e-12 for at in learner)
    assert list(learner.values()) == sorted(learner.values(), reverse=True)
    assert local[one.local_epsilon] == pytest.approx(0, abs=1e-12)
    assert local[0.0] == pytest.approx(0.95 - 0.025)


@pytest.mark.slow
@pytest.mark.parametrize("exchange", ["resample", "permute"])
def test_epsilon_by_size_has_points_for_more_than_two_classes(exchange):
    one = cluster(size=60, flip_probability=0.05, local_epsilon=math.log(0.95 * 2 / 0.05))
    curve = privacy_curves.by_size(kept(changed(clusters=[one]), happened=[], exchange={"kind": exchange}))
    assert (curve[0][0], curve[-1][0], len(curve)) == (20, 180, privacy_curves.CLASS_POINTS)
    size, epsilon = curve[0]
    classes = Classes(cluster_size=size, num_classes=3, flip_probability=0.05)
    if exchange == "permute":
        assert epsilon == multiclass.shuffled_epsilon(classes, 1 / size**2)
    else:
        assert epsilon == planning.roster_epsilon(size, size, 0.05, 1 / size**2, num_classes=3, rule="malicious")


def test_curves_of_gaussian_noise_stay_at_or_above_the_stated_delta():
    noisy = cluster(flip_probability=None, epsilon=1.0, delta=1e-4, local_epsilon=9.0)
    run = kept(changed(clusters=[noisy]), happened=[], mechanism={"kind": "masked_feature_sums"})
    found = privacy_curves.profile(run)
    assert dict(found.learner)[1.0] == dict(found.local)[9.0] == 1e-4
    assert min(delta for _, delta in found.learner) == 1e-4
