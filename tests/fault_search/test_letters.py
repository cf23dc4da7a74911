"""Letters and visits break no invariant, and the search finds the faults that they make possible."""

import pytest
from support.bugs.stored_reach import store_the_reach

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.fault_search import search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("early_endings", [True, False])
def test_letters_and_visits_break_no_invariant(early_endings):
    found = search.search(0, "letters", 12, early_endings=early_endings)
    assert found.failures == []
    assert found.reports > 50


def test_the_search_finds_a_peer_that_stores_its_reach_without_the_sealed_labels(monkeypatch):
    store_the_reach(monkeypatch)
    results = (
        search.play(search.draw(seed, "letters", mechanism="resampling", early_endings=True)) for seed in range(20)
    )
    assert any("reported without an answer that it needs" in line for one in results for line in one.broken)


def test_letters_need_a_malicious_adversary():
    with pytest.raises(ConfigurationError, match=r"^--adversary"):
        search.draw(0, "letters", mechanism="resampling", early_endings=True, adversary="curious")
