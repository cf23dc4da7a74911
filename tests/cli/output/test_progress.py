"""Progress counts events and prints the counts at intervals and after each step."""

import io
import re

from p2p_labeldp.cli.output import progress
from p2p_labeldp.cli.output.progress import ProgressLine, watching
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.events import Ended, Gathered, Joined, Outcome


class Clock:
    def __init__(self):
        self.now = 0.0

    def __call__(self):
        return self.now


def begin(peers=3, engine="processes"):
    said, updates, clock = [], [], Clock()
    watcher = ProgressLine(say=said.append, update=updates.append, interval=5.0, clock=clock)
    watcher.playing(peers=peers, clusters=1, engine=engine, pace=phases(peers=peers, engine=engine))
    return watcher, said, updates, clock


def test_start_of_a_round_has_its_length_if_it_takes_real_time():
    assert begin()[1] == ["3 peers in 1 cluster, on the processes engine; the phases are planned for 24 s"]
    assert begin(engine="virtual")[1] == ["3 peers in 1 cluster, on the virtual engine"]


def test_counts_are_printed_when_all_peers_have_reached_a_step():
    watcher, _, updates, _ = begin()
    for peer in range(3):
        assert updates == []
        watcher.happened(Joined(peer=peer, cluster=0))
    assert updates == ["of 3 peers: 3 joined"]


def test_counts_are_printed_at_intervals():
    watcher, _, updates, clock = begin(peers=1000)
    for peer in range(100):
        clock.now += 0.12
        watcher.happened(Joined(peer=peer, cluster=0))
        watcher.happened(Gathered(peer=peer, cluster=0, records=1))  # an event that is not counted
    watcher.happened(Ended(peer=0, outcome=Outcome.REPORTED))
    assert updates == ["of 1000 peers: 42 joined", "of 1000 peers: 84 joined"]
    assert watcher.line() == "of 1000 peers: 100 joined, 1 ended"


def test_missing_peers_are_mentioned_before_any_has_joined():
    assert begin()[0].line() == "of 3 peers: none has joined"


def test_file_gets_plain_lines():
    file = io.StringIO()
    with watching(file) as watcher:
        assert file.getvalue() == ""
        watcher.learning()
    assert file.getvalue() == "training on the reports and computing the guarantee\n"


def test_terminal_gets_one_changing_line(monkeypatch):
    class Terminal(io.StringIO):
        def isatty(self):
            return True

    monkeypatch.setenv("TERM", "xterm")
    file = Terminal()
    with watching(file) as watcher:
        watcher.learning()
    assert "training on the reports" in file.getvalue()
    assert "\x1b[" in file.getvalue()


def test_a_long_step_says_what_is_done(monkeypatch, capsys):
    monkeypatch.setattr(progress, "SECONDS_UNNOTICED", 0.001)
    said = ""
    with progress.long_step("reading the table"):
        while not said:  # a thread prints it
            said = capsys.readouterr().err
    assert re.fullmatch(r"reading the table: \d+ s\n", said)
    with progress.long_step("reading the table", say=False):
        pass
    assert capsys.readouterr().err == ""
