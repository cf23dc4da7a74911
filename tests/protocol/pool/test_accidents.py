"""A patient round survives restarts, sleeping computers, new addresses and owners who change their minds."""

import pytest
from msgspec.structs import replace
from support.rounds.waiting_round import HOUR, LEARNER, WaitingRound

from p2p_labeldp.events import Guaranteed, Outcome, Pooled, Reason
from p2p_labeldp.protocol.gossip.directory import sign_record
from p2p_labeldp.protocol.learner import leavers
from p2p_labeldp.protocol.messages import Call, Done, GetRoster, Push, Refusal, RosterReply, Topic
from p2p_labeldp.protocol.stored_events import Departed, Recorded

ALL, FEW, REST = list(range(8)), [5, 6, 7], [0, 1, 2, 3, 4]  # the roster tolerates the loss of two


def waiting(**options):
    """Returns a round in which five members have spent their labels, and wait for three that crashed after joining."""
    played = WaitingRound(**options).start(*FEW).play(5).kill(*FEW).start(*REST).play(120)
    assert played.spent == REST
    return played


def test_members_get_the_records_from_a_learner_that_has_restarted():
    assert waiting().kill(LEARNER).start(LEARNER, *FEW).play(60).reported == ALL


def test_a_restarted_peer_says_again_what_holds_for_its_label():
    played = waiting().kill(0).start(0)
    first, again = (one for one in played.network.facts if type(one) is Guaranteed and one.peer == played.id(0).hex())
    assert replace(again, at=first.at) == first


def test_a_restarted_learner_lists_the_peers_that_are_asleep():
    played = WaitingRound().start(5).play(5).sleep(5, seconds=600).kill(LEARNER).start(LEARNER, *REST, 6, 7)
    assert len(played.play(120).learner.rosters[0].members) == 8


def test_the_records_are_erased_when_the_round_ends():
    played = waiting()
    assert played.stored(LEARNER, Recorded)
    assert not played.leave(LEARNER).stored(LEARNER, Recorded)


def test_a_peer_that_left_before_its_roster_joins_again():
    played = WaitingRound().start(*FEW).play(5).leave(*FEW)
    assert played.outcomes == dict.fromkeys(FEW, Reason.NOT_READY)
    assert played.start(*FEW).play(5).start(*REST).play(60).reported == ALL


def test_a_peer_that_left_after_the_signing_but_without_its_roster_joins_again():
    played = waiting()
    played.network.taps.append(lambda _from, _to, message: None if isinstance(message, RosterReply) else message)
    played.start(5).play(1).leave(5).network.taps.pop()
    assert played.start(*FEW).play(60).reported == ALL


def test_a_peer_that_left_with_its_roster_stays_away():
    played = waiting().leave(0).start(0, *FEW).play(200)
    assert played.outcomes[0] is Reason.NOT_READY
    assert played.learner.complete


@pytest.mark.parametrize("restarts", [False, True])
def test_a_peer_that_has_left_does_not_count_towards_the_quorum(restarts):
    played = WaitingRound().start(*FEW).play(5).leave(*FEW)
    if restarts:
        played.kill(LEARNER).start(LEARNER)
    assert not played.start(*REST).play(200).learner.rosters
    assert played.start(*FEW).play(100).reported == ALL


@pytest.mark.parametrize("adversary", ["malicious", "curious", None])
def test_nobody_spends_a_label_on_a_roster_whose_members_have_left(adversary):
    played = WaitingRound(quorum=0, adversary=adversary).start(*ALL).play(5).leave(*FEW).play(700)
    assert played.learner.rosters
    assert played.spent == []
    assert {played.outcomes[peer] for peer in REST} == {Outcome.LATE}


def test_a_learner_whose_round_is_over_hands_out_no_roster():
    played = waiting().leave(LEARNER)
    request = GetRoster(played.opened.round_id, 0)
    assert played.learner.receive(request, played.id(5), played.network.now) == Refusal("too_late")


