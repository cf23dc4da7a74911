"""A patient round waits for parties that are frozen, down or cut off, and it waits cheaply."""

from typing import NamedTuple

import pytest
from support.rounds.one_cluster import DEADLINES, IDS, NEXT, SELF, SIZE, Cluster, crash_after_roster, crash_once
from support.rounds.recorded_round import THE_LEARNER, Party, is_write
from support.rounds.round_setup import LEARNER
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.events import Committed, Ended, Flipped, Outcome, Patient, Pooled, Reason
from p2p_labeldp.protocol.messages import Call, Digest, GetPool, GetRoster, Push, Report
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.joining import roster_watch
from p2p_labeldp.protocol.peer.rules import calls
from p2p_labeldp.protocol.stored_events import Certified, CommittedTo, Rostered, TookPool
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.virtual.faults import LEARNER as LEARNER_PLACE
from p2p_labeldp.runtime.virtual.faults import Partition

DAY = 86_400
AWAY = 420.0  # seconds, far beyond all deadlines
MANY = (5, 6, 7)  # more than the two that the roster tolerates
MANY_IDS = [IDS[member] for member in MANY]


class Write(NamedTuple):
    """The moment at which a party first stores an event of some kind."""

    party: Party
    kind: type


ROSTER_SIGNED = Write(THE_LEARNER, Rostered)
ROSTER_ACCEPTED = Write(0, CommittedTo)
POOL_FIXED = Write(THE_LEARNER, Pooled)
POOL_ACCEPTED = Write(0, TookPool)
POOL_CERTIFIED = Write(THE_LEARNER, Certified)


class FreezingCluster(Cluster):
    """A patient round in which some parties freeze at a certain moment. From then on, ``thaws_at`` is known."""

    def __init__(self, parties, moment=ROSTER_SIGNED, *, seconds=AWAY, patience=DAY, quorum=SIZE, **options):
        self.thaws_at = None

        def freeze(writer, effect):
            if self.thaws_at is None and writer == moment.party and is_write(effect, moment.kind):
                self.thaws_at = self.network.now + seconds
                for party in parties:
                    self.network.stop(self.ids[party], seconds)

        super().__init__(patience=patience, quorum=quorum, crash=freeze, **options)

    @property
    def is_frozen(self):
        return self.thaws_at is not None and self.network.now < self.thaws_at


def count_requests_in_ten_minutes(cluster):
    """Runs the round, and counts the requests of peer 0 after its backoff has had 200 seconds to grow."""
    cluster.play(until=200 + 600)
    requests = cluster.transmissions(Call | GetPool | GetRoster | Digest | Push | Report)
    return sum(request.sender == 0 and request.at > 200 for request in requests)


@pytest.mark.medium
@pytest.mark.parametrize("quorum", [0, SIZE])
@pytest.mark.parametrize(
    ("parties", "moment"),
    [
        (MANY, ROSTER_SIGNED),
        (MANY, ROSTER_ACCEPTED),
        (MANY, POOL_FIXED),
        ([THE_LEARNER], ROSTER_ACCEPTED),
        ([THE_LEARNER], POOL_ACCEPTED),
        ([THE_LEARNER], POOL_CERTIFIED),
        ([THE_LEARNER, *MANY], ROSTER_SIGNED),
    ],
)
def test_all_report_within_a_minute_of_the_last_return(parties, moment, quorum):
    cluster = FreezingCluster(parties, moment, quorum=quorum).play(until=AWAY + 200)
    last_end = max(cluster.events_of(peer, Ended)[-1].at for peer in range(SIZE))
    assert len(cluster.reports) == SIZE
    assert cluster.thaws_at < last_end < cluster.thaws_at + 60


