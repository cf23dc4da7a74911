"""A round survives members that leave or lie, and the learner says what it knows."""

from itertools import pairwise

import pytest
from support.rounds.one_cluster import DEADLINES, IDS, LAST, NEXT, SELF, SIZE, Cluster, crash_after_roster, crash_once
from support.rounds.recorded_round import THE_LEARNER
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.events import Accepted, Outcome, Pooled, Reason, Rejected, Settled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement import certified_pool
from p2p_labeldp.protocol.learner.agreement.pool_choice import PoolChoice, best_pool
from p2p_labeldp.protocol.messages import Call, CallReply, GetPool, Refusal, Report
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.malicious_learner_rule import MaliciousLearnerRule
from p2p_labeldp.protocol.stored_events import TookPool

BOTH_ADVERSARIES = pytest.mark.parametrize("adversary", ADVERSARIES)


def places_in(bitmap):
    [bits] = bitmap
    return {place for place in range(SIZE) if bits & (1 << place)}


@pytest.mark.slow
@BOTH_ADVERSARIES
@pytest.mark.parametrize("quorum", [0, SIZE])
def test_each_peer_reports_the_label_of_its_selected_member(adversary, quorum):
    labels = (1, 0, 0, 1, 1, 0, 1, 0)
    selections = (3, 3, 2, 0, 7, 5, 1, 4)
    cluster = Cluster(adversary, labels=labels, selections=selections, quorum=quorum).play(until=DEADLINES.exchange + 1)
    assert cluster.reports == {peer: labels[selected] for peer, selected in enumerate(selections)}
    assert cluster.learner.complete


@pytest.mark.medium
@BOTH_ADVERSARIES
@pytest.mark.parametrize("quorum", [0, SIZE])
def test_members_that_leave_cost_only_their_reports_and_those_of_their_labels(adversary, quorum):
    cluster = Cluster(adversary, crash=crash_after_roster(2, LAST), quorum=quorum).play(until=DEADLINES.closing + 4)
    assert set(cluster.reports) == {0, 3, 4, 5}
    assert cluster.reason(NEXT.index(2)) is Reason.NOT_IN_POOL
    assert cluster.reason(NEXT.index(LAST)) is Reason.NOT_IN_POOL
    assert cluster.learner.complete  # it does not wait for the members that left

    cluster.play()
    [settled] = cluster.events_of(THE_LEARNER, Settled)
    assert places_in(settled.present) == {0, 1, 3, 4, 5, 6}
    assert settled.finished == settled.present
    assert settled.agreed
    assert settled.best_pool == 6


@pytest.mark.medium
@BOTH_ADVERSARIES
def test_below_the_minimum_nobody_reports_and_the_learner_knows_which_minimum_would_have_done(adversary):
    cluster = Cluster(adversary, crash=crash_after_roster(5, 6, 7)).play()
    assert not cluster.reports
    assert {cluster.reason(peer) for peer in range(5)} == {Reason.NO_POOL}
    [settled] = cluster.events_of(THE_LEARNER, Settled)
    assert places_in(settled.present) == {0, 1, 2, 3, 4}
    assert not settled.agreed
    assert settled.best_pool == 5


def test_a_restarted_learner_knows_who_has_abstained_and_that_its_round_is_over():
    cluster = Cluster(crash=crash_after_roster(2, LAST)).play(until=DEADLINES.closing)
    cluster.start(THE_LEARNER)
    assert cluster.learner.complete
    cluster.learner.close(cluster.network.now)
    [settled] = [effect.event for effect in cluster.learner.effects() if isinstance(effect.event, Settled)]
    assert places_in(settled.finished) == {0, 1, 3, 4, 5, 6}


def test_the_learner_does_not_wait_to_the_end_for_a_member_of_the_pool_that_has_left():
    cluster = Cluster(crash=crash_once(LAST, TookPool), quorum=SIZE).play(until=DEADLINES.report + 1)
    assert len(cluster.reports) == SIZE - 1
    assert cluster.learner.complete


def test_a_member_that_restarts_after_it_was_ready_stays_in_the_pool_and_reports():
    cluster = Cluster("curious", crash=crash_after_roster(6, LAST))
    cluster.network.at(DEADLINES.exchange + 2, cluster.start, 0)
    assert set(cluster.play().reports) == {0, 1, 2, 3, 4}


def test_a_member_that_is_back_just_in_time_gets_another_attempt_of_every_call():
    cluster = Cluster("curious", selections=[LAST] * SIZE, crash=crash_after_roster(LAST))
    cluster.play(until=DEADLINES.exchange)
    attempt_times = [call.at for call in cluster.messages_in_view(Call) if call.sender == 0 and call.to == LAST]
    intervals = [later - earlier for earlier, later in pairwise([*attempt_times, DEADLINES.exchange])]
    assert len(attempt_times) >= 4
    assert max(intervals) <= cluster.peers[0].schedule.between_tries


def test_a_late_poll_does_not_reopen_a_complete_round():
    cluster = Cluster(crash=crash_after_roster(LAST)).play(until=DEADLINES.closing)
    cluster.learner.receive(GetPool(cluster.roster_digest, b"\x80"), IDS[LAST], DEADLINES.closing)
    assert cluster.learner.complete


def test_the_learner_does_not_wait_for_a_member_whose_box_it_could_not_open(monkeypatch):
    seal = Exchange.seal

    def seal_for_peer_1_instead_of_0(self, caller, *, wanted):
        recipient = IDS[1] if caller == IDS[0] else caller
        return seal(self, recipient, wanted=wanted)

    monkeypatch.setattr(Exchange, "seal", seal_for_peer_1_instead_of_0)
    cluster = Cluster().play(until=DEADLINES.exchange)
    assert cluster.reason(0) is Reason.BAD_BOX
    assert cluster.learner.complete


