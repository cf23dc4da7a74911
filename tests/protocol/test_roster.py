"""A peer refuses every invalid roster before it requests or flips a label."""

import math

import msgspec
import pytest
from support.inputs.refused_rosters import MISMATCH, POLICY, bad_rosters
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import (
    DEADLINES,
    LEARNER,
    MEMBERS,
    OPENED,
    address,
    committed_peer,
    keys,
    open_roster,
    open_round,
    peer,
    peer_awaiting_roster,
    peer_given_roster,
    peer_ids,
    planned_flip,
    record,
    roster,
    state_id,
)
from support.rounds.rules import RULE_OF_0_2_0, RULES

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import AuthenticationFailed, ClusterTooSmall, MalformedMessage, PrivacyError, RosterMismatch
from p2p_labeldp.events import Committed, Ended, Gathered, Outcome, Reason, Rejected
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.messages import Ask, Call, Digest, GetRoster, Refusal, RosterReply
from p2p_labeldp.protocol.peer.peer import PeerState
from p2p_labeldp.runtime.effects import Send

TOO_SMALL = (Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL)


@pytest.mark.parametrize("adversary", RULES)
@pytest.mark.parametrize("fault", bad_rosters())
def test_a_peer_refuses_a_roster(fault, adversary):
    bad = bad_rosters(adversary)[fault]
    driver = peer_given_roster(bad.envelope)
    assert driver.end == bad.end
    (rejection,) = driver.rejections
    assert bad.rejection in rejection
    driver.run(DEADLINES.report + 10)
    assert driver.label_is_untouched
    assert not driver.facts(Committed)
    assert len(driver.facts(Ended)) == 1


@pytest.mark.parametrize(
    ("adversary", "request_kind", "recipients"), [("malicious", Call, 4), ("curious", Call, 1), (RULE_OF_0_2_0, Ask, 1)]
)
def test_a_peer_accepts_a_valid_roster(adversary, request_kind, recipients):
    driver = peer_given_roster(roster(adversary=adversary))
    assert driver.machine.state is PeerState.EXCHANGING
    assert [event.size for event in driver.facts(Committed)] == [5]
    driver.run(DEADLINES.exchange - 1)
    assert len({send.to for send in driver.sent(request_kind)}) == recipients


@pytest.mark.parametrize("adversary", RULES)
def test_a_larger_flip_than_needed_is_accepted(adversary):
    assert peer_given_roster(roster(flip_probability=0.3, adversary=adversary)).machine.state is PeerState.EXCHANGING


@pytest.mark.parametrize("adversary", RULES)
def test_a_roster_must_have_the_fixed_flip_probability_of_the_manifest(adversary):
    opened = open_round(target_epsilon=None, flip_probability=0.2)
    assert (
        peer_given_roster(roster(opened=opened, adversary=adversary), opened=opened).machine.state
        is PeerState.EXCHANGING
    )
    for other in (0.19, 0.21):
        assert (
            peer_given_roster(roster(opened=opened, flip_probability=other, adversary=adversary), opened=opened).end
            == POLICY
        )


@pytest.mark.parametrize(("minimum", "expected"), [(5, None), (6, TOO_SMALL)])
@pytest.mark.parametrize("adversary", RULES)
def test_a_cluster_below_the_minimum_abstains(minimum, expected, adversary):
    opened = open_round(minimum_size=minimum)
    driver = peer_given_roster(roster(opened=opened, adversary=adversary), opened=opened)
    if expected is None:
        assert driver.machine.state is PeerState.EXCHANGING
    else:
        assert driver.end == expected
        assert driver.label_is_untouched


def test_a_cluster_of_two_is_too_small_for_a_minimum_of_three():
    driver = peer_given_roster(roster((1, 2)), members=(1, 2))
    assert driver.end == TOO_SMALL
    assert driver.label_is_untouched