def test_a_peer_that_leaves_and_returns_again_and_again_does_not_fill_the_disk():
    played = WaitingRound().start(0).play(5)
    for _ in range(leavers.MAX_STORED):
        played.leave(0).start(0).play(1)
    assert len(played.stored(LEARNER, Departed)) == leavers.MAX_STORED


@pytest.mark.slow
def test_members_whose_clocks_stood_still_accept_the_roster_at_their_own_join_deadline():
    played = WaitingRound(quorum=9).start(*ALL).play(100).sleep(*FEW, seconds=600)
    assert played.play(2 * HOUR + 200).spent == REST
    assert played.play(600).reported == ALL


def test_no_member_refuses_a_roster_because_of_a_peer_that_the_learner_could_not_reach():
    played = WaitingRound(quorum=0, contacts=[0]).start(*REST).play(200)
    played.network.taps.append(lambda sender, to, message: None if played.id(LEARNER) in (sender, to) else message)
    played.start(*FEW).play(600).network.taps.pop()
    played.play(200)
    assert played.outcomes == dict.fromkeys(REST, Outcome.REPORTED) | dict.fromkeys(FEW, Outcome.LATE)


def test_a_peer_hardly_repeats_its_registration_to_a_silent_learner():
    played, pushes = WaitingRound(), []
    played.network.taps.append(lambda _from, _to, one: pushes.append(one) if isinstance(one, Push) else one)
    played.start(0).play(600)
    assert 4 <= len(pushes) <= 9  # with a pause of half a minute, the peers of the demo would swamp a slow learner


def test_a_member_that_returns_at_another_address_without_its_roster_is_found():
    assert waiting().move(5).start(*FEW).play(60).reported == ALL


def test_members_that_move_one_after_the_other_are_found():
    played = waiting()
    for peer in 0, 1, 2:
        played.kill(peer).play(10).move(peer).start(peer).play(30)
    assert played.start(*FEW).play(60).reported == ALL


def test_members_that_all_move_at_once_find_each_other():
    assert waiting().kill(*REST).move(*ALL).start(*ALL).play(60).reported == ALL


def test_a_member_that_was_down_finds_one_that_has_moved_twice_meanwhile():
    played = waiting().kill(1)
    for _ in range(2):
        played.kill(0).move(0).start(0).play(10)
    assert played.kill(LEARNER).start(LEARNER, 1, *FEW).play(60).reported == ALL


@pytest.mark.parametrize("change", [{"port": 9}, {"sequence": 10**9, "sealing_key": bytes(32)}])
def test_a_member_cannot_spoil_the_roster_with_a_later_record(change):
    played = waiting()
    record = sign_record(replace(played.machines[0]._own_record.content, **change), played.keys[0])
    push = Push(played.opened.round_id, Topic.DIRECTORY, (record,))
    assert played.network.reached(played.id(LEARNER), push, played.id(0)) == Done()
    assert played.start(*FEW).play(60).reported == ALL


@pytest.mark.slow
def test_the_learner_fixes_no_poor_pool_while_too_few_members_are_there_to_certify_it():
    played = WaitingRound()
    callers = {played.id(0), played.id(1)}
    played.network.taps.append(lambda sender, _, one: None if isinstance(one, Call) and sender not in callers else one)
    played.start(*ALL).play(20).network.taps.pop()
    assert played.spent == ALL
    assert not played.sleep(4, *FEW, seconds=HOUR).play(HOUR - 1).stored(LEARNER, Pooled)
    assert played.play(200).reported == ALL


@pytest.mark.parametrize("gives_up_first", [False, True])
def test_a_restarted_learner_does_not_wait_for_members_that_have_left(gives_up_first):
    played = waiting().leave(0, 1, 2).play(300 * gives_up_first)
    assert played.learner.complete is gives_up_first
    assert played.kill(LEARNER).start(LEARNER).play(1 if gives_up_first else 100).learner.complete
