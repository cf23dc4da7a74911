"""A real learner prints a line when its round has moved on, and never stays silent for long."""

import re
from itertools import pairwise
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.rounds.one_cluster import NEXT, SELF, SIZE, Cluster, crash_after_roster

from p2p_labeldp.events import Accepted, Pooled, Signed
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus
from p2p_labeldp.network import round_metrics
from p2p_labeldp.network.monitoring import Metrics
from p2p_labeldp.protocol.learner.state import PhaseProgress
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.sockets.http.client import TrafficCount

DEADLINES = Deadlines(join=300.0, exchange=360.0, closing=380.0, report=440.0)


def signed(cluster, adversary):
    roster = {"size": 20, "flip_probability": 0.1, "delta": 1 / 400, "holding_minimum": 15}
    return Signed(peer="learner", cluster=cluster, adversary=adversary, **roster)


def test_each_change_gets_a_line():
    said = []
    status = LearnerStatus(DEADLINES, said.append)
    status.report_progress(2.0, joined=1)
    status.report_progress(4.0, joined=1)
    steps = [
        [signed(0, "malicious"), signed(1, "malicious"), signed(1, "malicious")],  # a restart repeats events
        [Pooled(peer="learner", cluster=1, pool=b"")],
        [Pooled(peer="learner", cluster=0, pool=b""), Accepted(peer="a", cluster=0, label=1)],
    ]
    for now, events in enumerate(steps, start=10):
        for event in events:
            status.count_event(event)
        status.report_progress(now, joined=40)
    assert said == [
        "   2 s  join: 1 peer joined; joining ends within 298 s",
        "  10 s  exchange: 40 peers in 2 rosters, 0 of 2 pools fixed, 0 reports; the round ends within 430 s",
        "  11 s  exchange: 40 peers in 2 rosters, 1 of 2 pools fixed, 0 reports; the round ends within 429 s",
        "  12 s  report: 40 peers in 2 rosters, 2 of 2 pools fixed, 1 report; the round ends within 428 s",
    ]


def test_a_round_without_changes_gets_a_line_at_least_every_15_seconds():
    said = []
    status = LearnerStatus(DEADLINES, said.append)
    status.count_event(signed(0, None))
    for now in range(2, 100, 2):
        status.report_progress(now, joined=20)
    assert {later - earlier for earlier, later in pairwise(int(line.split()[0]) for line in said)} == {14}
    assert "pool" not in said[0]


def test_gossip_calls_and_sums_show_how_far_they_are():
    said = []
    status = LearnerStatus(DEADLINES, said.append)
    status.report_progress(2.0, joined=40, progress=PhaseProgress("gossip", 1, 2))
    status.count_event(signed(0, None))
    status.report_progress(4.0, joined=40, progress=PhaseProgress("sums", 20, 80))
    status.count_event(signed(0, "malicious"))
    status.report_progress(6.0, joined=40, progress=PhaseProgress("calls", 379, 380))
    assert said == [
        "   2 s  gossip: 40 peers joined, and the members of 1 of 2 clusters have found each other",
        "   4 s  exchange: 20 peers in 1 roster, 25 % of the sums done, 0 reports",
        "   6 s  exchange: 20 peers in 1 roster, 99 % of 380 calls done, 0 of 1 pool fixed, 0 reports",
    ]


def test_a_patient_round_that_stands_still_gets_a_line_each_minute_for_an_hour():
    said = []
    status = LearnerStatus(DEADLINES, said.append, grace_period=86_400)
    for now in range(2, 3600, 2):
        status.report_progress(now, joined=20)
    times = [int(line.split()[0]) for line in said]
    assert max(later - earlier for earlier, later in pairwise([*times, 3600])) <= 60


def waiting_cluster(adversary="malicious", selections=NEXT):
    """Returns a round that waits for three members, which have left after they accepted the roster."""
    return Cluster(
        adversary, selections=selections, crash=crash_after_roster(0, 1, 2), quorum=SIZE, patience=86_400
    ).play(200)


