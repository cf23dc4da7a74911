"""Only a roster that nobody can have accepted is left out of the guarantee and of the spent labels."""

import pytest

from p2p_labeldp.events import Accepted, Listed, Pooled, Signed
from p2p_labeldp.results import turnout


def roster_of(size):
    signed = Signed(peer="learner", cluster=0, size=size, flip_probability=0.1, delta=1 / size**2, holding_minimum=size)
    return [signed, *(Listed(peer=member, cluster=0) for member in range(size))]


@pytest.mark.parametrize(
    ("events", "at_risk"),
    [
        (roster_of(3), 0),
        (roster_of(4), 4),  # nobody has come for the pool, but all may have flipped their labels
        ([*roster_of(3), Pooled(peer="learner", cluster=0, pool=b"\x07")], 3),
        ([*roster_of(3), Accepted(peer=0, cluster=0, label=1)], 3),
    ],
)
def test_a_roster_counts_unless_it_is_too_small_and_was_never_used(events, at_risk):
    assert turnout.of_events(events, minimum_size=4).labels_at_risk == at_risk
    assert turnout.refused_rosters(events, 4) == (set() if at_risk else {0})
