"""Hundreds of simulated rounds with faults violate no invariant, and they find each bug that is put into the protocol.

Seeds are fixed, so nothing here can fail by chance. One scenario costs 20 to 60 ms of CPU time.
"""

import dataclasses
import os
import subprocess
import sys
from pathlib import Path

import pytest
from support import depth
from support.bugs.protocol_bugs import BUGS, mate_is_never_oneself
from support.rounds.chosen_scenarios import search_seeds

import p2p_labeldp
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Outcome
from p2p_labeldp.optional.fault_search import presets, scenario, scenario_run, search, splitting
from p2p_labeldp.optional.fault_search.checks.invariants import MATE_FAILURE
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.runtime.virtual.faults import LEARNER, Lie

FIRST_SEED = 2330
SCENARIOS = 150
EARLY_SEEDS = (2330, 2331, 2332, 2333, 2377)  # for the usual depth; the last reaches a rare branch of the timetable
WITHIN = 500  # scenarios in which each bug has to be found


@pytest.fixture(scope="module")
def broad_search():
    """The summary of a search with all kinds of faults."""
    return search.search(FIRST_SEED, search.ScenarioKind(preset="any"), SCENARIOS)


def mentions(violations, text):
    return any(text in violation for violation in violations)


@pytest.mark.slow
def test_scenarios_with_any_faults_violate_no_invariant(broad_search):
    assert broad_search.failures == []
    assert broad_search.scenarios == SCENARIOS


