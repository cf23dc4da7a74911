"""Steps 2 and 4 of the proof: two quorum certificates always share a voter, and a report is an entry of one pool."""

from itertools import combinations, product

import msgspec
import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.hand_driven_round import LEARNER, keys, open_roster, roster

from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, RosterMismatch
from p2p_labeldp.protocol import pool

MEMBERS = (1, 2, 3, 4, 5, 6)  # an even number, so that exactly half of them can vote
OUTSIDER = 7
ROSTER = open_roster(roster(MEMBERS))
OTHER_ROSTER = open_roster(roster(MEMBERS, flip_probability=0.5))
POOL = bytes([0b111111])
OTHER_POOL = bytes([0b011111])


def vote(member, *, voted_roster=ROSTER, voted_pool=POOL):
    return pool.endorse(voted_roster.digest, voted_pool, keys=keys(member))


HALF_OF_THE_VOTES = [vote(1), vote(2), vote(3)]
CERTIFICATE = [*HALF_OF_THE_VOTES, vote(4)]
INVALID_VOTES = {
    "a second vote of one member": vote(1),
    "of an outsider": vote(OUTSIDER),
    "of the learner": pool.endorse(ROSTER.digest, POOL, keys=LEARNER),
    "for another pool": vote(5, voted_pool=OTHER_POOL),
    "for another roster": vote(5, voted_roster=OTHER_ROSTER),
    "changed after signing": altered(vote(5)),
    "without content": keys(5).sign(pool.KIND, b""),
}


def test_a_majority_is_the_smallest_number_of_members_of_which_any_two_sets_overlap():
    for size in range(2, 100):
        majority = pool.majority(size)
        assert 2 * majority > size
        assert 2 * (majority - 1) <= size


@pytest.mark.parametrize(("voters", "is_valid"), [(0, False), (3, False), (4, True), (6, True)])
def test_a_certificate_needs_the_votes_of_more_than_half_of_the_members(voters, is_valid):
    votes = [vote(member) for member in MEMBERS[:voters]]
    assert pool.is_certificate(votes, ROSTER, POOL, keys=keys(1)) is is_valid


def test_a_majority_of_the_pool_is_not_enough():
    small_pool = bytes([0b000111])
    votes = [vote(member, voted_pool=small_pool) for member in (1, 2, 3)]
    assert not pool.is_certificate(votes, ROSTER, small_pool, keys=keys(1))


@pytest.mark.parametrize("flaw", INVALID_VOTES)
@pytest.mark.parametrize("valid_votes", [HALF_OF_THE_VOTES, CERTIFICATE], ids=["half", "majority"])
def test_a_list_with_an_invalid_vote_is_not_a_certificate(valid_votes, flaw):
    votes = [*valid_votes, INVALID_VOTES[flaw]]
    assert not pool.is_certificate(votes, ROSTER, POOL, keys=keys(1))


def test_a_certificate_that_was_verified_before_is_not_valid_for_another_pool_or_roster():
    assert pool.is_certificate(CERTIFICATE, ROSTER, POOL, keys=keys(1))
    assert not pool.is_certificate(CERTIFICATE, ROSTER, OTHER_POOL, keys=keys(1))
    assert not pool.is_certificate(CERTIFICATE, OTHER_ROSTER, POOL, keys=keys(1))


def test_more_votes_than_members_are_refused_before_a_signature_is_verified():
    class UnusableKeys:
        def verify(self, *_args, **_limits):
            pytest.fail("a signature was verified")

    votes = [vote(member) for member in (*MEMBERS, OUTSIDER)]
    assert not pool.is_certificate(votes, ROSTER, POOL, keys=UnusableKeys())


@pytest.mark.parametrize("flaw", ["for another pool", "for another roster"])
def test_a_vote_must_name_this_pool_and_this_roster(flaw):
    assert pool.verify_endorsement(vote(5), ROSTER.digest, POOL, verify=LEARNER.verify) == keys(5).peer_id
    with pytest.raises(RosterMismatch, match="another pool or roster"):
        pool.verify_endorsement(INVALID_VOTES[flaw], ROSTER.digest, POOL, verify=LEARNER.verify)


def test_a_signature_for_another_purpose_is_not_a_vote():
    _, content = pool.open_endorsement(vote(5), verify=LEARNER.verify)
    envelope = keys(5).sign("receipt", msgspec.msgpack.encode(content))
    with pytest.raises(AuthenticationFailed):
        pool.open_endorsement(envelope, verify=LEARNER.verify)


@pytest.mark.parametrize("bitmap", [b"", POOL + b"\0", bytes([0b1000000])], ids=["short", "long", "spare bit"])
def test_a_pool_has_only_one_encoding(bitmap):
    with pytest.raises(MalformedMessage, match="not a set of the roster's 6 members"):
        pool.decode_bitmap(bitmap, len(MEMBERS))


def as_bits(places):
    return sum(1 << place for place in places)


def test_a_peer_may_report_exactly_under_the_three_conditions_of_the_rule():
    places = range(4)
    minimum = 3
    all_sets = [set(chosen) for size in range(5) for chosen in combinations(places, size)]
    for members, reach, me, selected in product(all_sets, all_sets, places, places):
        expected = len(members) >= minimum and members <= reach and {me, selected} <= members
        actual = pool.may_report(pool=as_bits(members), reach=as_bits(reach), me=me, selected=selected, minimum=minimum)
        assert actual == expected, (members, reach, me, selected)
