"""Under the rule of 0.2.0, late label requests and answers are refused. Without the checks they are taken."""

import pytest
from support.rounds.attacked_round import VICTIM, replay_requests
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED

from p2p_labeldp.events import Held, Outcome, Reason
from p2p_labeldp.legacy.exchange_phase import ExchangePhase
from p2p_labeldp.legacy.probes import Calls
from p2p_labeldp.protocol.messages import Answer, Ask, Refusal
from p2p_labeldp.protocol.peer import resampling
from p2p_labeldp.protocol.peer.peer import PeerState


@pytest.fixture
def local_run(round_of):
    """One cluster of twelve."""
    return round_of(seed=5, sizes=(12,))


def test_a_label_request_after_the_exchange_is_too_late(local_run):
    scene, replies = replay_requests(local_run, bytes(16), late=8.0)
    asks = {reply for message, reply in replies if isinstance(message, Ask)}
    assert asks == {Refusal("too_late")}
    assert scene.ends() == dict.fromkeys(range(12), REPORTED)


def test_without_the_check_of_phases_a_late_label_request_is_answered(local_run, monkeypatch):
    """Control of ``test_a_label_request_after_the_exchange_is_too_late``."""
    answer = ExchangePhase.reply

    def any_time(self, message, sender, now):
        peer = self._peer
        if peer.rule is None or peer.state is PeerState.EXCHANGING:
            return answer(self, message, sender, now)
        state, peer.state = peer.state, PeerState.EXCHANGING
        try:
            return answer(self, message, sender, now)
        finally:
            peer.state = state

    monkeypatch.setattr(ExchangePhase, "reply", any_time)
    _, replies = replay_requests(local_run, bytes(16), late=8.0)
    assert any(isinstance(reply, Answer) for message, reply in replies if isinstance(message, Ask))


AFTER_EXCHANGE = 24.5


def late_answers(local_run):
    """The selected member of one peer answers only after the exchange, although the request was in time."""
    held_back = []

    def tamper(machine, message, sender, reply):
        if isinstance(message, Ask) and isinstance(reply, Answer) and sender == scene.ids[VICTIM]:
            held_back.append(reply)
            return Refusal("not_ready", retry=True)
        return reply

    def deliver():
        victim = scene.peers[VICTIM]
        victim.rule.exchanging._calls._take(victim.rule.exchange.mate, held_back[0], "", scene.network.now)

    scene = Scene(local_run, tamper=tamper)
    scene.network.at(AFTER_EXCHANGE, deliver)
    return scene.play()


@pytest.fixture
def tolerant(round_of):
    """One cluster of twelve that reports while at least eight hold an answer."""
    return round_of(seed=5, sizes=(12,), tolerated_loss=0.4)


def test_an_answer_after_the_exchange_is_not_kept(tolerant):
    scene = late_answers(tolerant)
    assert scene.ends()[VICTIM] == (Outcome.ABSTAINED, Reason.MATE_TIMEOUT)
    assert VICTIM not in {event.peer for event in scene.facts(Held)}
    assert {end for i, end in scene.ends().items() if i != VICTIM} == {REPORTED}


def test_without_the_check_of_phases_a_late_answer_is_kept_and_reported(tolerant, monkeypatch):
    take = Calls._take

    def any_time(self, member, reply, reason, now):
        state, self._peer.state = self._peer.state, PeerState.EXCHANGING
        take(self, member, reply, reason, now)
        self._peer.state = state

    monkeypatch.setattr(Calls, "_take", any_time)
    monkeypatch.setitem(resampling.TRANSITIONS, (resampling.Asking.EMPTY, "box"), resampling.Asking.HOLDING)
    scene = late_answers(tolerant)
    assert VICTIM in {event.peer for event in scene.facts(Held)}
    assert scene.ends()[VICTIM] == REPORTED
