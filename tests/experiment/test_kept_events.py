"""Refused requests cannot fill the memory of a learner."""

from p2p_labeldp.events import Listening, Rejected
from p2p_labeldp.experiment.real_round.kept_events import MAX_KEPT_REFUSALS, KeptEvents


def test_refusals_beyond_the_first_are_counted_and_other_events_are_kept():
    kept = KeptEvents()
    for number in range(1000):
        kept.add(Rejected(peer="learner", at=number, about="GetPool: not_in_roster"))
        kept.add(Listening(peer=number))
    refusals = [event for event in kept.events if isinstance(event, Rejected)]
    assert (len(refusals), sum(event.count for event in refusals)) == (MAX_KEPT_REFUSALS + 1, 1000)
    assert [event.peer for event in kept.events if isinstance(event, Listening)] == list(range(1000))
