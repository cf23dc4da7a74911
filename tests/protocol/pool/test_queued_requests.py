"""A round whose requests wait in their process: none is repeated meanwhile, and their order shows no selection."""

from collections import Counter

import pytest
from support.rounds.one_cluster import NEXT, SELF, SIZE, Cluster

from p2p_labeldp.protocol.messages import Call, GetPool, GetRoster, Push
from p2p_labeldp.protocol.peer.calls import Calls
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.outgoing import Transit
from p2p_labeldp.runtime.virtual.faults import Partition

QUEUE_SECONDS = 70.0  # longer than any pause between two tries
MUTE_LEARNER = Partition(start=0.0, seconds=30.0, sources=(-1,), targets=tuple(range(SIZE)), one_way=True)


def play_with_queues(monkeypatch, **world):
    """Runs a round in which each request of a peer waits before it leaves.

    Returns the cluster, and the kinds of requests of which a peer had two equal ones waiting.
    """
    waiting = Counter()
    doubled_kinds = set()
    leaving = set()

    def effects(peer):
        return [effect for effect in StateMachine.effects(peer) if not enqueue(peer, effect)]

    def enqueue(peer, send):
        if not isinstance(send, Send) or (peer, send.send_id) in leaving:
            return False
        request = peer, send.to, Call if isinstance(send.message, Call) else send.message  # each call has a new nonce
        if waiting[request]:
            doubled_kinds.add(type(send.message))
        waiting[request] += 1

        def leave(now):
            waiting[request] -= 1
            leaving.add((peer, send.send_id))
            peer._effects.append(send)
            peer.moved(send.send_id, Transit.SENT, now)

        peer.set_alarm(f"queue {send.send_id}", cluster.network.now + QUEUE_SECONDS, leave)
        return True

    monkeypatch.setattr(Peer, "queue_quota", 1)
    monkeypatch.setattr(Peer, "effects", effects)
    cluster = Cluster(quorum=SIZE, patience=86_400, faults=[MUTE_LEARNER], **world)
    return cluster.play(3000), doubled_kinds


def test_no_request_is_repeated_while_it_waits(monkeypatch):
    cluster, doubled_kinds = play_with_queues(monkeypatch)
    assert not doubled_kinds
    assert len(cluster.reports) == SIZE


def test_without_held_timers_the_requests_to_the_learner_pile_up(monkeypatch):
    monkeypatch.setattr(StateMachine, "hold_alarm", lambda *_: None)
    _, doubled_kinds = play_with_queues(monkeypatch)
    assert doubled_kinds == {Push, GetRoster, GetPool}


@pytest.mark.parametrize("has_leak", [False, True])
def test_order_and_pace_of_queued_calls_depend_on_no_selection_and_no_label(monkeypatch, has_leak):
    usual_order = Calls._whom_to_call

    def selected_first(calls):
        return sorted(usual_order(calls), key=lambda member: member != calls._exchange.selected)

    if has_leak:
        monkeypatch.setattr(Calls, "_whom_to_call", selected_first)
    first, _ = play_with_queues(monkeypatch, selections=NEXT, labels=(0,) * SIZE)
    second, _ = play_with_queues(monkeypatch, selections=SELF, labels=(1,) * SIZE)
    assert sum(Call in seen for seen in first.view) >= SIZE * (SIZE - 1)
    assert (first.view != second.view) is has_leak
