"""``[conditions]`` acts on the virtual engine, explains its effects, and is refused where no peer is simulated."""

import io
import json
import random
import statistics
from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import pytest
from support.commands.printed_output import last_of_each, words_of
from support.network.free_ports import free_ports

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.config import Conditions
from p2p_labeldp.engines import virtual
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted, Ended, Joined, Outcome, Traffic
from p2p_labeldp.reports import losses, privacy_answer, result_warnings
from p2p_labeldp.reports.dashboard.page import closing_of
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.virtual.faults import LEARNER, Links, Outages, Regions
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

SMALL = ["data.peers=60", "clusters.count=2", "clusters.minimum_size=10"]


def run(*settings, seed=1):
    chosen = config.load("breast-cancer", last_of_each([*SMALL, *settings]))
    return experiment.run(chosen, engine="virtual", seed=seed)


def options(*settings):
    return [word for setting in settings for word in ("--set", setting)]


@pytest.mark.slow
def test_conditions_of_zero_change_neither_the_hash_nor_the_result():
    zeros = [f"conditions.{name}=0" for name in ("message_loss", "delay", "leaving", "outage_share", "region_delay")]
    assert b"conditions" not in config.canonical_json(config.load("iris", zeros))
    assert config.config_hash(config.load("iris", ["conditions.delay=0.1"])) != config.config_hash(config.load("iris"))
    result = run(*zeros).result
    assert (result.conditions.settings, result.conditions.reports) == (Conditions(), 60)
    assert losses.of_bad_network(result) == privacy_answer.decided(result).caveats == []


@pytest.mark.slow
def test_every_virtual_run_has_its_conditions_in_the_json_and_no_run_without_peers(capsys):
    found = {}
    for engine in ("virtual", "population"):
        assert main(["run", "--engine", engine, "--json", *options(*SMALL)]) == 0
        found[engine] = json.loads(capsys.readouterr().out).get("conditions")
    assert found["population"] is None
    assert found["virtual"].keys() >= set(Conditions.__struct_fields__)
    assert (found["virtual"]["outage_share"], found["virtual"]["reports"]) == (0, 60)


def test_labels_are_counted_as_spent_on_a_perfect_network_too(round_of):
    assert virtual.play(round_of(seed=2, sizes=(8,))).spent == set(range(8))


@pytest.mark.slow
def test_outages_have_the_configured_share_and_length_and_spare_the_learner():
    """Of about 3,000 outages. Each tolerance is five standard errors or more: the test fails for 1 seed in 1e6."""
    links = Links(random.Random(0), (0, 0), [Outages(share=0.3, seconds=2.0)], {LEARNER: b"learner", 0: b"peer"})
    times = np.arange(0, 20_000, 0.05)
    offline = np.array([links.lost(*[b"learner", b"peer"][:: 1 - i % 2 * 2], now) for i, now in enumerate(times)])
    assert offline.mean() == pytest.approx(0.3, abs=0.03)
    assert 0.05 * offline.sum() / np.count_nonzero(offline[1:] > offline[:-1]) == pytest.approx(2.0, abs=0.25)
    assert not any(links.lost(b"learner", b"stranger", now) for now in range(20_000, 21_000))


@pytest.mark.slow
def test_peers_come_back_after_short_outages_but_long_ones_cost_reports():
    settings = "conditions.outage_share=0.2", "mechanism.tolerated_loss=0.4"
    short, long = (run(*settings, f"conditions.outage_seconds={seconds}").result for seconds in (0.2, 10_000))
    assert short.conditions.reports > 55 > long.conditions.reports > 0
    assert "offline for 20 % of the time in outages of 0.2 s" in "\n".join(losses.of_bad_network(short))


def test_the_delay_between_regions_is_added_to_requests_and_to_replies():
    ids = {LEARNER: b"learner", 0: b"0", 1: b"1", 2: b"2", 3: b"3"}
    faults, took = [Regions(count=2, seconds=0.25)], {}
    network = VirtualNetwork(rng=random.Random(0), latency=(0, 0), faults=faults, places=ids)
    for party in ids.values():
        echo = Mock(effects=list, wake_at=lambda: None, receive=lambda message, sender, now: message)
        network.begin(echo, Address(party, "host", 1))
    for way in ((0, 1), (2, 3), (1, 2), (3, 0), (0, LEARNER), (3, LEARNER)):
        network.call(ids[way[0]], ids[way[1]], "echo", lambda reply, way=way: took.update({way: network.now}))
    network.run(until=1)
    assert took == {(0, 1): 0, (2, 3): 0, (1, 2): 0.5, (3, 0): 0.5, (0, LEARNER): 0, (3, LEARNER): 0.5}


