"""A stalled learner of Compose says how to see the errors of its shards."""

import pytest

from p2p_labeldp.experiment.real_round.learner_status import LOGS_VARIABLE, LearnerStatus
from p2p_labeldp.protocol.manifest import Deadlines


@pytest.mark.parametrize(
    ("command", "most_joined", "hints"), [("logs", 0, 1), ("logs", 40, 1), ("logs", 120, 0), ("", 0, 0)]
)
def test_the_command_is_named_once_if_joining_stalls(monkeypatch, command, most_joined, hints):
    monkeypatch.setenv(LOGS_VARIABLE, command)
    lines = []
    status = LearnerStatus(Deadlines(join=7200, exchange=7300, closing=7400, report=7500), lines.append)
    for now in range(120):
        status.report_progress(now, joined=min(now, most_joined))
    assert sum("if a shard has failed" in line and f"`{command}`" in line for line in lines) == hints
