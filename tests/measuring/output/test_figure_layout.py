"""The figures of a measurement draw each value where it belongs, and mark what would mislead."""

import math
from dataclasses import replace

import pytest

from p2p_labeldp.measuring.output.bands import Band
from p2p_labeldp.measuring.output.figure_layout import bands_against_size, overview_against_size
from p2p_labeldp.reports import plots
from p2p_labeldp.results.leading_score import Score

ESTIMATED = Band(cluster_size=512, measured=0.2, exact=0.3, shuffle=0.5, local=2.2, estimate=(0.27, 0.33, 0.36))
BANDS = [
    Band(cluster_size=8, measured=0.7, exact=0.9, shuffle=2.1, local=2.2, accuracy=0.9, accuracy_non_private=0.92),
    Band(cluster_size=64, measured=0.5, exact=0.8, shuffle=1.9, local=2.2, accuracy=0.8, accuracy_non_private=0.92),
    Band(cluster_size=512, measured=0.0, exact=0.3, shuffle=0.5, local=2.2),
]


def labels(figure):
    return [text.get_text() for legend in figure.legends for text in legend.get_texts()]


def test_the_figure_has_measured_exact_shuffler_and_local_epsilon():
    figure = bands_against_size([replace(ESTIMATED, colluder=2.1)], title="t")
    axis, ratio = figure.axes
    assert labels(figure)[-1] == "measured"
    by_label = {line.get_label(): list(line.get_ydata()) for line in axis.lines}
    assert by_label["against the learner alone, exact"] == [0.3]
    assert by_label["measured lower bound"] == [0.2]
    assert by_label["trusted shuffler, same flips"] == [0.5]
    assert by_label["against the learner and one colluding member"] == [2.1]
    assert (axis.get_xscale(), axis.get_yscale(), ratio.get_xscale()) == ("log", "log", "log")
    for one, ends in ((axis, [0.27, 0.36]), (ratio, [0.9, 1.2])):
        assert one.collections[0].get_segments()[0][:, 1] == pytest.approx(ends)


@pytest.mark.medium
@pytest.mark.parametrize(("bound", "is_visible"), [(0.0, False), (0.01, False), (0.2, True)])
def test_the_legend_has_lower_bounds_only_if_one_is_visible(bound, is_visible):
    figure = bands_against_size([replace(ESTIMATED, measured=bound)], title="t")
    assert ("measured lower bound" in labels(figure)) == is_visible


def test_the_flip_probability_has_an_axis_if_it_depends_on_the_size():
    planned = [replace(BANDS[2], cluster_size=size, flip_probability=flip) for size, flip in ((8, 0.08), (64, 0.03))]
    assert list(bands_against_size(planned, title="t").axes[1].lines[0].get_ydata()) == [0.08, 0.03]
    assert len(bands_against_size([replace(one, flip_probability=0.1) for one in planned], title="t").axes) == 1


def test_accuracy_has_its_own_axis_if_there_is_any():
    figure = bands_against_size(BANDS, title="t")
    assert len(figure.axes) == 2
    assert [list(line.get_xdata()) for line in figure.axes[1].lines] == [[8, 64], [8, 64]]


def overview(*bands, **options):
    return overview_against_size(bands, title="t", stated="s", measured="m", **options)


def points_of(axis):
    return {line.get_label(): line.get_xydata().tolist() for line in axis.lines}


def notes_of(axis):
    return [text.get_text() for text in axis.texts]


def test_a_score_is_drawn_at_the_size_that_its_clusters_had():
    large = replace(BANDS[1], cluster_size=512, real_size=718, has_single_cluster_runs=True)
    epsilon, accuracy = overview(BANDS[0], large).axes
    assert points_of(epsilon)["s"] == [[8, 0.9], [512, 0.8]]
    assert points_of(accuracy)["with privacy"] == [[8, 0.9], [718, 0.8]]
    assert points_of(accuracy)["all rows in one cluster"] == [[718, 0.8]]
    assert list(accuracy.get_xticks()) == [8, 718]
    assert accuracy.get_xlim() == epsilon.get_xlim()


