"""A comparison at several epsilons has the points of separate ones, and its figure says which guarantees differ."""

import csv
import io
import pickle
from dataclasses import replace

import numpy as np
import pytest
from matplotlib import pyplot
from matplotlib.figure import Figure
from sklearn.datasets import load_iris, make_classification

from p2p_labeldp import ConfigurationError, compare, simulate
from p2p_labeldp.comparing.output import printed_answer, printed_curves
from p2p_labeldp.comparing.output.result_files import table_of
from p2p_labeldp.experiment import fitted_clusters, training
from p2p_labeldp.reports import plots
from p2p_labeldp.reports.terminal import layout

pytestmark = pytest.mark.slow

TWO_CLASSES = {"data": "breast-cancer", "peers": 120, "clusters": 4, "trials": 2, "seed": 3}
IRIS = {"data": "iris", "trials": 2, "seed": 0}
BEST = "uniform_rr_best_fit"


class Unchanged_labels_with_a_long_name:
    def __init__(self, *, num_classes, epsilon):
        self.num_classes, self.epsilon = num_classes, epsilon

    def release(self, labels, clusters, *, count, rng):
        return labels


@pytest.fixture(scope="module")
def curves():
    return compare(**TWO_CLASSES, epsilons=np.array([2, 0.01, 0.5, 2]))


def points_of(curves, key):
    return [point for point in curves.points if point.key == key]


def words_in(figure):
    return " ".join(" ".join(text.get_text() for text in figure.findobj(pyplot.Text)).split())


def test_each_distinct_epsilon_has_the_result_of_a_separate_comparison(curves):
    assert curves.epsilons == (0.01, 0.5, 2.0)
    assert list(curves.comparisons) == [compare(**TWO_CLASSES, epsilon=epsilon) for epsilon in curves.epsilons]
    points = {(point.epsilon, point.key): point for point in curves.points}
    for comparison in curves.comparisons:
        for row in comparison.rows:
            point = points[comparison.epsilon, row.key]
            assert (point.accuracy_low, point.accuracy, point.accuracy_high) == (row.low, row.accuracy, row.high)
            assert (point.auc, point.delta, point.against) == (row.auc, row.delta, row.against)
    assert pickle.loads(pickle.dumps(curves)) == curves


def test_the_suggested_clusters_of_a_table_follow_epsilon():
    X, y = make_classification(400, 6, n_informative=5, n_redundant=0, n_classes=4, random_state=0)
    X, y = np.tile(X, (2, 1)) + np.arange(800)[:, None] / 1e4, np.tile(y, 2)
    options = {"trials": 2, "seed": 1, "method": "plain", "minimum_size": 5, "peers": 450}
    small, large = compare(X, y, epsilons=[0.5, 4], **options).comparisons
    assert small.cluster_sizes != large.cluster_sizes
    assert large == compare(X, y, epsilon=4, **options)


def test_a_trial_fits_its_clusters_and_its_model_without_privacy_once(monkeypatch):
    calls = []

    def counted(module, name):
        function = getattr(module, name)
        monkeypatch.setattr(module, name, lambda *args, **kwargs: calls.append(name) or function(*args, **kwargs))

    counted(fitted_clusters, "fit")
    counted(training, "non_private_model")
    compare(**IRIS, epsilons=[1, 2, 3])
    assert calls == ["fit", "non_private_model"] * 2


def test_the_line_of_flipping_alone_is_the_fit_of_the_verdict(curves):
    lines = {line.get_label(): line for line in curves.plot(Figure().subplots()).lines}
    resampled = lines["resampling"].get_ydata()
    flipped = lines["flipping alone, best fit"].get_ydata()
    assert resampled - flipped == pytest.approx([one.against_flipping.mean for one in curves.comparisons])
    assert any(flipped > [point.accuracy for point in points_of(curves, "uniform_rr")])
    assert lines["resampling"].get_color() == plots.MODEL
    assert lines["without privacy"].get_ydata()[0] == points_of(curves, "none")[0].accuracy
    assert lines["best constant"].get_ydata()[0] == points_of(curves, "majority")[0].accuracy
    assert len(lines) == 6


@pytest.mark.filterwarnings("ignore:'x0' alone reveals")  # the rare class lies four deviations away
def test_a_rare_class_gets_only_the_auc_and_its_mean_says_how_many_trials_it_has():
    labels = np.arange(200) % 25 == 0
    features = np.random.default_rng(0).normal(size=(200, 2)) + np.outer(labels, [4, 0])
    options = {"trials": 5, "seed": 0, "clusters": 4, "test_size": 0.1}
    found = compare(features, labels, epsilons=[2], **options)
    (comparison,) = found.comparisons
    assert 1 < comparison.auc_trials == len(comparison.against_flipping.differences) < 5
    figure = found.figure()
    assert [axes.get_ylabel() for axes in figure.axes if axes.axison] == ["held-out AUC"]
    references = {line.get_label(): line.get_ydata()[0] for line in figure.axes[0].lines[-2:]}
    assert references == {"without privacy": points_of(found, "none")[0].auc, "guessing": 0.5}
    verbose = layout.as_text(printed_answer.sections(comparison, title="t", verbose=True), width=200)
    for text in (words_in(figure), repr(found), comparison._repr_html_(), verbose):
        assert f"{comparison.auc_trials} of the 5 trials" in text
        assert ("best constant" if text is verbose else "guessing") in text  # that table also has the accuracy
    assert {row["auc_trials"] for row in csv.DictReader(io.StringIO(table_of(found)))} == {str(comparison.auc_trials)}
    assert "judge by the AUC" in found.plot(Figure().subplots()).get_ylabel()


