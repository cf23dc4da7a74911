"""A long measurement suggests ``--jobs`` before it begins, but only if that would help."""

import os

import pytest

from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.computing import all_sizes, effort
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.runtime.processes import machine_limits


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "idle_cores", "jobs"),
    [
        ("breast-cancer", 2, 2),
        ("breast-cancer", 64, 8),
        ("breast-cancer", 1, None),
        ("breast-cancer --jobs 1", 2, None),
        ("breast-cancer --quiet", 2, None),
        ("breast-cancer --sizes 4096", 2, None),
        ("cluster-sizes", 2, None),
    ],
)
def test_the_note_precedes_the_work(capsys, monkeypatch, tmp_path, options, idle_cores, jobs):
    def stop(*_, **__):
        raise ConfigurationError("the work begins")

    monkeypatch.setattr(machine_limits, "idle_cores", lambda: idle_cores)
    monkeypatch.setattr(all_sizes, "sweep", stop)
    main(["measure", *options.split(), "--out", str(tmp_path / "out")])
    notes, begins, _ = capsys.readouterr().err.partition("the work begins")
    assert begins
    assert f"--jobs {jobs}," in notes if jobs else "--jobs" not in notes


def test_real_processes_get_no_further_jobs():
    settings = MeasureSettings(config=config.load("cluster-sizes"), engine="processes")
    assert effort.useful_jobs(settings, [64, 128], idle_cores=8) == 1


@pytest.mark.parametrize(("load", "usable", "idle"), [(0.3, 8, 8), (5.2, 8, 3), (0.0, 2.5, 2), (20.0, 8, 0)])
def test_idle_cores_are_neither_busy_nor_beyond_a_quota(monkeypatch, load, usable, idle):
    monkeypatch.setattr(os, "cpu_count", lambda: 8)
    monkeypatch.setattr(os, "getloadavg", lambda: (load, 0, 0), raising=False)
    monkeypatch.setattr(machine_limits, "_usable_cores", lambda _: usable)
    assert machine_limits.idle_cores() == idle
