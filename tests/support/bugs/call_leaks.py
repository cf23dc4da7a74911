"""Bugs in calls and replies that change no report. Each entry of the two tables plants one with ``patch``."""

import os
from functools import partial

from p2p_labeldp.crypto import pair_masks
from p2p_labeldp.protocol.messages import NONCE_BYTES, CallReply, Refusal
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.calls import MemberCalls
from p2p_labeldp.protocol.peer.rules.channel import Channel, PrivateChannel
from support.bugs.selection_leaks import call_the_selected_member_first

REAL = b"\1"
DUMMY = b"\0"


def change_replies(patch, *, to, change, only_once=False):
    """Changes the replies to one kind of call. Callers accept any final reply to a dummy call, so they still report."""
    reply = MemberCalls.reply
    extract = MemberCalls._extract_sealed_label

    def faulty_reply(calls, call, sender, now):
        is_spared = only_once and sender in calls._callers
        answer = reply(calls, call, sender, now)
        is_chosen = calls._channel_to(sender).open_call(call) == to
        return change(answer) if is_chosen and not is_spared else answer

    def extract_if_selected(calls, answer, member):
        is_selected = member == calls._exchange.selected
        return extract(calls, answer, member) if is_selected else bytes(calls._sealed_label_length)

    patch.setattr(MemberCalls, "reply", faulty_reply)
    patch.setattr(MemberCalls, "_extract_sealed_label", extract_if_selected)


def shortened(answer):
    return CallReply(answer.nonce, b"")


def zeroed(answer):
    return CallReply(answer.nonce, bytes(len(answer.sealed_label)))


def postponed(answer):
    return Refusal("not_ready", retry=True)


def leave_unencrypted(patch, *, purpose):
    encrypt = pair_masks.encrypt
    decrypt = pair_masks.decrypt

    def faulty_encrypt(secret, content, *, info):
        return bytes(content) + bytes(pair_masks.TAG_BYTES) if purpose in info else encrypt(secret, content, info=info)

    def faulty_decrypt(secret, data, *, info):
        return data[: -pair_masks.TAG_BYTES] if purpose in info else decrypt(secret, data, info=info)

    patch.setattr(pair_masks, "encrypt", faulty_encrypt)
    patch.setattr(pair_masks, "decrypt", faulty_decrypt)


def use_a_key_that_the_learner_knows(patch):
    create = PrivateChannel.__init__

    def create_with_known_key(channel, *arguments, **keywords):
        create(channel, *arguments, **keywords)
        channel._secret = channel._digest

    patch.setattr(PrivateChannel, "__init__", create_with_known_key)


def give_callers_the_unsealed_label(patch):
    seal = Exchange.seal

    def seal_only_if_wanted(exchange, asker, *, wanted):
        sealed_label = seal(exchange, asker, wanted=wanted)
        return bytes([exchange._example.label]) * len(sealed_label) if wanted == DUMMY else sealed_label

    patch.setattr(Exchange, "seal", seal_only_if_wanted)


def choose_nonces(patch, *, nonce_for):
    def encrypt(channel, purpose, content):
        nonce = nonce_for(bytes(content)) if purpose == "call" else os.urandom(NONCE_BYTES)
        info = channel._info(purpose, channel._me, channel._other, nonce)
        return nonce, pair_masks.encrypt(channel._secret, content, info=info)

    patch.setattr(Channel, "encrypt", encrypt)


def call_the_selected_member_last(patch):
    call_the_selected_member_first(patch)
    selected_first = MemberCalls._whom_to_call
    patch.setattr(MemberCalls, "_whom_to_call", lambda calls: selected_first(calls)[::-1])


def repeat_the_real_call(patch):
    begin = MemberCalls.begin

    def begin_and_repeat(calls, now):
        begin(calls, now)
        if calls._exchange.selected != calls._me:
            calls._retries.add(partial(calls._make_attempt, calls._exchange.selected), now)

    patch.setattr(MemberCalls, "begin", begin_and_repeat)


IN_ONE_MESSAGE = {
    "short dummy answers": partial(change_replies, to=DUMMY, change=shortened),
    "dummy answers that cannot be opened": partial(change_replies, to=DUMMY, change=zeroed),
    "refused dummy calls": partial(change_replies, to=DUMMY, change=lambda answer: Refusal("not_wanted")),
    "missing replies": partial(change_replies, to=REAL, change=lambda answer: None, only_once=True),
    "late real answers": partial(change_replies, to=REAL, change=postponed, only_once=True),
    "late dummy answers": partial(change_replies, to=DUMMY, change=postponed, only_once=True),
    "readable calls": partial(leave_unencrypted, purpose=b"call"),
    "readable answers": partial(leave_unencrypted, purpose=b"answer"),
    "known key": use_a_key_that_the_learner_knows,
    "unsealed label": give_callers_the_unsealed_label,
    "one nonce": partial(choose_nonces, nonce_for=lambda wanted: bytes(NONCE_BYTES)),
}
IN_MANY_MESSAGES = {
    "selection in the nonce": partial(choose_nonces, nonce_for=lambda wanted: wanted + os.urandom(NONCE_BYTES - 1)),
    "real call first": call_the_selected_member_first,
    "real call last": call_the_selected_member_last,
    "real call twice": repeat_the_real_call,
}
