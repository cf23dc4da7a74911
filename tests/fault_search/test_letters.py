"""Letters and visits break no invariant, and the search finds the faults that they make possible."""

import pytest
from support.bugs import wasted_visits
from support.bugs.stored_reach import store_the_reach

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.fault_search import search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("early_endings", [True, False])
def test_letters_and_visits_break_no_invariant(early_endings):
    found = search.search(0, "letters", 24, early_endings=early_endings)
    assert found.failures == []
    assert found.reports > 100


def test_the_search_finds_a_peer_that_stores_its_reach_without_the_sealed_labels(monkeypatch):
    store_the_reach(monkeypatch)
    results = (
        search.play(search.draw(seed, "letters", mechanism="resampling", early_endings=True)) for seed in range(20)
    )
    assert any("reported without an answer that it needs" in line for one in results for line in one.broken)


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
    drawn = (search.draw(seed, "letters", mechanism="resampling", early_endings=True) for seed in range(1, 400, 2))
    assert any(finding in line for one in drawn for line in search.play(one).broken)


def test_letters_need_a_malicious_adversary():
    with pytest.raises(ConfigurationError, match=r"^--adversary"):
        search.draw(0, "letters", mechanism="resampling", early_endings=True, adversary="curious")
