"""The learner's four steps give the right sum or none, if members drop out or send invalid replies."""

import itertools
import random

import msgspec
import pytest
from support import depth
from support.rounds.hand_driven_sum import LENGTH, HandDrivenSum

from p2p_labeldp.crypto.pair_masks import NUMBER_BYTES
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.events import Reason
from p2p_labeldp.protocol.messages import Deal, Report, Shares
from p2p_labeldp.protocol.summing.adder import Step
from p2p_labeldp.protocol.summing.lists import MaskedVector

VECTOR_BYTES = LENGTH * NUMBER_BYTES


@pytest.fixture
def group():
    return HandDrivenSum()


def checked_failure(group, silent_from):
    """Runs a sum in which each member is silent from its step on. Checks the result, and returns why there is none."""
    adder = group.run(silent_from=dict(enumerate(silent_from)))
    thresholds = group.terms.group
    dealers = [place for place, step in enumerate(silent_from) if step > Step.DEALING]
    summed = [place for place, step in enumerate(silent_from) if step > Step.MASKING]
    if len(summed) >= thresholds.minimum and silent_from.count(Step.ENDED) >= thresholds.quorum:
        assert list(adder.reports) == summed
        assert adder.total.tolist() == group.true_sum(summed)
    else:
        assert adder.total is None
        assert len(group.opened_shares) < thresholds.quorum
        has_stopped_before_masking = len(dealers) < thresholds.minimum and not group.masked_vectors
        assert (adder.failure is Reason.TOO_FEW_DEALT) == has_stopped_before_masking
    return adder.failure


@pytest.mark.parametrize(
    ("step", "tolerated", "failure"),
    [
        (Step.DEALING, 1, Reason.TOO_FEW_DEALT),
        (Step.MASKING, 1, Reason.TOO_FEW_SUMMED),
        (Step.CONFIRMING, 2, Reason.NOT_CONFIRMED),
        (Step.OPENING, 2, Reason.NOT_CONFIRMED),
    ],
)
def test_the_first_two_steps_need_the_minimum_and_the_last_two_the_quorum(step, tolerated, failure):
    def failure_with(dropouts):
        group = HandDrivenSum(colluding_share=0.0)  # s = 5, m = 4 and q = 3
        return checked_failure(group, [step] * dropouts + [Step.ENDED] * (5 - dropouts))

    assert failure_with(tolerated) is None
    assert failure_with(tolerated + 1) is failure


@pytest.mark.slow
def test_any_dropouts_among_four_give_the_sum_of_the_listed_members_or_no_sum():
    failures = set()
    in_one_order = itertools.combinations_with_replacement(Step, 4)
    for silent_from in depth.choose(usual=in_one_order, full=itertools.product(Step, repeat=4)):
        group = HandDrivenSum(4, tolerated_loss=0.25, colluding_share=0.25)
        failures.add(checked_failure(group, silent_from))
    assert failures == {None, Reason.TOO_FEW_DEALT, Reason.TOO_FEW_SUMMED, Reason.NOT_CONFIRMED}


@pytest.mark.slow
def test_dropouts_in_groups_of_5_to_40_give_the_right_sum_or_no_sum():
    rng = random.Random(1)
    failures = set()
    for size in range(5, 41, 5):
        group = HandDrivenSum(size, tolerated_loss=0.2, colluding_share=0.05)
        silent_from = rng.choices(list(Step), weights=[1, 1, 1, 1, 9], k=size)
        failures.add(checked_failure(group, silent_from))
    assert None in failures


@pytest.mark.parametrize(
    ("step", "field", "reason"),
    [
        (Step.DEALING, "boxes", "5 pieces"),
        (Step.DEALING, "share_digests", "10 pieces"),
        (Step.MASKING, "round_id", "another round or roster"),
        (Step.MASKING, "roster", "another round or roster"),
        (Step.CONFIRMING, "tags", "5 pieces"),
    ],
)
def test_a_reply_with_a_wrong_field_is_refused(group, step, field, reason):
    adder = group.run(until=step)
    reply = group.ask(0, adder.request(0))
    with pytest.raises(MalformedMessage, match=reason):
        adder.take(0, msgspec.structs.replace(reply, **{field: bytes(32)}))


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (MaskedVector(features=(1.0,), numbers=bytes(VECTOR_BYTES)), "feature"),
        (MaskedVector(features=(), numbers=bytes(NUMBER_BYTES)), "3 pieces"),
    ],
)
def test_a_vector_of_the_wrong_shape_is_refused(group, content, reason):
    adder = group.run(until=Step.MASKING)
    sealed = group.seal_as(0, "vector", msgspec.msgpack.encode(content))
    with pytest.raises(MalformedMessage, match=reason):
        adder.take(0, Report(group.terms.round_id, group.terms.roster, sealed))


def test_a_copy_of_another_members_vector_is_refused(group):
    adder = group.run(until=Step.MASKING)
    report = group.ask(1, adder.request(1))
    with pytest.raises(AuthenticationFailed):
        adder.take(0, report)


@pytest.mark.parametrize("step", [Step.DEALING, Step.MASKING, Step.CONFIRMING, Step.OPENING])
def test_a_reply_of_another_step_is_refused(group, step):
    reply = group.ask(0, group.run(until=step).request(0))
    adder = group.run(until=Step.MASKING if step is Step.DEALING else Step.DEALING)
    with pytest.raises(MalformedMessage, match="is not expected while"):
        adder.take(0, reply)


@pytest.mark.parametrize(("count", "reason"), [(5, "does not match that member's digest"), (6, "5 pieces")])
def test_false_or_too_many_shares_are_refused(group, count, reason):
    adder = group.run(until=Step.OPENING)
    sealed = group.seal_as(0, "opened shares", bytes(count * SHARE_BYTES))
    with pytest.raises(MalformedMessage, match=reason):
        adder.take(0, Shares(sealed))


def first_member_changes(kind, **fields):
    """Returns a ``tamper`` function that replaces fields in the reply of this type from member 0."""

    def tamper(place, reply):
        if place == 0 and isinstance(reply, kind):
            return msgspec.structs.replace(reply, **fields)
        return reply

    return tamper


def test_false_shares_are_ignored(group):
    false_shares = group.seal_as(0, "opened shares", bytes(5 * SHARE_BYTES))
    adder = group.run(tamper=first_member_changes(Shares, sealed=false_shares))
    assert adder.total.tolist() == group.true_sum(range(5))


def test_a_member_with_an_unusable_mask_key_is_left_out(group):
    adder = group.run(tamper=first_member_changes(Deal, mask_key=bytes(32)))
    assert adder.total.tolist() == group.true_sum(range(1, 5))


def test_shares_of_another_seed_give_no_sum(group):
    adder = group.run(tamper=first_member_changes(Deal, seed_digest=bytes(32)))
    assert adder.total is None
    assert adder.failure is Reason.BAD_SUM


def test_shares_of_another_mask_key_give_no_sum(group):
    group.members[0]._key_secret = b"x" * 32  # it deals this secret, but names its real public key
    adder = group.run(silent_from={0: Step.MASKING})
    assert adder.total is None
    assert adder.failure is Reason.BAD_SUM