def test_regions_slow_a_round_down(round_of):
    local = round_of(seed=2, sizes=(8,))
    near, far = (
        max(event.at for event in virtual.play(one).events if isinstance(event, Accepted))
        for one in (local, replace(local, conditions=Conditions(regions=2, region_delay=0.3)))
    )
    assert far > near + 1.0


def test_an_audit_refuses_outages():
    with pytest.raises(ConfigurationError, match=r"conditions.outage_share: .* an audit needs"):
        p2p_labeldp.audit(cluster_size=8, engine="virtual", conditions={"outage_share": 0.1})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "outside"),
    [
        (["conditions.outage_share=0.1"], True),
        (["conditions.regions=2", "conditions.region_delay=0.1"], True),
        (["conditions.message_loss=0.1"], True),
        (["conditions.leaving=0.1"], False),
        (["conditions.outage_share=0.1", "exchange.adversary=malicious"], False),
        (["conditions.outage_share=0.1", "mechanism.kind=masked_counts"], False),
    ],
)
def test_a_result_says_if_the_proof_does_not_cover_its_conditions(settings, outside):
    result, printed = run("data.peers=24", *settings).result, io.StringIO()
    layout.show(result_table.sections(result, title="", verbose=True), printed)
    assert result.conditions.outside_proof is outside
    assert ("only the local epsilon is proved here" in " ".join(printed.getvalue().split())) is outside
    assert ("not proved" in layout.as_text(result_table.sections(result))) is outside
    assert (str(privacy_answer.OUTSIDE_PROOF) in str(closing_of(result)["details"])) is outside
    assert ("outside-proof" in [caution.code for caution in result_warnings.due(result)]) is outside


@pytest.mark.medium
def test_requests_and_replies_are_lost_and_delayed_as_configured(round_of, monkeypatch):
    """Of over 1,000 messages. Each tolerance is more than five standard errors, so the test fails for 1 seed in 1e6."""
    lost, latencies = [], []
    for name, seen in (("lost", lost), ("latency", latencies)):
        draw = getattr(Links, name)
        monkeypatch.setattr(Links, name, lambda *given, d=draw, s=seen: s.append(d(*given)) or s[-1])
    played = virtual.play(replace(round_of(seed=2, sizes=(50,)), conditions=Conditions(message_loss=0.2, delay=0.3)))
    assert len(lost) == sum(event.messages for event in played.events if isinstance(event, Traffic)) > 1000
    assert statistics.fmean(lost) == pytest.approx(0.2, abs=0.07)
    assert statistics.fmean(latencies) == pytest.approx(0.31, abs=0.05)


def test_a_peer_that_never_gets_the_manifest_ends_as_unreachable(round_of):
    played = virtual.play(replace(round_of(seed=2, sizes=(5,)), conditions=Conditions(message_loss=0.999)))
    assert not any(isinstance(event, Joined) for event in played.events)
    assert [event.outcome for event in played.events if isinstance(event, Ended)] == [Outcome.UNREACHABLE] * 5


def test_a_seed_repeats_the_losses(round_of):
    local = replace(round_of(seed=2, sizes=(8,)), conditions=Conditions(message_loss=0.1, delay=0.1, leaving=0.2))
    assert virtual.play(local).events == virtual.play(local).events


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["resampling", "masked_counts"])
def test_the_tolerated_loss_in_the_result_saves_the_lost_clusters(kind):
    settings = [f"mechanism.kind={kind}", "conditions.leaving=0.15"]
    first = run(*settings, "mechanism.tolerated_loss=0.05")
    found = first.result.conditions
    assert (found.lost_clusters, found.reports, first.missed) == ([0, 1], 0, 0)
    assert found.left == first.result.outcomes["failed"] > 3
    # A masked sum stops before any label is in it. In resampling, every member that stays has flipped its label.
    assert sum(found.spent_without_report.values()) == (60 - found.left if kind == "resampling" else 0)
    assert losses.of_bad_network(first.result)[-1].startswith("lost clusters: 2 (ids 0, 1); ")
    assert f"mechanism.tolerated_loss={found.tolerated_loss_needed} would" in losses.of_bad_network(first.result)[-1]

    second = run(*settings, f"mechanism.tolerated_loss={found.tolerated_loss_needed}")
    again = second.result.conditions
    assert (again.left, again.lost_clusters, again.tolerated_loss_needed) == (found.left, [], None)
    assert again.reports == len(second.noisy.labels) == 60 - again.left - sum(again.spent_without_report.values())


