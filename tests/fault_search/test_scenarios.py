"""Hundreds of simulated rounds with faults violate no invariant, and they find each bug that is put into the protocol.

Seeds are fixed, so nothing here can fail by chance. One scenario costs 20 to 60 ms of CPU time.
"""

import dataclasses
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.bugs.protocol_bugs import BUGS, POOL_BUGS, SHOWN_BY, mate_is_never_oneself

import p2p_labeldp
from p2p_labeldp.auditing.invariants import MATE_FAILURE
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Outcome
from p2p_labeldp.fault_search import presets, scenario, scenario_run, search, splitting
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.runtime.virtual.faults import LEARNER, Lie

FIRST, SCENARIOS = 2330, 150
WITHIN = 500  # scenarios in which each bug has to be found


@pytest.fixture(scope="module")
def hostile():
    return search.search(FIRST, "any", SCENARIOS)


@pytest.mark.slow
def test_scenarios_with_any_faults_violate_no_invariant(hostile):
    assert hostile.failures == []
    assert hostile.scenarios == SCENARIOS


@pytest.mark.slow
def test_scenarios_with_early_endings_violate_no_invariant():
    assert search.search(FIRST, "any", SCENARIOS // 3, early_endings=True).failures == []


@pytest.mark.slow
@pytest.mark.parametrize("early", [False, True])
def test_the_released_rule_violates_no_invariant_unless_the_learner_tries_to_split_a_cluster(early):
    found = search.search(FIRST, "mixed", 40, adversary="released", early_endings=early)
    assert found.failures == []
    assert found.reports > 100


@pytest.mark.slow
def test_wrong_clocks_split_a_cluster_under_the_released_rule_but_not_under_the_agreed_pool():
    (failure,) = search.search(0, "split", WITHIN, adversary="released", enough=1).failures
    assert failure.faults == (Lie(party=LEARNER, how="wrong_clocks"),)
    assert failure.broken[0].startswith("the reports of a cluster come from 2 pools")
    agreed = scenario.draw(failure.seed, "none", adversary="malicious")
    result = scenario_run.play(dataclasses.replace(agreed, faults=failure.faults))
    assert result.broken == []
    assert result.reports > 0


def test_any_has_all_lies_of_a_splitting_learner_but_only_where_the_rule_claims_to_withstand_them():
    def lies(preset, adversary=None, mechanism="resampling"):
        drawn = (
            search.draw(seed, preset, mechanism=mechanism, early_endings=False, adversary=adversary)
            for seed in range(60)
        )
        return {fault.how for one in drawn for fault in one.faults if splitting.is_splitting(fault)}

    assert lies("any", "malicious") == {*splitting.UNDER_EVERY_RULE, splitting.ERASES_STATE, *splitting.ABOUT_POOLS}
    assert lies("any", "released") == set(splitting.UNDER_EVERY_RULE)
    assert lies("any", "curious") == lies("mixed", "malicious") == lies("any", mechanism="masked_counts") == set()


READS_A_LABEL = "gave its flipped label to a member that the learner made up"


@pytest.mark.slow
@pytest.mark.parametrize("adversary", scenario.ADVERSARIES)
@pytest.mark.parametrize("early", [False, True])
def test_made_up_members_read_labels_in_an_open_round_and_none_in_a_closed_one(adversary, early):
    kind = {"adversary": adversary, "early_endings": early}
    failures = search.search(0, "open", 3, **kind).failures
    assert [any(READS_A_LABEL in line for line in failure.broken) for failure in failures] == [True] * 3
    closed = search.search(0, "members", 12, **kind)
    assert closed.failures == []
    assert closed.outcomes.keys() >= {"reported", "refused (policy)", "refused (roster_mismatch)"}


@pytest.mark.slow
@pytest.mark.parametrize("unchecked", ["members", "manifest"])
def test_the_search_finds_a_peer_that_does_not_check_enrolments(unchecked, monkeypatch):
    if unchecked == "members":
        monkeypatch.setattr(admission, "check", lambda *_, **__: None)
    else:
        monkeypatch.setattr(Policy, "against_manifest", lambda *_: None)
    (failure,) = search.search(0, "members", 40, enough=1).failures
    assert any(READS_A_LABEL in line for line in failure.broken)


@pytest.mark.parametrize("kind", [{"mechanism": "masked_counts"}, {"sites": 4}])
def test_made_up_members_are_refused_where_they_are_not_simulated(kind):
    with pytest.raises(ConfigurationError, match="--faults: 'members' given"):
        search.search(0, "members", 1, **kind)


def test_a_malicious_member_that_events_name_by_its_id_still_counts_as_malicious():
    run = scenario_run.ScenarioRun(scenario.draw(2909, "any", early_endings=True, adversary="malicious"))
    assert run.verdict().broken == []


@pytest.mark.slow
def test_the_scenarios_have_all_outcomes_and_enough_reports(hostile):
    """Otherwise some invariants would not be tested."""
    ends = {text.split()[0] for text in hostile.outcomes}
    assert ends >= set(map(str, set(Outcome) - {Outcome.WAITING, Outcome.INVALID}))  # see the next test
    assert hostile.outcomes.keys() <= scenario.with_all_outcomes({}).keys()
    assert 0.1 < hostile.outcomes["reported"] / sum(hostile.outcomes.values()) < 0.9


@pytest.mark.slow
def test_peers_that_get_a_false_sealed_label_end_as_invalid_and_violate_no_invariant():
    """Drawn faults give this outcome too rarely: a peer must select a member that lies in just this way."""
    lies = tuple(Lie(party=party, how="garbage") for party in range(3))
    scenarios = (dataclasses.replace(scenario.draw(seed, "none"), faults=lies) for seed in range(60))
    results = [scenario_run.ScenarioRun(one).verdict() for one in scenarios]
    assert [one.broken for one in results if one.broken] == []
    assert sum(any(end.startswith("invalid") for end in one.outcomes) for one in results) >= 1


@pytest.mark.slow
@pytest.mark.parametrize("preset", [*presets.PRESETS, presets.SPLIT])
@pytest.mark.parametrize("early", [False, True])
def test_each_preset_violates_no_invariant(preset, early):
    found = search.search(1000, preset, 6, early_endings=early)
    assert found.failures == []
    assert preset != "none" or set(found.outcomes) == {"reported"}


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_each_seeded_bug_is_found(name, monkeypatch):
    """A violated invariant finds it. An exception does not count, because the patch itself could have raised it."""
    BUGS[name](monkeypatch)
    preset, first = SHOWN_BY.get(name, ("mixed", 0))
    results = (
        scenario_run.play(scenario.draw(seed, preset, early_endings=seed % 2 == 1, adversary="released")).broken
        for seed in (first, *range(WITHIN))
    )
    assert any(broken and not broken[0].startswith("raised") for broken in results)


@pytest.mark.slow
@pytest.mark.parametrize("name", POOL_BUGS)
def test_each_bug_of_the_agreed_pool_is_found_by_its_invariant(name, monkeypatch):
    plant, shows_as, first, adversary = POOL_BUGS[name]
    plant(monkeypatch)
    results = (
        scenario_run.play(scenario.draw(seed, "any", early_endings=seed % 2 == 1, adversary=adversary)).broken
        for seed in (first, *range(4 * WITHIN))
    )
    assert any(shows_as in line for broken in results for line in broken)


@pytest.mark.slow
def test_selected_members_are_uniform_over_all_scenarios_and_a_biased_choice_is_found(hostile, monkeypatch):
    """For uniform choices the test fails with probability 1e-9."""
    assert hostile.mates_drawn > 1000
    assert hostile.mate_p_value > MATE_FAILURE
    mate_is_never_oneself(monkeypatch)
    found = search.search(0, "none", 100, adversary="curious")
    assert found.failures == []
    assert found.mate_p_value < MATE_FAILURE
    assert found.failed


@pytest.mark.slow
def test_a_failing_scenario_is_reduced_to_the_faults_it_needs(monkeypatch):
    BUGS["strangers_answered"](monkeypatch)
    (failure,) = search.search(288, "mixed", 1, adversary="released").failures
    drawn = scenario.draw(288, "mixed", adversary="released")
    assert len(drawn.faults) > 1
    assert [type(fault).__name__ for fault in failure.faults] == ["Lie"]
    assert scenario_run.play(search.only(drawn, failure.kept)).broken
    assert not scenario_run.play(search.only(drawn, [])).broken


def test_a_fault_index_outside_the_scenario_is_refused():
    drawn = scenario.draw(11, "any")
    with pytest.raises(ConfigurationError, match="--only"):
        search.only(drawn, [len(drawn.faults)])


@pytest.mark.slow
def test_the_same_seed_gives_the_same_trace_in_any_process_and_another_seed_another():
    seeds = range(20, 28)
    here = [scenario_run.play(scenario.draw(seed, "any")).trace_hash for seed in seeds]
    script = (
        "import json; from p2p_labeldp.fault_search import scenario as s;"
        f"print(json.dumps([s.play(s.draw(seed, 'any')).trace_hash for seed in range({seeds.start}, {seeds.stop})]))"
    )
    root = str(Path(p2p_labeldp.__file__).parents[1])
    environment = {**os.environ, "PYTHONPATH": root, "PYTHONHASHSEED": "12345"}
    done = subprocess.run([sys.executable, "-c", script], env=environment, capture_output=True, text=True, check=True)
    assert json.loads(done.stdout) == here
    assert len(set(here)) == len(here)


def test_a_fault_changes_the_trace():
    drawn = scenario.draw(11, "any")
    assert scenario_run.play(drawn).trace_hash != scenario_run.play(search.only(drawn, [])).trace_hash
