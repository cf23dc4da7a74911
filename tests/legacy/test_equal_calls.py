"""No schedule makes a peer's report depend on which of its calls is the label request. See ``schedules``."""

import pytest
from support import depth
from support.soak import schedules

from p2p_labeldp.legacy import probes
from p2p_labeldp.legacy.exchange_phase import ExchangePhase
from p2p_labeldp.protocol.messages import Probe

SEEDS = range(6)
USUAL_SEEDS = {"manifest": (5, 20), "timetable": (0,), "restart": (1,), "older members": (0,), "short closing": (1,)}
"""Each of these seeds leads to a limit. Those of the manifest also show the two bugs that the control plants."""


@pytest.mark.slow
@pytest.mark.parametrize("kind", schedules.KINDS)
def test_the_search_finds_no_schedule_that_shows_the_selection(kind):
    all_seeds = {*USUAL_SEEDS[kind], *(SEEDS[:3] if kind == "short closing" else SEEDS)}
    seeds = depth.choose(usual=USUAL_SEEDS[kind], full=sorted(all_seeds))
    limits, faults = schedules.search(seeds, kind)
    assert limits >= depth.choose(usual=len(seeds), full=2)
    assert faults == []


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["manifest", "timetable", "restart", "short closing"])
def test_every_message_of_a_round_leaves_at_the_same_time_whichever_called_member_is_selected(kind):
    schedule = schedules.drawn(1, kind)
    own = schedules.Round(schedule, 0)
    assert own.reported
    for member in own.called[:3]:
        assert schedules.Round(schedule, member).sends == own.sends


def test_the_same_schedule_gives_the_same_trace():
    traces = [schedules.Round(schedules.drawn(seed, "manifest"), 0).trace_hash for seed in (1, 1, 2)]
    assert traces[0] == traces[1] != traces[2]


def faster_probes(monkeypatch):
    """Members store nothing for a probe."""
    reply = ExchangePhase.reply

    def unequal(self, message, sender, now):
        return self.reply_to_probe(message, sender) if isinstance(message, Probe) else reply(self, message, sender, now)

    monkeypatch.setattr(ExchangePhase, "reply", unequal)


def request_last(monkeypatch):
    """One timer sends all calls, but the label request leaves after the probes."""
    send = probes.Calls._send

    def unequal(self, now):
        self._open = dict(sorted(self._open.items(), key=lambda call: not isinstance(call[1], Probe)))
        send(self, now)

    monkeypatch.setattr(probes.Calls, "_send", unequal)


@pytest.mark.slow
@pytest.mark.parametrize(("switch_off", "first"), [(faster_probes, 20), (request_last, 2)])
def test_the_search_finds_a_schedule_if_calls_are_not_equal(switch_off, first, monkeypatch):
    """Control. To save time, it skips the seeds below ``first``, and begins with those of the usual depth."""
    switch_off(monkeypatch)
    seeds = [seed for seed in USUAL_SEEDS["manifest"] if seed >= first] + [*range(first, first + 50)]
    assert any(schedules.search([seed], "manifest")[1] for seed in seeds)
