"""Logs never contain a label: two peers that differ only in their labels write the same lines, except for times."""

import json
import logging
import sys

import pytest
from support.network.own_clock import on_own_clock
from support.rounds.socket_round import play

from p2p_labeldp.cli import main
from p2p_labeldp.cli.output import logs
from p2p_labeldp.cli.output.logs import JsonLines, fields_of
from p2p_labeldp.events import Accepted, Answered, Asked, Ended, Flipped, Outcome, Reason
from p2p_labeldp.protocol import stored_events

STEPS = ["listening", "joined", "gathered", "committed", "asked", "took", "reported", "ended"]


async def lines_of_a_round(tmp_path, capsys, label):
    """Returns the log of the first of three peers in a round, as the command line writes it."""
    await play(tmp_path, on_event=JsonLines().hear, keep=None, label=label)
    return [json.loads(line) for line in capsys.readouterr().err.splitlines()]


def without_times(lines):
    """Returns the lines of each party in order, without times, bytes and message counts, which depend on repeated
    requests."""
    timeless = [{k: v for k, v in line.items() if k not in ("time", "at")} for line in lines]
    return sorted((str(line["peer"]), json.dumps(line)) for line in timeless if line["event"] != "traffic")


@pytest.mark.slow
@on_own_clock
async def test_both_labels_give_the_same_lines_up_to_times(tmp_path, capsys):
    first, second = [await lines_of_a_round(tmp_path, capsys, label) for label in (0, 1)]
    assert without_times(first) == without_times(second)
    me = first[0]["peer"]
    events = [line["event"] for line in first if line["peer"] == me]
    assert [
        event for event in events if event not in ("traffic", "accepted")
    ] == STEPS  # "traffic" is written by the learner
    assert all({"time", "level", "event", "peer", "at"} <= line.keys() for line in first)


def test_log_has_no_label_no_selected_member_and_no_requests_from_others():
    assert fields_of(Accepted(peer=1, cluster=2, label=1)) == fields_of(Accepted(peer=1, cluster=2, label=0))
    assert fields_of(Asked(peer=1, mate=2)) == fields_of(Asked(peer=1, mate=3))
    assert fields_of(Answered(peer=1, asker=2)) is None
    flipped = Flipped(peer=1, label_id="a", flip_probability=0.1, flipped_label=1, round_id="", roster="")
    assert fields_of(flipped) is None


def test_events_that_only_the_state_file_may_have_are_never_logged():
    private = {kind.__name__ for kind in stored_events.KINDS} - {"Ready"}  # this event is saved unchanged
    assert private.isdisjoint(logs.LOGGED)
    assert "Ready" in logs.LOGGED


def test_outcome_is_logged_with_its_reason():
    line = fields_of(Ended(peer="ab", at=1.23456, outcome=Outcome.ABSTAINED, reason=Reason.MATE_TIMEOUT))
    assert line == {
        "level": "info",
        "event": "ended",
        "peer": "ab",
        "at": 1.235,
        "outcome": "abstained",
        "reason": "mate_timeout",
    }


def test_library_log_record_becomes_a_line_with_its_error(capsys):
    record = logging.LogRecord("p2p_labeldp.x", logging.ERROR, "f", 1, "it %s", ("broke",), None)
    try:
        raise ValueError("why")
    except ValueError:
        record.exc_info = sys.exc_info()
    JsonLines().emit(record)
    line = json.loads(capsys.readouterr().err)
    assert (line["level"], line["event"], line["text"], line["error"]) == (
        "error",
        "log",
        "it broke",
        "ValueError('why')",
    )


def test_a_command_wraps_the_warnings_of_its_loggers(monkeypatch, capsys):
    logger, before = logging.Logger("without a handler"), logging.lastResort
    monkeypatch.setattr("p2p_labeldp.cli.app._invoke", lambda _: logger.warning("word " * 30))
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")
    assert main(["peer"]) == 0
    assert [len(line.split()) for line in capsys.readouterr().err.splitlines()] == [16, 14]
    assert logging.lastResort is before
