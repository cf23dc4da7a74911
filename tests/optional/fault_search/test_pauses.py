"""In a patient round, every cluster gets its pool if all parties come back, however long they were away."""

import math

import pytest
from msgspec import structs
from support import depth
from support.rounds.chosen_scenarios import search_seeds

from p2p_labeldp.optional.fault_search import search, storms
from p2p_labeldp.protocol.learner.agreement.certified_pool import CertifiedPool
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.discovery.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.peer.joining.early_phases import EarlyPhases
from p2p_labeldp.protocol.peer.joining.join_phase import JoinPhase
from p2p_labeldp.protocol.peer.joining.own_record import OwnRecord
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.summing.group_sum import GroupSum
from p2p_labeldp.runtime.retries import Retries
from p2p_labeldp.runtime.virtual.faults import LEARNER, Crash, LeaveAndReturn, Restart, Sleep

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "options",
    [{"early_endings": True}, {"early_endings": False}, {"early_endings": True, "adversary": "curious"}],
    ids=str,
)
def test_long_pauses_break_no_invariant(options):
    # Seed 0 shows the parties that do not wait, which are planted below. The others reach rare branches.
    usual = (8, 17, 19, 26, 27) if "adversary" in options else (0, 1, 19)
    seeds = depth.choose(usual=usual, full=range(30))
    findings = search_seeds(seeds, "pauses", **options)
    assert findings.failures == []
    assert findings.reports > 100 * len(seeds) / 30


def test_a_masked_sum_survives_the_same_faults():
    seeds = depth.choose(usual=range(2), full=range(12))
    findings = search_seeds(seeds, "pauses", mechanism="masked_counts", early_endings=True)
    assert findings.failures == []
    assert findings.reports > 5 * len(seeds)


def test_the_search_finds_a_masked_sum_that_does_not_wait(monkeypatch):
    def is_overdue_after_ten_seconds(self, now):
        return self._started_at > 0 and now >= self._started_at + 10

    monkeypatch.setattr(GroupSum, "_is_overdue", is_overdue_after_ten_seconds)
    [failure] = search.search(
        0, search.ScenarioKind(preset="pauses", mechanism="masked_counts", early_endings=True), 30, enough=1
    ).failures
    assert "got no sum, although all parties came back in time" in failure.broken[0]


def test_members_whose_answers_are_blocked_do_not_keep_each_other_calling(monkeypatch):
    """In this scenario, the learner blocks the answers between two members and repeats some of their calls."""
    scenario = search.draw(5987, "pauses", mechanism="resampling", early_endings=False)
    monkeypatch.setattr(storms, "MESSAGES_A_PARTY", 3000)  # so that the control ends soon
    assert search.play(scenario).broken == []
    cancel_backoff = Retries._cancel_backoff

    def cancel_backoff_every_time(self, request, now):
        request.hurried_at = -math.inf
        cancel_backoff(self, request, now)

    monkeypatch.setattr(Retries, "_cancel_backoff", cancel_backoff_every_time)
    assert "a storm of more than" in search.play(scenario).broken[0]


def learner_gives_up(patch):
    patch.setattr(CertifiedPool, "is_hopeless", lambda self: not self.agreed)


def peer_gives_up_its_roster(patch):
    patch.setattr(JoinPhase, "roster_deadline", property(lambda self: self._peer.schedule.deadlines.exchange))


@pytest.mark.parametrize("plant", [learner_gives_up, peer_gives_up_its_roster])
def test_the_search_finds_a_party_that_does_not_wait(plant, monkeypatch):
    plant(monkeypatch)
    # ``search.search`` would also reduce the failing scenario, and run it twenty times for that.
    scenarios = (search.draw(seed, "pauses", mechanism="resampling", early_endings=False) for seed in range(60))
    violations = (violation for scenario in scenarios for violation in search.play(scenario).broken)
    assert "got no certified pool, although all parties came back in time" in next(violations, "")


def learner_forgets_the_records(patch):
    patch.setattr(PeerDiscovery, "recall_records", lambda *_: None)


def learner_hands_out_hopeless_rosters(patch):
    patch.setattr(Collector, "_screen_roster_request", lambda *_: None)


def leaver_cannot_return(patch):
    always_false = property(fget=lambda _peer: False, fset=lambda _peer, _value: None)
    patch.setattr(Peer, "may_return", always_false, raising=False)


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


def is_learner_restart(fault):
    return isinstance(fault, Restart | Crash) and fault.party == LEARNER


def is_leave(fault):
    return isinstance(fault, LeaveAndReturn)


def is_sleep(fault):
    return isinstance(fault, Sleep)


def is_address_change(fault):
    return getattr(fault, "moved", False)


LIKELY_SEED = {learner_forgets_the_records: 88, learner_hands_out_hopeless_rosters: 40, sleeper_refuses_its_roster: 13}
"""The first scenario that shows a rare bug. After a change to the scenarios, the search takes longer."""


def first_failure(is_trigger, likely_seed):
    """Returns the first failing scenario and its first violation. To save time, it skips those without a trigger."""
    for seed in (likely_seed, *range(1000)):
        scenario = search.draw(seed, "pauses", mechanism="resampling", early_endings=True)
        if any(is_trigger(fault) for fault in scenario.faults):
            violations = search.play(scenario).broken
            if violations:
                return scenario, violations[0]
    pytest.fail("no scenario shows the bug")


@pytest.mark.parametrize(
    ("plant", "is_trigger", "finding"),
    [
        (learner_forgets_the_records, is_learner_restart, ""),  # any violation counts
        (learner_hands_out_hopeless_rosters, is_leave, "no certified pool"),
        (leaver_cannot_return, is_leave, "no certified pool"),
        (sleeper_refuses_its_roster, is_sleep, "refused an honest roster"),
        (peer_keeps_its_new_address_to_itself, is_address_change, "no certified pool"),
    ],
)
def test_the_search_finds_a_party_that_does_not_recover_from_a_fault(plant, is_trigger, finding):
    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
        scenario, violation = first_failure(is_trigger, LIKELY_SEED.get(plant, 0))
    assert finding in violation
    assert search.play(scenario).broken == []  # without the bug
