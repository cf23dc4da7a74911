"""Attacks on simulated rounds under the rule of 0.2.0 fail, and each one succeeds without its check."""

import collections

import pytest
from support.rounds.attacked_round import (
    BAD_BOX,
    NEXT_ROUND,
    VICTIM,
    count_endings,
    count_rejections,
    weaken_answer_binding,
)
from support.rounds.faulty_peers import Scene
from support.rounds.round_setup import REPORTED

from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Accepted, Answered, Asked, Ended, transcript
from p2p_labeldp.legacy.label_requests import LabelRequests
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.messages import Answer, Ask, GetManifest, GetRoster, Receipt, Refusal, Report

IN_EXCHANGE = 23.0  # all have their roster, and the exchange (16 to 24 s) still runs


@pytest.fixture
def local_run(round_of):
    """One cluster of twelve."""
    return round_of(seed=5, sizes=(12,))


# -- answers for other recipients -------------------------------------------------------------------------------------


def swapped(scene_of):
    """Every member sends its later recipients the answer that it created for its first one."""
    first = {}

    def tamper(machine, message, sender, reply):
        if isinstance(message, Ask) and isinstance(reply, Answer):
            owner, sealed_label = first.setdefault(machine.peer_id, (sender, reply))
            return reply if owner == sender else sealed_label
        return reply

    return scene_of(tamper)


def robbed(scene):
    """Peers that were not the first to ask their selected member."""
    found, seen = set(), set()
    for event in scene.facts(Answered):
        if event.peer in seen:
            found.add(event.asker)
        seen.add(event.peer)
    return found


def test_an_answer_for_another_member_is_not_accepted(local_run):
    scene = swapped(lambda tamper: Scene(local_run, tamper=tamper).play())
    thieves = robbed(scene)
    assert len(thieves) >= 2
    assert scene.ends() == {i: BAD_BOX if i in thieves else REPORTED for i in range(12)}
    assert count_rejections(scene)["bad_box"] == len(thieves)


def test_without_the_recipient_in_the_seal_answers_for_others_are_accepted(local_run, monkeypatch):
    weaken_answer_binding(monkeypatch, omit=["recipient"])
    scene = swapped(lambda tamper: Scene(local_run, tamper=tamper).play())
    assert len(robbed(scene)) >= 2
    assert count_endings(scene) == {REPORTED: 12}


def from_another_round(local_run):
    """Each peer gets the answer that the same member gave it in the round before."""
    before = Scene(local_run).play()
    sealed_labels = {(to, sender): reply for _, sender, to, ask, reply in before.traffic if isinstance(ask, Ask)}
    used = []

    def tamper(machine, message, sender, reply):
        old = sealed_labels.get((machine.peer_id, sender))
        if isinstance(message, Ask) and isinstance(reply, Answer) and isinstance(old, Answer):
            used.append(sender)
            return old
        return reply

    scene = Scene(local_run, tamper=tamper, nonce=NEXT_ROUND).play()
    return scene, {scene.ids.index(sender) for sender in used}


def test_an_answer_of_another_round_is_not_accepted(local_run):
    scene, victims = from_another_round(local_run)
    assert victims  # seeded peers select the same members in both rounds
    assert scene.ends() == {i: BAD_BOX if i in victims else REPORTED for i in range(12)}


def test_without_the_round_in_the_seal_old_answers_are_accepted(local_run, monkeypatch):
    weaken_answer_binding(monkeypatch, omit=["round", "roster"])
    scene, victims = from_another_round(local_run)
    assert victims
    assert count_endings(scene) == {REPORTED: 12}


def garbled(local_run, sealed_label):
    """One peer gets this invalid answer from its selected member."""

    def tamper(_, message, sender, reply):
        mine = isinstance(message, Ask) and sender == scene.ids[VICTIM]
        return Answer(sealed_label) if mine else reply

    scene = Scene(local_run, tamper=tamper)
    return scene.play()


@pytest.mark.medium
@pytest.mark.parametrize("box", [b"", b"garbage", bytes(96), bytes(256)])
def test_an_invalid_sealed_label_ends_the_round_only_for_its_recipient(local_run, box):
    scene = garbled(local_run, box)
    assert scene.ends() == {i: BAD_BOX if i == VICTIM else REPORTED for i in range(12)}
    assert len(scene.facts(Accepted)) == 11


