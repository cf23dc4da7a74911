"""The number of peer processes that fit a computer, and a comparison of the estimate with a real round."""

import os
import re
from pathlib import Path

import pytest
from support.computer import PLENTY
from support.features import needs
from support.rounds.launched_round import EARLY, SIZES, processes_of, suspend_processes, with_simulated_clock

from p2p_labeldp.engines.processes import capacity, launcher, sharing
from p2p_labeldp.events import Held
from p2p_labeldp.runtime.processes import SPAWNED_BYTES
from p2p_labeldp.runtime.processes.machine_limits import MachineLimits

FEW_DESCRIPTORS = 256


def fits(**limits):
    return capacity.of(MachineLimits(**{**PLENTY, **limits}))


@pytest.mark.parametrize(
    ("limits", "peers"),
    [
        ({"memory": capacity.SHARED_BYTES + 20 * capacity.PEER_BYTES + 1}, 20),
        ({"processes": capacity.SHARED_PROCESSES + 30 * capacity.PEER_PROCESSES}, 30),
        ({"descriptors": capacity.SHARED_DESCRIPTORS + 40}, 40),
        ({"addresses": 50}, 50),
    ],
    ids=["memory", "processes", "descriptors", "addresses"],
)
@needs("forked peers")
def test_the_scarcest_resource_limits_the_number_of_peers_and_is_named(limits, peers, request):
    found = fits(**limits)
    assert (found.peers, found.bound_by) == (peers, request.node.callspec.id)


def test_peers_that_share_spawned_processes_are_limited_by_the_cost_of_those(spawning, monkeypatch):
    monkeypatch.setattr(sharing, "default_processes", lambda: 4)
    found = fits(memory=capacity.SHARED_BYTES + 4 * SPAWNED_BYTES + 900 * capacity.SHARING_PEER_BYTES)
    assert (found.peers, found.bound_by, found.shared_processes) == (900, "memory", 4)
    assert "processes" not in fits(processes=100).by


def test_an_unlimited_resource_does_not_limit_the_number_of_peers():
    found = fits(memory=None, processes=None)
    assert found.by == {"addresses": 10**5}


def test_without_room_for_the_learner_the_capacity_is_zero():
    assert fits(memory=10**6).peers == 0
    assert fits(processes=2).peers == 0


def test_fewer_cores_give_longer_rounds_but_not_fewer_peers():
    one, eight = fits(cores=1.0, addresses=1000), fits(cores=8.0, addresses=1000)
    assert one.peers == eight.peers == 1000
    assert one.round_seconds > eight.round_seconds


@pytest.mark.slow
@pytest.mark.processes
@needs("forked peers")
@pytest.mark.parametrize("has_few_descriptors", [False, True])
def test_a_real_round_needs_the_resources_that_were_estimated(round_of, has_few_descriptors, tmp_path, monkeypatch):
    """Memory of every process late in a round, its descriptors and threads. The number of peers that fit is too low by
    less than half, and never too high. With plenty of descriptors, peers keep their connections."""
    if has_few_descriptors:
        limit = f"import resource; resource.setrlimit(resource.RLIMIT_NOFILE, ({FEW_DESCRIPTORS}, {FEW_DESCRIPTORS}))"
        (tmp_path / "sitecustomize.py").write_text(limit)
        monkeypatch.syspath_prepend(tmp_path)
    local = with_simulated_clock(round_of(seed=1, sizes=SIZES, **EARLY))
    holding, seen = [], {}

    def look(event):
        holding.append(isinstance(event, Held))  # later, the peers of the first cluster with a pool have exited
        if sum(holding) == len(local) and not seen:
            pids = processes_of(os.getpid())
            with suspend_processes(pids):
                seen.update({pid: taken(pid) for pid in pids})

    peer_pids = launcher.play(local, on_event=look).placement.peer_pids
    peers = [found for pid, found in seen.items() if pid in peer_pids]
    shared = [found for pid, found in seen.items() if pid not in peer_pids]
    assert (len(peers), len(shared)) == (len(local), 2)
    for found in peers:
        assert capacity.PEER_BYTES / 2 < found["memory"] <= capacity.PEER_BYTES
        assert found["descriptors"] <= (capacity.PEER_DESCRIPTORS if has_few_descriptors else FEW_DESCRIPTORS)
        assert found["threads"] == capacity.PEER_PROCESSES
    assert sum(found["threads"] for found in shared) <= capacity.SHARED_PROCESSES
    assert sum(found["memory"] for found in shared) <= capacity.SHARED_BYTES


def taken(pid):
    here = Path(f"/proc/{pid}")
    status, rollup = (here / "status").read_text(), (here / "smaps_rollup").read_text()
    private = sum(map(int, re.findall(r"^Private_(?:Clean|Dirty):\s+(\d+)", rollup, re.M)))
    tables = int(re.search(r"VmPTE:\s+(\d+)", status)[1])
    return {
        "memory": 1024 * (private + tables),
        "threads": int(re.search(r"Threads:\s+(\d+)", status)[1]),
        "descriptors": len(os.listdir(here / "fd")),
    }
