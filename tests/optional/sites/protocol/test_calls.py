"""Calls and answers count only between two sites that have the same signed rosters."""

import msgspec
import pytest
from support.rounds.hand_driven_sites import FIRST_ROUND, ROSTERS, HandDrivenSite, as_bits

from p2p_labeldp.optional.fault_search.studies.rounds import id_of, keys_of
from p2p_labeldp.optional.sites.protocol.calls import NOBODY
from p2p_labeldp.protocol.messages import Refusal, SiteCallReply
from p2p_labeldp.protocol.peer.rules.channel import PrivateChannel
from p2p_labeldp.protocol.stored_events import GotSealedLabels


def channel_between(owner, other):
    public_key = keys_of(other).sealing_public
    round_id = ROSTERS.opened.round_id
    return PrivateChannel(keys_of(owner), id_of(other), public_key, round_id=round_id, roster=ROSTERS.digest)


def reply_of_site_1(call):
    return HandDrivenSite(1).machine.receive(call, id_of(0), 0.0)


def test_a_call_under_another_encoding_of_the_same_rosters_gets_no_label():
    caller = HandDrivenSite(rosters=FIRST_ROUND.signed(encoding=1))
    call = caller.call_to(1).message
    assert reply_of_site_1(call) == Refusal("roster_mismatch")
    assert reply_of_site_1(msgspec.structs.replace(call, rosters=ROSTERS.digest)) == Refusal("malformed")


def test_a_site_asks_for_real_labels_only_where_its_rows_have_selected():
    site = HandDrivenSite(selects=4)
    call = site.call_to(1).message
    assert channel_between(1, 0).decrypt("call", call.nonce, call.wanted) == bytes([NOBODY, NOBODY])


@pytest.mark.parametrize("fault", ["refused", "redirected", "too short", "too long"])
def test_an_invalid_answer_does_not_extend_the_reach(fault):
    site = HandDrivenSite()
    channel = channel_between(1, 0)
    valid = reply_of_site_1(site.call_to(1).message)
    sealed_labels = channel_between(0, 1).decrypt("answer", valid.nonce, valid.sealed_labels)
    replies = {
        "refused": Refusal("too_late"),
        "redirected": HandDrivenSite(2).machine.receive(site.call_to(2).message, site.id, 0.0),
        "too short": SiteCallReply(*channel.encrypt("answer", sealed_labels[:-1])),
        "too long": SiteCallReply(*channel.encrypt("answer", sealed_labels + b"\0")),
    }
    site.answer(site.call_to(1), replies[fault])
    assert site.machine.calls.reach == as_bits([0])
    assert not site.stored(GotSealedLabels)