def test_no_minimum_helps_if_half_of_the_members_cannot_endorse():
    cluster = Cluster(crash=crash_after_roster(4, 5, 6, 7)).play()
    [settled] = cluster.events_of(THE_LEARNER, Settled)
    assert settled.best_pool == 0


def test_a_member_that_answered_everyone_and_then_left_still_supplies_its_label():
    labels = (0,) * LAST + (1,)
    cluster = Cluster(labels=labels)
    receive = cluster.learner.receive

    def drop_polls_of_last_member(request, sender, now):
        if isinstance(request, GetPool) and sender == IDS[LAST]:
            return None
        return receive(request, sender, now)

    cluster.learner.receive = drop_polls_of_last_member
    cluster.play()
    assert cluster.reports == {peer: labels[NEXT[peer]] for peer in range(LAST)}


def round_with_false_reach(monkeypatch, reach):
    """Runs a round in which the last member claims this reach, and endorses nothing."""
    make_poll = MaliciousLearnerRule._make_poll

    def poll(self, now):
        honest = make_poll(self, now)
        return GetPool(honest.roster, bytes([reach])) if self._context.keys.peer_id == IDS[LAST] else honest

    monkeypatch.setattr(MaliciousLearnerRule, "_make_poll", poll)
    return Cluster(selections=SELF).play()


@pytest.mark.medium
@pytest.mark.parametrize("reach", [0x00, 0x80, 0xFC, 0xFE, 0xFF])
def test_one_lying_member_costs_no_other_report(reach, monkeypatch):
    assert set(range(LAST)) <= set(round_with_false_reach(monkeypatch, reach).reports)


def test_it_would_cost_all_reports_if_the_pool_were_what_all_members_reach(monkeypatch):
    def intersect_reaches(reaches, *, size, minimum):
        members = pool.everyone(size)
        for reach in reaches.values():
            members &= reach
        return PoolChoice(members, members.bit_count()) if members.bit_count() >= minimum else None

    monkeypatch.setattr(certified_pool, "best_pool", intersect_reaches)
    assert not round_with_false_reach(monkeypatch, 0x80).reports


@pytest.mark.medium
def test_the_learner_waits_for_slow_members_as_long_as_their_reaches_grow():
    cluster = Cluster()

    def answer_one_caller_after_the_other(_request, sender, reply):
        if isinstance(reply, CallReply) and cluster.network.now < DEADLINES.join + 2.5 * (sender + 1):
            return Refusal("not_ready", retry=True)
        return reply

    cluster.change_replies(LAST, answer_one_caller_after_the_other).play()
    [pooled] = cluster.events_of(THE_LEARNER, Pooled)
    assert len(cluster.reports) == SIZE
    assert pooled.at > DEADLINES.exchange + 3


@pytest.mark.parametrize(
    ("reaches", "minimum", "expected"),
    [
        ({}, 1, None),
        (dict.fromkeys(range(5), 0b11111), 4, PoolChoice(members=0b11111, reporters=5)),
        (dict.fromkeys(range(4), 0b01111), 4, PoolChoice(members=0b01111, reporters=4)),
        (dict.fromkeys(range(4), 0b11111), 4, PoolChoice(members=0b11111, reporters=4)),
        (dict.fromkeys(range(3), 0b00111), 4, None),
        (dict.fromkeys(range(4), 0b11111) | {4: 0b10000}, 3, PoolChoice(members=0b11111, reporters=4)),
        ({0: 0b01111, 1: 0b01111, 2: 0b11111, 3: 0b11111, 4: 0b11100}, 3, PoolChoice(members=0b01111, reporters=4)),
    ],
)
def test_the_pool_with_most_expected_reports_is_chosen(reaches, minimum, expected):
    assert best_pool(reaches, size=5, minimum=minimum) == expected


def test_the_learner_accepts_no_report_before_the_agreement_or_from_outside_the_pool():
    cluster = Cluster(crash=crash_after_roster(LAST)).play(until=DEADLINES.join + 6)
    report = Report(cluster.opened.round_id, cluster.roster_digest, b"x")
    assert cluster.learner.receive(report, IDS[LAST], cluster.network.now) == Refusal("not_yet", retry=True)
    cluster.play(until=DEADLINES.closing)
    assert cluster.learner.receive(report, IDS[LAST], cluster.network.now) == Refusal("not_in_pool")
    assert len(cluster.events_of(THE_LEARNER, Accepted)) == SIZE - 2


# Both limits are below the local epsilon, which is ln 3 = 1.1.
DISTRUSTS = Policy(epsilon=1.0)
TRUSTS = Policy(epsilon=1.0, trust_learner=True)


@pytest.mark.medium
def test_a_peer_that_does_not_trust_the_learner_keeps_its_label_unless_the_roster_is_against_a_malicious_one():
    cluster = Cluster("curious", policies={0: DISTRUSTS, 1: TRUSTS, 2: Policy(epsilon=1.1)}).play()
    assert cluster.outcome(0) is Outcome.REFUSED
    assert cluster.reason(0) is Reason.POLICY
    assert "--trust-learner" in cluster.events_of(0, Rejected)[0].about
    assert not cluster.has_spent_label(0)
    assert cluster.has_spent_label(1)
    assert cluster.has_spent_label(2)
