"""In a patient round, every cluster gets its pool if all parties come back, however long they were away."""

import pytest

from p2p_labeldp.engines.fault_simulation import search
from p2p_labeldp.protocol.learner.cluster_pool import ClusterPool
from p2p_labeldp.protocol.peer.join_phase import JoinPhase

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("early_endings", "adversary"), [(True, None), (False, None), (True, "curious")])
def test_long_pauses_break_no_invariant(early_endings, adversary):
    found = search.search(0, "pauses", 30, early_endings=early_endings, adversary=adversary)
    assert found.failures == []
    assert found.reports > 100


def learner_gives_up(patch):
    patch.setattr(ClusterPool, "is_hopeless", lambda self: not self.agreed)


def peer_gives_up_its_roster(patch):
    patch.setattr(JoinPhase, "roster_deadline", property(lambda self: self._peer.deadlines.exchange))


@pytest.mark.parametrize("impatience", [learner_gives_up, peer_gives_up_its_roster])
def test_the_search_finds_a_party_that_does_not_wait(impatience, monkeypatch):
    impatience(monkeypatch)
    [failure] = search.search(0, "pauses", 60, enough=1).failures
    assert "got no certified pool, although all parties came back in time" in failure.broken[0]
