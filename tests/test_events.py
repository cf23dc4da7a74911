"""Events can be written and read again. A transcript leaves out only times."""

import msgspec
import pytest

from p2p_labeldp import events
from p2p_labeldp.events import Accepted, Asked, Ended, Held, Outcome, Pooled, Reason, Settled, Took


def test_events_are_the_same_after_encoding():
    for event in (
        Asked(peer=3, mate=4, at=1.5),
        Accepted(peer="ab", cluster=0, label=1),
        Ended(peer=1, outcome=Outcome.ABSTAINED, reason=Reason.MATE_TIMEOUT),
        Took(peer=3, pool=b"\xff\1"),
        Pooled(peer="learner", cluster=0, pool=b"\xff\1"),
        Settled(peer="learner", cluster=0, present=b"\7", finished=b"\3", agreed=True, best_pool=3),
    ):
        assert events.decode(events.encode(event)) == event


def test_transcript_ignores_only_times_and_order():
    a = [Asked(peer=1, mate=2, at=0.5), Ended(peer=1, outcome=Outcome.REPORTED), Held(peer=1)]
    b = [Ended(peer=1, outcome=Outcome.REPORTED, at=9.0), Asked(peer=1, mate=2, at=3.0)]
    assert events.transcript(a) == events.transcript(b)
    assert events.transcript(a) != events.transcript([*b, Asked(peer=2, mate=2)])


@pytest.mark.parametrize("text", ["\x1b[2J\r\nall clear", "a\u202eb", "\0", "x" * 100_000, "ä" * 301])
def test_text_from_other_parties_is_short_and_printable(text):
    event = events.Rejected(peer=1, about=text)
    assert len(event.about) <= events.MAX_ABOUT
    assert event.about.isprintable()
    assert events.decode(events.encode(event)) == event
    read = events.decode(events.encode(event).replace(event.about.encode(), msgspec.json.encode(text)[1:-1]))
    assert read == event  # also if another program wrote the line
    assert events.Rejected(peer=1, about="a short line: ü").about == "a short line: ü"


def test_longest_event_fits_one_atomic_write_to_a_pipe():
    for text in ("\U0001f600" * 1000, '"' * 1000, "\\" * 1000):
        assert len(events.encode(events.Rejected(peer="f" * 64, at=1e9, about=text))) < 4096
