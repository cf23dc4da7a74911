"""A row has the results of the accountant, the audit and the experiment for one cluster size."""

import math

import pytest

from p2p_labeldp import config, randomness
from p2p_labeldp.accounting import cluster, coalition, shuffle
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.config import config_hash
from p2p_labeldp.engines import population
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.computing.one_size import measure
from p2p_labeldp.measuring.computing.settings import MeasureSettings, planned_flip
from p2p_labeldp.measuring.output import printed_answer
from p2p_labeldp.measuring.row import from_line, to_line


def asked(*overrides, trials=4000, **rest):
    chosen = config.from_mapping({"data": {"name": "breast-cancer", "peers": 120}}, overrides)
    return MeasureSettings(config=chosen, trials=trials, **{"steps": 0, **rest})


FIXED = "mechanism.flip_probability=0.1"


@pytest.mark.medium
def test_the_upper_bounds_are_those_of_the_accountant():
    row = measure(asked(FIXED, trials=100, accuracy=False), 20)
    assert (row.cluster_size, row.flip_probability, row.delta) == (20, 0.1, 1 / 400)
    assert row.epsilon == cluster.epsilon(cluster_size=20, flip_probability=0.1, delta=1 / 400)
    assert row.shuffle_epsilon == shuffle.epsilon(cluster_size=20, flip_probability=0.1, delta=1 / 400)
    assert row.local_epsilon == pytest.approx(math.log(9))
    assert row.paper_epsilon == pytest.approx(2**-0.5)
    group = Coalition(cluster_size=20, colluders=1, flip_probability=0.1)
    assert row.mate_epsilon == coalition.epsilon(group, row.mate_delta)
    assert row.mate_delta == pytest.approx(0.9 / 20 + 1 / 400)
    assert row.accuracy is row.accuracy_non_private is row.accuracy_cluster_size is None


@pytest.mark.slow
@pytest.mark.parametrize(("size", "expected"), [(10, 0.8600), (100, 0.7299), (1000, 0.2488)])
def test_the_exact_epsilon_is_the_tabulated_one(size, expected):
    row = measure(asked(FIXED, trials=200, accuracy=False), size)
    assert row.epsilon == pytest.approx(expected, abs=5e-5)
    assert (
        row.epsilon_lower <= row.epsilon <= row.shuffle_epsilon <= row.local_epsilon
    )  # fails with probability below 0.01


@pytest.mark.medium
def test_the_lower_bound_is_measured_on_rounds_and_grows_with_them():
    few, many = (measure(asked(FIXED, trials=trials, accuracy=False), 10) for trials in (400, 40_000))
    assert few.epsilon_lower < many.epsilon_lower < many.epsilon  # 0.01 a bound, the seed is fixed
    assert many.epsilon_lower > many.epsilon / 2
    assert (many.verdict, many.trials, many.confidence) == ("pass", 40_000, 0.99)


@pytest.mark.medium
def test_a_broken_engine_does_not_conform(monkeypatch):
    play = population.play
    monkeypatch.setattr(population, "play", lambda *args, **rest: play(*args, **{**rest, "exchange": "permute"}))
    assert measure(asked(FIXED, accuracy=False), 20).verdict == "fail"
    monkeypatch.undo()
    assert measure(asked(FIXED, accuracy=False), 20).verdict == "pass"


@pytest.mark.medium
def test_the_flip_is_the_given_one_or_planned_for_each_size():
    assert planned_flip(asked(FIXED).config, 50) == 0.1
    by_target = asked("mechanism.target_epsilon=1", trials=100, accuracy=False)
    assert planned_flip(by_target.config, 50) == pytest.approx(0.0357, abs=1e-4)
    assert planned_flip(by_target.config, 100) == pytest.approx(0.0235, abs=1e-4)
    assert measure(by_target, 50).epsilon <= 1


@pytest.mark.slow
def test_accuracy_comes_from_runs_with_clusters_of_at_least_that_size():
    row = measure(asked(FIXED, trials=100), 30)
    assert 30 <= row.accuracy_cluster_size < 120
    assert 0.5 < row.accuracy < row.accuracy_non_private < 1
    assert measure(asked(FIXED, trials=100), 121).accuracy is None  # 120 peers
    assert measure(asked(FIXED, "policy.minimum_size=9", trials=100), 8).accuracy is None  # no peer would take part


@pytest.mark.slow
@pytest.mark.usefixtures("two_accuracy_runs")
def test_a_seed_gives_one_row_and_another_seed_another():
    first, again, other = (measure(asked(FIXED, trials=400, seed=seed), 12) for seed in (3, 3, 4))
    assert first == again
    assert (first.seed, first.config_hash) == (3, config_hash(asked(FIXED).config))
    assert other.least_p_value != first.least_p_value


def test_sizes_and_calls_have_independent_randomness(monkeypatch):
    numbers, words = [], randomness.bulk_label_words
    monkeypatch.setattr(randomness, "bulk_label_words", lambda *given: numbers.append(given[3]) or words(*given))
    for size in (2, 3, 4):
        measure(asked(FIXED, trials=100, accuracy=False), size)
    assert len(set(numbers)) == len(numbers) == 9


def test_without_flips_epsilon_is_infinite_and_can_be_read_back():
    row = measure(asked("mechanism.flip_probability=0", trials=400, accuracy=False), 5)
    assert row.epsilon == row.local_epsilon == math.inf
    assert '"epsilon": "inf"' in to_line(row)
    assert from_line(to_line(row)) == row


@pytest.mark.parametrize("size", [1, 0, -3, 10**6 + 1, True, 2.5])
def test_a_size_out_of_range_is_refused(size):
    with pytest.raises(ConfigurationError, match=r"^sizes: "):
        measure(asked(FIXED), size)


@pytest.mark.parametrize(
    ("overrides", "rest", "field"),
    [
        (["exchange.kind=permute"], {}, "exchange.kind"),
        ([], {"trials": 1}, "trials"),
        ([], {"trials": True}, "trials"),
        ([], {"engine": "internet"}, "engine"),
        ([], {"engine": "virtual", "peers": 1}, "peers"),
        ([], {"engine": "virtual", "mechanism": "json:JSONDecoder"}, "engine"),
        ([], {"seed": -1}, "seed"),
        ([], {"confidence": 1.0}, "confidence"),
        ([], {"confidence": math.nan}, "confidence"),
    ],
)
def test_impossible_measurements_are_refused_when_created(overrides, rest, field):
    with pytest.raises(ConfigurationError, match=f"^{field}: "):
        asked(*overrides, **rest)
    asked()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ("data.peers=7", "the data have only 7 rows for training"),
        ("policy.minimum_size=9", "peers refuse a cluster below policy.minimum_size"),
        ("data.test_share=0", "no rows are held out"),
    ],
)
def test_a_missing_accuracy_comes_with_its_reason(setting, reason):
    row = measure(asked(FIXED, setting, trials=100), 8)
    assert row.accuracy is None
    assert f"size 8: no accuracy: {reason}" in printed_answer.text([row])


@pytest.mark.medium
def test_the_progress_of_an_attack_has_plain_words():
    shown = []
    measure(asked(FIXED, trials=200, steps=20_000, accuracy=False), 8, progress=shown.append)
    stages = dict.fromkeys(text.partition(",")[0] for text in shown if text.endswith(" %"))
    assert list(stages) == ["size 8: finding an attack", "size 8: preparing", "size 8: attacking"]
