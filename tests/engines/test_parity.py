"""For one seed, the population engine and the virtual engine give the same events."""

import numpy as np
import pytest
from support.rounds.every_engine import accuracy, population_result, virtual_result
from support.rounds.faulty_peers import ADVERSARIES

from p2p_labeldp import events
from p2p_labeldp.engines import virtual
from p2p_labeldp.events import Ended, Outcome

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", range(20))
def test_a_seed_gives_one_transcript_one_set_of_reports_and_one_accuracy(round_of, seed):
    local = round_of(seed=seed, **({"target_epsilon": 1.0} if seed % 2 else {"flip_probability": 0.2}))
    transcript, reports = population_result(local)
    again, machine_reports, features = virtual_result(local)
    assert again == transcript
    assert machine_reports == reports
    assert len(reports) == len(local) == 80
    ended = [event for event in map(events.decode, transcript) if isinstance(event, Ended)]
    assert [event.outcome for event in ended] == [Outcome.REPORTED] * 80
    assert accuracy(local, features, machine_reports) == accuracy(local, local.features, reports)


@pytest.mark.parametrize("terms", [{"flip_probability": 0.2}, {"target_epsilon": 1.0}])
@pytest.mark.parametrize("seed", range(2))
def test_a_seed_gives_the_same_reports_against_both_adversaries(round_of, seed, terms):
    expected = population_result(round_of(seed=seed, **terms))
    for adversary in ADVERSARIES:
        local = round_of(seed=seed, adversary=adversary, **terms)
        assert population_result(local) == virtual_result(local)[:2] == expected


@pytest.mark.parametrize("terms", [{"flip_probability": 0.2}, {"target_epsilon": 1.0}])
def test_the_engines_also_agree_under_the_rule_of_0_2_0(round_of, terms):
    local = round_of(seed=1, adversary=None, **terms)
    assert virtual_result(local)[:2] == population_result(local)


@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize("terms", [{"flip_probability": 0.6}, {"target_epsilon": 1.0}])
@pytest.mark.parametrize(("num_classes", "seed"), [(3, 0), (10, 2)])
def test_more_than_two_classes_give_the_same_reports(round_of, num_classes, seed, terms, adversary):
    local = round_of(seed=seed, adversary=adversary, classes=tuple(map(str, range(num_classes))), **terms)
    assert len(np.unique(local.labels)) == num_classes
    transcript, reports = population_result(local)
    again, machine_reports, features = virtual_result(local)
    assert (again, machine_reports) == (transcript, reports)
    assert len(reports) == len(local)
    assert {label for _, _, label in reports} == set(range(num_classes))
    assert accuracy(local, features, machine_reports) == accuracy(local, local.features, reports)


def test_another_seed_gives_another_transcript(round_of):
    transcripts = []
    for seed in (0, 1):
        local = round_of(seed=seed, topology_seed=5)
        transcript, reports, _ = virtual_result(local)
        assert transcript == population_result(local)[0]
        transcripts.append((transcript, reports))
    assert transcripts[0][0] != transcripts[1][0]
    assert transcripts[0][1] != transcripts[1][1]


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_first_contacts_and_latency_do_not_change_the_round(round_of, adversary):
    expected = population_result(round_of(seed=3))
    assert virtual_result(round_of(seed=3, adversary=adversary, topology_seed=8))[:2] == expected
    slow = virtual.play(round_of(seed=3, adversary=adversary), latency=(0.05, 0.2))
    assert events.transcript(slow.facts) == expected[0]
