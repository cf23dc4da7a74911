"""A peer of masked updates enters each of the run's rounds at most once, and only for its learner."""

from unittest.mock import Mock

import msgspec
import numpy as np
import pytest
from support.rounds.hand_driven_updates import LEARNER, keys

from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.optional.updates.protocol.manifest import RoundOpening
from p2p_labeldp.optional.updates.protocol.masked_rounds import MaskedContributor
from p2p_labeldp.protocol.messages import Deal, Refusal, RoundReply, Summands
from p2p_labeldp.protocol.summing.lists import SumParameters
from p2p_labeldp.protocol.summing.member import channel_key

RUN_ID = b"r" * 32
ROUNDS = 3
MODEL = (0.0, 0.0)


@pytest.fixture
def compute_update():
    return Mock(return_value=np.zeros(len(MODEL), dtype=np.int64))


@pytest.fixture
def peer(compute_update):
    """The first of three members."""
    run = SumParameters(
        round_id=RUN_ID,
        roster=bytes(32),
        members=tuple(keys(ordinal).peer_id for ordinal in range(3)),
        group=Group(size=3, tolerated_loss=0.0, colluding_share=0.0),
        length=len(MODEL),
        learner=LEARNER.peer_id,
        round_key=LEARNER.sealing_public,
    )
    secrets = [bytes([ordinal]) * 32 for ordinal in range(3)]
    channel_keys = [channel_key(secret, RUN_ID).public for secret in secrets]
    return MaskedContributor(
        run, rounds=ROUNDS, keys=keys(0), secret=secrets[0], others=channel_keys, values=compute_update
    )


def reply_to_opening(peer, *, number, model=MODEL, run_id=RUN_ID, sender=LEARNER):
    opening = RoundOpening(run_id, number, np.array(model).tobytes())
    return peer.receive(RoundReply(msgspec.msgpack.encode(opening), answered=False), sender.peer_id, 0.0)


def test_a_repeated_opening_gets_the_same_deal_and_no_second_update(peer, compute_update):
    deal = reply_to_opening(peer, number=0)
    assert isinstance(deal, Deal)
    assert reply_to_opening(peer, number=0) == deal
    compute_update.assert_called_once()


def test_each_round_has_its_own_mask_key(peer):
    mask_keys = {reply_to_opening(peer, number=number).mask_key for number in range(ROUNDS)}
    assert len(mask_keys) == ROUNDS


@pytest.mark.parametrize(
    ("opening", "reason"),
    [
        pytest.param({"number": 0}, "refused", id="an earlier round"),
        pytest.param({"number": 1, "model": (1.0, 0.0)}, "refused", id="a second model"),
        pytest.param({"number": ROUNDS}, "refused", id="one round too many"),
        pytest.param({"number": 2, "run_id": bytes(32)}, "refused", id="another run"),
        pytest.param({"number": 2, "model": (0.0,)}, "refused", id="another dimension"),
        pytest.param({"number": 2, "sender": keys(1)}, "takes_no_part", id="not from the learner"),
    ],
)
def test_after_round_1_these_openings_get_no_update(peer, compute_update, opening, reason):
    reply_to_opening(peer, number=1)
    assert reply_to_opening(peer, **opening) == Refusal(reason)
    compute_update.assert_called_once()


def test_a_list_before_the_first_opening_is_refused(peer):
    assert peer.receive(Summands(b""), LEARNER.peer_id, 0.0) == Refusal("out_of_turn")


def test_a_closed_peer_erases_its_update_and_enters_no_further_round(peer):
    reply_to_opening(peer, number=0)
    peer.close(1.0)
    assert peer._round is None
    assert reply_to_opening(peer, number=1) == Refusal("takes_no_part")
