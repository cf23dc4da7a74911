"""What a waiting learner announces is what then happens, and it offers to end only a round that is stuck."""

import dataclasses
import re

import pytest
from msgspec.structs import replace
from support.rounds.mail_round import HOUR, MailRound
from support.rounds.one_cluster import IDS, PARAMETERS, SELF, SIZE, Cluster, crash_after_roster
from support.rounds.recorded_round import THE_LEARNER, is_write
from support.rounds.round_setup import LEARNER

from p2p_labeldp.events import Pooled
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.protocol.learner.agreement.outlook import Prospect
from p2p_labeldp.protocol.manifest import Deadlines, Masking
from p2p_labeldp.protocol.messages import Call, GetPool, Report
from p2p_labeldp.protocol.stored_events import Rostered
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime import waiting

pytestmark = pytest.mark.medium

DAY = 86_400
COMMAND = "run `end it`"
LONG_EXCHANGE = Deadlines(join=8.0, exchange=408.0, closing=420.0, report=432.0)
TIMER_SECONDS = waiting.QUIET_SECONDS + 1  # between two looks of a learner that has waited long


class Operator:
    """Reads the lines of a round's learner every five seconds. ``due`` has each time that was announced."""

    def __init__(self, round_):
        self.round = round_
        self.lines = []
        self.due = []
        self.now = round_.network.now
        self._follow_new_learner()

    def _follow_new_learner(self):
        manifest = self.round.opened.manifest
        self.status = LearnerStatus(
            manifest.deadlines, OperatorMessages(say=self._read, how_to_end=COMMAND), grace_period=manifest.grace_period
        )

    def _read(self, line):
        self.lines.append(line)
        if found := re.search(r"cluster (\d+) will go on without", line):
            outlook = self.round.learner.foresee(int(found[1]), self.now)
            assert outlook.prospect is Prospect.GOES_ON
            self.due.append(outlook.at)

    def watch(self, until):
        while self.now < until and not self.round.learner.complete:
            self.now += 5.0
            self.round.network.run(self.now)
            self.round.network.now = self.now
            self.status.report_waits(self.round.learner, self.now)
        return self

    def restart_learner(self, *, after):
        self.round.network.kill(LEARNER.peer_id)
        self.now += after
        self.round.network.run(self.now)
        self.round.network.now = self.now
        self.round.start(THE_LEARNER)
        self._follow_new_learner()
        return self

    def has_read(self, text):
        return any(text in line for line in self.lines)

    def check_went_on_as_announced(self):
        [pooled] = self.round.events_of(THE_LEARNER, Pooled)
        assert self.due[-1] <= pooled.at <= self.due[-1] + TIMER_SECONDS
        assert self.round.learner.reports
        assert not [line for line in self.lines if COMMAND in line and "without any report" in line]

    def check_stuck_as_announced(self):
        assert "cannot go on without the missing members" in self.lines[-1]
        assert f"to end the round without any report, although labels may be spent, {COMMAND}" in self.lines[-1]
        assert not self.due
        assert not self.round.learner.reports
        assert not self.round.learner.complete


def cluster_without(lost, adversary="malicious", *, quorum=SIZE, **terms):
    """Returns a round in which so many members are lost when they have accepted their roster."""
    crash = crash_after_roster(*range(lost))
    terms = replace(PARAMETERS, **terms)
    return Cluster(adversary, selections=SELF, crash=crash, quorum=quorum, patience=DAY, terms=terms)


