"""``peers.csv`` has each peer's own traffic and times, and only a simulation with a seed has anything of the kind."""

import json
from pathlib import Path

import msgspec
import pandas as pd
import pytest

from p2p_labeldp import events, experiment, load
from p2p_labeldp.cli import main
from p2p_labeldp.reports import summary
from p2p_labeldp.results import run_directory

SMALL = ["data.peers=24", "clusters.count=2", "clusters.minimum_size=5"]
TROUBLE = ["conditions.message_loss=0.1", "conditions.leaving=0.1", "mechanism.tolerated_loss=0.3"]
RELAYED = ["conditions.without_port=0.5", "exchange.adversary=malicious", "exchange.mail=60"]
MASKED = ["mechanism.kind=masked_counts"]
SHARED = ["network.peers_per_process=12"]


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def saved(engine, settings=(), seed=0):
    done = experiment.run(load("breast-cancer", [*SMALL, *settings]), engine=engine, seed=seed, warn=False)
    with run_directory.claimed("out") as directory:
        experiment.save_run(done, directory)
    return done


@pytest.mark.slow
@pytest.mark.parametrize("settings", [TROUBLE, RELAYED, MASKED], ids=["lossy", "relayed", "sums"])
@pytest.mark.parametrize("engine", ["virtual", "processes"])
def test_each_peer_has_a_row_with_its_own_traffic(engine, settings):
    done = saved(engine, [*settings, *(SHARED if engine == "processes" else [])])
    peers = pd.read_csv("out/peers.csv", index_col="peer")
    traffic = [event for event in done.facts if isinstance(event, events.Traffic)]
    assert sorted(str(event.peer) for event in traffic) == sorted(["learner", *map(str, range(24))])
    assert peers["messages"].sum() == done.result.messages
    assert done.result.bytes in (None, peers["bytes"].sum())
    assert peers["outcome"].value_counts().to_dict() == {name: n for name, n in done.result.outcomes.items() if n}
    assert (peers["reason"] == "left").any() == (settings is TROUBLE)
    assert peers["cluster"][list(done.noisy.peers)].tolist() == done.noisy.clusters.tolist()
    for peer, row in peers.iterrows():
        own = [event for event in done.facts if isinstance(event, events.Exchanged) and event.peer == peer]
        assert row["messages"] > len(own) / 2
        assert row["bytes"] > sum(event.sent for event in own) / 2
    reporters = peers[peers["outcome"] == "reported"]
    assert len(reporters) > 12
    assert reporters.eval("joined_at <= roster_at <= reported_at <= ended_at and median_latency >= 0").all()


@pytest.mark.medium
def test_the_latency_is_that_of_a_request_with_its_reply():
    saved("virtual")  # a message takes 1 to 20 ms
    assert pd.read_csv("out/peers.csv")["median_latency"].between(0.002, 0.04).all()


@pytest.mark.medium
def test_verify_passes_over_the_table_and_a_run_opens_without_it(capsys):
    saved("virtual")
    assert main(["verify", "out", "--verbose"]) == 0
    assert "peers.csv" not in capsys.readouterr().out
    Path("out/peers.csv").unlink()
    assert main(["verify", "out"]) == main(["report", "out"]) == 0


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["virtual", "processes"])
def test_a_run_without_a_seed_has_no_table_no_end_of_a_request_and_no_traffic_of_a_peer(engine):
    saved(engine, SHARED if engine == "processes" else [], seed=None)
    lines = [json.loads(line) for line in Path("out/facts.jsonl").read_bytes().splitlines()]
    assert not Path("out/peers.csv").exists()
    assert {tuple(line) for line in lines if line["fact"] == "Exchanged"} == {
        ("fact", "to", "about", "sent", "received", "peer", "at")
    }
    assert {line["peer"] for line in lines if line["fact"] == "Traffic"} <= {"learner"}


@pytest.mark.medium
def test_a_run_without_messages_has_no_table():
    saved("population")
    assert not Path("out/peers.csv").exists()


@pytest.mark.medium
def test_the_messages_of_an_earlier_version_are_said_to_include_the_learners():
    result = saved("virtual").result
    earlier = msgspec.structs.replace(result, versions={"p2p_labeldp": "0.15.0"})
    assert summary.messages_per_peer(earlier) == summary.messages_per_peer(result) + ", counting the learner's"
