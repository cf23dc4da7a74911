"""The store of simulated rounds keeps and erases the same events as a state file."""

import pytest

from p2p_labeldp.fault_search import scenario, scenario_run
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.network.store import Store
from p2p_labeldp.runtime.virtual.faults import LEARNER


@pytest.mark.parametrize("party", [LEARNER, 0, 1, 2])
@pytest.mark.parametrize("seed", [3, 61])
def test_a_memory_store_equals_the_state_file_after_each_event(seed, party, tmp_path):
    """For all events that a peer or learner persists in a round with crashes."""
    play = scenario_run.ScenarioRun(scenario.draw(seed, "crashes", early_endings=seed % 2 == 1))
    written, disk = [], play._disks[party]

    class Tapped(MemoryStore):
        def __call__(self, event):
            written.append(event)
            super().__call__(event)

    disk.__class__ = Tapped
    play.verdict()
    store, memory = Store(tmp_path / "state", peer_id="aa"), MemoryStore()
    assert len(written) > 3
    for event in written:
        store(event)
        memory(event)
        assert store.facts() == memory.facts()
        assert {repr(r).split("peer")[0] for r in store.ledger()._flip_releases("0")} == {
            repr(r).split("peer")[0] for r in memory.ledger()._flip_releases("0")
        }
    store.close()