@pytest.mark.slow
def test_no_tolerated_loss_is_promised_if_a_masked_sum_lacks_its_quorum():
    result = run("mechanism.kind=masked_counts", "conditions.leaving=0.6").result
    assert (result.conditions.lost_clusters, result.conditions.tolerated_loss_needed) == ([0, 1], None)
    assert "no tolerated loss would have saved" in losses.of_bad_network(result)[-1]


@pytest.mark.slow
def test_a_saved_run_explains_itself_and_can_be_verified(tmp_path, capsys):
    out, given = str(tmp_path / "run"), options(*SMALL, "conditions.leaving=0.15", "mechanism.tolerated_loss=0.2")
    assert main(["run", "--engine", "virtual", "--seed", "1", "--out", out, *given]) == 0
    printed = capsys.readouterr().out
    assert "Labels spent without a report: " in printed
    assert "--set conditions" not in printed  # in the commands that it suggests, which would refuse it
    assert json.loads((tmp_path / "run/config.json").read_text())["conditions"] == {"leaving": 0.15}
    assert json.loads((tmp_path / "run/result.json").read_text())["conditions"]["left"] > 0
    assert main(["verify", out]) == 0


def test_simulate_takes_settings_but_none_that_an_argument_contradicts():
    settings = {"network.fan_out": 3, "data.peers": 20}
    done = p2p_labeldp.simulate(data="iris", engine="virtual", settings=settings, clusters=1)
    assert (done.result.gossip.fan_out, done.result.peers) == (3, 20)
    with pytest.raises(ConfigurationError, match=r"clusters: 3 given, but settings\['clusters\.count'\] is 2"):
        p2p_labeldp.simulate(data="iris", clusters=3, settings={"clusters.count": 2})


@pytest.mark.medium
def test_simulate_takes_conditions_for_a_users_arrays():
    X = np.random.default_rng(0).normal(size=(40, 2))
    done = p2p_labeldp.simulate(X=X, y=X[:, 0] > 0, engine="virtual", seed=0, conditions={"delay": np.float64(0.05)})
    assert (done.result.conditions.delay, done.result.conditions.reports) == (0.05, 32)
    assert "Conditions: delay 0.05 s." in words_of(repr(done))


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"leaving": 1}, "conditions.leaving: 1.0 given"),
        ({"delay": "long"}, "conditions.delay: 'long' given"),
        ({"latency": 200}, "no such key; did you mean conditions.delay"),
        ({"delay": 200}, r"conditions.delay: 200.0 given; .* at most 10 \(seconds\)"),
        ({"outage_share": 20}, r"conditions.outage_share: 20.0 given; .* below 1 \(share of the time\)"),
        ({"regions": 2.5}, "conditions.regions: 2.5 given; it must be a whole number"),
        ({"regions": 2}, "conditions.regions: 2 given, but .* engine='virtual'"),
        ({"region_delay": 0.1}, "conditions.region_delay: 0.1 given, but .* set conditions.regions to 2"),
        (0.1, "conditions: 0.1 given"),
        ({"delay": 0.1}, "conditions.delay: 0.1 given, but .* engine='virtual'"),
    ],
)
def test_simulate_names_a_wrong_condition(given, said):
    with pytest.raises(ConfigurationError, match=said):
        p2p_labeldp.simulate(data="iris", engine="population", conditions=given)


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"loss": 0.1}, "conditions.loss: .*message_loss"),
        ({"dropout": 0.1}, r"did you mean conditions.leaving\?"),
        (
            {"latency_ms": 200},
            r"no such key; the keys of \[conditions\] are message_loss \(probability\), delay \(seconds\), ",
        ),
    ],
)
def test_simulate_says_what_an_unknown_condition_can_mean(given, said):
    with pytest.raises(ConfigurationError, match=said):
        p2p_labeldp.simulate(data="iris", conditions=given)


@pytest.mark.slow
@pytest.mark.parametrize("key", Conditions.__struct_fields__)
@pytest.mark.parametrize(
    "command",
    [
        "run iris --engine population",
        "compare iris",
        "measure --sizes 8 --engine processes --out measured",
        "audit --cluster-size 4 --flip 0.1 --trials 10",
        "federate --engine virtual",
        "learner iris --listen 127.0.0.1:{port}",
        "deploy compose iris --peers 40 --out round",
    ],
)
def test_other_engines_and_deployed_parties_refuse_each_key_by_name(command, key, capsys, tmp_path, monkeypatch):
    if command.startswith(("measure", "run")) and key == "leaving":
        pytest.skip("`measure` and `run` let peers leave on every engine")
    monkeypatch.chdir(tmp_path)
    value = 2 if key == "regions" else 0.1
    assert main([*command.format(port=free_ports(1)[0]).split(), *options(f"conditions.{key}={value}")]) == 2
    assert f"conditions.{key}: {value} given" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []
