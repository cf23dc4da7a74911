"""A call or an answer opens only for the two members, the direction, the purpose and the roster that it was made for.

The proof needs this above all when the learner relays them, because a relayed message has no signature.
"""

import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_round import OPENED, keys, open_roster, roster

from p2p_labeldp.errors import AuthenticationFailed
from p2p_labeldp.protocol.messages import Call, CallReply
from p2p_labeldp.protocol.peer.rules.channel import Channel, PrivateChannel
from p2p_labeldp.protocol.peer.rules.ephemeral_key import EphemeralKey

ROSTER = open_roster()
OTHER_ROSTER = open_roster(roster(flip_probability=0.5))
SENDER = EphemeralKey(keys(1).peer_id, b"1" * 32)
RECIPIENT = EphemeralKey(keys(2).peer_id, b"2" * 32)
THIRD_ID = keys(3).peer_id


def channel(owner, other, of_roster=ROSTER):
    return Channel(keys=owner, roster=of_roster, other=other.peer_id, public=other.sealing_public)


SENDING_END = channel(SENDER, RECIPIENT)
RECEIVING_END = channel(RECIPIENT, SENDER)
WRONG_ENDS = {
    "the sender's own end": SENDING_END,
    "another roster": channel(RECIPIENT, SENDER, OTHER_ROSTER),
    "the recipient's id with another key": channel(EphemeralKey(RECIPIENT.peer_id, b"3" * 32), SENDER),
    "the recipient's key with another id": channel(EphemeralKey(THIRD_ID, b"2" * 32), SENDER),
    "the sender's key with another id": channel(RECIPIENT, EphemeralKey(THIRD_ID, b"1" * 32)),
}


@pytest.mark.parametrize("wanted", [False, True])
def test_the_recipient_reads_whether_its_label_is_wanted(wanted):
    call = SENDING_END.call(wanted=wanted)
    assert RECEIVING_END.open_call(call) == bytes([wanted])


def test_a_dummy_call_is_as_long_as_the_real_one():
    dummy_call = SENDING_END.call(wanted=False)
    real_call = SENDING_END.call(wanted=True)
    assert len(dummy_call.wanted) == len(real_call.wanted)


def test_equal_calls_have_different_ciphertexts():
    first = SENDING_END.call(wanted=True)
    second = SENDING_END.call(wanted=True)
    assert first.wanted != second.wanted


def test_an_answer_hides_the_sealed_label_which_the_learner_could_open():
    reply = SENDING_END.reply(b"sealed label")
    assert b"sealed label" not in reply.sealed_label
    assert RECEIVING_END.open_reply(reply) == b"sealed label"


@pytest.mark.parametrize("end", WRONG_ENDS)
def test_no_other_channel_opens_a_message(end):
    call = SENDING_END.call(wanted=True)
    reply = SENDING_END.reply(b"sealed label")
    with pytest.raises(AuthenticationFailed):
        WRONG_ENDS[end].open_call(call)
    with pytest.raises(AuthenticationFailed):
        WRONG_ENDS[end].open_reply(reply)


def test_a_message_does_not_open_in_another_round():
    def receiving_end(round_id):
        return PrivateChannel(RECIPIENT, SENDER.peer_id, SENDER.sealing_public, round_id=round_id, roster=ROSTER.digest)

    nonce, ciphertext = SENDING_END.encrypt("call", b"content")
    assert receiving_end(OPENED.round_id).decrypt("call", nonce, ciphertext) == b"content"
    with pytest.raises(AuthenticationFailed):
        receiving_end(bytes(32)).decrypt("call", nonce, ciphertext)


def test_a_call_does_not_open_as_an_answer():
    call = SENDING_END.call(wanted=True)
    with pytest.raises(AuthenticationFailed):
        RECEIVING_END.open_reply(CallReply(call.nonce, call.wanted))


def test_a_dummy_call_cannot_be_changed_into_a_real_one():
    call = SENDING_END.call(wanted=False)
    changed_call = Call(call.roster, call.nonce, altered(call.wanted, 0))
    with pytest.raises(AuthenticationFailed):
        RECEIVING_END.open_call(changed_call)