def test_without_patience_their_labels_are_spent_for_nothing():
    cluster = FreezingCluster(MANY, patience=0).play(until=AWAY + 200)
    assert cluster.reports == {}
    assert cluster.has_spent_label(0)


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize("last_write", [Rostered, Pooled])
def test_a_learner_that_restarts_much_later_gets_all_reports(adversary, last_write):
    cluster = Cluster(adversary, patience=DAY, quorum=SIZE, crash=crash_once(THE_LEARNER, last_write), away=AWAY)
    cluster.play(until=AWAY + 200)
    assert len(cluster.reports) == SIZE


def test_members_that_restart_much_later_report():
    cluster = Cluster(patience=DAY, quorum=SIZE, crash=crash_after_roster(*MANY), away=AWAY).play(until=AWAY + 15)
    assert len(cluster.reports) == SIZE


def test_against_a_curious_learner_the_timetable_waits_for_the_members():
    cluster = FreezingCluster(MANY, adversary="curious").play(until=AWAY + 200)
    assert len(cluster.reports) == SIZE


@pytest.mark.medium
@pytest.mark.parametrize("watches", [True, False])
def test_a_member_that_missed_its_roster_asks_for_it_by_itself(watches, monkeypatch):
    if not watches:
        monkeypatch.setattr(roster_watch.RosterWatch, "begin", lambda *_, **__: None)
    cluster = FreezingCluster(MANY)

    def drop_messages_to_frozen_members(_sender, to, message):
        return None if to in MANY_IDS and cluster.is_frozen else message

    cluster.network.taps.append(drop_messages_to_frozen_members)
    cluster.play(until=60)
    cluster.play(until=cluster.thaws_at + 6)
    assert bool(cluster.events_of(7, Committed)) is watches


@pytest.mark.medium
@pytest.mark.parametrize(("quorum", "pause"), [(SIZE + 1, 60), (5000, 200), (10**6, 300)])
def test_the_more_peers_are_expected_the_more_rarely_one_asks_for_its_roster(quorum, pause):
    cluster = Cluster(patience=DAY, quorum=quorum).play(until=700)
    first, second, *_ = (request.at for request in cluster.transmissions(GetRoster) if request.sender == 0)
    assert first == pytest.approx(pause, abs=1)
    assert second - first == pytest.approx(pause, abs=1)


@pytest.mark.medium
@pytest.mark.parametrize("announces", [True, False])
def test_a_member_that_had_all_answers_tells_the_others_that_it_is_back(announces, monkeypatch):
    """Three members get their answers but none of the others' calls, and then freeze."""
    if not announces:
        monkeypatch.setattr(calls.MemberCalls, "announce_return", lambda *_: None)
    cluster = Cluster(patience=DAY)
    freezes_at = DEADLINES.join + 6
    thaws_at = freezes_at + AWAY

    def drop_calls_until_thaw(sender, to, message):
        is_incoming_call = isinstance(message, Call) and sender not in MANY_IDS and to in MANY_IDS
        return None if is_incoming_call and cluster.network.now < thaws_at else message

    cluster.network.taps.append(drop_calls_until_thaw)
    for member_id in MANY_IDS:
        cluster.network.at(freezes_at, cluster.network.stop, member_id, AWAY)
    cluster.play(until=thaws_at + 8)
    all_have_reported = len(cluster.reports) == SIZE
    assert all_have_reported is announces


def test_a_cluster_that_can_report_does_not_wait_for_the_dead():
    cluster = Cluster(patience=DAY, quorum=SIZE, selections=SELF, crash=crash_after_roster(7)).play(until=60)
    assert sorted(cluster.reports) == list(range(7))
    assert cluster.learner.complete


@pytest.mark.medium
def test_no_small_pool_is_fixed_while_members_are_coming_back():
    """After the first of three has returned, a pool would be possible. The others follow at intervals of 40 s."""
    cuts = []
    for turn, member in enumerate(MANY):
        others = tuple(peer for peer in range(SIZE) if peer != member)
        seconds = AWAY + 40 * turn
        cuts.append(Partition(start=DEADLINES.join, seconds=seconds, sources=(member,), targets=others, one_way=False))
    cluster = Cluster(patience=DAY, faults=cuts).play(until=AWAY + 400)
    assert len(cluster.reports) == SIZE


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize(
    ("parties", "moment"), [(MANY, ROSTER_SIGNED), ([THE_LEARNER], ROSTER_ACCEPTED), ([THE_LEARNER], POOL_FIXED)]
)
def test_a_waiting_peer_sends_at_most_two_requests_a_minute(parties, moment, adversary):
    cluster = FreezingCluster(parties, moment, seconds=DAY, quorum=0, adversary=adversary)
    assert 10 <= count_requests_in_ten_minutes(cluster) <= 20


