"""Peers of version 0.2.0, which send no state id, beside newer ones, with a `learner` command that is unchanged."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.commands import unhurried
from support.network.free_ports import free_ports

from p2p_labeldp import take_part
from p2p_labeldp.cli import main
from p2p_labeldp.events import Guaranteed
from p2p_labeldp.network import options
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.messages import GetManifest


@pytest.fixture
def play(tmp_path, monkeypatch):
    """Returns a function that runs a round of three peers with these limits; the first one is of version 0.2.0."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(timetable, "LEAST_LOOPBACK_SECONDS", unhurried.EXCHANGE_SECONDS)
    at, *ports = free_ports(4)
    usual = PeerSetup.manifest_request

    def request(setup):
        return GetManifest(setup.host, setup.port) if setup.port == ports[0] else usual(setup)

    monkeypatch.setattr(PeerSetup, "manifest_request", request)
    assert main(["keygen", "k"]) == 0
    events = []

    async def peers(limits):
        common = {"classes": ["malignant", "benign"], "learner": f"{options.keys_of('k')[1]}@127.0.0.1:{at}"}
        return await asyncio.gather(
            *(
                take_part(
                    [1.0] * 30,
                    "benign",
                    key=f"{port}.key",
                    listen=f"127.0.0.1:{port}",
                    **common,
                    **own,
                    on_event=events.append,
                )
                for port, own in zip(ports, limits, strict=True)
            )
        )

    def play(*limits):
        command = ["learner", "by-hand", "--listen", f"127.0.0.1:{at}", "--key", "k", "--out", "out"]
        with ThreadPoolExecutor() as threads:
            outcomes = threads.submit(asyncio.run, peers(limits))
            assert main([*command, *unhurried.SETTINGS]) == 0
        return outcomes.result(), [event.adversary for event in events if isinstance(event, Guaranteed)]

    return play


@pytest.mark.slow
def test_older_peer_takes_part_beside_peers_that_trust_the_learner_or_have_no_limit(play, caplog):
    outcomes, rules = play({"max_epsilon": None}, {"max_epsilon": 1.0, "trust_learner": True}, {"max_epsilon": None})
    assert [one.outcome for one in outcomes] == ["reported"] * 3
    assert rules == [None] * 3
    assert sum("cluster 0 uses the rule of version 0.2.0" in line for line in caplog.messages) == 1
    saved = json.loads(Path("out/config.json").read_text())
    assert (saved["mechanism"]["tolerated_loss"], saved["exchange"]["adversary"]) == (0.25, "malicious")
    assert main(["verify", "out"]) == 0