def test_a_size_without_a_model_has_no_point_and_a_mean_of_fewer_runs_is_marked():
    full = replace(BANDS[0], runs=5)
    none = replace(full, cluster_size=16, accuracy=None, runs_without_model=5)
    some = replace(full, cluster_size=32, runs_without_model=2)
    accuracy = overview(full, none, some, BANDS[2]).axes[1]
    assert math.isnan(points_of(accuracy)["with privacy, mean of 5 runs"][1][1])
    assert points_of(accuracy)["some runs gave no model"] == [[32, 0.9]]
    assert notes_of(accuracy) == ["3 of 5 runs", "no model", "too few rows"]
    empty = overview(none).axes[1]
    assert (list(empty.lines), notes_of(empty)) == ([], ["no model"])


def test_the_auc_has_both_baselines_and_counts_its_own_runs():
    band = replace(BANDS[0], auc=0.97, auc_non_private=0.99, runs=5, runs_without_auc=1)
    auc = overview(band, replace(band, cluster_size=64), score=Score.AUC).axes[1]
    assert sorted(line.get_ydata()[0] for line in auc.lines) == [0.5, 0.97, 0.99]
    assert notes_of(auc) == ["guessing", "4 of 5 runs", "4 of 5 runs"]


@pytest.mark.medium
def test_resampling_and_the_model_without_privacy_look_as_in_a_comparison():
    bands = [replace(band, flip_probability=0.1) for band in BANDS]
    detailed = bands_against_size(bands, title="t", stated="exact")
    simple = overview_against_size(bands, title="t", stated="exact", measured="measured")
    for figure in (detailed, simple):
        colours = {line.get_label(): line.get_color() for axis in figure.axes for line in axis.lines}
        assert colours["with privacy"] == colours["exact"] == plots.MODEL
        assert colours["without privacy"] == plots.LOCAL
        assert plots.FLIPPING not in colours.values()


@pytest.mark.medium
def test_the_overview_shows_the_trade_on_an_axis_that_does_not_magnify_noise():
    shared = {"flip_probability": 0.1, "accuracy": 0.9, "accuracy_estimate": (0.89, 0.9, 0.91)}
    small = replace(BANDS[0], **shared, accuracy_constant=0.88, delta=1 / 64)
    large = replace(small, cluster_size=64, delta=1 / 4096, local=3.4)
    epsilon, accuracy = overview(small, large).axes
    (delta,) = epsilon.child_axes
    assert list(epsilon.lines[1].get_ydata()) == [2.2, 3.4]
    assert [(label.get_position()[0], label.get_text()) for label in delta.get_xticklabels()] == [
        (8, "1.57e-2"),
        (64, "2.45e-4"),
    ]
    assert [[8, 0.88], [64, 0.88]] in points_of(accuracy).values()
    assert notes_of(accuracy) == ["best constant"]
    assert accuracy.collections[0].get_segments()[0][:, 1] == pytest.approx([0.89, 0.91])
    assert accuracy.get_ylim() == pytest.approx((0.77, 1.02))


def test_the_rate_of_the_paper_is_visible_where_the_paper_gives_one():
    bands = [replace(BANDS[0], paper=math.inf), replace(BANDS[2], paper=0.14)]
    axis = bands_against_size(bands, title="t").axes[0]
    (line,) = [line for line in axis.lines if line.get_label().startswith("paper")]
    assert line.get_xydata().tolist() == [[512, 0.14]]
    assert axis.get_ylim()[0] < 0.14


@pytest.mark.slow
def test_the_legends_fit_side_by_side():
    full = {"flip_probability": 0.1, "colluder": 2.1, "paper": 0.2, "runs": 5, "accuracy_estimate": (0.8, 0.9, 1)}
    bands = [replace(BANDS[0], **full), replace(ESTIMATED, flip_probability=0.1)]
    figure = bands_against_size(bands, title="t", stated="against the learner alone, claimed, not proved")
    figure.draw_without_rendering()
    left, right = (legend.get_window_extent() for legend in figure.legends)
    assert 0 <= left.x0 < left.x1 < right.x0 < right.x1 <= figure.bbox.width


def test_the_figure_without_flips_is_empty_and_raises_no_error():
    endless = Band(cluster_size=8, measured=3.0, exact=math.inf, shuffle=math.inf, local=math.inf)
    figure = bands_against_size([endless], title="t")
    assert [text.get_text() for text in figure.axes[0].texts] == ["no flips: ε is infinite"]
    figure.draw_without_rendering()
