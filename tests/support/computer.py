"""Gives a test a computer with known resources."""

from p2p_labeldp.engines.processes import capacity, sharing
from p2p_labeldp.runtime.processes import machine_limits

PLENTY = {
    "memory": 10**12,
    "memory_of": "machine",
    "processes": 10**6,
    "processes_of": "machine",
    "descriptors": 10**6,
    "addresses": 10**5,
    "cores": 2.0,
    "clock_step_seconds": 1e-9,
    "clock_error_seconds": None,
}


def pretend(monkeypatch, **scarce):
    """Makes this computer one with two cores and plenty of everything that is not given. Returns its limits."""
    limits = machine_limits.MachineLimits(**PLENTY | scarce)
    monkeypatch.setattr(machine_limits, "read", lambda: limits)
    monkeypatch.setattr(sharing, "default_processes", lambda: 2)
    return limits


def memory_for_forks(peers):
    return capacity.SHARED_BYTES + peers * capacity.PEER_BYTES
