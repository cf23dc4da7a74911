"""The search for faults under the rule of 0.2.0, which it calls ``released``. Seeds are fixed."""

import pytest
from support import depth
from support.bugs.protocol_bugs import BUGS, SHOWN_BY
from support.rounds.chosen_scenarios import search_seeds

from p2p_labeldp.optional.fault_search import scenario, scenario_run

pytestmark = pytest.mark.slow

WITHIN = 500  # scenarios in which each bug has to be found
USUAL_SEEDS = {False: (8, 2330, 2331, 2369), True: (29, 33, 53, 2335)}
"""The scenarios without and with early endings that reach branches which no other test does."""


@pytest.mark.parametrize("early_endings", [False, True])
def test_no_invariant_is_violated_unless_the_learner_tries_to_split_a_cluster(early_endings):
    usual = USUAL_SEEDS[early_endings]
    seeds = depth.choose(usual=usual, full=sorted({*usual, *range(2330, 2370)}))
    findings = search_seeds(seeds, "mixed", adversary="released", early_endings=early_endings)
    assert findings.failures == []
    assert findings.reports > 2.5 * len(seeds)


def violations_of(seed, preset):
    drawn = scenario.draw(seed, preset, early_endings=seed % 2 == 1, adversary="released")
    return scenario_run.play(drawn).broken


def violates_an_invariant(seed, preset):
    """An exception does not count, because the patch that plants a bug could have raised it."""
    violations = violations_of(seed, preset)
    return bool(violations) and not violations[0].startswith("raised")


@pytest.mark.parametrize("name", BUGS)
def test_each_planted_bug_is_found(name):
    """The scenario that shows the bug must pass without it, so this test also fails if the code gets such a bug."""
    plant = BUGS[name]
    preset, likely_seed = SHOWN_BY.get(name, ("mixed", 0))
    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
        seed = next((seed for seed in (likely_seed, *range(WITHIN)) if violates_an_invariant(seed, preset)), None)
    assert seed is not None
    assert violations_of(seed, preset) == []
