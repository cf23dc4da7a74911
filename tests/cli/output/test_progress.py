"""A long step has one bar that disappears in a terminal, and a line every ten seconds in a pipe."""

import math
import time

import pytest
from support.commands.screens import Screen

from p2p_labeldp.cli import main
from p2p_labeldp.cli.output import progress
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.events import Ready, Reported, Took

pytestmark = pytest.mark.usefixtures("coarse_accountant")


class PassingTime:
    """Stands for the clock, and for the event that ends a step after so many seconds."""

    def __init__(self, monkeypatch):
        self.now = 0.0
        self._end = 0.0
        monkeypatch.setattr(progress, "time", self)
        monkeypatch.setattr(progress, "SECONDS_UNNOTICED", 2.0)
        monkeypatch.setattr(progress.LongStep, "_printed_at", 0.0)

    def monotonic(self):
        return self.now

    def lasting(self, seconds):
        self._end = self.now + seconds
        return self

    def wait(self, _seconds):
        self.now += 1
        return self.now > self._end


def test_a_pipe_gets_a_line_every_ten_seconds_also_across_steps(monkeypatch, capsys):
    clock = PassingTime(monkeypatch)
    for text, seconds in (("reading", 6), ("planning", 7), ("training", 21)):
        progress.LongStep(text, is_shown=True).show_until(clock.lasting(seconds))
    assert capsys.readouterr().err == "planning: 3 s\ntraining: 5 s\ntraining: 15 s\n"


def wait_for(screen, text):
    while text not in screen.getvalue():  # a thread draws it
        time.sleep(0.01)


@pytest.mark.parametrize("ending", [None, KeyboardInterrupt])
def test_the_bar_has_the_count_and_leaves_nothing_behind(monkeypatch, ending):
    screen = Screen(monkeypatch)
    monkeypatch.setattr(progress, "SECONDS_BETWEEN_UPDATES", 0.001)
    try:
        with progress.long_step("starting") as step:
            step.announce("60 peers")
            step.update("3 of 10 trials done", 0.3)
            wait_for(screen, " s  3 of 10 trials done")
            if ending:
                raise ending
    except KeyboardInterrupt:
        pass
    assert screen.lines == []
    assert "\x1b[?25l" not in screen.getvalue()  # a killed command could not show the cursor again


def test_a_quiet_step_shows_nothing(monkeypatch, capsys):
    monkeypatch.setattr(progress.LongStep, "_printed_at", -math.inf)
    with progress.long_step("reading", say=False) as step:
        step.announce("60 peers")
    assert capsys.readouterr().err == ""


@pytest.fixture
def updates(monkeypatch):
    """Collects each state of each step."""
    states = []
    monkeypatch.setattr(progress.LongStep, "update", lambda _self, text, share=None: states.append((text, share)))
    return states


def test_a_round_shows_its_latest_phase_and_counts_each_peer_once(updates, capsys):
    watcher = progress.RoundProgress(progress.LongStep("", is_shown=True))
    watcher.playing(peers=4, clusters=1, engine="processes", pace=phases(peers=4, engine="processes"))
    assert capsys.readouterr().err == "4 peers in 1 cluster, on the processes engine, with the real clock\n"
    watcher.happened(Took(peer=0, pool=b""))
    watcher.happened(Ready(peer=0, holding=True))
    assert updates[-1] == ("1 of 4 peers done with the exchange", 0.25)
    watcher.happened(Reported(**dict.fromkeys(Reported.__struct_fields__, 0)))
    watcher.happened(Took(peer=1, pool=b""))
    assert updates[-1] == ("1 of 4 peers reported", 0.25)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("command", "count"),
    [
        ("run --engine virtual --set data.peers=20 --set clusters.count=1", "20 of 20 peers reported"),
        ("federate --engine population --set data.peers=20 --set updates.rounds=3", "3 of 3 rounds done"),
        ("federate --engine virtual --set data.peers=20 --set updates.rounds=3", "3 of 3 rounds done"),
    ],
)
def test_engines_without_processes_count_their_work_too(updates, command, count):
    assert main(command.split()) == 0
    assert (count, 1.0) in updates