def test_every_figure_names_its_data_and_the_guarantees(curves):
    own = Figure().subplots()
    assert curves.plot(own) is own
    assert own.get_ylabel() == "held-out accuracy"
    new = curves.plot()
    assert pyplot.gca() is new
    new.figure.savefig(io.BytesIO())
    pyplot.close(new.figure)
    saved = curves.figure()
    assert [axes.get_ylabel() for axes in saved.axes[:2]] == ["held-out accuracy", "held-out AUC"]
    for figure in (own.figure, new.figure, saved):
        for words in ("breast-cancer: 120 peers", "the learner alone", "everybody but the trainer", "δ", "true labels"):
            assert words in words_in(figure)
    assert "they are not private" in words_in(saved)


def test_a_named_mechanism_gets_a_line_and_its_guarantee_stays_a_claim():
    options = {"mechanism": Unchanged_labels_with_a_long_name, "model": "naive_bayes", "adversary": "malicious"}
    found = compare(**IRIS, epsilons=1, **options)
    assert found.drawn == ("resampling", BEST, "own", "dp_sgd")
    for text in (" ".join(repr(found).split()), words_in(found.figure())):
        assert "... (claimed)" in text
        assert "best fit" not in text  # another model gets no strong fit
        assert "Flipping alone may do better" in text
        assert "a learner that breaks the protocol" in text
    with pytest.raises(ConfigurationError, match=r"^metric: 'auc' given; these data have 'accuracy'$"):
        found.plot(metric="auc")


def test_a_mechanism_that_cannot_reach_an_epsilon_leaves_a_gap(curves):
    missing, *others = points_of(curves, "masked_feature_sums")
    assert (missing.accuracy, "too small" in missing.left_out) == (None, True)
    assert all(point.accuracy and point.left_out is None for point in others)
    drawn = replace(curves, drawn=("resampling", BEST, "masked_feature_sums"))
    assert "masked feature sums cannot run at epsilon 0.01" in repr(drawn)
    assert list(np.isnan(drawn.plot(Figure().subplots()).lines[2].get_ydata())) == [True, False, False]


@pytest.mark.filterwarnings("ignore:no installed font has")
def test_a_users_text_is_no_formula_and_no_markup(curves):
    named = replace(curves, data="=$\\frac$<b>患者")
    assert {row["data"] for row in csv.DictReader(io.StringIO(table_of(named)))} == {f"'{named.data}"}
    assert "&lt;b&gt;" in named._repr_html_()
    assert plots.as_png(named.figure()).startswith(b"\x89PNG")  # a formula would raise, and so would a warning


def test_the_answer_for_a_hundred_epsilons_fits_one_screen(curves):
    epsilons = [number / 7 for number in range(1, 101)]
    last = curves.comparisons[-1]
    signs = [{"low": 0.1, "high": 0.2}, {"low": -0.2, "high": -0.1}, {"low": -0.1, "high": 0.1}]
    differences = [replace(last.against_flipping, **sign) for sign in signs]
    comparisons = [
        replace(last, epsilon=epsilon, against_flipping=differences[number % 3])
        for number, epsilon in enumerate(epsilons)
    ]
    at_two = [point for point in curves.points if point.epsilon == 2]
    points = [replace(point, epsilon=epsilon) for epsilon in epsilons for point in at_two]
    many = replace(curves, comparisons=comparisons, points=points)
    lines = layout.as_text(printed_curves.sections(many), width=80).splitlines()
    assert len(lines) <= 21
    assert max(map(len, lines)) <= 80
    said = " ".join(" ".join(lines).split())
    assert "of the 100 epsilons" in said
    assert "beats flipping alone at 34 epsilons from 0.142857 to 14.2857, and loses at 33 epsilons" in said


def test_the_adversary_of_masked_sums_has_the_configured_share():
    (found,) = compare(**IRIS, epsilons=[1], settings={"mechanism.colluding_share": 0.2}).comparisons
    assert [row.against for row in found.rows if "%" in row.against] == [
        "the learner with 20 % of a group",
        "the learner with 20 % of the peers",
    ]


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ({"epsilons": []}, "a list of numbers"),
        ({"epsilons": "1,2"}, "a list of numbers"),
        ({"epsilons": [1, True]}, "a list of numbers"),
        ({"epsilons": [1, 0]}, "above 0"),
        ({"epsilons": [1, float("nan")]}, "finite"),
        ({"epsilons": [1, 701]}, "at most 700"),
        ({"epsilons": [1, 1e-4]}, "more than 0.0002"),
        ({"epsilons": range(1, 102)}, "at most 100"),
        ({"epsilons": [1], "epsilon": 1.0}, "together with epsilon"),
        ({"epsilons": [1], "settings": {"mechanism.target_epsilon": 1}}, "together with settings"),
    ],
)
def test_wrong_epsilons_are_refused_by_their_name(arguments, problem):
    with pytest.raises(ConfigurationError, match=f"^epsilons: .*{problem}"):
        compare(**IRIS, **arguments)


def test_other_guesses_lead_to_epsilons(curves):
    X, y = load_iris(return_X_y=True)
    for function in (compare, simulate):
        with pytest.raises(ConfigurationError, match=r"one number is needed; `compare\(epsilons="):
            function(X, y, epsilon=np.array([0.5, 1]))
    with pytest.raises(TypeError, match=r"did you mean epsilon="):  # which then gets the error above
        simulate(X, y, epsilons=[0.5, 1])
    with pytest.raises(AttributeError, match=r"epsilons=\[0.5, 1, 2\]\).plot\(\)"):
        curves.comparisons[0].plot()
