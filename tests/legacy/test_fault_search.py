"""The search for faults under the rule of 0.2.0, which it calls ``released``. Seeds are fixed."""

import pytest
from support.bugs.protocol_bugs import BUGS, SHOWN_BY

from p2p_labeldp.optional.fault_search import scenario, scenario_run, search

pytestmark = pytest.mark.slow

WITHIN = 500  # scenarios in which each bug has to be found


@pytest.mark.parametrize("early_endings", [False, True])
def test_no_invariant_is_violated_unless_the_learner_tries_to_split_a_cluster(early_endings):
    summary = search.search(2330, "mixed", 40, adversary="released", early_endings=early_endings)
    assert summary.failures == []
    assert summary.reports > 100


def violates_an_invariant(seed, preset):
    """An exception does not count, because the patch that plants a bug could have raised it."""
    drawn = scenario.draw(seed, preset, early_endings=seed % 2 == 1, adversary="released")
    violations = scenario_run.play(drawn).broken
    return bool(violations) and not violations[0].startswith("raised")


@pytest.mark.parametrize("name", BUGS)
def test_each_planted_bug_is_found(name, monkeypatch):
    plant = BUGS[name]
    plant(monkeypatch)
    preset, likely_seed = SHOWN_BY.get(name, ("mixed", 0))
    assert any(violates_an_invariant(seed, preset) for seed in (likely_seed, *range(WITHIN)))
