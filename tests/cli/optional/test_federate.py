"""``federate`` prints accuracy and two guarantees, as text or JSON, on every engine."""

import json

import pytest

from p2p_labeldp.cli import main

pytestmark = pytest.mark.usefixtures("coarse_accountant")

SMALL = [f"--set={change}" for change in ("data.peers=20", "updates.rounds=4", "updates.sampling_rate=0.5")]
SEEDED = "seeded run: these examples are not private (seed 5 determines every update)"
ON_EVERY_ENGINE = ("parameters_digest", "cohorts", "accuracy", "central", "local", "reconstruction", "config_hash")


def call(capsys, *arguments, engine="population"):
    assert main(["federate", "--engine", engine, "--seed", "5", *SMALL, *arguments]) == 0
    return capsys.readouterr()


def record(capsys, *arguments, engine="population"):
    return json.loads(call(capsys, "--json", "--quiet", *arguments, engine=engine).out)


@pytest.mark.slow
def test_stdout_has_only_the_json_object_with_accuracy_and_three_guarantees(capsys):
    out, err = call(capsys, "--json", "--quiet")
    assert out.count("\n") == 1
    assert err == SEEDED + "\n"
    said = json.loads(out, parse_constant=lambda name: pytest.fail(f"{name} is not JSON"))
    assert list(said) == [
        "engine", "peers", "model", "dimension", "rounds", "cohorts", "projection", "shrunk_share", "accuracy",
        "central", "local", "reconstruction", "parameters_digest", "seconds", "messages", "bytes", "config_hash",
        "seed", "complete",
    ]  # fmt: skip
    assert set(said["accuracy"]) == {"private", "non_private", "majority", "held_out"}
    assert said["central"]["epsilon"] <= said["central"]["target_epsilon"] == 2.0
    assert said["local"]["epsilon"] == 6.0 * said["local"]["participations"]
    assert 0 < said["reconstruction"]["success"] < 1
    assert said["reconstruction"]["note"].startswith("no guarantee of this run")


@pytest.mark.slow
def test_the_virtual_engine_gives_the_same_model_and_guarantees(capsys):
    arrays, memory = (record(capsys, engine=engine) for engine in ("population", "virtual"))
    for name in ON_EVERY_ENGINE:
        assert arrays[name] == memory[name]
    assert arrays["messages"] is None
    assert memory["messages"] > 0


# At the usual depth, test_one_seed_gives_one_model_on_all_engines_and_a_learner_process_signs in
# test_federate_with_table.py compares the processes with the other engines.
@pytest.mark.full_depth
@pytest.mark.slow
@pytest.mark.processes
def test_processes_give_the_same_model_and_guarantees(capsys):
    arrays, memory, real = (record(capsys, engine=engine) for engine in ("population", "virtual", "processes"))
    for name in ON_EVERY_ENGINE:
        assert arrays[name] == memory[name] == real[name]
    assert arrays["messages"] is None
    assert memory["messages"] > 0
    assert real["bytes"] > 0


@pytest.mark.slow
def test_text_names_the_two_guarantees_and_the_seed(capsys):
    out, err = call(capsys, "--verbose")
    assert "The accuracy on held-out rows is 0." in out
    assert "None in this run, because its seed (5) is known." in out
    for name in ("central", "local"):
        assert f"row is the {name} epsilon" in out
    assert "reconstruction" not in out
    assert "guess" not in out
    assert "at most 3 reports with epsilon 6 each. Its budget is 18." in out
    assert err == "20 peers, 4 rounds of about 10 each, on the population engine\n"


@pytest.mark.slow
def test_reduced_sigma_causes_a_warning_and_is_printed_with_the_required_one(capsys):
    out, err = call(capsys, "--set", "updates.sigma=0.1", "--quiet")
    assert err.count("\n") == 1
    assert err.startswith("warning: sigma 0.1 is below ")
    assert "the noise is reduced to 0.1; epsilon 2 takes a sigma of " in out


@pytest.mark.medium
def test_epsilon_is_infinite_without_noise(capsys):
    out, _ = call(capsys, "--set", "updates.sigma=0", "--json", "--quiet")
    assert json.loads(out)["central"]["epsilon"] == "inf"
    assert "Without noise, there is no central epsilon." in call(capsys, "--set", "updates.sigma=0", "--quiet").out


def test_noise_too_small_for_exact_sums_is_refused(capsys):
    assert main(["federate", "--engine", "population", "--seed", "5", *SMALL, "--set", "updates.sigma=1e-170"]) == 2
    assert "updates.sigma: 1e-170 given; for 20 reports sigma must be above" in capsys.readouterr().err


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--engine", "magic"], "--engine: 'magic' given"),
        (["--seed", "-1"], "--seed: -1 given"),
        (["nothing"], "configuration: 'nothing' given"),
        (["--set", "updates.rounds=0"], "updates.rounds: 0 given"),
        (["--set", "updates.sampling_rate=nan"], "updates.sampling_rate: nan given"),
        (["--set", "updates.epsilon_direction=0"], "updates.epsilon_direction: 0 given"),
        (["--set", "updates.budget=0"], "updates.budget: 0 given"),
        (["--set", "updates.max_radius=1e-300"], "updates.max_radius: 1e-300 given"),
        (["--set", "updates.magnitude=big"], "updates.magnitude: 'big' given"),
        (["--set", "updates.model=oracle"], "updates.model: 'oracle' given"),
        (["--set", "updates.sigm=1"], "updates.sigm: no such key; did you mean updates.sigma?"),
    ],
)
def test_bad_input_is_one_line_and_nothing_is_started(capsys, arguments, complaint):
    assert main(["federate", *arguments]) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.startswith(f"p2p-labeldp: {complaint}")
    assert err.count("\n") == 1
