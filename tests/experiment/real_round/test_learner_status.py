"""A real learner prints a line when its round has moved on, and never stays silent for long."""

import re
from itertools import count, islice, pairwise
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.rounds.one_cluster import NEXT, SELF, SIZE, Cluster, crash_after_roster
from support.soak.restarts import ADVICE_TO_END

from p2p_labeldp.events import Accepted, Pooled, Signed
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.network import round_metrics
from p2p_labeldp.network.monitoring import Metrics
from p2p_labeldp.protocol.learner.state import PhaseProgress
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.runtime.sockets.http.client import TrafficCount
from p2p_labeldp.user_io.operator_commands import CONTINUE_VARIABLE
from p2p_labeldp.user_io.wording import LINE_COLUMNS

DAY = 86_400
DEADLINES = Deadlines(join=300.0, exchange=360.0, closing=380.0, report=440.0)


def signed(cluster, adversary):
    roster = {"size": 20, "flip_probability": 0.1, "delta": 1 / 400, "holding_minimum": 15}
    return Signed(peer="learner", cluster=cluster, adversary=adversary, **roster)


def test_each_phase_gets_a_line_at_once_and_other_changes_after_ten_seconds():
    said = []
    status = LearnerStatus(DEADLINES, OperatorMessages(say=said.append))
    status.report_progress(2.0, joined=1)
    status.report_progress(4.0, joined=1)
    steps = [
        [signed(0, "malicious"), signed(1, "malicious"), signed(1, "malicious")],  # a restart repeats events
        [Pooled(peer="learner", cluster=1, pool=b"")],
        [],
        [Pooled(peer="learner", cluster=0, pool=b""), Accepted(peer="a", cluster=0, label=1)],
    ]
    for now, events in zip((10, 12, 20, 22), steps, strict=True):
        for event in events:
            status.count_event(event)
        status.report_progress(now, joined=40)
    assert said == [
        "   2 s  join: 1 peer joined; time to join: 5 min",
        "  10 s  40 peers in 2 rosters",
        "  10 s  exchange: pools 0 of 2, reports 0",
        "  20 s  exchange: pools 1 of 2, reports 0",
        "  22 s  report: 1 of 40 peers; the round ends within 7 min",
    ]


def test_a_round_without_changes_gets_a_line_at_least_every_15_seconds():
    said = []
    status = LearnerStatus(DEADLINES, OperatorMessages(say=said.append))
    status.count_event(signed(0, None))
    for now in range(2, 100, 2):
        status.report_progress(now, joined=20)
    assert {later - earlier for earlier, later in pairwise(int(line.split()[0]) for line in said[1:])} == {14}
    assert "pool" not in said[1]


def test_gossip_calls_and_sums_show_how_far_they_are():
    said = []
    status = LearnerStatus(DEADLINES, OperatorMessages(say=said.append))
    status.report_progress(2.0, joined=40, progress=PhaseProgress("gossip", 1, 2))
    status.count_event(signed(0, None))
    status.report_progress(4.0, joined=40, progress=PhaseProgress("sums", 20, 80))
    status.count_event(signed(0, "malicious"))
    status.report_progress(14.0, joined=40, progress=PhaseProgress("calls", 379, 380))
    assert said == [
        "   2 s  gossip: 40 peers, 1 of 2 clusters complete",
        "   4 s  20 peers in 1 roster",
        "   4 s  exchange: sums 25 %, reports 0",
        "  14 s  exchange: calls 99 %, pools 0 of 1, reports 0",
    ]


