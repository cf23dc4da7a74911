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
from p2p_labeldp.protocol.messages import Answer, Refusal
from p2p_labeldp.protocol.peer.resampling import TRANSITIONS, Asking
from p2p_labeldp.protocol.report import answer_info

legacy_exchange = partial(exchange, roster=LEGACY_ROSTER)


def reply_to(member, part):
    return part.answer(keys(member).peer_id, label_request(member))


# -- answering ------------------------------------------------------------------------------------------------------


@pytest.mark.medium
@pytest.mark.parametrize("label", [0, 1])
def test_all_members_get_the_same_flipped_label(label):
    labels_of_all_seeds = set()
    for seed in range(60):
        part = legacy_exchange(label=label, seed=seed)
        labels = {open_label(reply_to(member, part).box, member, LEGACY_ROSTER) for member in MEMBERS}
        assert labels == {expected_flipped_label(label=label, seed=seed, roster=LEGACY_ROSTER)}
        labels_of_all_seeds |= labels
    assert labels_of_all_seeds == {0, 1}  # over sixty seeds some flip and some do not


def test_a_repeated_request_gets_the_same_bytes():
    part = legacy_exchange()
    first = reply_to(2, part)
    reply_to(3, part)
    assert reply_to(2, part) == first
    assert isinstance(first, Answer)


def test_a_second_request_of_the_same_member_is_refused():
    part = legacy_exchange()
    assert isinstance(reply_to(2, part), Answer)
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
    assert reply_to(9, part) == Refusal("not_in_roster")
    assert not part.spent
    reply_to(2, part)
    assert part.spent


def test_a_sealed_label_is_valid_only_for_the_member_that_requested_it():
    part = legacy_exchange()
    sealed_label = reply_to(2, part).box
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
    sealed_label = reply_to(2, legacy_exchange()).box
    info = answer_info(OPENED.round_id, LEGACY_ROSTER.digest, keys(2).peer_id)
    for member_keys in (keys(1), keys(2), keys(3)):
        with pytest.raises(AuthenticationFailed):
            member_keys.open(sealed_label, info=info)
    assert ROUND.open(sealed_label, info=info) in (b"\0", b"\1")


def test_sealed_labels_have_the_same_length_and_look_unrelated():
    sealed_labels = [reply_to(member, legacy_exchange(label=label)).box for label in (0, 1) for member in MEMBERS]
    assert {len(sealed_label) for sealed_label in sealed_labels} == {1 + sealing.OVERHEAD_BYTES}
    assert len({sealed[:32] for sealed in sealed_labels}) == len(sealed_labels)  # a fresh ephemeral key each


# -- asking ---------------------------------------------------------------------------------------------------------


def test_a_repeated_label_request_is_equal_but_other_peers_and_rosters_have_other_ids():
    assert legacy_exchange().ask() == legacy_exchange(seed=9).ask()
    rosters = [LEGACY_ROSTER, open_roster(legacy_roster(flip_probability=0.4))]
    request_ids = {label_request(member, roster).ask_id for member in (1, 2) for roster in rosters}
    assert len(request_ids) == 4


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
    part.take(reply_to(2, part))
    assert None not in (part.box, part.mate, part._flipped)
    assert part.requests._given

    part.erase()
    assert part.box is None
    assert part.mate is None
    assert part._flipped is None
    assert part.requests._given == {}


STEPS = {
    "drawn": lambda part: part.draw(),
    "box": lambda part: part.take(Answer(b"box")),
    "deadline": lambda part: part.deadline(),
}
STEPS_TO = {Asking.IDLE: [], Asking.ASKING: ["drawn"], Asking.HOLDING: ["drawn", "box"], Asking.EMPTY: ["deadline"]}


def take_step(event, part):
    """Checks that the step follows the table of transitions, or else raises and changes nothing."""
    if (part.state, event) in TRANSITIONS:
        expected = TRANSITIONS[part.state, event]
        STEPS[event](part)
        assert part.state is expected
    else:
        before = progress(part)
        with pytest.raises(LocalProtocolError):
            STEPS[event](part)
        assert progress(part) == before


def progress(part):
    return {"state": part.state, "selected": part.mate, "sealed label": part.box}


@pytest.mark.parametrize("state", Asking)
@pytest.mark.parametrize("event", STEPS)
def test_every_state_and_event_is_legal_or_raises_and_changes_nothing(state, event):
    part = legacy_exchange()
    for earlier_event in STEPS_TO[state]:
        take_step(earlier_event, part)
    assert part.state is state
    take_step(event, part)


@pytest.mark.medium
@given(st.lists(st.sampled_from([*STEPS, "answer"]), max_size=12))
def test_any_sequence_of_events_is_legal_or_raises_and_changes_nothing(events):
    part = legacy_exchange()
    selected_members = set()
    for event in events:
        if event == "answer":
            before = progress(part)
            assert isinstance(reply_to(3, part), Answer)
            assert progress(part) == before
        else:
            take_step(event, part)
        if part.mate is not None:
            selected_members.add(part.mate)
        assert len(selected_members) <= 1
        assert part.holding == (part.box is not None)


@pytest.mark.parametrize("state", Asking)
def test_a_program_can_still_assign_the_state(state):
    part = legacy_exchange(MEMBERS[0])
    part.state = state
    assert part.state is state
