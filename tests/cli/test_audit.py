"""``audit`` measures the population engine and prints every result, whatever it is."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.commands.printed_output import complaint, replacing

import p2p_labeldp
from p2p_labeldp import ConfigurationError, audit
from p2p_labeldp.accounting import cluster
from p2p_labeldp.cli import main
from p2p_labeldp.engines import population_source


def audited(capsys, *arguments):
    status = main(["audit", *replacing(["--steps", "0"], arguments), "--json", "--quiet"])
    out, err = capsys.readouterr()
    assert (status, err) == (int(json.loads(out)["verdict"] == "fail"), "")
    return json.loads(out)


def test_json_object_has_the_documented_keys_in_order(capsys):
    found = audited(capsys, "--cluster-size", "10", "--flip", "0.1", "--trials", "2000")
    assert list(found) == [
        *("epsilon_lower", "confidence", "delta", "verdict", "conformance", "epsilon", "epsilon_measured"),
        *("epsilon_measured_low", "epsilon_measured_high", "method", "steps", "attack", "no_interval", "claim"),
        *("engine", "adversary", "failed"),
    ]
    assert (found["confidence"], found["delta"], found["verdict"]) == (0.99, 0.01, "pass")
    assert {"flip_rate", "mate_uniformity", "self_picks", "joint", "one_flip_for_all"} <= set(found["conformance"])
    assert all(0 <= p <= 1 for p in found["conformance"].values())


@pytest.mark.slow
@pytest.mark.parametrize(("size", "flip"), [("10", "0.25"), ("10", "0.1"), ("30", "0.01")])
def test_bound_is_positive_and_below_the_exact_epsilon(capsys, size, flip):
    # Seed 0, confidence 1 - 1e-6: the bound exceeds the exact value with probability at most 1e-6.
    found = audited(capsys, "--cluster-size", size, "--flip", flip, "--trials", "100000", "--confidence", "0.999999")
    exact = cluster.epsilon(cluster_size=int(size), flip_probability=float(flip), delta=found["delta"])
    assert found["verdict"] == "pass"
    assert exact / 2 < found["epsilon_lower"] <= exact


@pytest.mark.medium
def test_same_seed_repeats_an_audit_and_another_seed_does_not(capsys):
    asked = ["--cluster-size", "10", "--flip", "0.1", "--trials", "1000"]
    first = audited(capsys, *asked, "--seed", "5")
    assert audited(capsys, *asked, "--seed", "5") == first
    assert audited(capsys, *asked, "--seed", "6") != first


@pytest.mark.medium
def test_engine_with_another_distribution_fails_the_verdict(capsys, monkeypatch):
    real = population_source.PopulationSource
    monkeypatch.setattr(population_source, "PopulationSource", lambda **given: real(**given, exchange="permute"))
    found = audited(capsys, "--cluster-size", "20", "--flip", "0.1", "--trials", "2000")
    assert found["verdict"] == "fail"
    assert found["conformance"]["distinct_mates"] < 1e-12
    asked = ["audit", "--cluster-size", "20", "--flip", "0.1", "--trials", "2000", "--steps", "0"]
    assert main(asked) == 1
    assert main([*asked, "--no-exit-status"]) == 0
    verdict = capsys.readouterr().out.partition("Verdict")[2].splitlines()[0]
    assert verdict.split()[0] == "Failed:"
    assert "distinct_mates" in verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flip", "more", "zero"),
    [("0.5", [], True), ("0", [], False), ("0.1", ["--delta", "0"], False), ("0.1", ["--delta", "0.999"], True)],
)
def test_extreme_values_are_accepted(capsys, flip, more, zero):
    found = audited(capsys, "--cluster-size", "10", "--flip", flip, "--trials", "2000", *more)
    assert found["verdict"] == ("unclear" if flip == "0" else "pass")
    assert (found["epsilon_lower"] == 0) is zero


@pytest.mark.medium
def test_steps_that_the_audit_does_not_need_are_not_ignored_in_silence(capsys):
    command = ["audit", "--cluster-size=4", "--trials=200", "--classes=3", "--quiet"]
    assert main(command) == 0
    assert not capsys.readouterr().err
    assert main([*command, "--steps=20000"]) == 0
    assert "--steps has no effect here" in capsys.readouterr().err


def test_cluster_of_one_is_audited_at_a_given_delta(capsys):
    found = audited(capsys, "--cluster-size", "1", "--flip", "0.1", "--trials", "2000", "--delta", "0.01")
    assert found["verdict"] == "pass"
    assert 1 < found["epsilon_lower"] < 2.2


@pytest.mark.medium
def test_table_has_the_same_numbers_rounded_down(capsys):
    asked = ["--cluster-size", "10", "--flip", "0.1", "--trials", "2000", "--steps", "0"]
    lower = audited(capsys, *asked)["epsilon_lower"]
    assert main(["audit", *asked]) == 0
    out = capsys.readouterr().out
    shown = float(out.partition("at least ")[2].split()[0])
    assert 0 <= lower - shown < 1e-3
    assert "a lower bound, not a guarantee" in out
    assert "Verdict  Passed: 16 checks" in out
    assert "flip_rate" not in out
    assert main(["audit", *asked, "--verbose"]) == 0
    assert "flip_rate" in capsys.readouterr().out


@pytest.mark.slow
def test_without_options_the_measured_epsilon_stands_beside_the_exact_one(capsys):
    assert main(["audit", "--steps", "20000"]) == 0
    lines = dict(line.split(maxsplit=1) for line in capsys.readouterr().out.partition("\n\n")[0].splitlines())
    estimate, *_, low, _, high = lines["measured"].rstrip(")").split()
    assert float(low) < min(float(estimate), 0.793) < max(float(estimate), 0.793) < float(high) < 1  # 99 %, seeded
    assert lines["exact"].strip() == "0.794"
    assert "not a guarantee" in lines["method"]
    assert "finding" not in lines


@pytest.mark.medium
@pytest.mark.parametrize(
    ("more", "line"),
    [
        (["--cluster-size", "0"], "--cluster-size: 0 given; it must be an integer from 1 to 20000"),
        (["--cluster-size", "1"], "--delta: missing; 1/s^2 would be 1"),
        (["--cluster-size", "1000000"], "--cluster-size: 1000000 given"),
        (["--flip", "nan"], "--flip: nan given; it must be from 0 to 0.5"),
        (["--flip", "-1"], "--flip: -1.0 given"),
        (["--flip", "0.51"], "--flip: 0.51 given"),
        (["--trials", "1"], "--trials: 1 given; it must be an integer from 2 to 100000000"),
        (["--trials", "-5"], "--trials: -5 given"),
        (["--trials", "1000000000000"], "--trials: 1000000000000 given"),
        (["--steps", "5"], "--steps: 5 given; it must be at least 20000, or 0"),
        (["--steps", "-1"], "--steps: -1 given"),
        (["--delta", "1"], "--delta: 1.0 given"),
        (["--delta", "nan"], "--delta: nan given"),
        (["--confidence", "1"], "--confidence: 1.0 given"),
        (["--confidence", "nan"], "--confidence: nan given"),
        (["--engine", "internet"], "--engine: 'internet' given; it must be one of processes, virtual, population"),
        (["--engine", "virtual", "--peers", "1"], "--peers: 1 given"),
        (["--peers", "64"], "--peers: 64 given; it needs --engine processes"),
        (["--seed", "-1"], "--seed: -1 given; it must be from 0 to 2^64 - 1"),
        (["--seed", str(2**64)], "--seed: 18446744073709551616 given"),
    ],
)
def test_bad_input_is_one_line_and_status_2(capsys, more, line):
    healthy = ["audit", "--cluster-size", "10", "--flip", "0.1", "--trials", "100", "--steps", "0"]
    assert main(replacing(healthy, more)) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith(f"p2p-labeldp: {line}")


@pytest.mark.slow
def test_an_audit_loads_nothing_that_trains_models():
    code = "import sys, p2p_labeldp.api.audits; print('p2p_labeldp.experiment' in sys.modules)"
    root = str(Path(p2p_labeldp.__file__).parents[1])
    printed = subprocess.check_output([sys.executable, "-c", code], env={**os.environ, "PYTHONPATH": root}, text=True)
    assert printed == "False\n"


@pytest.mark.slow
def test_help_and_refusals_import_nothing_slow():
    code = """
