"""Relayed messages and visits break no invariant, and the search finds the faults that they make possible."""

import pytest
from support.bugs import wasted_visits
from support.bugs.stored_reach import store_the_reach

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.fault_search import search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("early_endings", [True, False])
def test_letters_and_visits_break_no_invariant(early_endings):
    summary = search.search(0, "letters", 24, early_endings=early_endings)
    assert summary.failures == []
    assert summary.reports > 100


def violations(seeds):
    """Yields the violated invariants of these scenarios. It is lazy, so that a test stops at its first finding."""
    for seed in seeds:
        scenario = search.draw(seed, "letters", mechanism="resampling", early_endings=True)
        yield from search.play(scenario).broken


def test_the_search_finds_a_peer_that_stores_its_reach_without_the_sealed_labels(monkeypatch):
    store_the_reach(monkeypatch)
    assert any("reported without an answer that it needs" in violation for violation in violations(range(20)))


@pytest.mark.parametrize(
    ("plant", "finding"),
    [
        (wasted_visits.count_all_silence, "although all members returned in time"),
        (wasted_visits.list_everybody, "which had stopped coming"),
        (wasted_visits.reserve_no_time, "refused an honest roster"),
    ],
)
def test_the_search_finds_a_learner_that_wastes_the_labels_of_visitors(plant, finding, monkeypatch):
    plant(monkeypatch)
    assert any(finding in violation for violation in violations(range(1, 400, 2)))


def test_letters_need_a_malicious_adversary():
    with pytest.raises(ConfigurationError, match=r"^--adversary"):
        search.draw(0, "letters", mechanism="resampling", early_endings=True, adversary="curious")
