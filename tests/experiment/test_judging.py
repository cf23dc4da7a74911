"""A run without a seed gives its held-out labels its epsilon, and reads them only through the noisy counts."""

from dataclasses import replace

import msgspec
import numpy as np
import pytest

from p2p_labeldp import simulate
from p2p_labeldp.experiment import judging
from p2p_labeldp.reports import privacy_answer, summary
from p2p_labeldp.results import held_out_counts


def table(classes=2, rows=300):
    rng = np.random.default_rng(0)
    features = rng.normal(size=(rows, 2))
    return {"X": features, "y": np.digitize(features[:, 0] + rng.normal(size=rows), [0, 1][: classes - 1])}


@pytest.fixture
def released(monkeypatch):
    """The counts that runs have released."""
    count, all_counts = held_out_counts.count, []

    def recording(*arguments, **keywords):
        all_counts.append(count(*arguments, **keywords))
        return all_counts[-1]

    monkeypatch.setattr(held_out_counts, "count", recording)
    return all_counts


@pytest.mark.parametrize(
    "settings",
    [
        {"epsilon": 0.7},
        {"flip": 0.1},
        {"mechanism": "uniform_rr"},
        {"mechanism": "masked_counts"},
        {"mechanism": "cluster_rr"},
    ],
    ids=str,
)
def test_the_labels_are_counted_once_with_the_epsilon_against_the_learner(released, settings):
    result = simulate(**table(), **settings).result
    (counts,) = released
    assert counts.epsilon == result.accuracy.epsilon == privacy_answer.decided(result).learner.epsilon < 2
    assert (result.accuracy.private, result.accuracy.interval) == (result.verdict.accuracy, result.verdict.interval)
    assert [one.rows for one in result.verdict.classes] == counts.by_class()[0].tolist()


@pytest.mark.parametrize("settings", [{"data": "iris", "seed": 0}, {"data": "iris", "mechanism": "none"}], ids=str)
def test_a_run_that_is_not_private_has_exact_figures(released, settings):
    result = simulate(**settings).result
    assert [counts.is_exact for counts in released] == [True]
    assert (result.accuracy.epsilon, result.verdict.has_noise) == (None, False)


@pytest.mark.parametrize("classes", [2, 3])
def test_other_held_out_labels_with_the_same_noisy_counts_give_the_same_figures(monkeypatch, released, classes):
    judge, calls = judging.judge, []
    monkeypatch.setattr(
        judging, "judge", lambda *given, **named: calls.append((given, named)) or judge(*given, **named)
    )
    result = simulate(**table(classes)).result
    (((prepared, *others), named),) = calls
    monkeypatch.setattr(held_out_counts, "count", lambda *_given, **_named: released[0])
    one_class = replace(prepared.split, test_labels=np.zeros_like(prepared.split.test_labels))
    again = judge(replace(prepared, split=one_class), *others, **named)
    assert msgspec.json.encode(again) == msgspec.json.encode((result.accuracy, result.verdict))


def test_rows_that_the_noise_would_drown_are_not_counted(released):
    result = simulate(**table(), mechanism="uniform_rr", epsilon=0.01).result
    assert (released, result.accuracy.private, result.verdict) == ([], None, None)
    assert summary.usefulness(result) == f"The model was not tested: {judging.TOO_FEW_ROWS}."