import sys
from p2p_labeldp.cli import main
for command in (["account"], ["account", "resampling"], ["account", "privunit2"], ["plan"], ["audit"]):
    main([*command, "--help"])
main(["audit", "--cluster-size", "0", "--flip", "0.1", "--trials", "9"])
main(["plan", "--epsilon", "1"])
slow = {"numpy", "scipy", "rich", "dp_accounting"} & set(sys.modules)
sys.exit(f"imported: {slow}" if slow else 0)
"""
    root = str(Path(p2p_labeldp.__file__).parents[1])
    ended = subprocess.run(
        [sys.executable, "-W", "error", "-c", code],
        env={**os.environ, "PYTHONPATH": root},
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    assert "    p2p-labeldp audit --cluster-size 10 --flip 0.1 --trials 100000\n" in ended.stdout


def test_an_epsilon_for_resampling_is_refused_with_what_to_give_instead(capsys):
    assert "give --flip instead, which `plan` finds" in complaint(capsys, "audit", "--epsilon", 0.5)
    with pytest.raises(ConfigurationError, match=r"epsilon: .* give flip= instead, which `plan` finds"):
        audit(epsilon=0.5)


def test_a_remedy_of_the_command_names_its_option_and_not_the_argument_in_python(capsys):
    assert complaint(capsys, "audit", "--set", "conditions.leaving=0.1", "--engine", "virtual").endswith("--pool")
