"""A peer whose registration or its reply is lost does not stay hidden, and a slow learner makes no work for itself."""

import pytest
from support.inputs.round_variants import PATIENT_NONCE
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import (
    LEARNER,
    LEARNER_ADDRESS,
    ROUND,
    keys,
    open_round,
    record,
    started_peer,
)
from support.rounds.one_cluster import SIZE
from support.rounds.recorded_round import THE_LEARNER
from support.rounds.waiting_round import WaitingRound

from p2p_labeldp import randomness
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.discovery.confirmations import TRIES, TRUSTING_PERIODS
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import TOPIC, Digest, Done, GetRoster, Push, Refusal
from p2p_labeldp.protocol.stored_events import Recorded
from p2p_labeldp.runtime.effects import Persist, Send

DEADLINES = Deadlines(join=100.0, exchange=108.0, closing=116.0, report=124.0)
OPENED = open_round(deadlines=DEADLINES, quorum=50, nonce=PATIENT_NONCE)


def registration(number, opened=OPENED):
    return Push(opened.round_id, TOPIC, (record(number, opened=opened),))


def learner_with_registrations(*numbers, opened=OPENED, has_seen_loss=True):
    rng = randomness.replay(0, 0).gossip()
    context = LearnerRoundContext(envelope=b"", opened=opened, keys=LEARNER, adversary="malicious", fan_out=1)
    learner = Driver(Collector(context, round_keys=ROUND, rng=rng))
    learner.machine.has_seen_loss = has_seen_loss
    learner.start()
    for number in numbers:
        assert learner.receive(registration(number, opened), keys(number).peer_id, 0.0) == Done()
    return learner


def confirmations(learner):
    return [request.message for request in learner.sent(Push)]


@pytest.mark.medium
@pytest.mark.parametrize("direction", ["to the learner", "from the learner"])
def test_a_peer_gossips_although_all_its_registrations_or_their_replies_are_lost(direction):
    def is_lost(sender, to, message):
        if direction == "to the learner":
            return (sender, to) == (0, THE_LEARNER) and isinstance(message, Push)
        return (sender, to) == (THE_LEARNER, 0) and message == Done()

    played = WaitingRound()
    with played.dropping(is_lost) as lost:
        played.start(*range(SIZE))
        played.wait(20 * played.opened.manifest.gossip_period)
    assert lost
    assert played.learner.rosters
    assert [len(peer.directory.mates) for peer in played.peers.values()] == [SIZE] * SIZE


def test_a_record_is_stored_before_it_is_confirmed_and_only_after_some_periods():
    learner = learner_with_registrations(1)
    learner.run(TRUSTING_PERIODS - 0.1)
    assert not confirmations(learner)
    learner.run(TRUSTING_PERIODS)
    assert confirmations(learner) == [registration(1)]
    is_stored = [isinstance(effect, Persist) and isinstance(effect.event, Recorded) for effect in learner.effects]
    is_confirmed = [isinstance(effect, Send) and isinstance(effect.message, Push) for effect in learner.effects]
    assert is_stored.index(True) < is_confirmed.index(True)


@pytest.mark.parametrize(("period", "is_hurried"), [(1.0, True), (10.0, False)])
def test_after_a_retry_the_learner_confirms_within_a_period_unless_that_is_long(period, is_hurried):
    opened = open_round(deadlines=DEADLINES, quorum=50, nonce=PATIENT_NONCE, gossip_period=period)
    learner = learner_with_registrations(1, opened=opened)
    now = (TRUSTING_PERIODS + 2.5) * period
    learner.run(now)
    assert len(confirmations(learner)) > 1
    learner.receive(registration(2, opened), keys(2).peer_id, now)
    learner.run(now + period)
    assert (registration(2, opened) in confirmations(learner)) == is_hurried


@pytest.mark.parametrize("request_", [GetRoster(OPENED.round_id, 0), Digest(OPENED.round_id, TOPIC, 0, b"", ())])
def test_a_peer_that_has_shown_that_it_is_not_hidden_gets_no_confirmation(request_):
    learner = learner_with_registrations(1, 2)
    learner.receive(request_, keys(1).peer_id, 0.5)
    learner.run(TRUSTING_PERIODS)
    assert confirmations(learner) == [registration(2)]


def test_without_a_sign_of_loss_the_wait_begins_when_the_last_peer_has_joined():
    opened = open_round(deadlines=DEADLINES, quorum=2, nonce=PATIENT_NONCE)
    learner = learner_with_registrations(1, opened=opened, has_seen_loss=False)
    learner.run(30.0)
    learner.receive(registration(2, opened), keys(2).peer_id, 30.0)
    learner.run(30.0 + TRUSTING_PERIODS - 0.1)
    assert not confirmations(learner)
    learner.run(30.0 + TRUSTING_PERIODS)
    assert confirmations(learner) == [registration(1, opened), registration(2, opened)]


def test_a_record_is_confirmed_again_if_its_peer_has_restarted_with_it():
    learner = learner_with_registrations(1)
    learner.receive(registration(1), keys(1).peer_id, 1.0)
    learner.run(TRUSTING_PERIODS)
    (confirmation,) = learner.sent(Push)
    learner.answer(confirmation, Done(), learner.now)
    learner.receive(registration(1), keys(1).peer_id, 30.0)
    learner.run(30.0 + TRUSTING_PERIODS)
    assert confirmations(learner) == [registration(1)] * 2


def test_a_silent_address_gets_only_a_few_confirmations():
    learner = learner_with_registrations(1)
    learner.run(60.0)
    assert len(confirmations(learner)) == TRIES


def test_a_learner_makes_no_more_confirmations_than_its_send_queue_takes():
    learner = learner_with_registrations(*range(1, 20))
    learner.machine.queue_quota = 3
    learner.run(60.0)
    assert len(confirmations(learner)) == 3


@pytest.mark.parametrize(
    ("sender", "number", "is_hidden"),
    [(LEARNER_ADDRESS.peer_id, 1, False), (LEARNER_ADDRESS.peer_id, 2, True), (keys(2).peer_id, 1, True)],
    ids=["its own record from the learner", "another record", "another sender"],
)
def test_only_its_own_record_from_the_learner_ends_the_hiding_of_a_peer(sender, number, is_hidden):
    peer = started_peer(opened=OPENED)
    own_registration = peer.sent(Push)[0].message
    peer.receive(own_registration if number == 1 else registration(number), sender, 1.0)
    reply = peer.receive(Digest(OPENED.round_id, TOPIC, 0, b"", ()), keys(3).peer_id, 1.0)
    assert (reply == Refusal("not_ready", retry=True)) == is_hidden
