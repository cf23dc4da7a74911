"""Draws a score of the models, between its two baselines, against the size that their clusters really had."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from p2p_labeldp.measuring.output import size_axes
from p2p_labeldp.measuring.output.bands import Band, Estimate
from p2p_labeldp.reports import plots
from p2p_labeldp.results.leading_score import Score

_LEAST_RANGE = 0.25  # on a shorter axis, differences of a few held-out rows would look like a trend
_RING: Any = {"color": "black", "markersize": 10, "markerfacecolor": "none"}
_NOTE: Any = {"color": plots.LOCAL, "fontsize": 8}
_UPRIGHT_NOTE: Any = _NOTE | {"rotation": 90, "ha": "center"}


def draw(axis: Any, bands: Sequence[Band], score: Score) -> None:
    """Draws the score of the bands, of which at least one has runs. A size without any model has a gap and a note."""
    played = sorted((band for band in bands if band.has_runs), key=lambda band: band.size_of_scores)
    sizes = [band.size_of_scores for band in played]
    if scored := [band for band in played if _mean(band, score) is not None]:
        fullest = max(scored, key=lambda band: _runs_with(score, band))
        _draw_baselines(axis, sizes, fullest, score)
        _draw_means(axis, played, score, label=_name_of_means(scored, runs=fullest.runs))
        _fit_heights(axis)
        _mark_doubtful_means(axis, scored, score)
    for band in bands:
        if note := _note_without_score(band, largest=sizes[-1]):
            middle = {"transform": axis.get_xaxis_transform(), "va": "center"}
            axis.text(band.size_of_scores, 0.5, note, **middle, **_UPRIGHT_NOTE)
    axis.set(ylabel=f"held-out {score.printed}")
    size_axes.label_sizes(axis, bands, sizes, "actual cluster size (median)")


def _mean(band: Band, score: Score) -> float | None:
    return band.auc if score is Score.AUC else band.accuracy


def _estimate(band: Band, score: Score) -> Estimate | None:
    return band.auc_estimate if score is Score.AUC else band.accuracy_estimate


def _fit_heights(axis: Any) -> None:
    axis.margins(y=0.13)
    low, high = axis.get_ylim()
    top = min(1.02, max(high, (low + high + _LEAST_RANGE) / 2))
    axis.set_ylim(min(low, top - _LEAST_RANGE), top)


def _runs_with(score: Score, band: Band) -> int:
    without_auc = band.runs_without_auc if score is Score.AUC else 0
    return band.runs - band.runs_without_model - without_auc


def _note_without_score(band: Band, *, largest: int) -> str:
    """Returns the note in place of a point, if any. ``largest`` is the largest size that has runs."""
    if not band.has_runs:
        return "too few rows" if band.cluster_size > largest else ""
    if band.accuracy is not None:
        return ""
    is_always = band.runs_without_model >= band.runs  # earlier versions saved no score if a single run gave no model
    return "no model" if is_always else f"no model in {band.runs_without_model} of {band.runs} runs"


def _name_of_means(bands: Sequence[Band], *, runs: int) -> str:
    words = ["with privacy"]
    if runs:
        words.append(f"mean of {runs} runs")
    if any(band.accuracy_estimate for band in bands):
        words.append("95 % interval")
    return ", ".join(words)


def _draw_baselines(axis: Any, sizes: Sequence[int], band: Band, score: Score) -> None:
    """Draws the score without privacy, and that without knowledge. The name of the latter stands at its line."""
    ceiling = band.auc_non_private if score is Score.AUC else band.accuracy_non_private
    size_axes.draw_line(axis, sizes, [ceiling] * len(sizes), ":", color=plots.LOCAL, label="without privacy")
    floor = score.without_knowledge(band.accuracy_constant)
    if floor is not None:
        size_axes.draw_line(axis, sizes, [floor] * len(sizes), "-.", color="0.6")
        axis.annotate(score.baseline_name, (sizes[0], floor), xytext=(6, 3), textcoords="offset points", **_NOTE)


def _draw_means(axis: Any, bands: Sequence[Band], score: Score, *, label: str) -> None:
    if with_bars := [band for band in bands if _estimate(band, score)]:
        low, middle, high = np.array([_estimate(band, score) for band in with_bars]).T
        errors = np.maximum((middle - low, high - middle), 0)  # rounding can put the mean of equal values beyond an end
        sizes = [band.size_of_scores for band in with_bars]
        axis.errorbar(sizes, middle, errors, fmt="none", color=plots.MODEL, capsize=3)
    _draw_points(axis, bands, score, "o-", color=plots.MODEL, markersize=4.5, label=label)


def _mark_doubtful_means(axis: Any, bands: Sequence[Band], score: Score) -> None:
    """Marks the means of runs with a single cluster, and those that lack some runs."""
    if single := [band for band in bands if band.has_single_cluster_runs]:
        _draw_points(axis, single, score, "o", label="all rows in one cluster", **_RING)
    if lacking := [band for band in bands if band.runs_without_model]:
        _draw_points(axis, lacking, score, "X", color="tab:red", markersize=8, label="some runs gave no model")
    for band in bands:
        if (count := _runs_with(score, band)) < band.runs:
            height = _mean(band, score)
            assert height is not None  # only bands with this score are marked
            is_high = height > sum(axis.get_ylim()) / 2
            inwards = {"xytext": (-7, -8 if is_high else 8), "va": "top" if is_high else "bottom"}
            point = (band.size_of_scores, height)
            axis.annotate(f"{count} of {band.runs} runs", point, textcoords="offset points", **inwards, **_UPRIGHT_NOTE)


def _draw_points(axis: Any, bands: Sequence[Band], score: Score, shape: str, **style: Any) -> None:
    sizes = [band.size_of_scores for band in bands]
    size_axes.draw_line(axis, sizes, [_mean(band, score) for band in bands], shape, **style)
