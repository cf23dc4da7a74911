"""A patient round waits for parties that are frozen, down or cut off, and it waits cheaply."""

import pytest
from support.rounds.one_cluster import DEADLINES, IDS, NEXT, SELF, SIZE, Cluster, crash_after_roster, crash_once
from support.rounds.round_setup import LEARNER

from p2p_labeldp.events import Committed, Ended, Flipped, Outcome, Patient, Pooled, Reason
from p2p_labeldp.protocol.messages import Call, Digest, GetPool, GetRoster, Push, Report
from p2p_labeldp.protocol.peer import calls, roster_watch
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.stored_events import Certified, CommittedTo, Rostered, TookPool
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.virtual.faults import Partition

DAY, AWAY = 86_400, 420.0
MANY = 5, 6, 7  # more than the two that the roster tolerates


def frozen(parties, *, at_write=(None, Rostered), seconds=AWAY, patience=DAY, quorum=SIZE, **more):
    """Returns a round whose ``parties`` freeze when a party stores an event of some kind. None is the learner."""
    writer, kind = at_write

    def freeze(party, effect):
        if party == writer and isinstance(getattr(effect, "fact", None), kind) and cluster.back is None:
            cluster.back = cluster.network.now + seconds
            for one in parties:
                cluster.network.stop(LEARNER.peer_id if one is None else IDS[one], seconds)

    cluster = Cluster(patience=patience, quorum=quorum, crash=freeze, **more)
    cluster.back = None
    return cluster


def last_end(cluster):
    return max(cluster.events_of(peer, Ended)[-1].at for peer in range(SIZE))


def requests(cluster, peer, *, since, until):
    """Runs the round, and counts a peer's requests in an interval."""
    kinds = Call | GetPool | GetRoster | Digest | Push | Report
    before = len(cluster.play(since).sent_by(peer, kinds))
    return len(cluster.play(until).sent_by(peer, kinds)) - before


@pytest.mark.parametrize("quorum", [0, SIZE])
@pytest.mark.parametrize(
    ("parties", "at_write"),
    [
        (MANY, (None, Rostered)),
        (MANY, (0, CommittedTo)),
        (MANY, (None, Pooled)),
        ((None,), (0, CommittedTo)),
        ((None,), (0, TookPool)),
        ((None,), (None, Certified)),
        ((None, *MANY), (None, Rostered)),
    ],
)
def test_all_report_within_a_minute_of_the_last_return(parties, at_write, quorum):
    cluster = frozen(parties, at_write=at_write, quorum=quorum).play(AWAY + 200)
    assert len(cluster.reports) == SIZE
    assert cluster.back < last_end(cluster) < cluster.back + 60


def test_without_patience_their_labels_are_spent_for_nothing():
    cluster = frozen(MANY, patience=0).play(AWAY + 200)
    assert cluster.reports == {}
    assert cluster.events_of(0, Flipped)


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
@pytest.mark.parametrize(("party", "kind"), [(None, Rostered), (None, Pooled)])
def test_a_learner_that_restarts_much_later_gets_all_reports(adversary, party, kind):
    cluster = Cluster(adversary, patience=DAY, quorum=SIZE, crash=crash_once(party, kind), away=AWAY).play(AWAY + 200)
    assert len(cluster.reports) == SIZE


def test_members_that_restart_much_later_report():
    cluster = Cluster(patience=DAY, quorum=SIZE, crash=crash_after_roster(*MANY), away=AWAY).play(AWAY + 15)
    assert len(cluster.reports) == SIZE


def test_against_a_curious_learner_the_timetable_waits_for_the_members():
    assert len(frozen(MANY, adversary="curious").play(AWAY + 200).reports) == SIZE


@pytest.mark.parametrize("watches", [True, False])
def test_a_member_that_missed_its_roster_asks_for_it_by_itself(watches, monkeypatch):
    if not watches:
        monkeypatch.setattr(roster_watch.RosterWatch, "begin", lambda *_, **__: None)
    cluster = frozen(MANY)
    cluster.network.taps.append(
        lambda sender, to, message: (
            None if to in IDS[5:] and cluster.back and cluster.network.now < cluster.back else message
        )
    )
    cluster.play(cluster.play(60).back + 6)
    assert bool(cluster.events_of(7, Committed)) is watches


@pytest.mark.parametrize("announces", [True, False])
def test_a_member_that_had_all_answers_tells_the_others_that_it_is_back(announces, monkeypatch):
    if not announces:
        monkeypatch.setattr(calls.Calls, "announce_return", lambda *_: None)
    cluster = Cluster(patience=DAY)
    away = DEADLINES.join + 6, DEADLINES.join + 6 + AWAY

    def blocked(sender, to, message):  # three members get no calls, and then freeze
        early = isinstance(message, Call) and sender not in IDS[5:] and to in IDS[5:]
        return None if early and cluster.network.now < away[1] else message

    cluster.network.taps.append(blocked)
    for member in MANY:
        cluster.network.at(away[0], cluster.network.stop, IDS[member], AWAY)
    assert (len(cluster.play(away[1] + 8).reports) == SIZE) is announces


