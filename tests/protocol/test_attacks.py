"""Attacks on simulated rounds fail, and each one succeeds without its check."""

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
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.events import Accepted, Answered, Asked, Ended, Outcome, Reason, transcript
from p2p_labeldp.protocol.messages import CallReply, GetRoster, Refusal, Report
from p2p_labeldp.protocol.peer.resampling import Exchange

NOT_IN_POOL = (Outcome.ABSTAINED, Reason.NOT_IN_POOL)


@pytest.fixture(params=ADVERSARIES)
def local_run(round_of, request):
    """One cluster of twelve."""
    return round_of(seed=5, sizes=(12,), adversary=request.param)


# -- members that send a wrong box ------------------------------------------------------------------------------------


def with_boxes(local_run, patch, wrong, **options):
    """Plays a round in which the victim gets ``wrong(right box, box for another member)`` from all other members."""
    scene, seal = Scene(local_run, **options), Exchange.seal

    def sealed(self, caller, *, wanted):
        sealed_label = seal(self, caller, wanted=wanted)
        if caller != scene.ids[VICTIM] or self is scene.peers[VICTIM].my.exchange:
            return sealed_label
        return wrong(sealed_label, seal(self, scene.ids[VICTIM + 1], wanted=wanted))

    patch.setattr(Exchange, "seal", sealed)
    scene.play()
    assert scene.selections()[VICTIM] != VICTIM
    return scene


@pytest.mark.parametrize("wrong", [lambda _, others: others, lambda box, _: bytes(len(box))], ids=["others", "zeros"])
def test_a_box_that_the_learner_cannot_open_ends_the_round_only_for_its_recipient(local_run, monkeypatch, wrong):
    scene = with_boxes(local_run, monkeypatch, wrong)
    assert scene.ends() == {i: BAD_BOX if i == VICTIM else REPORTED for i in range(12)}
    assert count_rejections(scene)["bad_box"] == 1


def test_without_the_recipient_in_the_seal_a_box_for_another_member_is_accepted(local_run, monkeypatch):
    weaken_answer_binding(monkeypatch, omit=["recipient"])
    assert count_endings(with_boxes(local_run, monkeypatch, lambda _, others: others)) == {REPORTED: 12}


@pytest.mark.slow
@pytest.mark.parametrize("wrong", [lambda *_: b"", lambda box, _: box[:-1], lambda box, _: box + b"\0"])
def test_a_box_of_another_length_is_no_answer(local_run, monkeypatch, wrong):
    scene = with_boxes(local_run, monkeypatch, wrong)
    assert scene.ends() == {i: NOT_IN_POOL if i == VICTIM else REPORTED for i in range(12)}


# -- messages that the network repeats --------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(("nonce", "end"), [(NEXT_ROUND, NOT_IN_POOL), (bytes(16), REPORTED)])
def test_a_recorded_reply_to_a_call_counts_only_in_its_own_round(local_run, nonce, end):
    before = Scene(local_run).play()
    victim = before.ids[VICTIM]
    recorded = {
        to: reply for _, sender, to, _, reply in before.traffic if sender == victim and isinstance(reply, CallReply)
    }

    def tamper(machine, message, sender, reply):
        return recorded[machine.peer_id] if sender == victim and isinstance(reply, CallReply) else reply

    scene = Scene(local_run, tamper=tamper, nonce=nonce).play()
    assert scene.ends() == {i: end if i == VICTIM else REPORTED for i in range(12)}


def test_a_call_that_another_peer_repeats_as_its_own_gets_no_answer(local_run):
    replies = []

    def tamper(machine, message, sender, reply):
        if isinstance(reply, CallReply) and not replies:
            other = next(one for one in scene.ids if one not in (sender, machine.peer_id))
            for name in (sender, other, b"stranger" * 4):
                replies.append(machine.wrapped.receive(message, name, scene.network.now))
        return reply

    scene = Scene(local_run, tamper=tamper)
    assert count_endings(scene.play()) == {REPORTED: 12}
    again, others, strangers = replies
    assert isinstance(again, CallReply)  # the control: the right sender's repeat
    assert (others, strangers) == (Refusal("malformed"), Refusal("not_in_roster"))


def test_a_request_that_arrives_twice_counts_once(local_run):
    """An HTTP client can repeat a request."""
    pairs = []

    def tamper(machine, message, sender, reply):
        pairs.append((message, reply, machine.wrapped.receive(message, sender, scene.network.now)))
        return reply

    scene = Scene(local_run, tamper=tamper)
    scene.play()
    repeats = [(first, second) for message, first, second in pairs if isinstance(message, Report | GetRoster)]
    assert len(repeats) >= 24
    assert all(first == second for first, second in repeats)
    counts = collections.Counter(type(event) for event in scene.network.facts)
    assert counts[Answered] == counts[Accepted] == counts[Asked] == counts[Ended] == 12
    assert transcript(scene.network.facts) == transcript(Scene(local_run).play().network.facts)
