"""A round whose requests wait in their process: none is repeated meanwhile, and their order shows no selection."""

from collections import Counter

import pytest
from support.bugs import selection_leaks
from support.rounds.one_cluster import NEXT, SELF, SIZE, Cluster

from p2p_labeldp.protocol.messages import Call, GetPool, GetRoster, Push
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.outgoing import Transit
from p2p_labeldp.runtime.virtual.faults import LEARNER as LEARNER_PLACE
from p2p_labeldp.runtime.virtual.faults import Partition

QUEUE_SECONDS = 70.0  # longer than any retry interval
MUTE_LEARNER = Partition(start=0.0, seconds=30.0, sources=(LEARNER_PLACE,), targets=tuple(range(SIZE)), one_way=True)


class QueueingCluster(Cluster):
    """A round under backpressure: each request of a peer waits in a queue before it leaves.

    Attributes:
        duplicated_kinds: The kinds of requests of which a peer had two equal ones in its queue.
    """

    def __init__(self, monkeypatch, **secrets):
        self.duplicated_kinds = set()
        self._queued = Counter()
        self._released = set()
        monkeypatch.setattr(Peer, "queue_quota", 1)
        monkeypatch.setattr(Peer, "effects", lambda peer: self._effects_after_queueing(peer))
        super().__init__(quorum=SIZE, patience=86_400, faults=[MUTE_LEARNER], **secrets)

    def _effects_after_queueing(self, peer):
        effects = []
        for effect in StateMachine.effects(peer):
            if isinstance(effect, Send) and (peer, effect.send_id) not in self._released:
                self._enqueue(peer, effect)
            else:
                effects.append(effect)
        return effects

    def _enqueue(self, peer, send):
        content = "any call" if isinstance(send.message, Call) else send.message  # each call has a new nonce
        request = (peer, send.to, content)
        if self._queued[request]:
            self.duplicated_kinds.add(type(send.message))
        self._queued[request] += 1

        def release(now):
            self._queued[request] -= 1
            self._released.add((peer, send.send_id))
            peer._effects.append(send)
            peer.moved(send.send_id, Transit.SENT, now)

        peer.set_alarm(f"queue {send.send_id}", self.network.now + QUEUE_SECONDS, release)


@pytest.mark.medium
def test_no_request_is_repeated_while_it_waits(monkeypatch):
    cluster = QueueingCluster(monkeypatch).play(until=3000)
    assert not cluster.duplicated_kinds
    assert len(cluster.reports) == SIZE


@pytest.mark.medium
def test_without_held_timers_the_requests_to_the_learner_pile_up(monkeypatch):
    monkeypatch.setattr(StateMachine, "hold_alarm", lambda *_: None)
    cluster = QueueingCluster(monkeypatch).play(until=3000)
    assert cluster.duplicated_kinds == {Push, GetRoster, GetPool}


def view_depends_on_secrets(monkeypatch):
    first = QueueingCluster(monkeypatch, selections=NEXT, labels=(0,) * SIZE).play(until=3000)
    second = QueueingCluster(monkeypatch, selections=SELF, labels=(1,) * SIZE).play(until=3000)
    assert len(first.messages_in_view(Call)) >= SIZE * (SIZE - 1)  # each member calls each other one
    return first.view != second.view


@pytest.mark.medium
def test_order_and_pace_of_queued_calls_depend_on_no_selection_and_no_label(monkeypatch):
    assert not view_depends_on_secrets(monkeypatch)


@pytest.mark.medium
def test_the_same_comparison_finds_a_peer_that_calls_its_selected_member_first(monkeypatch):
    selection_leaks.call_the_selected_member_first(monkeypatch)
    assert view_depends_on_secrets(monkeypatch)
