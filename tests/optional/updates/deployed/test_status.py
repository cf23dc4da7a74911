"""The metrics of a learner of private updates show whom it waits for, and since when."""

from types import SimpleNamespace

from p2p_labeldp.network import round_metrics
from p2p_labeldp.network.round_metrics import RoundStatus
from p2p_labeldp.optional.updates.deployed_learner import _Status


def test_waiting_is_no_progress(monkeypatch):
    def look(now, joined):
        monkeypatch.setattr(round_metrics, "time", SimpleNamespace(time=lambda: 1000 + now))
        status.report_progress(now, joined=joined)
        return status.latest()

    status = _Status(SimpleNamespace(rounds=20, population=24), lambda _line: None, finished=0)
    look(2.0, 18)
    joining = RoundStatus(phase="join", joined=18, expected=24, awaited=6, progressed_at=1002, deadline=None)
    assert look(50.0, 18) == joining
    assert look(60.0, 24).awaited == 0
    status.watch(SimpleNamespace(waits_until=900.0))
    unheard = RoundStatus(phase="updates", joined=24, expected=24, awaited=24, progressed_at=1060, deadline=1900)
    assert look(200.0, 24) == unheard
