"""Which systems spawn their processes, and how many peers then share one."""

import os
import pickle
import sys

import pytest

from p2p_labeldp import config
from p2p_labeldp.engines.processes import sharing
from p2p_labeldp.runtime.processes import SPAWN_VARIABLE, uses_spawn

pytestmark = pytest.mark.usefixtures("spawning")


def setting(*overrides):
    return config.load("breast-cancer", overrides).network.peers_per_process


@pytest.mark.parametrize(
    ("system", "variable", "expected"),
    [("linux", "", False), ("linux", "0", False), ("linux", "1", True), ("darwin", "", True), ("win32", "0", True)],
)
def test_only_linux_forks_and_only_without_the_variable(monkeypatch, system, variable, expected):
    monkeypatch.setenv(SPAWN_VARIABLE, variable)
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", system)
        assert uses_spawn() == expected
        assert (sharing.processes(455, setting()) == 455) != expected


@pytest.mark.parametrize(("cores", "processes"), [(None, 2), (1, 2), (4, 4), (64, 8)])
def test_by_default_the_peers_share_a_process_for_each_core(monkeypatch, cores, processes):
    monkeypatch.setattr(os, "cpu_count", lambda: cores)
    assert sharing.processes(455, setting()) == processes
    assert sharing.processes(455, pickle.loads(pickle.dumps(setting()))) == processes  # as a worker gets it


@pytest.mark.parametrize(("given", "processes"), [(1, 455), (10, 46), (1000, 1)])
def test_a_given_number_is_obeyed_even_if_it_is_one(given, processes):
    assert sharing.processes(455, setting(f"network.peers_per_process={given}")) == processes


def test_the_default_is_saved_and_shown_as_one():
    given = config.load("breast-cancer", ["network.peers_per_process=1"])
    assert config.canonical_json(config.load("breast-cancer")) == config.canonical_json(given)
    assert repr(config.load("breast-cancer")) == repr(given)