@pytest.mark.medium
@pytest.mark.parametrize("selections", [NEXT, SELF])
def test_the_progress_counts_answered_calls_only_where_all_call_all(selections):
    present = SIZE - 3
    expected = PhaseProgress("calls", present * (present - 1), SIZE * (SIZE - 1))
    assert waiting_cluster("malicious", selections).learner.find_progress(200.0) == expected
    assert waiting_cluster("curious", selections).learner.find_progress(200.0) is None


def test_it_offers_no_reports_so_far_if_there_are_none():
    said = []
    LearnerStatus(DEADLINES, said.append, grace_period=86_400).report_waits(waiting_cluster().learner, 200.0)
    assert "to end the round without any report" in said[-1]


def test_no_cluster_counts_as_waiting_while_members_still_take_their_rosters():
    learner = waiting_cluster().learner
    learner._delivery.note_progress(190.0)  # as if a member of another cluster had just accepted its roster
    assert not learner.find_blocking_members(200.0)
    assert learner.find_blocking_members(230.0)


def test_the_members_of_a_pool_that_was_just_fixed_are_not_called_missing():
    learner = waiting_cluster().learner
    learner._pools.recall(Pooled(peer="learner", at=200.0, cluster=0, pool=bytes([0b11111000])))
    assert not learner.find_blocking_members(230.0)
    assert learner.find_blocking_members(270.0)


def metrics_at(now, status, monkeypatch, **counts):
    """Returns the metrics of the round after a look at ``now``. The round has opened at the Unix time 1000."""
    monkeypatch.setattr(round_metrics, "time", SimpleNamespace(time=lambda: 1000 + now))
    status.report_progress(now, **counts)
    metrics = Metrics()
    metrics.add_round(status.latest)
    page = metrics.page(records=0, sent=TrafficCount()).decode()
    samples = re.findall(r"^p2p_labeldp_((?:phase|peers|last|next)\S*) (.*)$", page, re.MULTILINE)
    return {name.removesuffix("_timestamp_seconds"): float(value) for name, value in samples}


def test_the_log_and_the_metrics_show_that_peers_have_not_joined(monkeypatch):
    said = []
    status = LearnerStatus(DEADLINES, said.append)
    status.report_progress(2.0, joined=18, expected=24)
    assert metrics_at(100.0, status, monkeypatch, joined=18, expected=24) == {
        'phase{phase="join"}': 1,
        "peers_joined": 18,
        "peers_expected": 24,
        "peers_awaited": 6,
        "last_progress": 1002,
        "next_deadline": 1300,
    }
    assert said[-1] == " 100 s  join: 18 of 24 peers joined; joining ends within 200 s"
    assert metrics_at(102.0, status, monkeypatch, joined=19, expected=24)["last_progress"] == 1102


def test_the_metrics_show_the_members_for_which_a_cluster_waits(monkeypatch):
    status = LearnerStatus(DEADLINES, lambda _line: None, grace_period=86_400)
    status.count_event(signed(0, "malicious"))
    status.report_waits(waiting_cluster().learner, 200.0)
    metrics = metrics_at(200.0, status, monkeypatch, joined=SIZE, expected=SIZE)
    assert (metrics['phase{phase="exchange"}'], metrics["peers_awaited"]) == (1, 3)
    assert metrics["next_deadline"] == 1000 + DEADLINES.report + 86_400


def test_the_manual_names_exactly_these_metrics():
    status = LearnerStatus(DEADLINES, lambda _line: None)
    status.report_progress(2.0, joined=0)
    manual = (Path(__file__).parents[3] / "docs/reference/operations.md").read_text(encoding="utf-8")
    section = manual.partition("### Alert on a stuck round")[2].partition("\n### ")[0]
    names = {gauge.name for gauge in round_metrics.gauges(status.latest())}
    assert set(re.findall(r"p2p_labeldp_\w+", section)) == names