def cluster_that_loses_after_polls(lost, **terms):
    """Returns a round whose lost members have polled, and have answered all calls but those of the last member."""
    cluster = cluster_without(0, **terms)

    def drop_calls_of_the_last(sender, to, message):
        return None if isinstance(message, Call) and sender == IDS[-1] and to in IDS[:lost] else message

    cluster.network.taps.append(drop_calls_of_the_last)
    for member in IDS[:lost]:
        cluster.network.at(12.0, cluster.network.kill, member)
    return cluster


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize(("adversary", "quorum"), [("malicious", SIZE), ("curious", 0)])
def test_a_cluster_that_can_do_without_its_missing_members_goes_on_at_the_announced_time(adversary, quorum, restarts):
    late_closing = Deadlines(join=8.0, exchange=20.0, closing=420.0, report=432.0)
    deadlines = LONG_EXCHANGE if adversary == "malicious" else late_closing
    operator = Operator(cluster_without(3, adversary, quorum=quorum, tolerated_loss=0.4, deadlines=deadlines))
    operator.watch(100)
    assert operator.has_read("cluster 0 will go on without the missing members in about 7 min, at 2")
    if restarts:
        operator.restart_learner(after=150)
    operator.watch(700).check_went_on_as_announced()
    assert operator.round.learner.complete


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize(
    ("adversary", "lost", "loss"), [("malicious", 3, 0.25), ("curious", 3, 0.25), ("malicious", 4, 0.6)]
)
def test_a_cluster_that_lacks_its_pool_or_its_majority_is_said_to_be_stuck(adversary, lost, loss, restarts):
    operator = Operator(cluster_without(lost, adversary, tolerated_loss=loss)).watch(300)
    operator.check_stuck_as_announced()
    if restarts:
        operator.restart_learner(after=60)
    operator.watch(1700).check_stuck_as_announced()


def test_a_pool_with_few_reports_is_announced_and_so_is_the_wait_that_follows_it():
    cluster = cluster_that_loses_after_polls(3, tolerated_loss=0.1)
    operator = Operator(cluster).watch(100)
    assert "waits for 3 of 8 members" in operator.lines[0]
    assert "will go on without the missing members in about 15 min" in operator.lines[1]
    operator.watch(1500).check_went_on_as_announced()
    assert f"to end the round with the reports so far, {COMMAND}" in operator.lines[-1]


def test_members_that_polled_before_they_were_lost_do_not_count_as_voters():
    Operator(cluster_that_loses_after_polls(4, deadlines=LONG_EXCHANGE)).watch(1300).check_stuck_as_announced()


def test_the_wait_for_the_last_reports_ends_as_announced():
    cluster = cluster_without(0, deadlines=LONG_EXCHANGE)
    cluster.network.taps.append(lambda sender, _, sent: None if sender == IDS[0] and isinstance(sent, Report) else sent)
    operator = Operator(cluster).watch(700)
    assert operator.due[0] <= operator.now <= operator.due[0] + TIMER_SECONDS + 5
    assert not operator.has_read(COMMAND)


def test_nobody_is_called_missing_before_the_members_of_a_curious_learner_poll():
    operator = Operator(cluster_without(0, "curious", quorum=0, deadlines=LONG_EXCHANGE)).watch(500)
    assert len(operator.round.reports) == SIZE
    assert operator.lines == []


def test_a_curious_learner_knows_from_the_rosters_that_too_many_are_missing():
    def lose_three(party, effect):
        if party is THE_LEARNER and is_write(effect, Rostered):
            for member in IDS[:3]:
                cluster.network.at(cluster.network.now, cluster.network.kill, member)

    cluster = Cluster("curious", crash=lose_three, quorum=SIZE, patience=DAY)
    operator = Operator(cluster).watch(200)
    assert "waits for 3 of 8 members" in operator.lines[0]
    operator.check_stuck_as_announced()
    operator.watch(1700).check_stuck_as_announced()


def test_a_short_outage_does_not_make_the_learner_offer_to_end_the_round():
    cluster = cluster_without(0)

    def drop_early_polls(_sender, _to, message):
        return None if isinstance(message, GetPool) and cluster.network.now < 60 else message

    cluster.network.taps.append(drop_early_polls)
    operator = Operator(cluster).watch(200)
    assert operator.has_read("it will be clear whether cluster 0 can go on")
    assert not operator.has_read(COMMAND)
    assert len(cluster.reports) == SIZE


def test_a_member_that_has_backed_off_may_lose_several_polls_in_a_row():
    """All five remaining members must vote, and one of them is not heard for four minutes after the pool is fixed."""
    cluster = cluster_without(3, tolerated_loss=0.6, deadlines=LONG_EXCHANGE)
    cluster.network.taps.append(
        lambda sender, _to, message: None if sender == IDS[-1] and 390 < cluster.network.now < 640 else message
    )
    Operator(cluster).watch(900).check_went_on_as_announced()


