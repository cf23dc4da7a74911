"""The learner fixes one pool for a cluster, and certifies it only with valid votes of a majority of the members."""

import pytest
from support.inputs.damaged_bytes import altered
from support.inputs.round_variants import PATIENT_ROUND
from support.rounds.hand_driven_exchange import ROSTER, agree_on_pool, pool_bitmap, signed_votes
from support.rounds.hand_driven_round import DEADLINES, MEMBERS, keys, learner_with_roster
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import GetPool, GetRoster, PoolReply, Refusal, RosterReply
from p2p_labeldp.protocol.stored_events import Certified, GaveUp

EVERYONE = pool_bitmap()
VOTES = dict(zip(MEMBERS, signed_votes(EVERYONE), strict=True))


def reply_to_poll(learner, member, *, reach=EVERYONE, vote=b""):
    poll = GetPool(learner.machine.rosters[0].digest, reach, vote)
    return learner.receive(poll, keys(member).peer_id, learner.now)


def reply_to_roster_request(learner, member):
    return learner.receive(GetRoster(learner.machine.opened.round_id, 0), keys(member).peer_id, learner.now)


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_the_pool_is_stored_before_it_is_sent_and_never_changes(adversary):
    """A host stores the events of a request before it sends the reply."""
    learner = learner_with_roster(adversary=adversary)
    for member in (1, 2, 3, 4):
        assert not reply_to_poll(learner, member).pool

    assert reply_to_poll(learner, 5).pool == EVERYONE
    (stored,) = learner.persisted(Pooled)
    assert stored.pool == EVERYONE

    assert reply_to_poll(learner, 1, reach=pool_bitmap((1, 2, 3, 4))).pool == EVERYONE
    learner.run(DEADLINES.report)
    assert learner.persisted(Pooled) == [stored]


# -- votes ------------------------------------------------------------------------------------------------------------


@pytest.fixture
def learner():
    """A learner that has the votes of members 1 and 2 for its pool, and needs one more."""
    learner = learner_with_roster()
    for member in MEMBERS:
        reply_to_poll(learner, member)
    for member in (1, 2):
        assert not reply_to_poll(learner, member, vote=VOTES[member]).endorsements
    return learner


def test_the_votes_of_a_majority_are_stored_and_sent_as_the_certificate(learner):
    reply = reply_to_poll(learner, 3, vote=VOTES[3])
    assert reply.endorsements == (VOTES[1], VOTES[2], VOTES[3])
    (stored,) = learner.persisted(Certified)
    assert stored.endorsements == reply.endorsements


def test_a_repeated_vote_counts_once(learner):
    assert not reply_to_poll(learner, 2, vote=VOTES[2]).endorsements


@pytest.mark.parametrize(
    ("vote", "cause"),
    [
        (VOTES[4], "its signer is not the sender"),
        (pool.endorse(ROSTER.digest, pool_bitmap((1, 2, 3, 4)), keys=keys(3)), "another pool or roster"),
        (pool.endorse(bytes(32), EVERYONE, keys=keys(3)), "another pool or roster"),
        (altered(VOTES[3]), "signature does not verify"),
    ],
    ids=["of another member", "for another pool", "for another roster", "changed after signing"],
)
def test_an_invalid_vote_is_refused_and_its_sender_can_still_vote(learner, vote, cause):
    assert reply_to_poll(learner, 3, vote=vote) == Refusal("malformed")
    (rejection,) = learner.rejections
    assert cause in rejection
    assert not learner.persisted(Certified)
    assert reply_to_poll(learner, 3, vote=VOTES[3]).endorsements == (VOTES[1], VOTES[2], VOTES[3])


# -- with a grace period ----------------------------------------------------------------------------------------------


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_no_member_gets_the_roster_once_the_pool_is_agreed(adversary):
    """A member that accepted it now would spend its label in vain."""
    learner = learner_with_roster(opened=PATIENT_ROUND, adversary=adversary)
    assert isinstance(reply_to_roster_request(learner, 1), RosterReply)
    agree_on_pool(learner)
    assert reply_to_roster_request(learner, 1) == Refusal("too_late")


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_a_cluster_that_has_lost_too_many_members_is_put_off_and_then_given_up(adversary):
    learner = learner_with_roster(opened=PATIENT_ROUND, adversary=adversary)
    learner.receive(Refusal("left"), keys(5).peer_id, learner.now)
    assert isinstance(reply_to_poll(learner, 1, reach=pool_bitmap((1, 2, 3, 4))), PoolReply)
    assert reply_to_roster_request(learner, 2) == Refusal("not_yet", retry=True)

    learner.run(DEADLINES.report + 60)
    assert learner.persisted(GaveUp)
    assert reply_to_poll(learner, 1) == Refusal("no_pool")
    assert reply_to_roster_request(learner, 2) == Refusal("too_late")
