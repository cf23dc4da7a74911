"""What the panel of a score has besides its means: both baselines, and a strip that counts the runs without it."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from p2p_labeldp.reports import plots
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.sweeping.means import PointMeans
from p2p_labeldp.sweeping.output import scores
from p2p_labeldp.sweeping.record import SweepRecord

_DASHES = (":", "-.")  # of the baselines, in their order
_MOST_ROWS = 4  # of the strip; more lines are counted together
_ROW_HEIGHT = 0.07  # as a share of the panel
_MARGIN = 0.1  # above and below the scores, as a share of their range; the names of the baselines stand there


class SweepLine(NamedTuple):
    """The ``points`` that differ only in the first setting, with their ``label`` in the legend and their ``style``."""

    points: Sequence[PointMeans]
    label: str
    style: dict[str, Any]


def complete(axes: Any, sweep: SweepRecord, score: Score, places: Any, lines: Sequence[SweepLine]) -> None:
    """Completes a panel whose means are drawn. ``places`` has the position of each value of the first setting."""
    axes.set_ylabel(f"held-out {score.printed} (1 is perfect)")
    low, high = _draw_baselines(axes, sweep, score, places, lines)
    drawn = [value for value in (low, high, *axes.dataLim.intervaly) if np.isfinite(value)]
    margin = _MARGIN * (np.ptp(drawn) or 1)
    bottom, top = min(drawn) - margin, max(drawn) + margin
    axes.set_ylim(bottom, top)
    axes.set_yticks([tick for tick in axes.get_yticks() if max(0, bottom) - 1e-9 <= tick <= min(1, top) + 1e-9])
    _draw_missing_runs(axes, sweep, score, places, lines)


def _draw_baselines(
    axes: Any, sweep: SweepRecord, score: Score, places: Any, lines: Sequence[SweepLine]
) -> tuple[float, float]:
    """Draws and names both baselines, and returns their least and their largest value."""
    levels = {}
    for name, dashes in zip(scores.baselines(lines[0].points[0], score), _DASHES, strict=True):
        by_values = {_baseline_along(sweep, line, score, name): line for line in lines}
        by_values.pop((None,) * len(places), None)  # no run of that line could start
        for values, line in by_values.items():  # a baseline that differs between the lines has the colour of each
            colour = line.style["color"] if len(by_values) > 1 else plots.LOCAL
            style = {"color": colour, "linestyle": dashes, "linewidth": 1, "zorder": 1}
            _draw_baseline(axes, places, values, style, is_joined=line.style["linestyle"] != "none")
        known = [(place, value) for values in by_values for place, value in zip(places, values, strict=True)]
        levels[name] = [(place, value) for place, value in known if value is not None]
    _name_baselines(axes, {name: known for name, known in levels.items() if known})
    all_values = [value for known in levels.values() for _, value in known]
    return min(all_values), max(all_values)


def _baseline_along(sweep: SweepRecord, line: SweepLine, score: Score, name: str) -> tuple[float | None, ...]:
    return tuple(
        None if scores.is_misleading(sweep, point, score) else scores.baselines(point, score)[name]
        for point in line.points
    )


def _draw_baseline(
    axes: Any, places: Any, values: Sequence[float | None], style: dict[str, Any], *, is_joined: bool
) -> None:
    heights = np.array(values, dtype=float)
    if len(set(values) - {None}) == 1:
        axes.axhline(np.nanmax(heights), **style)
    elif is_joined:
        order = np.argsort(places)
        axes.plot(places[order], heights[order], **style)
    else:
        axes.hlines(heights, places - 0.4, places + 0.4, **style)


def _name_baselines(axes: Any, levels: dict[str, list[tuple[float, float]]]) -> None:
    """Names the upper baseline above its left end, and the other one below. ``levels`` has their places and values."""
    left_ends = {name: min(known) for name, known in levels.items()}
    upper = max(left_ends, key=lambda name: left_ends[name][1])
    ground = {"facecolor": "white", "edgecolor": "none", "alpha": 0.8, "pad": 0.5}  # bars can cross a name
    text = {"xycoords": ("axes fraction", "data"), "textcoords": "offset points", "fontsize": 8.5, "bbox": ground}
    for name, (_, value) in left_ends.items():
        offset, side = (3, "bottom") if name == upper else (-3, "top")
        axes.annotate(name, (0, value), (4, offset), va=side, color=plots.LOCAL, zorder=1.5, **text)


def _draw_missing_runs(axes: Any, sweep: SweepRecord, score: Score, places: Any, lines: Sequence[SweepLine]) -> None:
    """Adds a strip below the scores, with a row for each line in which any run lacks the score."""
    trials = sweep.trials
    missing = np.array([[trials - scores.runs_with(point, score) for point in line.points] for line in lines])
    rows = [(counts, line.style["color"]) for counts, line in zip(missing, lines, strict=True) if counts.any()]
    if not rows:
        return
    if len(rows) > _MOST_ROWS:
        rows = [(missing.sum(axis=0), "black")]
        trials *= len(lines)
    height = _ROW_HEIGHT * (len(rows) + 1.3)
    bottom, top = axes.get_ylim()
    axes.set_ylim(bottom - (top - bottom) * height / (1 - height), top)
    axes.axhspan(axes.get_ylim()[0], bottom, color="0.92", linewidth=0, zorder=2)
    heading = f"{_heading(score, lines)}, out of {trials}:"
    axes.text(0.015, height - 0.7 * _ROW_HEIGHT, heading, transform=axes.transAxes, va="center", fontsize=8.5)
    cell = {"transform": axes.get_xaxis_transform(), "ha": "center", "va": "center", "fontsize": 8.5}
    for number, (counts, colour) in enumerate(rows, start=1):
        for place, count in zip(places, counts, strict=True):
            text = "all" if count == trials else str(count)
            weight = "bold" if count else "normal"
            axes.text(place, height - (number + 0.7) * _ROW_HEIGHT, text, color=colour, weight=weight, **cell)


def _heading(score: Score, lines: Sequence[SweepLine]) -> str:
    points = [point for line in lines for point in line.points]
    if all(scores.runs_with(point, score) == scores.models(point) for point in points):
        return "failed runs (no model)"
    return f"runs without an {score.printed}"
