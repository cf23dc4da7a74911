"""The search for faults in studies among sites: it passes for the real state machines, and finds each planted bug."""

import json

import pytest
from support.bugs.study_bugs import BUGS

from p2p_labeldp.cli import main
from p2p_labeldp.fault_search import presets, search
from p2p_labeldp.fault_search.studies import run, scenario
from p2p_labeldp.runtime.virtual.faults import Crash, Lie

FIRST_SEED = {"only_the_selected_sites_must_be_reached": 60}
"""Where the search starts for a bug that few scenarios show. After a change to the scenarios, it takes longer."""


@pytest.mark.slow
@pytest.mark.parametrize("preset", presets.NAMES)
def test_every_invariant_holds(preset):
    found = search.search(0, preset, 25 if preset in (presets.ANY, presets.SPLIT) else 4, sites=5)
    assert not found.failed, found.failures
    assert found.reports


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_found_in_a_scenario_that_passes_without_it(name):
    plant, preset, shown_as = BUGS[name]
    with pytest.MonkeyPatch.context() as patch:
        plant(patch)
        drawn = (scenario.draw(seed, preset, sites=4) for seed in range(FIRST_SEED.get(name, 0), 500))
        found = next(one for one in drawn if shown_as in " ".join(run.play(one).broken))
    assert not run.play(found).broken


def test_the_scenarios_have_every_lie_and_a_crash_at_every_write():
    faults = [fault for seed in range(400) for fault in scenario.draw(seed, "any", sites=5).faults]
    assert {one.how for one in faults if isinstance(one, Lie)} == {*scenario.OF_THE_LEARNER, *scenario.OF_THE_RELAY}
    stored = set()

    class Recording(run.StudyRun):
        def dies(self, party, effect):
            stored.add(type(effect.fact).__name__ if type(effect).__name__ == "Persist" else "")
            return super().dies(party, effect)

    for seed in range(6):
        Recording(scenario.draw(seed, "partitions", sites=5), secrets=0).run(scenario.STUDY_SECONDS)
    assert {"Voted", "Proposed"} <= stored <= {one.about for one in faults if isinstance(one, Crash)}


@pytest.mark.slow
def test_no_choice_of_a_scenario_comes_from_the_operating_system():
    for seed in (1, 4, 5):
        first, second = (run.play(scenario.draw(seed, "crashes", sites=4)) for _ in range(2))
        assert first.shifts  # the selections
        assert first == second


def test_a_seed_gives_the_same_trace(capsys):
    printed = []
    for _ in range(2):
        assert main(["faults", "--sites", "4", "--seed", "3", "--json"]) == 0
        printed.append(json.loads(capsys.readouterr().out))
    assert printed[0] == printed[1]
    assert (printed[0]["sites"], printed[0]["adversary"]) == (4, "malicious")


def test_a_failure_is_printed_with_the_command_that_repeats_it(monkeypatch, capsys):
    BUGS["two_pools"].plant(monkeypatch)
    assert main(["faults", "--sites", "4", "--faults", "split", "--scenarios", "3"]) == 1
    replay = next(line for line in capsys.readouterr().out.splitlines() if line.startswith("replay"))
    assert main([word.strip("'") for word in replay.split()[2:]]) == 1


@pytest.mark.parametrize(
    "options", ["--sites=2", "--sites=65", "--adversary=curious", "--mechanism=masked_counts", "--early-endings"]
)
def test_an_option_that_does_not_fit_a_study_is_refused(options, capsys):
    sites = [] if options.startswith("--sites=") else ["--sites=4"]
    assert main(["faults", *sites, options]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert options.partition("=")[0] in line
