"""No schedule makes a peer's report depend on which of its calls is the label request. See ``schedules``."""

import pytest
from support.soak import schedules

from p2p_labeldp.legacy import probes
from p2p_labeldp.legacy.exchange_phase import ExchangePhase
from p2p_labeldp.protocol.messages import Probe

SEEDS = range(6)


@pytest.mark.slow
@pytest.mark.parametrize("kind", schedules.KINDS)
def test_the_search_finds_no_schedule_that_shows_the_selection(kind):
    limits, faults = schedules.search(SEEDS[:3] if kind == "short closing" else SEEDS, kind)
    assert limits >= 2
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
    """Control. To save time, it starts with the first seed that shows the fault."""
    switch_off(monkeypatch)
    assert any(schedules.search(range(seed, seed + 1), "manifest")[1] for seed in range(first, first + 50))
