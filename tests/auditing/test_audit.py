"""One audit returns lower bound, verdict and record, and 0 if there is no privacy loss."""

import json
import math
import pkgutil
import subprocess
import sys

import numpy as np
import pytest
from support.bugs import broken_mechanisms as broken

from p2p_labeldp import auditing
from p2p_labeldp.auditing.audit import audit, default_delta
from p2p_labeldp.auditing.conformance import ConformanceVerdict
from p2p_labeldp.errors import ConfigurationError


def law_of_t(size, flip, seed):
    """Draws T by two binomials, which is fast and exact for Algorithm 2."""
    rng = np.random.default_rng(seed)

    def draw_ones(*, ones, rounds):
        m = rng.binomial(ones, 1 - flip, rounds) + rng.binomial(size - ones, flip, rounds)
        return rng.binomial(size, m / size)

    return draw_ones


@pytest.mark.slow
def test_bound_is_near_the_expected_one_and_below_the_exact_epsilon():
    result = audit(law_of_t(100, 0.1, 1), cluster_size=100, flip_probability=0.1, trials=2_000_000)
    (event,) = result.events
    assert result.bound.epsilon_lower == pytest.approx(event.expected_epsilon_lower, abs=0.08)
    assert 0.45 < result.bound.epsilon_lower < 0.7299
    assert result.bound.delta == 1e-4
    assert result.verdict is ConformanceVerdict.PASS


def without_the_differing_label(draw):
    """Returns a mechanism that runs both neighbouring data sets as the first."""
    return lambda *, ones, rounds: draw(ones=0 if ones == 1 else ones, rounds=rounds)


@pytest.mark.slow
def test_audit_of_two_equal_data_sets_gives_0_on_40_seeds():
    # Each of the two ends has an error of 2.5e-5. A bound above 0 needs a difference of 5.7 standard deviations between
    # the two counts, which one of 80 audits has with probability below 1e-6. In the control, the bound is above 0.
    for seed in range(40):
        draw = law_of_t(20, 0.1, seed)
        claim = {"cluster_size": 20, "flip_probability": 0.1, "trials": 50_000, "delta": 1e-3, "confidence": 1 - 5e-5}
        assert audit(without_the_differing_label(draw), **claim).bound.epsilon_lower == 0.0
        assert audit(without_the_differing_label(draw), **claim, both_directions=True).bound.epsilon_lower == 0.0
        assert audit(draw, **claim).bound.epsilon_lower > 0.0


def test_both_directions_share_the_allowed_error():
    result = audit(law_of_t(30, 0.05, 3), cluster_size=30, flip_probability=0.05, trials=200_000, both_directions=True)
    assert [event.direction for event in result.events] == ["add", "remove"]
    assert result.bound.direction in ("add", "remove")
    assert result.bound.epsilon_lower > 0.3


def test_mechanism_with_too_few_flips_exceeds_its_stated_epsilon():
    # The mechanism states f = 0.25 at s = 10 (exact epsilon 0.4718 at 1/s^2), but uses 0.05 (exact epsilon above 1).
    result = audit(law_of_t(10, 0.05, 3), cluster_size=10, flip_probability=0.25, trials=200_000)
    assert result.bound.epsilon_lower > 0.4718
    assert result.verdict is ConformanceVerdict.FAIL


@pytest.mark.medium
def test_whole_rounds_detect_more_faults():
    for mechanism, verdict in (
        (broken.Simulator, ConformanceVerdict.PASS),
        (broken.SelfExcluded, ConformanceVerdict.FAIL),
    ):
        simulator = mechanism(flip_probability=0.1, seed=1)
        claim = {"cluster_size": 50, "flip_probability": 0.1, "trials": 2000}
        assert audit(simulator.ones(50), **claim, draw_rounds=simulator).verdict is verdict
        assert audit(simulator.ones(50), **claim).verdict is ConformanceVerdict.PASS  # T alone does not show the fault


@pytest.mark.slow
@pytest.mark.parametrize(
    "mechanism",
    [
        broken.FlipTooSmall,
        broken.SelfExcluded,
        broken.FreshFlipForEachAsker,
        broken.Permutation,
        broken.BiasedIndex,
        broken.SharedSeed,
    ],
)
def test_same_audit_detects_each_fault(mechanism):
    simulator = mechanism(flip_probability=0.1, seed=2)
    claim = {"cluster_size": 50, "flip_probability": 0.1, "trials": 10_000}
    assert audit(simulator.ones(50), **claim, draw_rounds=simulator).verdict is ConformanceVerdict.FAIL


def test_record_is_plain_json_with_the_documented_names():
    result = audit(law_of_t(16, 0.1, 1), cluster_size=16, flip_probability=0.1, trials=1000)
    record = json.loads(json.dumps(result.record(), allow_nan=False))
    assert {"epsilon_lower", "confidence", "delta", "conformance", "verdict"} <= set(record)
    assert record["verdict"] == "pass"
    assert record["delta"] == 1 / 256
    assert all(0 <= p <= 1 for p in record["conformance"].values())
    assert "epsilon" not in record


@pytest.mark.parametrize(("flip", "size"), [(0.5, 10), (0.0, 10), (1e-12, 5), (0.1, 2), (0.3, 1)])
def test_extreme_values_give_finite_bounds(flip, size):
    result = audit(law_of_t(size, flip, 1), cluster_size=size, flip_probability=flip, trials=1000, delta=0.01)
    assert math.isfinite(result.bound.epsilon_lower)
    assert result.bound.epsilon_lower >= 0
    assert (result.bound.epsilon_lower == 0) == (flip == 0.5)
    assert result.verdict is ConformanceVerdict.PASS


def test_cluster_of_one_needs_a_delta():
    assert default_delta(2) == 0.25
    with pytest.raises(ConfigurationError, match="delta"):
        default_delta(1)


@pytest.mark.parametrize(
    "wrong",
    [{"trials": 1}, {"trials": 1.5}, {"delta": 1.0}, {"confidence": 1.0}, {"ones": 10}, {"flip_probability": 0.6}],
)
def test_numbers_out_of_range_are_refused_by_name_before_any_round(wrong):
    def never(**_):
        raise AssertionError

    claim = {"cluster_size": 10, "flip_probability": 0.1, "trials": 100}
    with pytest.raises(ConfigurationError, match=next(iter(wrong))):
        audit(never, **claim | wrong)


@pytest.mark.medium
def test_auditing_never_imports_accounting():
    modules = [module.name for module in pkgutil.iter_modules(auditing.__path__)]
    assert "distinguisher" in modules
    imports = ";".join(f"import p2p_labeldp.auditing.{name}" for name in modules)
    program = f"import sys;{imports};print(sum('accounting' in name for name in sys.modules))"
    answer = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert answer.stdout.strip() == "0"
