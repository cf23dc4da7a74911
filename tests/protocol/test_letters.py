"""A field with relayed messages has one valid encoding, whose order and lengths are checked."""

import pytest

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol.letters import CALL_BYTES, MAX_ANSWER_BYTES, pack, unpack

ROSTER_SIZE = 5
CALL = bytes(CALL_BYTES)
MALFORMED = {
    "truncated": (pack({0: CALL})[:-1], "cut off"),
    "two for one member": (pack({1: CALL}) + pack({1: CALL}), "out of order"),
    "descending": (pack({2: CALL}) + pack({1: CALL}), "out of order"),
    "for no member": (pack({ROSTER_SIZE: CALL}), "not one of the roster's 5"),
    "too short": (pack({0: CALL[:-1]}), "are allowed"),
    "too long": (pack({0: bytes(MAX_ANSWER_BYTES + 1)}), "are allowed"),
}


def test_messages_at_the_limits_are_decoded():
    message_by_place = {0: CALL, ROSTER_SIZE - 1: bytes(MAX_ANSWER_BYTES)}
    assert unpack(pack(message_by_place), ROSTER_SIZE) == message_by_place


def test_the_encoding_does_not_show_which_message_was_written_first():
    assert pack({3: CALL, 1: CALL}) == pack({1: CALL, 3: CALL})


@pytest.mark.parametrize("flaw", MALFORMED)
def test_a_malformed_field_is_refused(flaw):
    field, reason = MALFORMED[flaw]
    with pytest.raises(MalformedMessage, match=reason):
        unpack(field, ROSTER_SIZE)
