"""A finished round of processes keeps no file of shared memory open."""

import gc
import os

import pytest
from support.features import needs

from p2p_labeldp import simulate


def unnamed_files():
    with os.scandir("/proc/self/fd") as descriptors:
        return {entry.name for entry in descriptors if os.readlink(entry.path).endswith("(deleted)")}


@pytest.mark.slow
@pytest.mark.processes
@needs("/proc")
@pytest.mark.parametrize("spawn", ["0", "1"])
def test_the_table_is_closed_without_the_garbage_collector(monkeypatch, spawn):
    monkeypatch.setenv("P2P_LABELDP_SPAWN", spawn)
    gc.disable()
    try:
        before = unnamed_files()
        simulate(data="breast-cancer", clusters=1, engine="processes", seed=1, settings={"data.peers": 20})
        assert unnamed_files() <= before
    finally:
        gc.enable()
