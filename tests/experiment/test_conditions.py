"""``[conditions]`` acts on the virtual engine, explains its effects, and is refused elsewhere."""

import json
import statistics
from dataclasses import replace

import numpy as np
import pytest
from free_ports import free_ports

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.config import Conditions
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.faults import Links
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Joined, Outcome
from p2p_labeldp.reports import summary

SMALL = ["data.peers=60", "clusters.count=2", "clusters.minimum_size=10"]


def run(*settings, seed=1):
    return experiment.run(config.load("breast-cancer", [*SMALL, *settings]), engine="virtual", seed=seed)


def options(*settings):
    return [word for setting in settings for word in ("--set", setting)]


def test_conditions_of_zero_change_neither_the_hash_nor_the_result():
    zeros = [f"conditions.{name}=0" for name in Conditions.__struct_fields__]
    assert b"conditions" not in config.canonical_json(config.load("iris", zeros))
    assert config.config_hash(config.load("iris", ["conditions.delay=0.1"])) != config.config_hash(config.load("iris"))
    assert run(*zeros).result.conditions is None


def test_requests_and_replies_are_lost_and_delayed_as_configured(round_of, monkeypatch):
    """Of over 1,000 messages. Each tolerance is more than five standard errors, so the test fails for 1 seed in 1e6."""
    lost, latencies = [], []
    for name, seen in (("lost", lost), ("latency", latencies)):
        draw = getattr(Links, name)
        monkeypatch.setattr(Links, name, lambda *given, d=draw, s=seen: s.append(d(*given)) or s[-1])
    played = virtual.play(replace(round_of(seed=2, sizes=(50,)), conditions=Conditions(message_loss=0.2, delay=0.3)))
    assert len(lost) == played.messages > 1000
    assert statistics.fmean(lost) == pytest.approx(0.2, abs=0.07)
    assert statistics.fmean(latencies) == pytest.approx(0.31, abs=0.05)


def test_a_peer_that_never_gets_the_manifest_ends_as_unreachable(round_of):
    played = virtual.play(replace(round_of(seed=2, sizes=(5,)), conditions=Conditions(message_loss=0.999)))
    assert not any(isinstance(event, Joined) for event in played.facts)
    assert [event.outcome for event in played.facts if isinstance(event, Ended)] == [Outcome.UNREACHABLE] * 5


def test_a_seed_repeats_the_losses(round_of):
    local = replace(round_of(seed=2, sizes=(8,)), conditions=Conditions(message_loss=0.1, delay=0.1, leaving=0.2))
    assert virtual.play(local).facts == virtual.play(local).facts


@pytest.mark.parametrize("kind", ["resampling", "masked_counts"])
def test_the_tolerated_loss_in_the_result_saves_the_lost_clusters(kind):
    settings = [f"mechanism.kind={kind}", "conditions.leaving=0.15"]
    first = run(*settings, "mechanism.tolerated_loss=0.05")
    found = first.result.conditions
    assert (found.lost_clusters, found.reports, first.missed) == ([0, 1], 0, 0)
    assert found.left == first.result.outcomes["failed"] > 3
    # A masked sum stops before any label is in it. In resampling, every member that stays has flipped its label.
    assert sum(found.spent_without_report.values()) == (60 - found.left if kind == "resampling" else 0)
    assert f"mechanism.tolerated_loss={found.tolerated_loss_needed} would" in summary.conditions(first.result)[-1]

    second = run(*settings, f"mechanism.tolerated_loss={found.tolerated_loss_needed}")
    again = second.result.conditions
    assert (again.left, again.lost_clusters, again.tolerated_loss_needed) == (found.left, [], None)
    assert again.reports == len(second.noisy.labels) == 60 - again.left - sum(again.spent_without_report.values())


def test_no_tolerated_loss_is_promised_if_a_masked_sum_lacks_its_quorum():
    result = run("mechanism.kind=masked_counts", "conditions.leaving=0.6").result
    assert (result.conditions.lost_clusters, result.conditions.tolerated_loss_needed) == ([0, 1], None)
    assert "no tolerated loss would have saved" in summary.conditions(result)[-1]


def test_a_saved_run_explains_itself_and_can_be_verified(tmp_path, capsys):
    out, given = str(tmp_path / "run"), options(*SMALL, "conditions.leaving=0.15", "mechanism.tolerated_loss=0.2")
    assert main(["run", "--engine", "virtual", "--seed", "1", "--out", out, *given]) == 0
    printed = capsys.readouterr().out
    assert "labels spent without a report: " in printed
    assert "--set conditions" not in printed  # in the commands that it suggests, which would refuse it
    assert json.loads((tmp_path / "run/config.json").read_text())["conditions"] == {"leaving": 0.15}
    assert json.loads((tmp_path / "run/result.json").read_text())["conditions"]["left"] > 0
    assert main(["verify", out]) == 0


def test_simulate_takes_conditions_for_a_users_arrays():
    X = np.random.default_rng(0).normal(size=(40, 2))
    done = p2p_labeldp.simulate(X=X, y=X[:, 0] > 0, engine="virtual", seed=0, conditions={"delay": np.float64(0.05)})
    assert (done.result.conditions.delay, done.result.conditions.reports) == (0.05, 32)
    assert "labels spent without a report: 0" in repr(done)


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"loss": 0.1}, "conditions.loss: .*message_loss"),
        ({"leaving": 1}, "conditions.leaving: 1.0 given"),
        ({"delay": "long"}, "conditions.delay: 'long' given"),
        (0.1, "conditions: 0.1 given"),
        ({"delay": 0.1}, "conditions.delay: 0.1 given, but .* engine='virtual'"),
    ],
)
def test_simulate_names_a_wrong_condition(given, said):
    with pytest.raises(ConfigurationError, match=said):
        p2p_labeldp.simulate(data="iris", conditions=given)


@pytest.mark.parametrize("key", Conditions.__struct_fields__)
@pytest.mark.parametrize(
    "command",
    [
        "run iris --engine population",
        "run iris --engine processes",
        "compare iris",
        "measure iris --sizes 8 --engine virtual --out measured",
        "audit --cluster-size 4 --flip 0.1 --trials 10",
        "federate --engine virtual",
        "learner iris --listen 127.0.0.1:{port}",
        "deploy compose iris --peers 40 --out round",
    ],
)
def test_other_engines_and_deployed_parties_refuse_each_key_by_name(command, key, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main([*command.format(port=free_ports(1)[0]).split(), *options(f"conditions.{key}=0.1")]) == 2
    assert f"conditions.{key}: 0.1 given" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []
