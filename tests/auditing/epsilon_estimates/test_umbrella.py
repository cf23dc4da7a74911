"""Umbrella sampling measures the code that it is given. ``benchmarks/measuring.py`` has the checks at full length.

Seeds are fixed. With another seed, each check of an interval would fail with a probability of about 10^-3.
"""

import numpy as np
import pytest
from support.bugs import planted_faults
from support.bugs.planted_faults import Correct
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing.distinguisher import expected_attack
from p2p_labeldp.auditing.epsilon_estimates.estimate import NoInterval
from p2p_labeldp.auditing.epsilon_estimates.tape import Tape
from p2p_labeldp.auditing.epsilon_estimates.umbrella import by_umbrella_sampling
from p2p_labeldp.engines.population_source import PopulationSource
from p2p_labeldp.mechanisms import randomized_response, resampling


def measured(mechanism, size=64, seed=0, **more):
    given = {"delta": size**-2, "confidence": 0.999, "steps": 20_000, **more}
    return by_umbrella_sampling(mechanism, cluster_size=size, rng=np.random.default_rng(seed), **given)


def engine(size, flip):
    return PopulationSource(cluster_size=size, flip_probability=flip, seed=0)


def holds(found, epsilon):
    return found.epsilon_measured_low <= epsilon <= found.epsilon_measured_high


def sampling(function):
    return type("Own", (Correct,), {"sample": lambda self, labels, rng: function(labels, rng)})()


@pytest.mark.medium
@pytest.mark.parametrize("size", [2, 8, 33, 300])
@pytest.mark.parametrize("flip", [0.001, 0.02, 0.3, 0.5])
def test_the_expected_attack_reaches_the_epsilon_of_the_accountant(size, flip):
    at = {"cluster_size": size, "flip_probability": flip, "delta": size**-2}
    assert expected_attack(**at).expected_epsilon_lower == pytest.approx(cluster.epsilon(**at), abs=1e-5)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "flip", "exact", "tail"),
    [(8, 0.1, 0.8712, "most"), (64, 0.02, 1.1952, "least")],
)
def test_the_interval_holds_the_exact_epsilon(size, flip, exact, tail):
    found = measured(engine(size, flip), size)
    assert holds(found, exact)
    assert found.epsilon_measured_high - found.epsilon_measured_low < 0.6 * exact
    assert f"at {tail}" in found.attack


# At the usual depth, test_the_interval_holds_the_exact_epsilon checks the position and the width of the interval.
@pytest.mark.full_depth
@pytest.mark.slow
def test_errors_are_as_large_as_the_intervals_say():
    found = [measured(engine(16, 0.1), 16, seed, confidence=0.675) for seed in range(4)]  # one standard error
    errors = [(one.epsilon_measured - 0.8415) / (one.epsilon_measured_high - one.epsilon_measured) for one in found]
    assert 0.06 < np.sum(np.square(errors)) < 20  # chi-squared with 4 degrees of freedom


@pytest.mark.slow
def test_a_shared_coin_reads_as_the_epsilon_of_its_pair():
    found = measured(planted_faults.PairsShareACoin())
    assert holds(found, 0.9262)  # computed for the event that no report is 1
    assert not holds(found, 0.793)


@pytest.mark.slow
def test_a_favoured_member_passes_the_conformance_tests_and_fails_the_verdict():
    found = p2p_labeldp.audit(mechanism=planted_faults.FavouredMember(), trials=2000, steps=60_000, confidence=0.999)
    assert holds(found, 1.440)
    assert (found.verdict, found.failed) == ("fail", ("epsilon",))
    assert "the stated epsilon 0.794 does not hold" in words_of(repr(found))
    assert "the label of member 63 changes" in words_of(repr(found))


@pytest.mark.slow
def test_the_label_that_flips_less_is_attacked():
    def lopsided(labels, rng):
        flipped = labels ^ (rng.random(labels.shape) < np.where(labels, 0.02, 0.2))
        return np.take_along_axis(flipped, rng.integers(0, 16, size=labels.shape), axis=1)

    assert "reports are 0" in measured(sampling(lopsided), 16).attack


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "name", "faulty"),
    [
        (randomized_response, "flip_threshold", lambda correct: lambda flip, classes=2: correct(flip / 5, classes)),
        (
            resampling,
            "mate_indices",
            lambda correct: lambda words, size: np.minimum(correct(words, size + 1), size - 1),
        ),
    ],
)
def test_a_fault_in_the_code_of_the_engine_moves_its_result(monkeypatch, module, name, faulty):
    monkeypatch.setattr(module, name, faulty(getattr(module, name)))
    assert measured(engine(16, 0.1), 16).epsilon_measured_low > 1  # correct: 0.84


def test_draws_are_replayed_whatever_the_mechanism_does_to_them_and_can_be_taken_back():
    def draws(labels, rng):
        first = rng.uniform(0, 2, labels.shape)
        first += rng.binomial(3, 0.5, size=labels.shape) + rng.choice(3, labels.shape, p=np.array([0.2, 0.3, 0.5]))
        return first

    tape, labels = Tape(sampling(draws), 4, np.random.default_rng(0)), np.zeros((2, 4, 6), dtype=np.uint8)
    first, again = tape.run(labels)
    assert (first == again).all()
    tape.redraw(1.0)
    tape.undo(np.array([True, False, True, False]))
    assert (tape.run(labels)[0] == first).all(axis=1).tolist() == [True, False, True, False]


OTHER = np.random.default_rng(1)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("mechanism", "more", "reason"),
    [
        (sampling(lambda labels, rng: rng.permuted(labels, axis=1)), {}, "rng.permuted cannot be replayed"),
        (sampling(lambda labels, rng: labels ^ (rng.random() < 0.1)), {}, "one row for each round"),
        (sampling(lambda labels, rng: rng.binomial(1, 0.1 + 0.8 * labels, labels.shape)), {}, "drawn alike"),
        (sampling(lambda labels, rng: rng.binomial(1, 0.1 + 0.8 * labels.mean(), labels.shape)), {}, "on the labels"),
        (sampling(lambda labels, rng: Correct().sample(labels, OTHER)), {}, "another source of randomness"),
        (sampling(lambda labels, rng: Correct().sample(labels, np.random.default_rng(rng))), {}, "substitute"),
        (sampling(lambda labels, rng: labels ^ (rng.integers(0, 8, (len(labels), 1)) == 0)), {}, "one data set only"),
        (engine(8, 0.0), {}, "never flipped"),
        (engine(8, 0.1), {"steps": 0}, "turned off"),
        (engine(8, 0.1), {"delta": 0}, "a delta above 0"),
    ],
)
def test_without_an_interval_the_reason_is_given(mechanism, more, reason):
    with pytest.raises(NoInterval, match=reason):
        measured(mechanism, 8, **more)


@pytest.mark.slow
def test_an_event_that_the_chains_do_not_reach_gives_no_interval():
    with pytest.raises(NoInterval, match="too few chains"):
        measured(engine(256, 0.3), 256, delta=1e-60)


@pytest.mark.slow
def test_an_upper_end_below_the_lower_bound_gives_no_interval():
    class Evasive(Correct):
        def sample(self, labels, rng):
            is_replayed = not isinstance(rng, np.random.Generator)
            return super().sample(labels ^ (rng.random(labels.shape) < 0.3 * is_replayed), rng)

    found = p2p_labeldp.audit(cluster_size=8, mechanism=Evasive(), trials=20_000, steps=20_000)
    assert (found.epsilon_measured, found.epsilon_measured_high) == (None, None)
    assert found.no_interval.startswith("plain rounds prove a larger epsilon")
