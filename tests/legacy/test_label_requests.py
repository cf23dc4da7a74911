"""The label requests of the rule of 0.2.0: a peer sends one, and gives each member one answer."""

from functools import partial

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.rounds.hand_driven_exchange import exchange, expected_flipped_label, open_label
from support.rounds.hand_driven_legacy import LEGACY_ROSTER, label_request, legacy_roster
from support.rounds.hand_driven_round import MEMBERS, OPENED, ROUND, keys, open_roster

from p2p_labeldp.crypto import sealing
from p2p_labeldp.errors import AuthenticationFailed, LocalProtocolError
from p2p_labeldp.protocol.messages import Answer, Ask, Refusal
from p2p_labeldp.protocol.peer.resampling import TRANSITIONS, Asking
from p2p_labeldp.protocol.report import answer_info

legacy_exchange = partial(exchange, roster=LEGACY_ROSTER)

# -- answering ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("label", [0, 1])
def test_all_members_get_the_same_flipped_label(label):
    seen = set()
    for seed in range(60):
        part = legacy_exchange(label=label, seed=seed)
        labels = {open_label(part.answer(keys(i).peer_id, label_request(i)).box, i, LEGACY_ROSTER) for i in MEMBERS}
        assert labels == {expected_flipped_label(label=label, seed=seed, roster=LEGACY_ROSTER)}
        seen |= labels
    assert seen == {0, 1}  # over sixty seeds some flip and some do not


def test_a_repeated_request_gets_the_same_bytes():
    part = legacy_exchange()
    first = part.answer(keys(2).peer_id, label_request(2))
    part.answer(keys(3).peer_id, label_request(3))
    assert part.answer(keys(2).peer_id, label_request(2)) == first
    assert isinstance(first, Answer)


def test_a_second_request_of_the_same_member_is_refused():
    part = legacy_exchange()
    assert isinstance(part.answer(keys(2).peer_id, label_request(2)), Answer)
    other = msgspec.structs.replace(label_request(2), ask_id=bytes(16))
    assert part.answer(keys(2).peer_id, other) == Refusal("second_ask")
    assert isinstance(part.answer(keys(3).peer_id, other), Answer)


def test_a_label_request_for_another_roster_is_refused():
    part = legacy_exchange()
    wrong = label_request(2, open_roster(legacy_roster(flip_probability=0.4)))
    assert part.answer(keys(2).peer_id, wrong) == Refusal("roster_mismatch")
    assert not part.spent


def test_a_label_request_of_a_peer_outside_the_roster_is_refused():
    part = legacy_exchange()
    assert part.answer(keys(9).peer_id, label_request(9)) == Refusal("not_in_roster")
    assert not part.spent
    part.answer(keys(2).peer_id, label_request(2))
    assert part.spent


def test_a_sealed_label_is_valid_only_for_the_member_that_requested_it():
    part = legacy_exchange()
    sealed_label = part.answer(keys(2).peer_id, label_request(2)).box
    assert open_label(sealed_label, 2, LEGACY_ROSTER) in (0, 1)
    for thief in (1, 3, 4, 5):
        with pytest.raises(AuthenticationFailed):
            open_label(sealed_label, thief, LEGACY_ROSTER)
    for wrong in (
        answer_info(bytes(32), LEGACY_ROSTER.digest, keys(2).peer_id),
        answer_info(OPENED.round_id, bytes(32), keys(2).peer_id),
    ):
        with pytest.raises(AuthenticationFailed):
            ROUND.open(sealed_label, info=wrong)


def test_only_the_round_key_opens_a_sealed_label():
    sealed_label = legacy_exchange().answer(keys(2).peer_id, label_request(2)).box
    info = answer_info(OPENED.round_id, LEGACY_ROSTER.digest, keys(2).peer_id)
    for member_keys in (keys(1), keys(2), keys(3)):
        with pytest.raises(AuthenticationFailed):
            member_keys.open(sealed_label, info=info)
    assert ROUND.open(sealed_label, info=info) in (b"\0", b"\1")


def test_sealed_labels_have_the_same_length_and_look_unrelated():
    sealed_labels = [
        legacy_exchange(label=label).answer(keys(i).peer_id, label_request(i)).box for label in (0, 1) for i in MEMBERS
    ]
    assert {len(sealed_label) for sealed_label in sealed_labels} == {1 + sealing.OVERHEAD_BYTES}
    assert len({sealed[:32] for sealed in sealed_labels}) == len(sealed_labels)  # a fresh ephemeral key each


# -- asking ---------------------------------------------------------------------------------------------------------


def test_a_repeated_label_request_is_equal_but_other_peers_and_rosters_have_other_ids():
    other = open_roster(legacy_roster(flip_probability=0.4))
    assert legacy_exchange().ask() == legacy_exchange(seed=9).ask()
    assert len({legacy_exchange(i, roster=r).ask().ask_id for i in (1, 2) for r in (LEGACY_ROSTER, other)}) == 4


def test_a_second_member_is_never_selected():
    part = legacy_exchange()
    first = part.draw()
    with pytest.raises(LocalProtocolError):
        part.draw()
    assert part.mate == first
    part.deadline()
    with pytest.raises(LocalProtocolError):
        part.draw()
    assert part.mate == first


def test_all_labels_are_erased_after_the_round():
    part = legacy_exchange()
    part.draw()
    part.take(part.answer(keys(2).peer_id, label_request(2)))
    assert (part.box, part.mate, part.requests._given, part._flipped) != (None, None, {}, None)
    part.erase()
    assert (part.box, part.mate, part.requests._given, part._flipped) == (None, None, {}, None)


STEPS = {
    "drawn": lambda part: part.draw(),
    "box": lambda part: part.take(Answer(b"box")),
    "deadline": lambda part: part.deadline(),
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
            part = legacy_exchange()
            for before in path:
                STEPS[before](part)
            assert part.state is state
            kept = (part.box, part.mate)
            if (state, event) in TRANSITIONS:
                step(part)
                assert part.state is TRANSITIONS[state, event]
            else:
                with pytest.raises(LocalProtocolError):
                    step(part)
                assert (part.state, (part.box, part.mate)) == (state, kept)


@given(st.lists(st.sampled_from([*STEPS, "answer"]), max_size=12))
def test_any_sequence_of_events_is_legal_or_raises_and_changes_nothing(events):
    part = legacy_exchange()
    members = set()
    for event in events:
        before = (part.state, part.box, part.mate)
        try:
            if event == "answer":
                assert isinstance(
                    part.answer(keys(3).peer_id, Ask(OPENED.round_id, LEGACY_ROSTER.digest, bytes(16))), Answer
                )
                assert (part.state, part.box, part.mate) == before
            else:
                STEPS[event](part)
        except LocalProtocolError:
            assert (part.state, part.box, part.mate) == before
            assert (before[0], event) not in TRANSITIONS
        members |= {part.mate} - {None}
        assert len(members) <= 1
        assert part.holding == (part.box is not None)


@pytest.mark.parametrize("state", Asking)
def test_a_program_can_still_assign_the_state(state):
    own = legacy_exchange(MEMBERS[0])
    own.state = state
    assert own.state is state