def test_a_cluster_that_can_report_does_not_wait_for_the_dead():
    cluster = Cluster(patience=DAY, quorum=SIZE, selections=SELF, crash=crash_after_roster(7)).play(60)
    assert sorted(cluster.reports) == list(range(7))
    assert cluster.learner.complete


def test_no_small_pool_is_fixed_while_members_are_coming_back():
    """After the first of three has returned, a pool would be possible. The others follow at intervals of 40 s."""
    cuts = [
        Partition(start=DEADLINES.join, seconds=AWAY + 40 * turn, sources=(member,), targets=others, one_way=False)
        for turn, member in enumerate(MANY)
        if (others := tuple(one for one in range(SIZE) if one != member))
    ]
    assert len(Cluster(patience=DAY, faults=cuts).play(AWAY + 400).reports) == SIZE


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
@pytest.mark.parametrize(
    ("parties", "at_write"), [(MANY, (None, Rostered)), ((None,), (0, CommittedTo)), ((None,), (None, Pooled))]
)
def test_a_waiting_peer_sends_at_most_two_requests_a_minute(parties, at_write, adversary):
    cluster = frozen(parties, at_write=at_write, seconds=DAY, quorum=0, adversary=adversary)
    assert 10 <= requests(cluster, 0, since=200, until=800) <= 20


def test_so_does_a_peer_that_waits_for_the_quorum():
    cluster = Cluster(patience=DAY, quorum=SIZE + 1)
    assert 10 <= requests(cluster, 0, since=200, until=800) <= 20
    assert not cluster.learner.rosters


def test_the_learner_knows_for_whom_it_waits():
    cluster = frozen(MANY).play(2 * waiting.QUIET_SECONDS)
    assert cluster.learner.find_blocking_members(cluster.network.now) == {0: [IDS[member] for member in MANY]}


def test_the_limit_is_told_before_the_label_is_spent_and_ends_the_round():
    cluster = Cluster(patience=300, crash=crash_after_roster(*MANY)).play(1000)
    [told], [flipped], [ended] = (cluster.events_of(0, kind) for kind in (Patient, Flipped, Ended))
    assert told.at < flipped.at
    assert (ended.at, ended.reason) == (told.at + told.seconds, Reason.NO_POOL)
    assert ended.at == DEADLINES.report + 305
    assert cluster.learner.over


def test_an_operator_who_ends_the_round_releases_the_waiting_peers():
    cluster = Cluster(patience=DAY, crash=crash_after_roster(*MANY)).play(300)
    cluster.learner.close(300.0)
    cluster.network.request(LEARNER.peer_id, GetPool(bytes(32), b""), IDS[0])  # lets the network see the effects
    cluster.play(301)
    assert [cluster.reason(peer) for peer in range(5)] == [Reason.NO_POOL] * 5
    assert not cluster.learner.whole


@pytest.mark.parametrize("quorum", [0, SIZE])
def test_nobody_waits_for_members_that_have_refused_the_roster(quorum):
    strict = dict.fromkeys(MANY, Policy(local_epsilon=0.1))
    cluster = Cluster(patience=DAY, quorum=quorum, policies=strict).play(120)
    assert [cluster.reason(peer) for peer in MANY] == [Reason.POLICY] * 3
    for peer in range(5):  # a member that asks for its roster after those refusals keeps its label
        ended = cluster.events_of(peer, Ended)[-1]
        assert (ended.reason or ended.outcome) is (Reason.NO_POOL if cluster.events_of(peer, Flipped) else Outcome.LATE)
    assert cluster.learner.complete


def test_a_member_that_returns_after_its_cluster_has_gone_on_keeps_its_label():
    cut = Partition(start=DEADLINES.join, seconds=AWAY, sources=(7,), targets=(-1, *range(7)), one_way=False)
    cluster = Cluster(patience=DAY, faults=[cut]).play(AWAY + 100)
    assert cluster.events_of(7, Ended)[-1].outcome is Outcome.LATE
    assert not cluster.events_of(7, Flipped)


def test_against_a_curious_learner_the_polls_of_a_waiting_peer_do_not_show_whether_its_call_was_answered():
    def polls(selections):
        cluster = Cluster("curious", patience=DAY, selections=selections, crash=crash_after_roster(*MANY)).play(600)
        return [round(one[0]) for one in cluster.view if one[1:4] == (0, None, GetPool)]

    answered, unanswered = polls(NEXT), polls([7] * SIZE)
    assert len(answered) > 20
    assert answered == pytest.approx(unanswered, abs=1)  # the delays of the network differ
