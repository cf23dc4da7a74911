"""Resources are summed over a process and its descendants."""

import os
from types import SimpleNamespace
from unittest import mock

import psutil
from support.features import needs

from p2p_labeldp.reports.dashboard.resources import look

pytestmark = needs("/proc")


def process(seconds, pss):
    user, system, children_user, children_system = seconds
    times = SimpleNamespace(user=user, system=system, children_user=children_user, children_system=children_system)
    return mock.Mock(cpu_times=lambda: times, memory_full_info=lambda: SimpleNamespace(pss=pss))


def look_at(root, *descendants):
    root.children = lambda recursive: descendants if recursive else descendants[:1]
    with mock.patch.object(psutil, "Process", return_value=root):
        return look(10)


def test_all_descendants_and_ended_children_are_counted():
    usage = look_at(process((1, 2, 3, 4), 10), process((10, 0, 0, 0), 20), process((0, 20, 0, 0), 30))
    assert usage == {"processes": 3, "cpu_seconds": 40, "memory_bytes": 60}


def test_ended_processes_and_missing_values_are_left_out():
    root, ended = process((7, 0, 0, 0), 10), process((5, 0, 0, 0), 20)
    root.memory_full_info = mock.Mock(side_effect=psutil.AccessDenied(10))
    ended.cpu_times = mock.Mock(side_effect=psutil.NoSuchProcess(11))
    assert look_at(root, ended) == {"processes": 1, "cpu_seconds": 7}


def test_the_current_process_has_values():
    usage = look(os.getpid())
    assert usage["processes"] >= 1
    assert usage["cpu_seconds"] > 0
    assert usage["memory_bytes"] > 1 << 20
