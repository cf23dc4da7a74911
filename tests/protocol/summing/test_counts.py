"""The manifest and the size of a roster fix the thresholds and the noise that the proof of masked counts needs."""

import math

import numpy as np
import pytest
from support.rounds.deployed_rounds import DeployedRound

from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.summing import counts
from p2p_labeldp.randomness import ShareWords


def manifest_with(*, colluding_share=0.0, colluders=1, **settings):
    masking = Masking(colluding_share=colluding_share, one_group=True, colluders=colluders)
    return DeployedRound(masking=masking, **settings).opened


def terms_for(size, opened):
    members = tuple(place.to_bytes(32) for place in range(size))
    return counts.parameters_of(opened, roster=b"r" * 32, members=members)


@pytest.mark.parametrize(("signed_number", "colluders", "quorum"), [(1, 3, 13), (4, 4, 13), (5, 5, 14)])
def test_the_thresholds_are_rounded_up_and_allow_for_the_larger_number_of_colluders(signed_number, colluders, quorum):
    opened = manifest_with(tolerated_loss=0.18, colluding_share=0.1, colluders=signed_number)
    group = terms_for(21, opened).group
    assert group.minimum == 18
    assert group.colluders == colluders
    assert group.honest == 18 - colluders
    assert group.quorum == quorum


def test_the_quorum_may_equal_the_minimum_but_not_exceed_it():
    group = terms_for(6, manifest_with(tolerated_loss=0.4)).group
    assert group.quorum == group.minimum == 4
    with pytest.raises(ConfigurationError, match="3 of 6 members would be enough for a sum, but 4 must confirm it"):
        terms_for(6, manifest_with(tolerated_loss=0.5))


def test_a_group_has_from_the_manifests_minimum_to_512_members():
    opened = manifest_with(minimum_size=5)
    assert terms_for(5, opened).group.size == 5
    assert terms_for(512, opened).group.size == 512
    with pytest.raises(ClusterTooSmall, match="4 members; the round needs 5"):
        terms_for(4, opened)
    with pytest.raises(ConfigurationError, match="at most 512 peers"):
        terms_for(513, opened)


def test_a_vector_that_would_not_fit_into_a_message_is_refused(monkeypatch):
    monkeypatch.setattr(counts, "MAX_NUMBERS", 3)
    assert terms_for(5, manifest_with(classes=tuple("abc"))).length == 3
    with pytest.raises(ConfigurationError, match="need 4 counts"):
        terms_for(5, manifest_with(classes=tuple("abcd")))


@pytest.mark.parametrize(("classes", "changed_counts"), [("ab", 1), ("abc", 2)])
def test_the_scale_of_the_noise_covers_all_counts_that_a_label_changes(classes, changed_counts):
    opened = manifest_with(classes=tuple(classes), target_epsilon=0.5)
    mechanism = counts.mechanism_of(opened)
    group = terms_for(5, opened).group

    def vector_with(label):
        return mechanism.vector(label, row=1, length=6, group=group, words=ShareWords(0))

    assert np.abs(vector_with(0) - vector_with(1)).sum() == changed_counts
    assert mechanism.noise_scale >= changed_counts / 0.5


def test_the_fewest_honest_members_of_a_sum_add_the_whole_noise_to_every_count():
    """By the DKW inequality, a seed fails with a probability below 2 exp(-2 * 40,000 * 0.015^2) < 1e-7."""
    opened = manifest_with(tolerated_loss=0.2, target_epsilon=1.0)
    mechanism = counts.mechanism_of(opened)
    group = terms_for(5, opened).group  # m = 4 and c = 1
    vectors = [mechanism.vector(0, row=0, length=40_000, group=group, words=ShareWords(seed)) for seed in range(3)]
    noise = sum(vectors)  # with two classes, the label 0 adds nothing
    for distance in (1, 2, 3):
        discrete_laplace_tail = math.exp(-distance) / (1 + math.exp(-1))
        assert np.mean(noise >= distance) == pytest.approx(discrete_laplace_tail, abs=0.015)
        assert np.mean(noise <= -distance) == pytest.approx(discrete_laplace_tail, abs=0.015)
