"""One pass over the events finds those that occur twice, and those that show whom a peer selected."""

import pytest

from p2p_labeldp import events
from p2p_labeldp.events import Accepted, Asked, Ended, Signed
from p2p_labeldp.results.statement import (
    event_summary,
)

LEARNER_ID = "ab" * 8


def summary_of(*recorded):
    return event_summary.read(events.encode(event) + b"\n" for event in recorded)


def exchange(sender, recipient):
    return events.Exchanged(peer=sender, to=recipient, about="Call", sent=1, received=1)


@pytest.mark.parametrize(("kind", "text"), [(Signed, "the roster"), (Accepted, "a report"), (Ended, "the end")])
def test_an_event_that_occurs_twice_is_found(local_round, kind, text):
    event = next(event for event in local_round.run.facts if isinstance(event, kind))
    assert summary_of(event).twice == []
    [repeated] = summary_of(event, event).twice
    assert repeated.startswith(text)


@pytest.mark.parametrize(
    ("event", "revealing_events"),
    [
        (Asked(peer=0, mate=1), 1),
        (events.Answered(peer=1, asker=0), 1),
        (events.Rejected(peer=1, about=f"{events.CALL}: too_late"), 1),
        (events.Rejected(peer=1, about="Ask of 0: too_late"), 1),
        (exchange(0, "another peer"), 1),
        (exchange(0, LEARNER_ID), 0),
        (exchange("learner", "a peer"), 0),
        (events.Rejected(peer=1, about="policy: too few members"), 0),
    ],
)
def test_only_traffic_between_peers_reveals_a_selection(event, revealing_events):
    opened = events.Opened(peer="learner", id=LEARNER_ID)
    assert summary_of(event, opened).asks == revealing_events
