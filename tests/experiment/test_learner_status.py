"""A real learner prints a line when its round has moved on, and never stays silent for long."""

from itertools import pairwise

from p2p_labeldp.events import Accepted, Pooled, Signed
from p2p_labeldp.experiment.learner_status import LearnerStatus
from p2p_labeldp.protocol.manifest import Deadlines

DEADLINES = Deadlines(join=300.0, exchange=360.0, closing=380.0, report=440.0)


def signed(cluster, adversary):
    roster = {"size": 20, "flip_probability": 0.1, "delta": 1 / 400, "holding_minimum": 15}
    return Signed(peer="learner", cluster=cluster, adversary=adversary, **roster)


def test_each_change_gets_a_line():
    said = []
    status = LearnerStatus(DEADLINES, said.append)
    status.look(2.0, joined=1)
    status.look(4.0, joined=1)
    steps = [
        [signed(0, "malicious"), signed(1, "malicious"), signed(1, "malicious")],  # a restart repeats events
        [Pooled(peer="learner", cluster=1, pool=b"")],
        [Pooled(peer="learner", cluster=0, pool=b""), Accepted(peer="a", cluster=0, label=1)],
    ]
    for now, events in enumerate(steps, start=10):
        for event in events:
            status.hear(event)
        status.look(now, joined=40)
    assert said == [
        "   2 s  join: 1 peer joined; joining ends within 298 s",
        "  10 s  exchange: 40 peers in 2 rosters, 0 of 2 pools fixed, 0 reports; the round ends within 430 s",
        "  11 s  exchange: 40 peers in 2 rosters, 1 of 2 pools fixed, 0 reports; the round ends within 429 s",
        "  12 s  report: 40 peers in 2 rosters, 2 of 2 pools fixed, 1 report; the round ends within 428 s",
    ]


def test_a_round_without_changes_gets_a_line_at_least_every_15_seconds():
    said = []
    status = LearnerStatus(DEADLINES, said.append)
    status.hear(signed(0, None))
    for now in range(2, 100, 2):
        status.look(now, joined=20)
    assert {later - earlier for earlier, later in pairwise(int(line.split()[0]) for line in said)} == {14}
    assert "pool" not in said[0]