def test_a_roster_can_omit_a_member_whose_record_arrived_after_the_snapshot():
    driver = peer_awaiting_roster()
    driver.push_records(record(6), now=DEADLINES.join - 0.1)  # the snapshot is half a period before the deadline
    assert peer_given_roster(roster(), driver=driver).machine.state is PeerState.EXCHANGING


def test_the_members_known_at_the_snapshot_are_stored():
    assert [event.records for event in peer_awaiting_roster().facts(Gathered)] == [5]


def test_a_peer_requests_the_missing_record_of_a_member_before_it_accepts_the_roster():
    driver = peer_awaiting_roster(records=[record(i) for i in (2, 3, 4)])
    before = len(driver.effects)
    peer_given_roster(roster(), driver=driver)
    assert driver.machine.state is PeerState.COMMITTING
    driver.run(DEADLINES.join + 4.0)
    asked = [e.to for e in driver.effects[before:] if isinstance(e, Send)]
    assert asked
    assert set(asked) <= {address(i) for i in (2, 3, 4)}
    driver.push_records(record(5), now=DEADLINES.join + 4.0)
    assert driver.machine.state is PeerState.EXCHANGING


def test_a_peer_refuses_the_roster_if_a_members_record_never_arrives():
    driver = peer_given_roster(roster(), records=[record(i) for i in (2, 3, 4)])
    driver.run(DEADLINES.exchange)
    assert driver.end == MISMATCH
    assert [event.about for event in driver.facts(Rejected)] == ["roster: the peer record of a member never arrived"]
    assert driver.label_is_untouched


def test_a_roster_can_omit_a_member_with_contradictory_records():
    driver = peer_awaiting_roster()
    driver.push_records(record(5, port=7001), now=DEADLINES.join + 1)
    assert peer_given_roster(roster((1, 2, 3, 4)), driver=driver).machine.state is PeerState.EXCHANGING


def test_a_roster_must_not_list_a_member_with_contradictory_records():
    driver = peer_awaiting_roster()
    driver.push_records(record(5, port=7001), now=DEADLINES.join + 1)
    peer_given_roster(roster(), driver=driver)
    driver.run(DEADLINES.exchange)
    assert driver.end == MISMATCH
    assert driver.label_is_untouched


def test_a_peer_that_is_excluded_because_its_key_is_used_twice_refuses_the_roster():
    driver = peer_awaiting_roster()
    driver.push_records(record(1, port=7001), now=3.0)
    peer_given_roster(roster((2, 3, 4, 5)), driver=driver)
    assert driver.end == MISMATCH
    assert driver.label_is_untouched


@pytest.mark.parametrize(
    "reply", [None, Refusal("not_yet", retry=True), Refusal("no_roster"), Refusal("odd"), RosterReply]
)
def test_the_roster_is_requested_until_the_reply_is_final_or_the_exchange_ends(reply):
    driver = peer_awaiting_roster()
    if reply is None:
        driver.fail(driver.sent(GetRoster)[0], "timeout", DEADLINES.join + 3.4)
    elif reply is RosterReply:
        driver.answer(driver.sent(GetRoster)[0], RosterReply(roster()), DEADLINES.join + 3.4)
    else:
        driver.answer(driver.sent(GetRoster)[0], reply, DEADLINES.join + 3.4)
    driver.run(DEADLINES.join + 4.5)
    assert len(driver.sent(GetRoster)) == (2 if reply in (None, Refusal("not_yet", retry=True)) else 1)
    if reply is not RosterReply:
        driver.run(DEADLINES.exchange)
        assert driver.end == (Outcome.UNREACHABLE, None)
        assert driver.label_is_untouched


def test_the_only_member_of_a_cluster_abstains_for_its_size():
    driver = peer_awaiting_roster(members=(1,))
    driver.answer(driver.sent(GetRoster)[0], Refusal("no_roster"), DEADLINES.join + 3.4)
    assert driver.end == TOO_SMALL