@pytest.mark.parametrize(("start", "stamp"), [(100, " 100 s"), (47 * 3600, "47 h 00 min"), (20 * DAY, "20 days")])
def test_every_line_of_a_large_round_fits_one_row_of_compose(start, stamp):
    said = []
    status = LearnerStatus(
        Deadlines(join=30 * DAY, exchange=31 * DAY, closing=32 * DAY, report=33 * DAY),
        OperatorMessages(say=said.append),
    )
    times = count(start, 200)

    def look_twice(progress=None):
        for now in islice(times, 2):
            status.report_progress(now, joined=10_000, expected=12_000, progress=progress)

    look_twice()
    look_twice(PhaseProgress("gossip", 199, 200))
    for cluster in range(200):
        status.count_event(signed(cluster, "malicious"))
        status.count_event(Pooled(peer="learner", cluster=cluster, pool=b""))
    for _ in range(3999):
        status.count_event(Accepted(peer="a", cluster=0, label=1))
    look_twice(PhaseProgress("calls", 99, 100))
    look_twice()
    assert said[0].startswith(f"{stamp}  join: 10,000 of 12,000 peers joined")
    assert "time to join" in said[1]  # what has not fitted beside the counts comes when they stand still
    assert max(map(len, said)) <= LINE_COLUMNS


def test_the_share_of_the_calls_never_falls():
    said = []
    status = LearnerStatus(DEADLINES, OperatorMessages(say=said.append))
    status.count_event(signed(0, "malicious"))
    for now, estimate in ((20, 12), (40, 7), (60, 30)):
        status.report_progress(now, joined=20, progress=PhaseProgress("calls", estimate, 100))
    shown = [int(percent) for percent in re.findall(r"calls (\d+) %", "\n".join(said))]
    assert shown == sorted(shown)
    assert set(shown) == {12, 30}


def test_a_patient_round_that_stands_still_gets_a_line_each_minute_for_an_hour():
    times = []
    status = LearnerStatus(DEADLINES, OperatorMessages(say=lambda _line: times.append(now)), grace_period=86_400)
    for now in range(2, 3600, 2):
        status.report_progress(now, joined=20)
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
    LearnerStatus(DEADLINES, OperatorMessages(say=said.append), grace_period=86_400).report_waits(
        waiting_cluster().learner, 200.0
    )
    assert "to end the round without any report" in said[-1]


def test_in_compose_it_advises_up_before_the_end_of_the_round(monkeypatch):
    monkeypatch.setenv(CONTINUE_VARIABLE, "docker compose up")
    said = []
    status = LearnerStatus(
        DEADLINES, OperatorMessages(say=said.append, how_to_end="run `docker compose kill`"), grace_period=86_400
    )
    status.report_waits(waiting_cluster().learner, 200.0)
    assert re.findall("`(.*?)`", said[-1]) == ["docker compose up", "docker compose kill"]
    assert ADVICE_TO_END.findall(said[-1]) == ["kill"]  # the soak follows this advice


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
    status = LearnerStatus(DEADLINES, OperatorMessages(say=said.append))
    status.report_progress(2.0, joined=18, expected=24)
    assert metrics_at(100.0, status, monkeypatch, joined=18, expected=24) == {
        'phase{phase="join"}': 1,
        "peers_joined": 18,
        "peers_expected": 24,
        "peers_awaited": 6,
        "last_progress": 1002,
        "next_deadline": 1300,
    }
    assert said[-1] == " 100 s  join: 18 of 24 peers joined; time to join: 4 min"
    assert metrics_at(102.0, status, monkeypatch, joined=19, expected=24)["last_progress"] == 1102


def test_the_metrics_show_the_members_for_which_a_cluster_waits(monkeypatch):
    status = LearnerStatus(DEADLINES, OperatorMessages(say=lambda _line: None), grace_period=86_400)
    status.count_event(signed(0, "malicious"))
    status.report_waits(waiting_cluster().learner, 200.0)
    metrics = metrics_at(200.0, status, monkeypatch, joined=SIZE, expected=SIZE)
    assert (metrics['phase{phase="exchange"}'], metrics["peers_awaited"]) == (1, 3)
    assert metrics["next_deadline"] == 1000 + DEADLINES.report + 86_400


def test_the_manual_names_exactly_these_metrics():
    status = LearnerStatus(DEADLINES, OperatorMessages(say=lambda _line: None))
    status.report_progress(2.0, joined=0)
    manual = (Path(__file__).parents[3] / "docs/reference/operations.md").read_text(encoding="utf-8")
    section = manual.partition("### Alert on a stuck round")[2].partition("\n### ")[0]
    names = {gauge.name for gauge in round_metrics.gauges(status.latest())}
    assert set(re.findall(r"p2p_labeldp_\w+", section)) == names
