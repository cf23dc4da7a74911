"""In a patient round, every cluster gets its pool if all parties come back, however long they were away."""

import math

import pytest
from msgspec import structs

from p2p_labeldp.fault_search import search, storms
from p2p_labeldp.protocol.learner.cluster_pool import ClusterPool
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.peer.early_phases import EarlyPhases
from p2p_labeldp.protocol.peer.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.own_record import OwnRecord
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.summing.group_sum import GroupSum
from p2p_labeldp.runtime.retries import Retries
from p2p_labeldp.runtime.virtual.faults import LEARNER, Crash, Leave, Restart, Sleep

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("early_endings", "adversary"), [(True, None), (False, None), (True, "curious")])
def test_long_pauses_break_no_invariant(early_endings, adversary):
    found = search.search(0, "pauses", 30, early_endings=early_endings, adversary=adversary)
    assert found.failures == []
    assert found.reports > 100


def test_a_masked_sum_survives_the_same_accidents(monkeypatch):
    found = search.search(0, "pauses", 12, mechanism="masked_counts", early_endings=True)
    assert found.failures == []
    assert found.reports > 60
    monkeypatch.setattr(GroupSum, "_is_overdue", lambda self, now: now >= self._started_at + 10 > 10)  # the control
    [failure] = search.search(0, "pauses", 30, mechanism="masked_counts", early_endings=True, enough=1).failures
    assert "got no sum, although all parties came back in time" in failure.broken[0]


def test_members_whose_answers_are_blocked_do_not_keep_each_other_calling(monkeypatch):
    """In this scenario, the learner blocks the answers between two members and repeats some of their calls."""
    scenario = search.draw(5987, "pauses", mechanism="resampling", early_endings=False)
    monkeypatch.setattr(storms, "MESSAGES_A_PARTY", 3000)  # so that the control ends soon
    assert search.play(scenario).broken == []
    hurry = Retries._cancel_backoff

    def hurry_every_time(self, request, now):
        request.hurried_at = -math.inf
        hurry(self, request, now)

    monkeypatch.setattr(Retries, "_cancel_backoff", hurry_every_time)
    assert "a storm of more than" in search.play(scenario).broken[0]


def learner_gives_up(patch):
    patch.setattr(ClusterPool, "is_hopeless", lambda self: not self.agreed)


def peer_gives_up_its_roster(patch):
    patch.setattr(JoinPhase, "roster_deadline", property(lambda self: self._peer.deadlines.exchange))


@pytest.mark.parametrize("impatience", [learner_gives_up, peer_gives_up_its_roster])
def test_the_search_finds_a_party_that_does_not_wait(impatience, monkeypatch):
    impatience(monkeypatch)
    [failure] = search.search(0, "pauses", 60, enough=1).failures
    assert "got no certified pool, although all parties came back in time" in failure.broken[0]


def learner_forgets_the_records(patch):
    patch.setattr(PeerDiscovery, "recall_records", lambda *_: None)


def learner_hands_out_hopeless_rosters(patch):
    patch.setattr(Collector, "_screen_roster_request", lambda *_: None)


def leaver_cannot_return(patch):
    patch.setattr(Peer, "may_return", property(lambda _: False, lambda *_: None), raising=False)


def sleeper_refuses_its_roster(patch):
    too_early = EarlyPhases._refusal_if_too_early

    def without_patience(self, message, now):
        with pytest.MonkeyPatch.context() as inner:
            inner.setattr(self, "_manifest", structs.replace(self._manifest, nonce=bytes(16)))
            return too_early(self, message, now)

    patch.setattr(EarlyPhases, "_refusal_if_too_early", without_patience)


def peer_keeps_its_new_address_to_itself(patch):
    patch.setattr(OwnRecord, "announce", lambda *_: None)
    patch.setattr(PeerDiscovery, "take_new_address", lambda *_: None)


@pytest.mark.parametrize(
    ("fault", "needs", "found"),
    [
        (learner_forgets_the_records, lambda one: isinstance(one, Restart | Crash) and one.party == LEARNER, ""),
        (learner_hands_out_hopeless_rosters, lambda one: isinstance(one, Leave), "no certified pool"),
        (leaver_cannot_return, lambda one: isinstance(one, Leave), "no certified pool"),
        (sleeper_refuses_its_roster, lambda one: isinstance(one, Sleep), "refused an honest roster"),
        (peer_keeps_its_new_address_to_itself, lambda one: getattr(one, "moved", False), "no certified pool"),
    ],
)
def test_the_search_finds_a_party_that_does_not_survive_an_accident(fault, needs, found):
    """To save time, it plays only the scenarios that have the accident which the fault ``needs``."""
    drawn = map(search.drawing("pauses", mechanism="resampling", early_endings=True), range(1000))
    with pytest.MonkeyPatch.context() as patch:
        fault(patch)
        played = ((one, search.play(one)) for one in drawn if any(map(needs, one.faults)))
        scenario, result = next((one, result) for one, result in played if result.broken)
    assert found in result.broken[0]
    assert search.play(scenario).broken == []