def test_a_peer_that_starts_in_the_last_two_periods_sends_nothing_and_is_late():
    """A late record could reach some members but not the learner. These members would have to refuse the roster."""
    driver = Driver(peer())
    driver.start(DEADLINES.join - 1.9)
    assert driver.end == (Outcome.LATE, None)
    assert not driver.sent(Digest)
    assert driver.label_is_untouched


def test_a_peer_that_starts_just_before_the_last_two_periods_joins():
    driver = Driver(peer())
    driver.start(DEADLINES.join - 2.1)
    driver.push_records(*(record(i) for i in (2, 3, 4, 5)), now=DEADLINES.join - 0.1)
    driver.run(DEADLINES.join + 3.2)
    driver.answer(driver.sent(GetRoster)[0], RosterReply(roster()), DEADLINES.join + 3.2)
    assert driver.machine.state is PeerState.EXCHANGING


@pytest.mark.parametrize("start", [DEADLINES.exchange, DEADLINES.closing, DEADLINES.report + 100])
def test_a_peer_that_starts_after_the_exchange_is_late(start):
    driver = Driver(peer())
    driver.start(start)
    driver.run(start + 1)
    assert driver.end == (Outcome.LATE, None)
    assert driver.label_is_untouched


# -- the functions below the peer -----------------------------------------------------------------------------------


def test_a_roster_opens_to_its_members_in_order():
    opened = open_roster()
    assert opened.members == peer_ids(MEMBERS)
    assert opened.digest != open_roster(roster((1, 2, 3))).digest


@pytest.mark.parametrize(
    ("error", "make"),
    [
        (AuthenticationFailed, lambda: roster(signer=keys(7))),
        (RosterMismatch, lambda: roster(round_id=bytes(32))),
        (RosterMismatch, lambda: roster(cluster=2)),
        (RosterMismatch, lambda: roster((1, 1, 2))),
        (MalformedMessage, lambda: LEARNER.sign("roster", b"")),
    ],
)
def test_an_invalid_roster_raises_the_right_error(error, make):
    with pytest.raises(error):
        open_roster(make())


def test_a_member_list_with_an_incomplete_id_is_malformed():
    whole = open_roster().roster
    half = msgspec.structs.replace(whole, members=whole.members[:-1])
    with pytest.raises(MalformedMessage):
        open_roster(LEARNER.sign(rosters.KIND, msgspec.msgpack.encode(half)))
    assert open_roster(LEARNER.sign(rosters.KIND, msgspec.msgpack.encode(whole))).members == peer_ids(MEMBERS)


def make_roster(opened, size, adversary):
    """Lets the learner's own code plan and sign a roster."""
    members = range(1, size + 1)
    states = b"".join(map(state_id, members)) if adversary == "malicious" else b""
    return rosters.make(
        opened, cluster=0, members=list(peer_ids(members)), keys=LEARNER, adversary=adversary, states=states
    )


@pytest.mark.parametrize("size", [3, 5, 10, 20])
@pytest.mark.parametrize("loss", [0.0, 0.05, 0.3])
@pytest.mark.parametrize("adversary", RULES)
def test_the_rosters_of_an_honest_learner_pass_the_peers_check(size, loss, adversary):
    opened = open_round(tolerated_loss=loss)
    envelope, plan = make_roster(opened, size, adversary)
    made = open_roster(envelope, opened=opened)
    assert made.roster.delta == 1 / size**2 == plan.delta
    rosters.check_guarantee(made.roster, size, opened)
    with pytest.raises(ClusterTooSmall):
        rosters.check_guarantee(made.roster, 2, opened)
    with pytest.raises(PrivacyError):
        rosters.check_guarantee(made.roster, size + 1, opened)


def test_a_peer_that_has_accepted_a_roster_ignores_another_one():
    driver = committed_peer()
    assert driver.machine.state is PeerState.EXCHANGING
    assert len(driver.sent(GetRoster)) == 1
    assert driver.machine.opened is OPENED


