"""A round keeps the columns with which it began, and a new round does not get them.

``rounds.json`` has the event with which a learner of an earlier release opened each round, and its arguments.
"""

import asyncio
import base64
import json
import shutil
import signal
from contextlib import closing, suppress
from pathlib import Path

import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.network.free_ports import free_ports
from support.network.learner_keys import forget_question

from p2p_labeldp import open_round
from p2p_labeldp.cli import main
from p2p_labeldp.cli.options.round_source import learner_store
from p2p_labeldp.data.user_tables.columns import category_columns, feature_columns
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.network import doubtful_date, stored_question
from p2p_labeldp.protocol import stored_events
from p2p_labeldp.runtime.sockets.host import Host

pytestmark = pytest.mark.slow

STORED = Path(__file__).parents[1] / "compatibility" / "stored-0.13.0" / "columns"
ROUNDS = json.loads((STORED / "rounds.json").read_text())
COMMANDS = {name: entry["arguments"] for name, entry in ROUNDS.items() if entry["arguments"]}
KEPT = "an earlier version began this round"
KEPT_AS_STORED = "the round keeps the columns that it has stored"
SHOWN = "can still see cells of 'name'"
OTHER_ROUND = "with other parameters"
STOPPED = 143
ANSWERS = ["--read=trust:6 - No opinion=", "--keep=zip"]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    shutil.copytree(STORED, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    Path("learner.key").chmod(0o600)
    monkeypatch.setattr(doubtful_date, "needs_clock_confirmation", lambda *_: False)  # the stored rounds are old


def interrupted(name):
    """Gives the learner the state in which an earlier release has left this round."""
    with closing(learner_store("learner.key", state=None, used=None, new_state=False)) as store:
        store(stored_events.decode(base64.b64decode(ROUNDS[name]["opened"])))


@pytest.fixture
def learner(monkeypatch, capsys):
    """Runs the command, stops it as soon as its round is open, and returns its status and messages."""
    start = Host.start

    def start_and_stop(host, machine, **_):
        start(host, machine, elapsed=0.0)
        signal.raise_signal(signal.SIGTERM)

    monkeypatch.setattr(Host, "start", start_and_stop)

    def run(*arguments):
        with configured_data.forgetting_tables():
            status = main(["learner", "--key=learner.key", f"--listen=127.0.0.1:{free_ports(1)[0]}", *arguments])
        return status, capsys.readouterr().err

    return run


def change_the_rules(monkeypatch):
    """Imitates a later version, which keeps fewer values, and asks about a scale that this one reads."""
    monkeypatch.setattr(category_columns, "MAX_CATEGORIES", 15)
    monkeypatch.setattr(feature_columns, "number_column", _asking(feature_columns.number_column))


def _asking(number_column):
    def ask(column):
        decision = number_column(column)
        if column.name == "trust":
            decision.findings.append(column.note("a new question", open=True))
        return decision

    return ask


@pytest.mark.parametrize("name", COMMANDS)
def test_the_same_command_continues_the_round_of_an_earlier_release(learner, name):
    interrupted(name)
    status, messages = learner(*COMMANDS[name])
    assert status == STOPPED
    assert KEPT in messages
    assert (SHOWN in messages) == (name in ("names", "labelled", "names for updates"))
    assert "state=" not in messages.partition(KEPT)[2]


@pytest.mark.parametrize("name", ["names", "survey", "labelled survey"])
def test_the_result_keeps_the_columns_but_the_next_round_does_not(learner, monkeypatch, name):
    interrupted(name)
    with monkeypatch.context() as patch:
        end_at_once(patch)
        patch.setattr(signal, "raise_signal", lambda _: None)
        assert learner(*COMMANDS[name], "--out=out")[0] == NO_REPORT
    assert "the round is over" in learner(*COMMANDS[name], "--out=out")[1]
    forget_question("learner.key")
    status, messages = learner(*COMMANDS[name])
    assert KEPT not in messages
    assert (status == STOPPED) if name == "names" else ("6 - No opinion" in messages)


def test_a_column_that_the_user_leaves_out_does_not_come_back(learner):
    interrupted("names")
    _, messages = learner(*COMMANDS["names"], "--leave-out=name")
    assert OTHER_ROUND in messages
    assert KEPT not in messages


def interrupted_call(frame, **options):
    async def call():
        with suppress(InterruptedError):
            kept = {"key": "learner.key", "resumable": True, "listen": "127.0.0.1:0"}
            async with open_round(frame, classes=[0, 1], epsilon=1, peers=20, **kept, **options):
                raise InterruptedError

    asyncio.run(call())


def test_the_same_call_continues_the_round_of_an_earlier_release(recwarn):
    interrupted("frame")
    interrupted_call(pytest.importorskip("pandas").read_csv("questions.csv"))
    assert any(KEPT in str(warning.message) for warning in recwarn)


@pytest.mark.parametrize("name", ["survey", "labelled survey", "survey for updates"])
def test_a_round_resumes_from_its_stored_columns_whatever_the_rules_become(learner, monkeypatch, name):
    command = [
        *COMMANDS[name],
        *(["--set=data.read=['trust:6 - No opinion=']", "--set=data.keep=['zip']"] if "labelled" in name else ANSWERS),
    ]
    assert learner(*command)[0] == STOPPED
    assert KEPT_AS_STORED not in learner(*command)[1]
    change_the_rules(monkeypatch)
    status, messages = learner(*command)
    assert status == STOPPED
    assert KEPT_AS_STORED in messages
    monkeypatch.setattr(stored_question, "columns_in", lambda *_: None)
    assert learner(*command)[0] == 2


def test_a_call_resumes_from_its_stored_columns(monkeypatch, recwarn):
    frame = pytest.importorskip("pandas").read_csv("questions.csv").drop(columns="trust")
    interrupted_call(frame, settings={"data.keep": ["state", "zip"]})
    change_the_rules(monkeypatch)
    interrupted_call(frame, settings={"data.keep": ["state", "zip"]})
    assert any(KEPT_AS_STORED in str(warning.message) for warning in recwarn)


@pytest.mark.parametrize("change", ["--leave-out=commute", "--read=commute:Bus=Car", "--read=creatinine:category"])
def test_stored_columns_do_not_overrule_what_the_user_has_changed(learner, change):
    command = [*COMMANDS["survey"], *ANSWERS]
    learner(*command)
    assert OTHER_ROUND in learner(*command, change)[1]


def test_stored_columns_do_not_hide_a_changed_table(learner):
    command = [*COMMANDS["survey"], *ANSWERS]
    learner(*command)
    Path("questions.csv").write_text("".join(Path("questions.csv").read_text().splitlines(keepends=True)[:-1]))
    assert OTHER_ROUND in learner(*command)[1]
