"""Label resampling at one peer: one flip for all members, one selected member, answers that only the learner can
open."""

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.rounds.hand_driven_exchange import ROSTER, ask, exchange, expected_flip, opened_box
from support.rounds.hand_driven_round import MEMBERS, OPENED, ROUND, keys, open_roster, roster

from p2p_labeldp import randomness
from p2p_labeldp.crypto import sealing
from p2p_labeldp.errors import AuthenticationFailed, LocalProtocolError
from p2p_labeldp.mechanisms import resampling
from p2p_labeldp.protocol.messages import Answer, Ask, Refusal
from p2p_labeldp.protocol.peer.resampling import TRANSITIONS, Asking
from p2p_labeldp.protocol.report import answer_info

# -- answering ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("label", [0, 1])
def test_all_members_get_the_same_flipped_label(label):
    seen = set()
    for seed in range(60):
        one = exchange(label=label, seed=seed)
        told = {opened_box(one.answer(keys(i).peer_id, ask(i)).box, i) for i in MEMBERS}
        assert told == {bytes([expected_flip(1, label, seed)])}
        seen |= told
    assert seen == {b"\0", b"\1"}  # over sixty seeds some flip and some do not


def test_a_repeated_request_gets_the_same_bytes():
    one = exchange()
    first = one.answer(keys(2).peer_id, ask(2))
    one.answer(keys(3).peer_id, ask(3))
    assert one.answer(keys(2).peer_id, ask(2)) == first
    assert isinstance(first, Answer)


def test_a_second_request_of_the_same_member_is_refused():
    one = exchange()
    assert isinstance(one.answer(keys(2).peer_id, ask(2)), Answer)
    other = msgspec.structs.replace(ask(2), ask_id=bytes(16))
    assert one.answer(keys(2).peer_id, other) == Refusal("second_ask")
    assert isinstance(one.answer(keys(3).peer_id, other), Answer)


def test_a_label_request_for_another_roster_is_refused():
    one = exchange()
    wrong = ask(2, open_roster(roster(flip_probability=0.4)))
    assert one.answer(keys(2).peer_id, wrong) == Refusal("roster_mismatch")
    assert not one.spent


def test_a_label_request_of_a_peer_outside_the_roster_is_refused():
    one = exchange()
    assert one.answer(keys(9).peer_id, ask(9)) == Refusal("not_in_roster")
    assert not one.spent
    one.answer(keys(2).peer_id, ask(2))
    assert one.spent


def test_a_sealed_label_is_valid_only_for_the_member_that_requested_it():
    one = exchange()
    sealed_label = one.answer(keys(2).peer_id, ask(2)).box
    assert len(opened_box(sealed_label, 2)) == 1
    for thief in (1, 3, 4, 5):
        with pytest.raises(AuthenticationFailed):
            opened_box(sealed_label, thief)
    for wrong in (
        answer_info(bytes(32), ROSTER.digest, keys(2).peer_id),
        answer_info(OPENED.round_id, bytes(32), keys(2).peer_id),
    ):
        with pytest.raises(AuthenticationFailed):
            ROUND.open(sealed_label, info=wrong)


def test_only_the_round_key_opens_a_sealed_label():
    sealed_label = exchange().answer(keys(2).peer_id, ask(2)).box
    info = answer_info(OPENED.round_id, ROSTER.digest, keys(2).peer_id)
    for nosy in (keys(1), keys(2), keys(3)):
        with pytest.raises(AuthenticationFailed):
            nosy.open(sealed_label, info=info)
    assert ROUND.open(sealed_label, info=info) in (b"\0", b"\1")


def test_sealed_labels_have_the_same_length_and_look_unrelated():
    sealed_labels = [exchange(label=label).answer(keys(i).peer_id, ask(i)).box for label in (0, 1) for i in MEMBERS]
    assert {len(sealed_label) for sealed_label in sealed_labels} == {1 + sealing.OVERHEAD_BYTES}
    assert len({one[:32] for one in sealed_labels}) == len(sealed_labels)  # a fresh ephemeral key each


# -- asking ---------------------------------------------------------------------------------------------------------


def test_the_selected_member_is_determined_by_the_random_word():
    for seed in range(30):
        one = exchange(seed=seed)
        word = randomness.replay(seed, 1).mate_word(label_id="1", round_id=OPENED.round_id, roster=ROSTER.digest)
        assert one.draw() == ROSTER.members[resampling.mate_index(word, 5)]


def test_a_repeated_label_request_is_equal_but_other_peers_and_rosters_have_other_ids():
    other = open_roster(roster(flip_probability=0.4))
    assert exchange().ask() == exchange(seed=9).ask()
    assert len({exchange(i, opened_roster=r).ask().ask_id for i in (1, 2) for r in (ROSTER, other)}) == 4


def test_a_second_member_is_never_selected():
    one = exchange()
    first = one.draw()
    with pytest.raises(LocalProtocolError):
        one.draw()
    assert one.mate == first
    one.deadline()
    with pytest.raises(LocalProtocolError):
        one.draw()
    assert one.mate == first


def test_all_labels_are_erased_after_the_round():
    one = exchange()
    one.draw()
    one.take(one.answer(keys(2).peer_id, ask(2)))
    assert (one.box, one.mate, one.requests._given, one._flipped) != (None, None, {}, None)
    one.erase()
    assert (one.box, one.mate, one.requests._given, one._flipped) == (None, None, {}, None)


STEPS = {
    "drawn": lambda one: one.draw(),
    "box": lambda one: one.take(Answer(b"box")),
    "deadline": lambda one: one.deadline(),
}


def test_every_state_and_event_is_legal_or_raises_and_changes_nothing():
    paths = {
        Asking.IDLE: [],
        Asking.ASKING: ["drawn"],
        Asking.HOLDING: ["drawn", "box"],
        Asking.EMPTY: ["deadline"],
    }
    for state, path in paths.items():
        for event, step in STEPS.items():
            one = exchange()
            for before in path:
                STEPS[before](one)
            assert one.state is state
            kept = (one.box, one.mate)
            if (state, event) in TRANSITIONS:
                step(one)
                assert one.state is TRANSITIONS[state, event]
            else:
                with pytest.raises(LocalProtocolError):
                    step(one)
                assert (one.state, (one.box, one.mate)) == (state, kept)


@given(st.lists(st.sampled_from([*STEPS, "answer"]), max_size=12))
def test_any_sequence_of_events_is_legal_or_raises_and_changes_nothing(events):
    one = exchange()
    members = set()
    for event in events:
        before = (one.state, one.box, one.mate)
        try:
            if event == "answer":
                assert isinstance(one.answer(keys(3).peer_id, Ask(OPENED.round_id, ROSTER.digest, bytes(16))), Answer)
                assert (one.state, one.box, one.mate) == before
            else:
                STEPS[event](one)
        except LocalProtocolError:
            assert (one.state, one.box, one.mate) == before
            assert (before[0], event) not in TRANSITIONS
        members |= {one.mate} - {None}
        assert len(members) <= 1
        assert one.holding == (one.box is not None)


@pytest.mark.parametrize("state", Asking)
def test_a_program_can_still_assign_the_state(state):
    own = exchange(MEMBERS[0])
    own.state = state
    assert own.state is state
