"""Forked peers share processes if the computer has no room for one each."""

import json

import pytest
from support.computer import memory_for_forks, pretend
from support.features import needs

from p2p_labeldp import load
from p2p_labeldp.cli import main
from p2p_labeldp.config.fields import ConfigDefault
from p2p_labeldp.engines.processes import fitting, launcher
from p2p_labeldp.experiment import prepare, run_round

pytestmark = needs("forked peers")


@pytest.mark.parametrize("memory", [memory_for_forks(455), None])
def test_the_demo_keeps_its_processes_where_they_fit(monkeypatch, caplog, memory):
    pretend(monkeypatch, memory=memory)
    assert fitting.peers_per_process(455, ConfigDefault.ONE) == 1
    assert caplog.messages == []


@pytest.mark.parametrize(
    ("scarce", "named"),
    [({"memory": memory_for_forks(454)}, "the free memory"), ({"processes": 100}, "the limit on processes")],
)
def test_peers_share_processes_and_a_note_says_why(monkeypatch, caplog, scarce, named):
    pretend(monkeypatch, **scarce)
    assert fitting.peers_per_process(455, ConfigDefault.ONE) == 228
    (note,) = caplog.messages
    assert note.startswith(f"note: the 455 peers share 2 processes, because {named}")


@pytest.mark.parametrize("given", [1, 2])
def test_a_given_number_is_obeyed_with_a_warning(monkeypatch, caplog, given):
    pretend(monkeypatch, memory=memory_for_forks(100))
    assert fitting.peers_per_process(455, given) == given
    (warning,) = caplog.messages
    assert warning.endswith("leave network.peers_per_process out")


def test_the_largest_round_depends_on_how_the_peers_share_processes(monkeypatch):
    limits = pretend(monkeypatch, memory=memory_for_forks(100))
    assert fitting.most_peers(limits, 1, at_most=1000) == 100
    assert fitting.most_peers(limits, ConfigDefault.ONE, at_most=1000) == 1000


def test_a_shared_process_needs_open_files_for_all_its_peers(monkeypatch):
    limits = pretend(monkeypatch, descriptors=10_000)
    assert fitting.shortage(limits, 20_000, 10_000) == "the limit on open files"
    assert fitting.shortage(limits, 20_000, 1000) is None


@pytest.mark.slow
def test_all_peers_report_from_the_processes_that_they_had_to_share(monkeypatch, capsys):
    packings = []

    def conduct(conduct=launcher.conduct, **arguments):
        packings.append(arguments["peers"].packed)
        return conduct(**arguments)

    pretend(monkeypatch, memory=memory_for_forks(10))
    monkeypatch.setattr(launcher, "conduct", conduct)
    assert main(["run", "--json", "--set=data.peers=30", "--clusters=1"]) == 0
    result = json.loads(capsys.readouterr().out)
    assert (result["outcomes"], result["peer_processes"]) == ({"reported": 30}, 2)
    assert packings == [15]


@pytest.mark.medium
def test_a_round_is_announced_with_the_processes_that_fit(monkeypatch):
    prepared = prepare(load("breast-cancer"), engine="processes", seed=0)
    pretend(monkeypatch, memory=memory_for_forks(454))
    assert run_round.expected_pace(prepared).processes == 2
