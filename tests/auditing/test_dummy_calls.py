"""The check of the cover traffic fails for each missing dummy call that the rule demands, and for no other."""

import pytest

from p2p_labeldp.auditing.dummy_calls import OpenedAnswer, are_correct, were_seen
from p2p_labeldp.events import Accepted, Asked, Exchanged, Joined, Listed, Pooled

SIZE = 8


def round_of(*, selected, called, pool=0b11111111, reports=True):
    """Returns the events of a cluster, with the calls of its peer 0."""
    events = [Pooled(peer="learner", cluster=0, pool=bytes([pool])), Asked(peer=0, mate=selected)]
    for peer in reversed(range(SIZE)):
        events += [Joined(peer=peer, cluster=0, id=f"id{peer}"), Listed(peer=peer, cluster=0)]
    events += [Exchanged(peer=0, to=f"id{member}", about="Call", sent=90, received=150) for member in called]
    events += [Exchanged(peer=0, to=f"id{member}", about="Digest", sent=member, received=1) for member in range(SIZE)]
    return [*events, Accepted(peer=0, cluster=0, label=1)] if reports else events


@pytest.mark.parametrize(
    ("adversary", "happened", "expected"),
    [
        ("malicious", {"selected": 3, "called": range(1, 8)}, True),
        ("malicious", {"selected": 3, "called": range(1, 7)}, False),
        ("malicious", {"selected": 3, "called": [3] * 7}, False),
        ("malicious", {"selected": 3, "called": range(1, 7), "pool": 0b01111111}, True),
        ("malicious", {"selected": 3, "called": range(2, 8), "pool": 0b01111111}, False),
        ("malicious", {"selected": 3, "called": [], "reports": False}, True),
        ("curious", {"selected": 3, "called": [3]}, True),
        ("curious", {"selected": 0, "called": [1, 4, 6]}, True),
        ("curious", {"selected": 0, "called": [1, 4]}, False),
        ("curious", {"selected": 0, "called": [1, 4], "pool": 0b01111111}, True),
    ],
)
def test_a_peer_that_reports_must_have_made_the_calls_of_its_rule(adversary, happened, expected):
    assert are_correct(round_of(**happened), adversary) == expected


def test_all_calls_must_have_one_length():
    shorter = Exchanged(peer=0, to="id7", about="Call", sent=89, received=150)
    assert not are_correct([*round_of(selected=3, called=range(1, 7)), shorter], "malicious")


@pytest.mark.parametrize(("member", "label", "expected"), [(3, 1, True), (4, 0, True), (4, 1, False)])
def test_only_the_selected_member_may_answer_with_a_label(member, label, expected):
    answer = OpenedAnswer(peer=member, asker=0, label=label)
    assert are_correct([*round_of(selected=3, called=range(1, 8)), answer], "malicious") == expected


def test_a_report_does_not_pass_if_the_events_have_no_pool():
    events = [event for event in round_of(selected=3, called=[]) if not isinstance(event, Pooled)]
    assert not are_correct(events, "malicious")


def test_only_a_dummy_call_of_a_peer_that_reports_counts_as_seen():
    assert were_seen(round_of(selected=3, called=[3, 4]))
    assert not were_seen(round_of(selected=3, called=[3]))
    assert not were_seen(round_of(selected=3, called=[3, 4], reports=False))