def test_a_peer_that_waits_for_the_quorum_sends_at_most_two_requests_a_minute():
    cluster = Cluster(patience=DAY, quorum=SIZE + 1)
    assert 10 <= count_requests_in_ten_minutes(cluster) <= 20
    assert not cluster.learner.rosters


def test_the_learner_knows_for_whom_it_waits():
    cluster = FreezingCluster(MANY).play(until=2 * waiting.QUIET_SECONDS)
    assert cluster.learner.find_blocking_members(cluster.network.now) == {0: MANY_IDS}


def test_the_limit_is_told_before_the_label_is_spent_and_ends_the_round():
    cluster = Cluster(patience=300, crash=crash_after_roster(*MANY)).play(until=1000)
    [notice] = cluster.events_of(0, Patient)
    [flipped] = cluster.events_of(0, Flipped)
    [ended] = cluster.events_of(0, Ended)
    assert notice.at < flipped.at
    assert ended.reason is Reason.NO_POOL
    assert ended.at == notice.at + notice.seconds
    assert ended.at == DEADLINES.report + 305
    assert cluster.learner.over


def test_an_operator_who_ends_the_round_releases_the_waiting_peers():
    cluster = Cluster(patience=DAY, crash=crash_after_roster(*MANY)).play(until=300)
    cluster.network.at(300.0, cluster.network.close, LEARNER.peer_id)
    cluster.play(until=301)
    assert [cluster.reason(peer) for peer in range(5)] == [Reason.NO_POOL] * 5
    assert not cluster.learner.whole


@pytest.mark.medium
@pytest.mark.parametrize("quorum", [0, SIZE])
def test_nobody_waits_for_members_that_have_refused_the_roster(quorum):
    strict = dict.fromkeys(MANY, Policy(delta=1e-4))  # a larger roster could meet it, so these peers join
    cluster = Cluster(patience=DAY, quorum=quorum, policies=strict).play(until=120)
    assert [cluster.reason(peer) for peer in MANY] == [Reason.POLICY] * 3
    for peer in range(5):  # a member that asks for its roster after those refusals keeps its label
        if cluster.has_spent_label(peer):
            assert cluster.reason(peer) is Reason.NO_POOL
        else:
            assert cluster.outcome(peer) is Outcome.LATE
            assert cluster.reason(peer) is None
    assert cluster.learner.complete


def test_a_member_that_returns_after_its_cluster_has_gone_on_keeps_its_label():
    cut = Partition(start=DEADLINES.join, seconds=AWAY, sources=(7,), targets=(LEARNER_PLACE, *range(7)), one_way=False)
    cluster = Cluster(patience=DAY, faults=[cut]).play(until=AWAY + 100)
    assert cluster.outcome(7) is Outcome.LATE
    assert not cluster.has_spent_label(7)


def test_against_a_curious_learner_the_polls_of_a_waiting_peer_do_not_show_whether_its_call_was_answered():
    def poll_times(selections):
        cluster = Cluster("curious", patience=DAY, selections=selections, crash=crash_after_roster(*MANY)).play(
            until=1200
        )
        return [round(poll.at) for poll in cluster.messages_in_view(GetPool) if poll.sender == 0]

    if_answered = poll_times(NEXT)
    if_unanswered = poll_times([7] * SIZE)
    assert len(if_answered) > 20
    assert if_answered == pytest.approx(if_unanswered, abs=1)  # the delays of the network differ
