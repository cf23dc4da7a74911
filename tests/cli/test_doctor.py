"""``doctor`` prints how many peers this machine can run, as text or JSON."""

import json

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.engines.processes import capacity, sharing
from p2p_labeldp.engines.processes.capacity import PEER_BYTES, SHARED_BYTES, SHARING_PEER_BYTES
from p2p_labeldp.runtime.processes import SPAWNED_BYTES, machine_limits


@pytest.fixture(params=["forked", "spawned"])
def room_for_fifty(request, monkeypatch):
    spawned = request.param == "spawned"
    monkeypatch.setattr(capacity, "uses_spawn", lambda: spawned)
    needed = sharing.default_processes() * SPAWNED_BYTES + 50 * SHARING_PEER_BYTES if spawned else 50 * PEER_BYTES
    found = machine_limits.read()
    values = {name: getattr(found, name) for name in found.__dataclass_fields__}
    small = machine_limits.MachineLimits(**{**values, "memory": SHARED_BYTES + needed, "memory_of": "memory.max"})
    monkeypatch.setattr(machine_limits, "read", lambda: small)


def test_json_has_the_limit_of_each_resource(room_for_fifty, capsys):
    assert main(["doctor", "--json"]) == 0
    said = json.loads(capsys.readouterr().out)
    assert said["capacity"]["peers"] == said["capacity"]["by"]["memory"] == 50
    assert said["capacity"]["bound_by"] == "memory"
    assert said["limits"]["memory_of"] == "memory.max"
    assert said["enough"] is True


@pytest.mark.parametrize(("peers", "status"), [(50, 0), (51, 1)])
def test_exit_status_says_whether_so_many_peers_can_run(room_for_fifty, capsys, peers, status):
    assert main(["doctor", "--peers", str(peers)]) == status
    out, err = capsys.readouterr()
    assert "largest      50 peers, limited by memory" in out
    remedy = "" if capacity.uses_spawn() else " with a process each; they fit if they share processes"
    assert err == (f"p2p-labeldp: 51 peers can't run here: the limit on memory allows 50{remedy}\n" if status else "")


def test_every_resource_has_a_line(capsys):
    assert main(["doctor"]) == 0
    words = [line.split()[0] for line in capsys.readouterr().out.splitlines()]
    assert words == [
        "memory",
        "processes",
        "descriptors",
        "addresses",
        "clock",
        "cores",
        "sharing",
        "largest",
        "deploy",
    ]


def test_zero_peers_are_refused(capsys):
    assert main(["doctor", "--peers", "0"]) == 2
