"""The store of simulated rounds keeps and erases the same events as a state file."""

from contextlib import closing

import pytest

from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.fault_search import scenario, scenario_run
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.runtime.virtual.faults import LEARNER


def events_stored_by(party, seed):
    """Returns all events that a peer or the learner persists in a round with crashes."""
    run = scenario_run.ScenarioRun(scenario.draw(seed, "crashes", early_endings=seed % 2 == 1))
    events = []
    store_event = MemoryStore.__call__

    def record_and_store(store, event):
        if store is run._disks[party]:
            events.append(event)
        store_event(store, event)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(MemoryStore, "__call__", record_and_store)
        run.verdict()
    return events


@pytest.mark.medium
@pytest.mark.parametrize("party", [LEARNER, 0, 1, 2])
@pytest.mark.parametrize("seed", [3, 61])
def test_a_memory_store_equals_the_state_file_after_each_event(seed, party, tmp_path):
    events = events_stored_by(party, seed)
    assert len(events) > 3
    label_id = str(party)
    memory = MemoryStore()
    with closing(Store(tmp_path / "state", peer_id="aa")) as state_file:
        for event in events:
            state_file(event)
            memory(event)
            assert state_file.facts() == memory.facts()
            assert state_file.ledger().rounds(label_id) == memory.ledger().rounds(label_id)
            assert state_file.ledger().flipped(label_id) == memory.ledger().flipped(label_id)
