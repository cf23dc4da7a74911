"""A user's script gives the same nodes as processes as on the virtual network."""

import json
import subprocess
import sys

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.processes]

PROTOCOL = """
import random, threading
import numpy as np
from numpy.random import laplace
from p2p_labeldp import Message, Node

FRESH, SEEDED, PLAIN, SCALE = np.random.default_rng(), np.random.default_rng(0), random.Random(0), 1
SEEDS, BITS = np.random.SeedSequence(), np.random.PCG64()

class Hello(Message, tag=True):
    pass

class Mirror(Node):
    messages, rate, data, sizes, rule = Hello, 0.1, None, [1], lambda self: 1
    unchanged = {"names": set("abcdef"), "array": np.arange(3)}
    lock = threading.Lock()

    def on_start(self, now):
        noise = [laplace(), FRESH.random(), SEEDED.random(), PLAIN.random()]
        noise += [FRESH.spawn(1)[0].random(), SEEDED.spawn(1)[0].random()]
        noise += [np.random.default_rng(source).random() for source in (SEEDS.spawn(1)[0], BITS, BITS.spawn(1)[0])]
        self.result = [noise, self.value.epochs, self.rate, self.data, scale()]
        self.close(now)

def scale():
    return SCALE
"""
SCRIPT = """
import json, warnings
from dataclasses import dataclass
import protocol
from p2p_labeldp import run_nodes
from p2p_labeldp.errors import ConfigurationError

@dataclass
class Settings:
    epochs: int

if __name__ == "__main__":
    node = protocol.Mirror
    node.rate, node.data, protocol.SCALE = 0.5, [7], 3
    results = run_nodes(node, [Settings(1), Settings(2)], engine="processes", seconds=1)
    node.sizes, node.rule = [2], lambda self: 2
    warnings.simplefilter("ignore")
    try:
        run_nodes(node, [Settings(1), Settings(2)], engine="processes", seconds=1)
    except ConfigurationError as error:
        print(json.dumps([*results.values(), str(error)]))
"""


@pytest.mark.parametrize("start", ["as usual", "spawning"])
def test_nodes_get_the_settings_and_classes_of_the_script_and_noise_of_their_own(start, tmp_path, request):
    if start == "spawning":
        request.getfixturevalue(start)
    (tmp_path / "protocol.py").write_text(PROTOCOL)
    (tmp_path / "script.py").write_text(SCRIPT)
    done = subprocess.run([sys.executable, tmp_path / "script.py"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    first, second, refusal = json.loads(done.stdout)
    assert len({*first[0], *second[0]}) == 18
    assert (first[1:], second[1:]) == ([1, 0.5, [7], 3], [2, 0.5, [7], 3])
    assert refusal.startswith("node: other processes would import another value of Mirror.rule and Mirror.sizes than")
