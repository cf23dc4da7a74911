"""Relayed messages and visits break no invariant, and the search finds the faults that they make possible."""

import pytest
from support import depth
from support.bugs import wasted_visits
from support.bugs.stored_reach import store_the_reach
from support.rounds.chosen_scenarios import search_seeds

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.fault_search import search

pytestmark = pytest.mark.slow

USUAL_SEEDS = {True: (0, 1, 12, 14, 15), False: (1, 2, 18)}
"""The scenarios with and without early endings that reach rare branches or show the first planted bug."""

LIKELY_SEED = {
    wasted_visits.count_all_silence: 17,
    wasted_visits.list_everybody: 1,
    wasted_visits.reserve_no_time: 67,
    wasted_visits.wait_for_closed_peers: 9,
}
"""The first scenario that shows a bug. After a change to the scenarios, the search takes longer."""


@pytest.mark.parametrize("early_endings", [True, False])
def test_letters_and_visits_break_no_invariant(early_endings):
    seeds = depth.choose(usual=USUAL_SEEDS[early_endings], full=range(24))
    findings = search_seeds(seeds, "letters", early_endings=early_endings)
    assert findings.failures == []
    assert findings.reports > 100 * len(seeds) / 24


def violations(seeds):
    """Yields the violated invariants of these scenarios. It is lazy, so that a test stops at its first finding."""
    for seed in seeds:
        scenario = search.draw(seed, "letters", mechanism="resampling", early_endings=True)
        yield from search.play(scenario).broken


def test_the_search_finds_a_peer_that_stores_its_reach_without_the_sealed_labels(monkeypatch):
    store_the_reach(monkeypatch)
    assert any("without the flipped label of its selected member" in violation for violation in violations(range(20)))


@pytest.mark.parametrize(
    ("plant", "finding"),
    [
        (wasted_visits.count_all_silence, "although all members returned in time"),
        (wasted_visits.list_everybody, "which had stopped coming"),
        (wasted_visits.reserve_no_time, "refused an honest roster"),
        (wasted_visits.wait_for_closed_peers, "the rosters were put off"),
    ],
)
def test_the_search_finds_a_learner_that_wastes_the_labels_of_visitors(plant, finding):
    def shows_the_bug(seed):
        return any(finding in violation for violation in violations([seed]))

    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
        seed = next(filter(shows_the_bug, (LIKELY_SEED[plant], *range(1, 400, 2))), None)
    assert seed is not None
    assert list(violations([seed])) == []  # without the bug


def test_letters_need_a_malicious_adversary():
    with pytest.raises(ConfigurationError, match=r"^--adversary"):
        search.draw(0, "letters", mechanism="resampling", early_endings=True, adversary="curious")
