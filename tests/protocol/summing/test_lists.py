"""Each condition on a signed list of members is checked, and a mask belongs to one sum and one list."""

from dataclasses import replace

import pytest
from support.rounds.hand_driven_sum import HandDrivenSum

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.pair_masks import PairKey
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, RosterMismatch, cause
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing.lists import DEALERS, SUMMED, MemberList

LEARNER = Keys(b"l" * 32)
MEMBER = Keys(b"m" * 32)
ROSTER = b"r" * 32
MASK_KEYS = [PairKey(bytes([place + 1]) * 32) for place in range(5)]
PUBLIC_KEY = MASK_KEYS[0].public
VALID = {DEALERS: MemberList(ROSTER, (0, 1), (PUBLIC_KEY, PUBLIC_KEY)), SUMMED: MemberList(ROSTER, (0, 1))}


def open_as_member(kind, envelope, *, part_of=ROSTER):
    return lists.open_list(kind, envelope, part_of=part_of, keys=MEMBER, learner=LEARNER.peer_id)


@pytest.mark.parametrize("kind", VALID)
def test_a_list_opens_only_if_the_learner_has_signed_it(kind):
    assert open_as_member(kind, lists.sign_list(kind, VALID[kind], LEARNER)) == VALID[kind]
    with pytest.raises(AuthenticationFailed) as refusal:
        open_as_member(kind, lists.sign_list(kind, VALID[kind], MEMBER))
    assert "not signed by the learner" in cause(refusal.value)


def test_a_signature_for_one_kind_of_list_is_not_valid_for_the_other():
    with pytest.raises(AuthenticationFailed):
        open_as_member(SUMMED, lists.sign_list(DEALERS, VALID[SUMMED], LEARNER))


@pytest.mark.parametrize("kind", VALID)
def test_a_list_of_another_sum_is_refused(kind):
    with pytest.raises(RosterMismatch, match="another roster, or to other dealers"):
        open_as_member(kind, lists.sign_list(kind, VALID[kind], LEARNER), part_of=bytes(32))


@pytest.mark.parametrize(
    ("kind", "places", "key_count", "reason"),
    [
        (SUMMED, (0, 0), 0, "a member twice"),
        (SUMMED, (1, 0), 0, "out of order"),
        (SUMMED, (0, 1), 2, "wrong number of mask keys"),
        (DEALERS, (0, 1), 1, "wrong number of mask keys"),
        (DEALERS, (0, 1), 3, "wrong number of mask keys"),
    ],
)
def test_a_malformed_list_is_refused(kind, places, key_count, reason):
    member_list = MemberList(ROSTER, places, (PUBLIC_KEY,) * key_count)
    with pytest.raises(MalformedMessage, match=reason):
        open_as_member(kind, lists.sign_list(kind, member_list, LEARNER))


@pytest.mark.parametrize("length", [5, 7])
def test_pieces_must_have_exactly_their_length(length):
    with pytest.raises(MalformedMessage, match="3 pieces of 2 bytes"):
        lists.check_length(bytes(length), size=2, count=3)


@pytest.fixture(scope="module")
def terms():
    return HandDrivenSum().terms


def pair_mask(terms, place, other, *, dealers=b"dealers"):
    return terms.pair_masks(place, MASK_KEYS[place], {other: MASK_KEYS[other].public}, dealers=dealers)


@pytest.mark.parametrize("other", range(1, 5))
def test_every_pair_has_a_mask_that_cancels_only_with_the_same_list_of_dealers(terms, other):
    mask = pair_mask(terms, 0, other)
    assert mask.all()
    assert not (mask + pair_mask(terms, other, 0)).any()
    assert (mask + pair_mask(terms, other, 0, dealers=b"other dealers")).all()


def test_a_dealer_that_copies_a_mask_key_does_not_cancel_the_mask_shared_with_its_owner(terms):
    """Member 1 subtracts its mask with member 0, and adds that with member 2."""
    masks = terms.pair_masks(1, MASK_KEYS[1], {0: PUBLIC_KEY, 2: PUBLIC_KEY}, dealers=b"dealers")
    assert masks.all()


def test_both_masks_depend_on_their_secrets(terms):
    assert (terms.own_mask(b"a" * 32) != terms.own_mask(b"b" * 32)).all()
    with_another_key = terms.pair_masks(1, MASK_KEYS[2], {0: PUBLIC_KEY}, dealers=b"dealers")
    assert (with_another_key != pair_mask(terms, 1, 0)).all()


@pytest.mark.parametrize("field", ["round_id", "roster"])
def test_both_masks_name_the_round_and_the_roster(terms, field):
    other_terms = replace(terms, **{field: bytes(32)})
    assert (terms.own_mask(b"s" * 32) != other_terms.own_mask(b"s" * 32)).all()
    assert (pair_mask(terms, 0, 1) != pair_mask(other_terms, 0, 1)).all()