@pytest.mark.slow
def test_scenarios_with_early_endings_violate_no_invariant():
    seeds = depth.choose(usual=EARLY_SEEDS, full=range(FIRST_SEED, FIRST_SEED + SCENARIOS // 3))
    assert search_seeds(seeds, "any", early_endings=True).failures == []


@pytest.mark.slow
def test_clock_skew_does_not_split_a_cluster():
    drawn = scenario.draw(7, "none", adversary="malicious")
    result = scenario_run.play(dataclasses.replace(drawn, faults=(Lie(party=LEARNER, how="wrong_clocks"),)))
    assert result.broken == []
    assert result.reports > 0


def splitting_attacks(preset, adversary=None, mechanism="resampling"):
    """Returns the ways in which the learner tries to split a cluster in the first 60 scenarios."""
    attacks = set()
    for seed in range(60):
        drawn = search.draw(seed, preset, mechanism=mechanism, early_endings=False, adversary=adversary)
        attacks |= {fault.how for fault in drawn.faults if splitting.is_splitting(fault)}
    return attacks


@pytest.mark.medium
def test_a_byzantine_learner_tries_all_splitting_attacks_but_only_where_the_rule_claims_to_withstand_them():
    all_attacks = {*splitting.ON_ANY_ROUND, splitting.ERASES_STATE, *splitting.ABOUT_POOLS}
    assert splitting_attacks("any", "malicious") == all_attacks
    assert not splitting_attacks("any", "curious")
    assert not splitting_attacks("mixed", "malicious")
    assert not splitting_attacks("any", mechanism="masked_counts")


READS_A_LABEL = "gave its flipped label to a member that the learner made up"


@pytest.mark.slow
@pytest.mark.parametrize("adversary", scenario.ADVERSARIES)
@pytest.mark.parametrize("early", [False, True])
def test_made_up_members_read_labels_in_an_open_round_and_none_in_a_closed_one(adversary, early):
    count = depth.choose(usual=1, full=3)
    open_rounds = search.search(0, search.ScenarioKind(preset="open", adversary=adversary, early_endings=early), count)
    assert len(open_rounds.failures) == count
    for failure in open_rounds.failures:
        assert mentions(failure.broken, READS_A_LABEL)

    seeds = depth.choose(usual=(0, 1, 10), full=range(12))  # each of the three adds one of the outcomes below
    closed_rounds = search_seeds(seeds, "members", adversary=adversary, early_endings=early)
    assert closed_rounds.failures == []
    assert closed_rounds.outcomes >= {"reported", "refused (policy)", "refused (roster_mismatch)"}


@pytest.mark.slow
@pytest.mark.parametrize("unchecked", ["members", "manifest"])
def test_the_search_finds_a_peer_that_does_not_check_enrolments(unchecked, monkeypatch):
    if unchecked == "members":
        monkeypatch.setattr(admission, "check", lambda *_, **__: None)
    else:
        monkeypatch.setattr(Policy, "against_manifest", lambda *_: None)
    [failure] = search.search(0, search.ScenarioKind(preset="members"), 40, enough=1).failures
    assert mentions(failure.broken, READS_A_LABEL)


@pytest.mark.parametrize("options", [{"mechanism": "masked_counts"}, {"sites": 4}])
def test_made_up_members_are_refused_where_they_are_not_simulated(options):
    with pytest.raises(ConfigurationError, match="--faults: 'members' given"):
        search.search(0, search.ScenarioKind(preset="members", **options), 1)


def test_a_malicious_member_that_events_name_by_its_id_still_counts_as_malicious():
    run = scenario_run.ScenarioRun(scenario.draw(2909, "any", early_endings=True, adversary="malicious"))
    assert run.verdict().broken == []


@pytest.mark.slow
def test_the_scenarios_have_all_outcomes_and_enough_reports(broad_search):
    """Otherwise some invariants would not be tested."""
    outcomes = {Outcome(text.split()[0]) for text in broad_search.outcomes}  # a text can go on with its reason
    assert outcomes >= set(Outcome) - {Outcome.WAITING, Outcome.INVALID}  # see the next test
    assert broad_search.outcomes.keys() <= scenario.with_all_outcomes({}).keys()
    reported_fraction = broad_search.outcomes[Outcome.REPORTED] / sum(broad_search.outcomes.values())
    assert 0.1 < reported_fraction < 0.9


@pytest.mark.slow
def test_peers_that_get_a_false_sealed_label_end_as_invalid_and_violate_no_invariant():
    """Drawn faults give this outcome too rarely: a peer must select a member that lies in just this way."""
    faults = tuple(Lie(party=party, how="garbage") for party in range(3))
    outcomes = set()
    # Eight of the sixty scenarios have this outcome. The usual depth keeps the first three of them.
    for seed in depth.choose(usual=(1, 8, 16), full=range(60)):
        drawn = dataclasses.replace(scenario.draw(seed, "none"), faults=faults)
        result = scenario_run.ScenarioRun(drawn).verdict()
        assert result.broken == []
        outcomes.update(result.outcomes)
    assert any(outcome.startswith(Outcome.INVALID) for outcome in outcomes)


@pytest.mark.slow
@pytest.mark.parametrize("preset", [*presets.PRESETS, presets.SPLIT])
@pytest.mark.parametrize("early", [False, True])
def test_each_preset_violates_no_invariant(preset, early):
    seeds = depth.choose(usual=(1000, 1004), full=range(1000, 1006))  # 1004 reaches the check of gossip
    findings = search_seeds(seeds, preset, early_endings=early)
    assert findings.failures == []
    if preset == "none":
        assert findings.outcomes == {"reported"}


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_each_planted_bug_is_found_by_its_invariant(name):
    """The scenario that shows the bug must pass without it, so this test also fails if the code gets such a bug."""
    bug = BUGS[name]

    def violations(seed):
        drawn = scenario.draw(seed, "any", early_endings=seed % 2 == 1, adversary=bug.adversary)
        return scenario_run.play(drawn).broken

    with pytest.MonkeyPatch.context() as patch:
        bug.plant(patch)
        seeds = (bug.first, *range(4 * WITHIN))
        seed = next((seed for seed in seeds if mentions(violations(seed), bug.shows_as)), None)
    assert seed is not None
    assert violations(seed) == []


@pytest.mark.slow
def test_selected_members_are_uniform_over_all_scenarios_and_a_biased_choice_is_found(broad_search, monkeypatch):
    """For uniform choices the test fails with probability 1e-9."""
    assert broad_search.mates_drawn > 1000
    assert broad_search.mate_p_value > MATE_FAILURE
    mate_is_never_oneself(monkeypatch)
    summary = search.search(0, search.ScenarioKind(preset="none", adversary="curious"), 100)
    assert summary.failures == []
    assert summary.mate_p_value < MATE_FAILURE
    assert summary.failed


@pytest.mark.slow
def test_a_failing_scenario_is_reduced_to_the_faults_it_needs(monkeypatch):
    BUGS["strangers_answered"].plant(monkeypatch)
    [failure] = search.search(288, search.ScenarioKind(preset="mixed", adversary="malicious"), 1).failures
    drawn = scenario.draw(288, "mixed", adversary="malicious")
    assert len(drawn.faults) > 1
    assert [type(fault) for fault in failure.faults] == [Lie]
    assert scenario_run.play(search.only(drawn, failure.kept)).broken
    assert not scenario_run.play(search.only(drawn, [])).broken


def test_a_fault_index_outside_the_scenario_is_refused():
    drawn = scenario.draw(11, "any")
    with pytest.raises(ConfigurationError, match="--only"):
        search.only(drawn, [len(drawn.faults)])


PRINT_TRACES = """
import sys
from p2p_labeldp.optional.fault_search import scenario, scenario_run

for seed in sys.argv[1:]:
    print(scenario_run.play(scenario.draw(int(seed), "any")).trace_hash)
"""


@pytest.mark.slow
def test_the_same_seed_gives_the_same_trace_in_any_process_and_another_seed_another():
    seeds = range(20, 28)
    traces = [scenario_run.play(scenario.draw(seed, "any")).trace_hash for seed in seeds]
    assert len(set(traces)) == len(seeds)

    root = str(Path(p2p_labeldp.__file__).parents[1])
    environment = {**os.environ, "PYTHONPATH": root, "PYTHONHASHSEED": "12345"}
    command = [sys.executable, "-c", PRINT_TRACES, *map(str, seeds)]
    traces_of_another_process = subprocess.check_output(command, env=environment, text=True).split()
    assert traces_of_another_process == traces


def test_a_fault_changes_the_trace():
    with_faults = scenario.draw(11, "any")
    without_faults = search.only(with_faults, [])
    assert scenario_run.play(with_faults).trace_hash != scenario_run.play(without_faults).trace_hash
