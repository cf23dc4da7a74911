"""``[conditions]`` does to real processes what it does on the virtual engine, and never reaches a deployed party."""

import asyncio
from dataclasses import replace

import pytest
from support import depth
from support.rounds.own_nodes import Timing

from p2p_labeldp import ConfigurationError, audit, config, events, experiment, run_nodes, simulate
from p2p_labeldp.config import Conditions
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import local_peer_setup
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.network.collector_host import LearnerSetup, run_learner
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.runtime.processes import SPAWN_VARIABLE
from p2p_labeldp.runtime.processes.bad_network import BadNetwork

PEERS = 16
NODES_START = 0.01  # the first step of their clock
KEYS = Keys(bytes(32))
NETWORK = BadNetwork(faults=[], seed=0, ids=[], leaving=frozenset({0}), seconds=60.0)
PACKED = "network.peers_per_process=8"


def local_round(engine, *settings):
    small = [f"data.peers={PEERS}", "clusters.count=1", "clusters.minimum_size=8", "mechanism.tolerated_loss=0.3"]
    chosen = config.load("breast-cancer", [*small, *settings])
    return experiment.prepare(chosen, engine=engine, seed=1).study


def of_kind(kind, played):
    return [event for event in played.events if isinstance(event, kind)]


def peers_that_left(played):
    return {event.peer for event in of_kind(events.Left, played)}


def reported_labels(played):
    return {report.peer: report.label for report in played.collected.reports}


@pytest.mark.slow
@pytest.mark.processes
class TestRounds:
    @pytest.mark.parametrize(
        ("rule", "peers_per_process", "spawn"),
        [
            ("exchange.adversary=curious", 1, "0"),
            ("exchange.adversary=curious", 8, "1"),
            # The next test also has a malicious learner, and the first two cases show that the same peers leave.
            pytest.param("exchange.adversary=malicious", 8, "0", marks=pytest.mark.full_depth),
            ("mechanism.kind=masked_counts", 8, "0"),
        ],
    )
    def test_both_engines_lose_the_same_peers(self, rule, peers_per_process, spawn, monkeypatch, capfd, caplog):
        monkeypatch.setenv(SPAWN_VARIABLE, spawn)
        settings = rule, "conditions.leaving=0.15"
        expected = virtual.play(local_round("virtual", *settings))
        played = launcher.play(local_round("processes", *settings, f"network.peers_per_process={peers_per_process}"))

        assert peers_that_left(expected)
        assert reported_labels(expected)
        assert peers_that_left(played) == peers_that_left(expected)
        assert reported_labels(played) == reported_labels(expected)
        assert played.spent == expected.spent
        assert not caplog.messages, "the launcher must not take a peer that left for a dead process"
        assert not capfd.readouterr().err, "the others must not take its silence for a fault"

    def test_requests_of_peers_and_learner_are_lost_and_repeated(self):
        """Of about 1,500 requests, 51 % get no reply. The last of these are still open at the end, and have no event.

        That lowers the share by 0.03. The rest of the tolerance is over five standard errors, so 1 run in 1e6 fails.
        """
        settings = PACKED, "exchange.adversary=malicious", "conditions.message_loss=0.3", "conditions.delay=0.1"
        played = launcher.play(local_round("processes", *settings))

        requests = of_kind(events.Exchanged, played)
        unanswered = [request for request in requests if not request.received]
        assert len(requests) > 500
        assert len(unanswered) / len(requests) == pytest.approx(0.51, abs=0.12)
        assert any(request.peer == "learner" for request in unanswered)
        assert reported_labels(played)

    def test_a_peer_that_never_gets_the_manifest_ends_as_unreachable(self, round_of, caplog):
        conditions = Conditions(message_loss=0.9999)
        played = launcher.play(replace(round_of(sizes=(5,)), conditions=conditions, simulated_clock=True))
        assert [end.outcome for end in of_kind(events.Ended, played)] == [events.Outcome.UNREACHABLE] * 5
        assert not caplog.messages

    def test_simulate_says_what_the_network_did_and_what_is_not_proved(self):
        settings = {"data.peers": 20, "network.peers_per_process": 10}
        conditions = {"regions": 2, "region_delay": 0.1}
        done = simulate(data="iris", engine="processes", clusters=1, settings=settings, conditions=conditions)
        assert repr(done).startswith("Round    20 of 20 peers reported")
        assert done.result.conditions.outside_proof

    @pytest.mark.filterwarnings("ignore:at size 8, the trials may show too few flips")
    @pytest.mark.filterwarnings("ignore:no check failed, but the interval is too wide")  # it only compares the pools
    def test_an_audit_finds_the_same_pools_on_both_engines(self):
        arguments = {"cluster_size": 8, "pool": 6, "flip_probability": 0.2, "peers": 16, "seed": 0}
        arguments |= depth.choose(usual={"trials": 4}, full={})  # two rounds show that the engines agree
        expected = audit(engine="virtual", **arguments)
        assert audit(engine="processes", **arguments).conformance == expected.conformance


@pytest.mark.slow
@pytest.mark.processes
class TestNodes:
    def test_the_same_nodes_leave_and_regions_delay_both_directions(self):
        arguments = {"conditions": {"leaving": 0.5, "regions": 2, "region_delay": 0.25}, "seed": 2}
        expected = run_nodes(Timing, [1] * 8, **arguments)
        results = run_nodes(Timing, [1] * 8, engine="processes", **arguments)
        assert 0 < len(expected) < 8
        assert results.keys() == expected.keys()
        for node, [ended_at] in results.items():
            round_trip = 0.0 if node < 4 else 0.5
            assert ended_at - NODES_START == pytest.approx(round_trip)

    def test_a_delay_below_the_step_of_the_clock_keeps_its_mean(self):
        """Of 400 round trips. The tolerance is five standard errors, so 1 run in 1e6 fails."""
        results = run_nodes(Timing, [0, 400], engine="processes", conditions={"delay": 0.004}, seed=0)
        assert sum(results[1]) / 400 - NODES_START == pytest.approx(0.008, abs=0.002)


def test_a_lossy_round_has_the_deadlines_of_the_virtual_engine():
    lossy = "conditions.message_loss=0.2"
    assert local_round("processes", lossy).terms == local_round("virtual", lossy).terms


def test_a_deployed_peer_refuses_a_simulated_network(round_of):
    spec = virtual.cast(round_of()).specs[0]
    deployed = replace(local_peer_setup(spec, KEYS), is_local=False)
    with pytest.raises(ConfigurationError, match=r"^conditions: only a local run"):
        asyncio.run(run_peers([deployed], print, network=NETWORK))


def test_a_deployed_learner_refuses_a_simulated_network(round_of):
    async def parameters():
        return round_of(study=False).terms

    setup = LearnerSetup(keys=KEYS, host="127.0.0.1", port=0, network=NETWORK)
    stopped = asyncio.Event()
    stopped.set()
    with pytest.raises(ConfigurationError, match=r"^conditions: only a local run"):
        asyncio.run(run_learner(parameters, setup, stopped))
