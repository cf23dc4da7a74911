"""The functions with which earlier releases formatted answers and progress keep working."""

import io
import itertools
from types import SimpleNamespace

from rich.console import Console
from support.results.example_runs import PRIVATE

from p2p_labeldp.cli.optional import federate
from p2p_labeldp.cli.output import next_commands, progress
from p2p_labeldp.cli.output.progress import ProgressLine, watching
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.events import Averaged, Committed, Joined, Listening, Ready, Reported, Took
from p2p_labeldp.legacy import printed_text
from p2p_labeldp.reports import summary
from p2p_labeldp.reports.terminal import answers

NEW_PEERS = itertools.count()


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


def test_start_of_a_round_names_the_clock_of_processes():
    assert begin()[1] == ["3 peers in 1 cluster, on the processes engine, with the real clock"]
    assert begin(engine="virtual")[1] == ["3 peers in 1 cluster, on the virtual engine"]


def complete(watcher, phase, peers):
    """Passes on the event with which each of so many peers completes a phase."""
    for _ in range(peers):
        fields = dict.fromkeys(phase.__struct_fields__, 0) | {"peer": next(NEW_PEERS)}
        watcher.happened(phase(**fields))


def test_a_peer_with_two_events_for_the_exchange_counts_once():
    watcher, *_ = begin()
    watcher.happened(Took(peer=0, pool=b""))
    watcher.happened(Ready(peer=0, holding=True))
    assert watcher.line() == "1 of 3 done with the exchange"


def test_each_phase_gets_one_line_when_all_peers_have_completed_it():
    watcher, said, _, clock = begin()
    for phase in (Listening, Joined, Committed, Ready, Reported):
        for _ in range(3):
            clock.now += 20
            complete(watcher, phase, 1)
    assert said[1:] == ["3 started", "3 in a roster", "3 done with the exchange", "3 reported"]


def test_a_phase_that_some_peers_never_complete_gets_one_line_after_the_next_has_begun():
    watcher, said, _, clock = begin()
    complete(watcher, Committed, 1)
    complete(watcher, Ready, 1)  # one cluster is ahead of the other
    complete(watcher, Committed, 1)
    assert said[1:] == []
    clock.now += progress.SECONDS_BETWEEN_LINES
    complete(watcher, Ready, 1)
    assert said[1:] == ["2 of 3 in a roster"]
    complete(watcher, Reported, 2)
    watcher.learning()
    assert said[2:-1] == ["2 of 3 done with the exchange", "2 of 3 reported"]


def test_the_count_of_the_current_phase_is_updated_at_intervals():
    watcher, _, updates, clock = begin(peers=1000)
    for _ in range(100):
        clock.now += 0.12
        complete(watcher, Committed, 1)
    assert updates == ["42 of 1000 in a roster", "84 of 1000 in a roster"]


def test_file_gets_plain_lines():
    file = io.StringIO()
    with watching(file) as watcher:
        assert file.getvalue() == ""
        watcher.learning()
    assert file.getvalue() == "training on the reports and computing the guarantee\n"


def test_rounds_of_updates_are_printed_every_few_seconds(monkeypatch):
    file, clock = io.StringIO(), iter((0.0, 1.0, 6.0, 7.0, 20.0))
    monkeypatch.setattr(printed_text, "time", SimpleNamespace(monotonic=lambda: next(clock)))
    with federate.watching(file, rounds=4) as on_event:
        for number in range(4):
            on_event(Averaged(peer="learner", round=number, answers=9))
    assert file.getvalue() == "round 2 of 4: 9 peers answered\nround 4 of 4: 9 peers answered\n"


def test_released_functions_still_return_text_and_things_that_rich_prints():
    assert next_commands.for_saved_run("run").splitlines()[0].startswith("to check the saved run:  ")
    assert next_commands.for_compose("round", table=None).splitlines()[0].endswith("compose.yaml up")
    assert answers.aligned([("a", "1"), ("bb", "22")], "<>") == ["a    1", "bb  22"]
    assert summary.privacy(PRIVATE)[0].startswith("The epsilon against the learner alone")
    console = Console(file=io.StringIO())
    console.print(*answers.stated({"num_classes": 2}), answers.paired({"flip": "0.1"}))
    assert console.file.getvalue().split() == ["classes", "2", "flip", "0.1"]