def test_if_the_learner_does_not_open_sealed_labels_an_invalid_one_is_accepted(local_run, monkeypatch):
    """Control: the learner uses some label for data that it cannot open."""
    opened = report.open_report

    def lax(message, reporter, *, keys, dimension, num_classes):
        class Gullible:
            def open(self, box, *, info):
                try:
                    return keys.open(box, info=info)
                except ProtocolError:
                    return b"\0"

        return opened(message, reporter, keys=Gullible(), dimension=dimension, num_classes=num_classes)

    monkeypatch.setattr(report, "open_report", lax)
    scene = garbled(local_run, b"garbage")
    assert count_endings(scene) == {REPORTED: 12}
    assert len(scene.facts(Accepted)) == 12


# -- label requests ---------------------------------------------------------------------------------------------------


def asked_again(local_run):
    """After its answer, each peer asks the same member again with another id. Returns the replies."""
    scene, replies = Scene(local_run), []

    def again():
        for _, sender, to, ask, reply in list(scene.traffic):
            if isinstance(ask, Ask) and isinstance(reply, Answer):
                replies.append(scene.network.request(to, Ask(ask.round_id, ask.roster, bytes(16)), sender))

    scene.network.at(IN_EXCHANGE, again)
    return scene.play(), replies


def test_a_second_label_request_is_refused_and_logged_and_changes_nothing_else(local_run):
    scene, replies = asked_again(local_run)
    assert replies == [Refusal("second_ask")] * 12
    assert count_rejections(scene) == {"second_ask": 12}
    assert count_endings(scene) == {REPORTED: 12}
    assert len(scene.facts(Answered)) == 12


def test_if_answers_are_forgotten_a_second_label_request_is_answered(local_run, monkeypatch):
    remember = LabelRequests.answer

    def forgetful(self, asker, ask):
        self._given.clear()
        return remember(self, asker, ask)

    monkeypatch.setattr(LabelRequests, "answer", forgetful)
    _, replies = asked_again(local_run)
    assert [type(reply) for reply in replies] == [Answer] * 12


def test_a_label_request_sent_by_another_peer_gives_it_no_usable_answer(local_run):
    """The answer is sealed for the authenticated sender. A peer outside the roster gets none."""
    scene, replies = Scene(local_run), []

    def forge():
        _, sender, to, ask, reply = next(
            said for said in scene.traffic if isinstance(said[3], Ask) and isinstance(said[4], Answer)
        )
        other = next(one for one in scene.ids if one != sender and not asked_before(scene, one, to))
        replies.append(reply)
        replies.extend(scene.network.request(to, ask, name) for name in (sender, other, b"stranger" * 4))

    scene.network.at(IN_EXCHANGE, forge)
    assert count_endings(scene.play()) == {REPORTED: 12}
    given, again, others, strangers = replies
    assert again == given  # the control: the right sender's repeat
    assert isinstance(others, Answer)
    assert others != given
    assert strangers == Refusal("not_in_roster")


def asked_before(scene, sender, to):
    return any(isinstance(said[3], Ask) and said[1:3] == (sender, to) for said in scene.traffic)


def doubled(local_run):
    """Each request arrives twice, as after a retry of an HTTP client. Returns both replies."""
    pairs = []
    scene = Scene(local_run)

    def tamper(machine, message, sender, reply):
        if not isinstance(message, GetManifest):
            pairs.append((message, reply, machine.wrapped.receive(message, sender, scene.network.now)))
        return reply

    scene.tamper = tamper
    return scene.play(), pairs


def test_a_request_that_arrives_twice_counts_once_and_gets_the_same_bytes(local_run):
    scene, pairs = doubled(local_run)
    repeats = [(first, second) for message, first, second in pairs if isinstance(message, Ask | Report | GetRoster)]
    assert len(repeats) >= 36
    assert all(first == second for first, second in repeats)
    assert {Answer, Receipt} <= {type(first) for first, _ in repeats}
    counts = collections.Counter(type(event) for event in scene.network.facts)
    assert counts[Answered] == counts[Accepted] == counts[Asked] == counts[Ended] == 12
    assert transcript(scene.network.facts) == transcript(Scene(local_run).play().network.facts)


def test_if_answers_are_forgotten_a_repeated_request_counts_twice(local_run, monkeypatch):
    monkeypatch.setattr(LabelRequests, "has_answered", lambda *_: False)
    scene, _ = doubled(local_run)
    assert len(scene.facts(Answered)) > 12
