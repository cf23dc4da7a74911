"""A round that an earlier version began keeps its columns, and a new round does not get them."""

import asyncio
import signal
from contextlib import suppress
from pathlib import Path

import pytest
from support.network.free_ports import free_ports

from p2p_labeldp import open_round
from p2p_labeldp.cli import main
from p2p_labeldp.legacy.signed_rounds import earlier_rules
from p2p_labeldp.runtime.sockets.host import Host

pytestmark = pytest.mark.slow

PEOPLE = [f"person{letter},{20 + i * 7 % 23}" for i, letter in enumerate("abcdefghijkl")]
FILES = {
    "names.csv": ["name,age", *PEOPLE],
    "years.csv": ["year,age", "1,19", "2,25", "3,22", "4,31"],
    "words.csv": ["Which room?", "North wing", "South wing", "North hall"],
    "scale.csv": ["stress,age", "1 - Not at all,19", "4,25", "7 - Extremely,22"],
    "lists.csv": ["sports,weight", '"2,5",61.5', "1,80.5", "3,72.5", "3,70.5"],
    "labelled.csv": ["name,age,y", *(f"{person},{i % 2}" for i, person in enumerate(PEOPLE))],
    "round.toml": ["[data]", 'csv = "labelled.csv"', 'label = "y"', "[clusters]", "count = 1", "minimum_size = 8"],
}
LABELS = ["--classes=no,yes", "--epsilon=1", "--set=exchange.quorum=20"]
SOURCES = {
    "names": ["names.csv", *LABELS],
    "years": ["years.csv", *LABELS],
    "words": ["words.csv", *LABELS],
    "configuration": ["round.toml"],
    "updates": ["names.csv", "--classes=no,yes", "--set=updates.rounds=2", "--set=data.peers=20"],
}
KEPT = "an earlier version began this round"
SHOWN = "can still see cells of 'name'"
STOPPED = 143


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, lines in FILES.items():
        Path(name).write_text("\n".join(lines) + "\n")
    main(["keygen", "k"])


@pytest.fixture
def learner(monkeypatch, capsys):
    """Runs the command, stops it as soon as its round is open, and returns its status and messages."""
    start = Host.start
    monkeypatch.setattr(Host, "start", lambda *a, **k: (start(*a, **k), signal.raise_signal(signal.SIGTERM)))

    def run(*arguments):
        status = main(["learner", "--key=k", f"--listen=127.0.0.1:{free_ports(1)[0]}", *arguments])
        return status, capsys.readouterr().err

    return run


@pytest.mark.parametrize("source", SOURCES)
def test_the_same_command_continues_the_round(learner, source):
    command = [*SOURCES[source], "--exit-status"]
    with earlier_rules():
        assert learner(*command)[0] == STOPPED
    status, messages = learner(*command)
    assert status == STOPPED
    assert KEPT in messages
    assert (SHOWN in messages) == (source not in ("years", "words"))


@pytest.mark.parametrize("table", ["scale.csv", "lists.csv"])
def test_the_same_command_continues_a_round_on_a_survey(learner, table):
    with earlier_rules("0.12.0"):
        assert learner(table, *LABELS, "--exit-status")[0] == STOPPED
    status, messages = learner(table, *LABELS, "--exit-status")
    assert status == STOPPED
    assert KEPT in messages


def test_a_signed_manifest_and_its_result_keep_their_columns_but_the_next_round_does_not(learner):
    with earlier_rules():
        assert main(["manifest", "create", *SOURCES["names"], "--key=k", "--out=m"]) == 0
    assert learner(*SOURCES["names"], "--manifest=m", "--out=out")[0] == 0
    assert "the round is over" in learner(*SOURCES["names"], "--out=out")[1]
    for _ in ("opened", "resumed"):
        status, messages = learner(*SOURCES["names"], "--exit-status")
        assert status == STOPPED
        assert "name=" not in messages


def test_a_column_that_the_user_leaves_out_does_not_come_back(learner):
    with earlier_rules():
        learner(*SOURCES["names"], "--exit-status")
    _, messages = learner(*SOURCES["names"], "--leave-out=name")
    assert "a round with other parameters" in messages
    assert KEPT not in messages


@pytest.mark.parametrize("settings", [{}, {"updates.rounds": 2}])
def test_the_same_call_continues_the_round(settings, recwarn):
    frame = pytest.importorskip("pandas").read_csv("names.csv")
    kept = {"key": "k", "resumable": True, "listen": "127.0.0.1:0"}

    async def interrupted():
        with suppress(InterruptedError):
            async with open_round(frame, classes=[0, 1], epsilon=1, peers=20, settings=settings, **kept):
                raise InterruptedError

    with earlier_rules():
        asyncio.run(interrupted())
    asyncio.run(interrupted())
    assert any(SHOWN in str(warning.message) for warning in recwarn)
