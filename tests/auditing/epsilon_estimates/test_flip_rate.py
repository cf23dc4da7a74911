"""The flip rate of real peers gives an interval for epsilon, unless their rounds contradict its assumptions."""

import contextlib

import pytest
from support.bugs import planted_faults
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp import randomness
from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing import Rounds
from p2p_labeldp.auditing.audit import none_one_or_all
from p2p_labeldp.auditing.epsilon_estimates.estimate import NoInterval
from p2p_labeldp.auditing.epsilon_estimates.flip_rate import by_flip_rate
from p2p_labeldp.mechanisms import randomized_response


def measured(name, seed=0, rows=8, size=64, flip=0.1, confidence=0.99):
    """Returns the estimate for simulated peers that draw like real ones."""
    peers, labels = getattr(planted_faults, name)(), none_one_or_all(rows, size)
    peers.flip_probability = flip
    words = randomness.bulk_label_words(seed, 0, rows * size).reshape(rows, size, -1)
    selected = peers.mates(words[..., randomness.MATE_WORD] / 2.0**64)
    reports = peers.reports(labels, words[..., randomness.FLIP_WORD] / 2.0**64, selected)
    rounds = Rounds(labels=labels, mates=selected, reports=reports)
    return by_flip_rate(rounds, words, delta=size**-2, confidence=confidence)


@pytest.mark.medium
def test_the_interval_allows_for_flips_that_were_too_rare_to_be_seen(monkeypatch):
    assert measured("Correct").epsilon_measured_low < 0.7932 < measured("Correct").epsilon_measured_high
    monkeypatch.setattr(
        planted_faults.Correct, "flips", lambda self, randomness: (randomness < 0.1) | (randomness > 0.995)
    )
    true, held = cluster.epsilon(cluster_size=64, flip_probability=0.105, delta=64**-2), []
    for seed in range(40):
        with contextlib.suppress(NoInterval):  # one of the additional flips was seen
            found = measured("Correct", seed)
            held.append(found.epsilon_measured_low <= true <= found.epsilon_measured_high)
    assert held
    assert held.count(False) <= 3  # each seed misses with probability below 0.01, so this fails with below 10^-3


def test_too_few_flips_read_as_a_larger_epsilon():
    found = measured("FlipsTooSeldom")
    assert 0.794 < found.epsilon_measured_low < 0.843 < found.epsilon_measured_high < 0.92


@pytest.mark.parametrize(
    ("name", "more", "reason"),
    [
        ("FavouredMember", {}, "selected another member"),
        ("SelectsItself", {}, "selected another member"),
        ("FlipsForEachRequest", {}, "own random word"),
        ("PairsShareACoin", {}, "own random word"),
        ("Correct", {"flip": 0.001}, "do not rule out a flip rate of 0"),
        ("Correct", {"flip": 0.9}, "more than half"),
    ],
)
def test_without_an_interval_the_reason_is_given(name, more, reason):
    with pytest.raises(NoInterval, match=reason):
        measured(name, **more)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:no check failed, but the interval is too wide")
def test_real_peers_are_measured_from_python_and_faulty_ones_get_no_interval(monkeypatch):
    asked = {"flip_probability": 0.25, "engine": "virtual", "peers": 48}
    (row,) = p2p_labeldp.measure(sizes=[8], settings={"data.peers": 6}, **asked).rows
    assert (row.method, row.steps, row.trials) == ("flip_rate", 0, 6)
    assert row.epsilon_measured_low < row.epsilon < row.epsilon_measured_high
    found = p2p_labeldp.audit(cluster_size=8, **asked)
    assert (found.epsilon, found.epsilon_measured) == (row.epsilon, row.epsilon_measured)
    assert "measures a parameter" in words_of(repr(found))
    monkeypatch.setattr(randomized_response, "flip", lambda label, *rest, **more: 1 - label)
    assert p2p_labeldp.audit(cluster_size=8, **asked).no_interval == "the peers failed a conformance test"
