"""The table and the figure of a sweep lead with the score that judges the model, and hide no run without a model."""

import itertools
import pickle
import re

import numpy as np
import pytest

from p2p_labeldp.config.origins import KEYS
from p2p_labeldp.sweeping import row
from p2p_labeldp.sweeping.computing.setting_names import name_of
from p2p_labeldp.sweeping.output.setting_labels import figure_name_of
from p2p_labeldp.sweeping.result import Sweep

LEAVING = "conditions.leaving"
GOOD = {"peers": 100, "reported": 80, "accuracy": 0.8, "auc": 0.8764, "clusters": 5}
GOOD |= {"accuracy_non_private": 0.85, "auc_non_private": 0.9126, "accuracy_majority": 0.6}
LUCKY = GOOD | {"accuracy": 0.84, "auc": 0.9}
LOST = GOOD | {"reported": 0, "accuracy": None, "auc": None}
RARE = GOOD | {"accuracy_majority": 0.95}


def sweep_of(varied, *points, method=None):
    """Returns a sweep whose points have these runs."""
    rows = [
        row.of_run(dict(zip(varied, values, strict=True)), figures, seed=seed, error=None)
        for values, runs in zip(itertools.product(*varied.values()), points, strict=True)
        for seed, figures in enumerate(runs)
    ]
    return Sweep("t.csv", "population", "simulated", varied, len(points[0]), {}, rows, (), method)


def cells(done):
    return [re.split(r" {2,}", line) for line in repr(done).splitlines()[1:] if "  " in line]


def panels(done):
    return [axes.get_ylabel().split()[1] for axes in done.figure().axes]


@pytest.mark.medium
def test_the_auc_leads_with_three_digits_and_both_baselines():
    done = sweep_of({LEAVING: [0]}, [GOOD, GOOD])
    assert cells(done) == [["leaving", "AUC", "accuracy", "reported"], ["0", "0.876", "0.800", "80.0%"]]
    assert "The AUC is 0.913 without privacy, and 0.500 by guessing." in repr(done)
    assert panels(done) == ["AUC", "accuracy"]
    names = {text.get_text(): text.xy[1] for text in done.figure().axes[0].texts}
    assert names == {"without privacy": 0.9126, "guessing": 0.5}


@pytest.mark.parametrize(
    ("figures", "method", "scores"),
    [
        (RARE, None, ["AUC"]),
        (RARE, "plain", ["AUC", "accuracy"]),
        (RARE | {"auc": None, "auc_non_private": None}, None, ["accuracy"]),
    ],
)
@pytest.mark.medium
def test_the_accuracy_is_left_out_only_where_rare_cases_are_flagged(figures, method, scores):
    done = sweep_of({LEAVING: [0]}, [figures], method=method)
    assert cells(done)[0][1:-1] == panels(done) == scores


def test_each_varied_method_decides_about_its_own_accuracy():
    done = sweep_of({"learner.method": ["risk", "plain"]}, [RARE], [RARE])
    assert [row[2] for row in cells(done)] == ["accuracy", "-", "0.800"]


@pytest.mark.medium
def test_lucky_runs_do_not_continue_the_line_and_lost_ones_have_no_score():
    done = sweep_of({LEAVING: [0, 0.3, 0.6]}, [GOOD] * 3, [LUCKY, LOST, LOST], [LOST] * 3)
    assert [row[1:3] for row in cells(done)[1:]] == [["0.876", "3 of 3"], ["(0.900)", "1 of 3"], ["-", "0 of 3"]]
    assert "too optimistic" in repr(done)
    axes = done.figure().axes[0]
    means = {line.get_marker(): line.get_ydata() for line in reversed(axes.lines)}
    np.testing.assert_allclose(means["o"], [0.8764, np.nan, np.nan])
    np.testing.assert_allclose(means["x"], [0.9, np.nan])
    assert [text.get_text() for text in axes.texts[2:]] == ["failed runs (no model), out of 3:", "0", "2", "all"]


@pytest.mark.medium
def test_a_sweep_without_any_model_still_has_its_baselines():
    done = sweep_of({LEAVING: [0.8, 0.9]}, [LOST], [LOST])
    assert (cells(done)[0][1], panels(done)[0]) == ("AUC", "AUC")
    assert "0.913 without privacy" in repr(done)


@pytest.mark.medium
def test_a_mean_says_how_many_runs_have_an_auc():
    done = sweep_of({LEAVING: [0]}, [GOOD, GOOD, GOOD | {"auc": None, "auc_non_private": None}])
    assert [row[1:3] for row in cells(done)] == [["AUC", "with AUC"], ["0.876", "2 of 3"]]
    assert [text.get_text() for text in done.figure().axes[0].texts[2:]] == ["runs without an AUC, out of 3:", "1"]


