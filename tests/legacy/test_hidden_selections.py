"""Under the rule of 0.2.0 too, the events that a real peer publishes do not show whom it has selected."""

import pytest
from msgspec.structs import replace
from support.bugs import selection_leaks
from support.rounds.one_cluster import LAST, NEXT, SELF, SIZE, Cluster, crash_after_roster, public_form
from support.rounds.rules import RULE_OF_0_2_0


def is_gossip(event):
    return getattr(event, "about", "") in ("Digest", "Push")


def published_events(selections, crashing):
    """Returns the public events of each peer, without the gossip and the times."""
    cluster = Cluster(RULE_OF_0_2_0, selections=selections, crash=crash_after_roster(*crashing)).play()
    by_peer = {}
    for peer in range(SIZE):
        events = [public_form(event) for event in cluster.events[peer]]
        by_peer[peer] = [replace(event, at=0.0) for event in events if event is not None and not is_gossip(event)]
    return by_peer


@pytest.mark.slow
@pytest.mark.parametrize("crashing", [(), (1, 2, LAST)])
def test_the_events_of_a_real_peer_do_not_show_its_selection(crashing, monkeypatch):
    """After three crashes no peer reports, and the reason must not say whether its selected member was among them."""
    expected = published_events(NEXT, crashing)
    assert published_events(SELF, crashing) == expected
    assert published_events([LAST] * SIZE, crashing) == expected

    selection_leaks.publish_the_selection(monkeypatch)  # the control
    assert published_events(NEXT, crashing) != published_events(SELF, crashing)
