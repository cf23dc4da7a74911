"""The search for faults in studies among sites: it passes for the real state machines, and finds each planted bug."""

import json
import shlex

import pytest
from support.bugs.study_bugs import BUGS

from p2p_labeldp.cli import main
from p2p_labeldp.optional.fault_search import presets, search
from p2p_labeldp.optional.fault_search.studies import run, scenario
from p2p_labeldp.runtime.effects import Persist
from p2p_labeldp.runtime.virtual.faults import Crash, Lie

FIRST_SEED = {
    "another_encoding_of_the_roster_for_each_site": 4,
    "the_reports_are_not_stored": 7,
    "the_state_id_is_not_checked": 11,
    "a_site_with_an_empty_log_takes_part_again": 11,
    "a_site_accepts_another_encoding_after_a_restart": 11,
    "a_site_enters_a_second_round": 19,
    "only_the_selected_sites_must_be_reached": 67,
}
"""Where the search starts for a bug that few scenarios show. After a change to the scenarios, it takes longer."""


@pytest.mark.slow
@pytest.mark.parametrize("preset", presets.NAMES)
def test_every_invariant_holds(preset):
    scenarios = 25 if preset in (presets.ANY, presets.SPLIT) else 4
    summary = search.search(0, search.ScenarioKind(preset=preset, sites=5), scenarios)
    assert not summary.failed, summary.failures
    assert summary.reports


def first_scenario_that_shows(bug, first_seed):
    for seed in range(first_seed, 500):
        drawn = scenario.draw(seed, bug.preset, sites=4)
        if any(bug.shown_as in violation for violation in run.play(drawn).broken):
            return drawn
    pytest.fail("no scenario shows the bug")


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_found_in_a_scenario_that_passes_without_it(name):
    bug = BUGS[name]
    with pytest.MonkeyPatch.context() as patch:
        bug.plant(patch)
        failing = first_scenario_that_shows(bug, FIRST_SEED.get(name, 0))
    assert not run.play(failing).broken


@pytest.fixture(scope="module")
def drawn_faults():
    return [fault for seed in range(400) for fault in scenario.draw(seed, "any", sites=5).faults]


def test_the_scenarios_have_every_byzantine_behaviour(drawn_faults):
    behaviours = {fault.how for fault in drawn_faults if isinstance(fault, Lie)}
    assert behaviours == {*scenario.OF_THE_LEARNER, *scenario.OF_THE_RELAY}


@pytest.mark.medium
def test_the_scenarios_have_a_crash_at_every_kind_of_write(drawn_faults):
    written_kinds = set()

    class RecordingRun(run.StudyRun):
        def dies(self, party, effect):
            if isinstance(effect, Persist):
                written_kinds.add(type(effect.event).__name__)
            return super().dies(party, effect)

    for seed in range(6):
        RecordingRun(scenario.draw(seed, "partitions", sites=5), secrets=0).run(scenario.STUDY_SECONDS)
    crash_points = {fault.about for fault in drawn_faults if isinstance(fault, Crash)}
    assert {"Voted", "Proposed"} <= written_kinds
    assert written_kinds <= crash_points
    assert "" in crash_points  # a crash that is tied to no kind


@pytest.mark.slow
def test_no_choice_of_a_scenario_comes_from_the_operating_system():
    for seed in (1, 4, 5):
        first = run.play(scenario.draw(seed, "crashes", sites=4))
        second = run.play(scenario.draw(seed, "crashes", sites=4))
        assert first.shifts  # the selections
        assert first == second


@pytest.mark.medium
def test_a_seed_gives_the_same_trace(capsys):
    def printed_result():
        assert main(["faults", "--sites", "4", "--seed", "3", "--json"]) == 0
        return json.loads(capsys.readouterr().out)

    result = printed_result()
    assert printed_result() == result
    assert result["sites"] == 4
    assert result["adversary"] == "malicious"


@pytest.mark.medium
def test_a_failure_is_printed_with_the_command_that_repeats_it(monkeypatch, capsys):
    BUGS["two_pools"].plant(monkeypatch)
    assert main(["faults", "--sites", "4", "--faults", "split", "--scenarios", "3"]) == 1
    replay = next(line for line in capsys.readouterr().out.splitlines() if line.startswith("replay"))
    _heading, _program, *arguments = shlex.split(replay)
    assert main(arguments) == 1


@pytest.mark.parametrize(
    ("arguments", "refused_option"),
    [
        ("--sites=2", "--sites"),
        ("--sites=65", "--sites"),
        ("--sites=4 --adversary=curious", "--adversary"),
        ("--sites=4 --mechanism=masked_counts", "--mechanism"),
        ("--sites=4 --early-endings", "--early-endings"),
    ],
)
def test_an_option_that_does_not_fit_a_study_is_refused(arguments, refused_option, capsys):
    assert main(["faults", *arguments.split()]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert refused_option in line
