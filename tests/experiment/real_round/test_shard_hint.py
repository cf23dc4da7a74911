"""A stalled learner of a deployment says how to find a dead shard, and how to see its error."""

import pytest

from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.experiment.real_round.shard_hint import LOGS_VARIABLE, STATUS_VARIABLE
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.user_io.operator_commands import CONTINUE_VARIABLE


@pytest.mark.parametrize(("variable", "words"), [(STATUS_VARIABLE, "has died"), (LOGS_VARIABLE, "its error")])
@pytest.mark.parametrize(
    ("command", "most_joined", "hints"), [("logs", 0, 1), ("logs", 40, 1), ("logs", 120, 0), ("", 0, 0)]
)
def test_the_command_is_named_once_if_joining_stalls(monkeypatch, variable, words, command, most_joined, hints):
    monkeypatch.setenv(variable, command)
    lines = []
    status = LearnerStatus(
        Deadlines(join=7200, exchange=7300, closing=7400, report=7500), OperatorMessages(say=lines.append)
    )
    for now in range(120):
        status.report_progress(now, joined=min(now, most_joined))
    assert sum(words in line and f"`{command}`" in line for line in lines) == hints


def test_in_compose_the_first_hint_is_up(monkeypatch):
    monkeypatch.setenv(STATUS_VARIABLE, "compose ps")
    monkeypatch.setenv(CONTINUE_VARIABLE, "compose up")
    lines = []
    status = LearnerStatus(
        Deadlines(join=7200, exchange=7300, closing=7400, report=7500), OperatorMessages(say=lines.append)
    )
    for now in range(120):
        status.report_progress(now, joined=1)
    assert [line.split("`")[1] for line in lines if "`" in line] == ["compose up", "compose ps"]