@pytest.mark.medium
def test_a_point_without_privacy_does_not_get_the_best_delta():
    guarantees = [(1, 0.01), (1, 0.001), (np.inf, 0)]
    runs = [[GOOD | {"epsilon": epsilon, "delta": delta, "epsilon_proved": True}] for epsilon, delta in guarantees]
    *_, of_epsilon, of_delta = sweep_of({"mechanism.kind": ["a", "b", "none"]}, *runs).figure().axes
    np.testing.assert_allclose(of_delta.lines[0].get_ydata(), [0.01, 0.001, np.nan])
    assert [text.get_text() for axes in (of_epsilon, of_delta) for text in axes.texts] == ["no privacy"] * 2


def beside_a_variant(*deltas):
    """Returns a sweep of resampling, and of a user's mechanism that claims no epsilon."""
    unstated = GOOD | {"epsilon": np.inf, "delta": 0, "local_epsilon": np.inf, "epsilon_proved": False}
    stated = [GOOD | {"epsilon": 1, "delta": delta, "local_epsilon": 2, "epsilon_proved": True} for delta in deltas]
    varied = {"clusters.size": [16, 64], "mechanism.kind": ["resampling", "own"]}
    return sweep_of(varied, *([run] for one in stated for run in (one, unstated)))


def test_a_missing_claim_is_not_shown_as_an_infinite_epsilon():
    done = beside_a_variant(0.01, 0.001)
    assert [row[-2:] for row in cells(done)[:3]] == [["epsilon", "delta"], ["1", "0.01"], ["none stated", "-"]]


@pytest.mark.medium
@pytest.mark.parametrize("second_delta", [0.001, 0.00001], ids=["linear", "logarithmic"])
def test_the_words_for_a_missing_claim_stand_above_all_points(second_delta):
    figure = beside_a_variant(0.01, second_delta).figure()
    figure.draw_without_rendering()
    marked = [(axes, text) for axes in figure.axes for text in axes.texts if text.get_text() == "none stated"]
    assert len(marked) == 4
    for axes, text in marked:
        points = axes.lines[0].get_window_extent()
        assert text.get_window_extent().y0 > points.y1


def test_a_pickle_does_not_bring_back_the_means_of_an_earlier_version():
    done = sweep_of({LEAVING: [0.9]}, [LOST])
    del done.rows[0]["auc_non_private"]
    vars(done)["means"] = [{"accuracy": 0.6}]
    assert pickle.loads(pickle.dumps(done)).means[0]["accuracy"] is None


def test_the_pickle_of_a_printed_sweep_names_no_internal_class():
    done = sweep_of({LEAVING: [0]}, [GOOD])
    text = repr(done)
    pickled = pickle.dumps(done)
    assert b"PointMeans" not in pickled
    assert repr(pickle.loads(pickled)) == text


@pytest.mark.parametrize("counts", [(12, 2), (30, 3), (2, 12), (5, 9), (1, 14), (4, 3, 3), (3, 2, 7)])
def test_a_shortened_table_has_each_value_of_the_further_settings(counts):
    keys = ["data.peers", "clusters.size", "topology.degree"]
    varied = {key: list(range(count)) for key, count in zip(keys, counts, strict=False)}
    done = sweep_of(varied, *[[GOOD]] * np.prod(counts))
    first, *others = list(zip(*cells(done)[1:], strict=True))[: len(counts)]
    assert len(repr(done).splitlines()) <= 22
    assert (first[0], first[-1]) == ("0", str(counts[0] - 1))
    assert [len(set(column)) for column in others] == list(counts[1:])


def test_every_setting_has_a_name_of_its_own_in_words():
    keys = [key for key in KEYS if not key.startswith("updates.")]
    for names in ([name_of(key) for key in keys], [figure_name_of(key, [1]) for key in keys]):
        assert len(set(names)) == len(keys)
        assert [name for name in names if re.search("[._]", name)] == []


@pytest.mark.medium
@pytest.mark.parametrize("varied_first", [True, False])
def test_long_paths_with_the_same_end_are_told_apart(varied_first):
    paths = {"topology.path": [f"{city}/contacts-of-the-second-survey/graph.txt" for city in ("graz", "linz")]}
    varied = paths | {LEAVING: [0.1]} if varied_first else {LEAVING: [0.1]} | paths
    done = sweep_of(varied, [GOOD], [LUCKY])
    figure = done.figure()
    in_figure = [text.get_text() for text in figure.findobj(lambda part: hasattr(part, "get_text"))]
    for city in ("graz", "linz"):
        assert f"{city}/contacts" in repr(done)
        assert any(f"{city}/contacts" in text for text in in_figure)