def test_a_cluster_that_members_have_left_is_said_to_end_by_itself():
    cluster = cluster_without(3, deadlines=Deadlines(join=8.0, exchange=20.0, closing=32.0, report=132.0))
    for member in IDS[3:6]:
        cluster.network.at(15.0, cluster.network.close, member)
    operator = Operator(cluster).watch(300)
    assert "cluster 0 will end without reports in about" in operator.lines[-1]
    assert cluster.learner.complete


class MaskedCluster(Cluster):
    """A masked sum whose first members are lost as soon as the rosters are signed."""

    def __init__(self, lost):
        def lose_members(party, effect):
            if party is THE_LEARNER and is_write(effect, Rostered):
                for member in IDS[:lost]:
                    self.network.at(self.network.now, self.network.kill, member)

        masking = Masking(colluding_share=0.0, one_group=True)
        terms = replace(PARAMETERS, masking=masking, target_epsilon=1.0, flip_probability=None)
        super().__init__(None, crash=lose_members, quorum=SIZE, patience=DAY, terms=terms)

    def setup(self, peer):
        return dataclasses.replace(super().setup(peer), coins=Secret(bytes([peer]) * 32))


def test_a_masked_sum_with_enough_members_is_not_said_to_be_stuck():
    operator = Operator(MaskedCluster(2)).watch(300)
    assert len(operator.round.reports) == SIZE - 2
    assert not operator.has_read("cannot go on")


def test_a_masked_sum_with_too_few_members_is_said_to_be_stuck_also_after_a_restart():
    operator = Operator(MaskedCluster(3)).watch(300)
    operator.check_stuck_as_announced()
    operator.restart_learner(after=60).watch(1300).check_stuck_as_announced()


def two_clusters_without(lost):
    """Returns a round of two clusters of four members with ports. The even peers are cluster 0."""
    deadlines = Deadlines(join=600.0, exchange=1000.0, closing=1010.0, report=1020.0)
    round_ = MailRound(8, without_port=0, clusters=2, mail=0, deadlines=deadlines)
    round_.crash = crash_after_roster(*lost)
    return round_.play(1)


def test_the_round_is_not_to_be_ended_while_another_cluster_will_go_on():
    operator = Operator(two_clusters_without([0, 2, 1])).watch(300)
    assert operator.has_read("cluster 1 will go on")
    assert operator.has_read("cluster 0 cannot go on")
    assert not operator.has_read(COMMAND)
    operator.watch(700).check_went_on_as_announced()
    assert f"to end the round with the reports so far, {COMMAND}" in operator.lines[-1]


def test_the_recurring_line_repeats_the_forecast_instead_of_the_limit():
    operator = Operator(cluster_without(1, deadlines=LONG_EXCHANGE)).watch(100)
    for signed in operator.round.learner.rosters[0].events(by="learner", at=0.0, name_of=bytes.hex):
        operator.status.count_event(signed)
    for now in operator.now, operator.now + 14:
        operator.status.report_progress(now, joined=SIZE)
    assert operator.lines[-1].endswith("  cluster 0 will go on in about 5 min")


def test_joining_ends_when_the_learner_said_that_it_would():
    round_ = MailRound(8, without_port=0, clusters=2, mail=0, join=2.0 * HOUR, ends_joining=True)
    operator = Operator(round_.play(1, peers=range(7))).watch(200)
    for now in operator.now, operator.now + 14:
        operator.status.report_progress(now, joined=7)
    assert operator.lines[-1].endswith("without more peers, joining ends in about 12 min")
    assert not round_.wait_until(waiting.GONE_SECONDS - 10).learner.rosters
    assert round_.wait(120).learner.rosters


@pytest.mark.parametrize("lost", [2, 3])
def test_with_relaying_members_between_two_visits_do_not_count_as_missing_for_good(lost):
    round_ = MailRound(8, mail=600).visit(*range(8))
    operator = Operator(round_)
    for _ in range(8):
        round_.visit(*range(lost, 8))
        operator.now = round_.network.now
        operator.watch(operator.now + 400)
    if lost == 2:
        [pooled] = round_.events_of(THE_LEARNER, Pooled)
        assert operator.due[0] <= pooled.at <= operator.due[-1] + 600
        assert round_.reports
        assert not operator.has_read(COMMAND)
    else:
        assert operator.has_read(COMMAND)
        assert not operator.due
        assert not round_.reports
