"""Messages of other rounds or phases are refused. Without the checks they are answered."""

import msgspec
import pytest
from support.rounds.attacked_round import ROUND_REQUESTS, VICTIM, replay_requests
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED
from support.rounds.rules import RULES

from p2p_labeldp.events import Accepted, Outcome, Reason, transcript
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.messages import Answer, Ask, Call, Digest, GetPool, GetRoster, Receipt, Refusal, Report
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime.effects import Send

BEFORE_ROSTERS = 15.0
NEXT_ROUND = b"\1" * 16


@pytest.fixture(params=RULES)
def local_run(round_of, request):
    """One cluster of twelve, under each rule."""
    return round_of(seed=5, sizes=(12,), adversary=request.param)


# -- other rounds ---------------------------------------------------------------------------------------------------


def requests_of(local_run):
    """Returns the kinds of requests that every round of this rule has."""
    return {Digest, GetRoster, Report, *([Ask] if local_run.terms.adversary is None else [Call, GetPool])}


@pytest.mark.slow
def test_messages_of_another_round_are_refused_and_change_nothing(local_run):
    scene, replies = replay_requests(local_run, NEXT_ROUND)
    kinds = {type(message) for message, _ in replies}
    assert kinds >= requests_of(local_run)
    for message, reply in replies:
        if isinstance(message, Call | GetPool):  # they name their round only through its roster
            assert isinstance(reply, Refusal)
            assert reply.reason in ("roster_mismatch", "not_ready", "too_late")
        else:
            assert reply == Refusal("another_round")
    assert scene.ends() == dict.fromkeys(range(12), REPORTED)
    undisturbed = Scene(local_run, nonce=NEXT_ROUND).play()
    assert transcript(scene.network.facts) == transcript(undisturbed.network.facts)


def test_messages_repeated_in_their_own_round_are_answered_and_change_nothing(local_run):
    """Control. The messages are those of the same run, because another run seals its reports with other bytes."""
    replies, repeated = [], set()

    def again(to, message, sender):
        replies.append((message, scene.network.request(to, message, sender)))

    def tamper(machine, message, sender, reply):
        if isinstance(message, ROUND_REQUESTS) and (said := (machine.peer_id, message, sender)) not in repeated:
            repeated.add(said)
            scene.network.at(scene.network.now + 0.3, again, *said)
        return reply

    scene = Scene(local_run, tamper=tamper)
    scene.play()
    served = {type(message) for message, reply in replies if not isinstance(reply, Refusal)}
    assert served >= requests_of(local_run)
    assert transcript(scene.network.facts) == transcript(Scene(local_run).play().network.facts)


def believed(monkeypatch):
    """Switches the check off: every message and roster counts as one of this round."""

    def of_this_round(message, round_id, roster):
        changes = {"round_id": round_id} if hasattr(message, "round_id") else {}
        if isinstance(message, Ask | Call | GetPool | Report) and roster is not None:
            changes["roster"] = roster
        return msgspec.structs.replace(message, **changes)

    peers_receive, learner_receive = Peer.receive, Collector.receive

    def at_a_peer(self, message, sender, now):
        roster = None if self.part is None else self.part.roster.digest
        return peers_receive(self, of_this_round(message, self.opened.round_id, roster), sender, now)

    def at_the_learner(self, message, sender, now):
        cluster = self._cluster_of.get(sender)
        roster = None if cluster is None else self.rosters[cluster].digest
        return learner_receive(self, of_this_round(message, self.opened.round_id, roster), sender, now)

    monkeypatch.setattr(Peer, "receive", at_a_peer)
    monkeypatch.setattr(Collector, "receive", at_the_learner)


@pytest.mark.slow
def test_without_the_comparison_of_rounds_messages_of_another_round_are_answered(local_run, monkeypatch):
    believed(monkeypatch)
    _, replies = replay_requests(local_run, NEXT_ROUND, late=0.3)
    assert Refusal("another_round") not in {reply for _, reply in replies}
    served = {type(message) for message, reply in replies if not isinstance(reply, Refusal)}
    assert served >= {Digest, GetRoster}
    # Before this round's own requests to the same members.
    _, replies = replay_requests(local_run, NEXT_ROUND, late=-0.2, kind=Ask | Call)
    if local_run.terms.adversary is None:
        assert any(isinstance(reply, Answer) for _, reply in replies)
    else:  # the key of a call derives from the round, so even then it cannot be decrypted
        assert GetPool in served
        assert Refusal("malformed") in {reply for _, reply in replies}
        assert all(isinstance(reply, Refusal) for _, reply in replies)


# -- late -----------------------------------------------------------------------------------------------------------


def late_reports(local_run):
    """One report is delayed until the round is over. Returns the reply to it."""
    held_back, replies = [], []

    class Mute:
        """A peer whose reports are held back."""

        def __init__(self, machine):
            self._machine = machine

        def __getattr__(self, name):
            return getattr(self._machine, name)

        def effects(self):
            effects = self._machine.effects()
            held_back.extend(e for e in effects if isinstance(e, Send) and isinstance(e.message, Report))
            return [e for e in effects if not (isinstance(e, Send) and isinstance(e.message, Report))]

    scene = Scene(local_run)

    def silence():
        node = scene.network._processes[scene.ids[VICTIM]]
        node.machine = Mute(node.machine)

    scene.network.at(BEFORE_ROSTERS, silence)
    scene.network.at(45.5, lambda: replies.append(request_of(scene, held_back)))
    return scene.play(), replies


def request_of(scene, held_back):
    return scene.network.request(scene.learner, held_back[0].message, scene.ids[VICTIM])


def test_a_report_after_the_round_is_not_accepted(local_run):
    scene, replies = late_reports(local_run)
    assert replies == [Refusal("too_late")]
    assert VICTIM not in {event.peer for event in scene.facts(Accepted)}
    assert scene.ends()[VICTIM] == (Outcome.FAILED, Reason.NO_RECEIPT)


def test_without_the_check_of_phases_a_late_report_is_accepted(local_run, monkeypatch):
    monkeypatch.setattr(Collector, "close", lambda *_: None)
    scene, replies = late_reports(local_run)
    assert [type(reply) for reply in replies] == [Receipt]
    assert VICTIM in {event.peer for event in scene.facts(Accepted)}
