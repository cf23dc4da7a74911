"""A mechanism that is given by its file can run its own nodes as processes, which cannot import that file by name."""

import numpy as np
import pytest

from p2p_labeldp.own_code import own_mechanism

MINE = """
import numpy as np

from beside import opposite
from p2p_labeldp import Message, Node, run_nodes


class Unused(Message, tag=True):
    pass


class Peer(Node):
    messages = Unused

    def on_start(self, now):
        self.result = opposite(self.value)


class OnProcesses:
    classes = 2

    def sample(self, labels, rng):
        results = run_nodes(Peer, list(labels.T), seconds=1, engine="processes", seed=0)
        return np.array(list(results.values())).T
"""


@pytest.mark.slow
def test_the_processes_of_nodes_get_the_texts_of_the_mechanisms_files(tmp_path):
    (tmp_path / "mine.py").write_text(MINE)
    (tmp_path / "beside.py").write_text("def opposite(labels): return 1 - labels")
    own = own_mechanism.load(f"{tmp_path / 'mine.py'}:OnProcesses")
    (tmp_path / "beside.py").unlink()
    assert own.sample(np.array([[0, 1], [0, 0]]), np.random.default_rng(0)).tolist() == [[1, 0], [1, 1]]