@pytest.mark.parametrize(("num_classes", "size"), [(3, 5), (10, 5), (3, 30)])
@pytest.mark.parametrize("adversary", RULES)
def test_a_roster_of_more_classes_is_made_and_checked_by_their_bound(num_classes, size, adversary):
    opened = open_round(classes=tuple(map(str, range(num_classes))))
    envelope, plan = make_roster(opened, size, adversary)
    made = open_roster(envelope, opened=opened).roster
    assert plan.num_classes == num_classes
    rosters.check_guarantee(made, size, opened)
    of_two = planning.plan_roster(
        size, target_epsilon=1.0, tolerated_loss=0.05, rule=Rule.of(adversary)
    ).flip_probability
    assert of_two < 0.99 * made.flip_probability
    # A roster without an adversary may come from a learner of 0.1.0, which planned smaller flips.
    rule = Rule.VERSION_0_1 if adversary is RULE_OF_0_2_0 else Rule.of(adversary)
    smallest = planning.plan_roster(size, 1.0, 0.05, num_classes=num_classes, rule=rule).flip_probability
    for flip in (of_two, 0.99 * smallest):
        with pytest.raises(PrivacyError, match="too small for the target"):
            rosters.check_guarantee(msgspec.structs.replace(made, flip_probability=flip), size, opened)


@pytest.mark.parametrize("adversary", RULES)
def test_the_flip_probability_can_be_up_to_k_minus_1_over_k_but_not_more(adversary):
    opened = open_round(classes=("a", "b", "c"))
    assert (
        open_roster(
            roster(opened=opened, flip_probability=2 / 3, adversary=adversary), opened=opened
        ).roster.flip_probability
        == 2 / 3
    )
    for classes, flip in ((("a", "b", "c"), 0.67), (("a", "b"), 0.51)):
        of_so_many = open_round(classes=classes)
        with pytest.raises(MalformedMessage, match="the true label would be the least likely output"):
            open_roster(roster(opened=of_so_many, flip_probability=flip, adversary=adversary), opened=of_so_many)


THREE = ("no", "yes", "perhaps")


def given_for_three(flip, *, adversary, **parameters):
    opened = open_round(classes=THREE, **parameters)
    return peer_given_roster(
        roster(opened=opened, flip_probability=flip, adversary=adversary),
        opened=opened,
        label_space=LabelSpace(classes=THREE),
    )


@pytest.mark.parametrize("adversary", RULES)
def test_a_peer_refuses_for_three_classes_a_flip_that_is_enough_only_for_two(monkeypatch, adversary):
    driver = given_for_three(planned_flip(adversary=adversary), adversary=adversary)
    assert driver.end == POLICY
    assert "too small for the target" in driver.facts(Rejected)[-1].about
    assert driver.label_is_untouched
    fits = rosters.fits
    monkeypatch.setattr(rosters, "fits", lambda *asked: fits(*asked[:4], 2, *asked[5:]))  # control: classes not counted
    assert given_for_three(planned_flip(adversary=adversary), adversary=adversary).machine.state is PeerState.EXCHANGING


@pytest.mark.parametrize("adversary", RULES)
def test_a_peer_accepts_the_planned_or_a_fixed_flip_for_three_classes(adversary):
    flip = planning.plan_roster(
        5, target_epsilon=1.0, tolerated_loss=0.05, num_classes=3, rule=Rule.of(adversary)
    ).flip_probability
    assert given_for_three(flip, adversary=adversary).machine.state is PeerState.EXCHANGING
    fixed = {"target_epsilon": None, "flip_probability": 0.3}
    assert given_for_three(0.3, adversary=adversary, **fixed).machine.state is PeerState.EXCHANGING


@pytest.mark.parametrize("flip", [0.0, 5e-324, 1e-310, 1e-300, math.nan, 0.67])
@pytest.mark.parametrize("adversary", RULES)
def test_no_flip_of_a_hostile_roster_of_three_classes_raises_in_a_peer(flip, adversary):
    driver = given_for_three(flip, adversary=adversary)
    assert driver.end in (POLICY, MISMATCH)
    assert driver.label_is_untouched
