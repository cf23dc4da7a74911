"""The figure of a comparison at several epsilons: the mean scores with their intervals, and what each epsilon means.

Lines that share an axis suggest that they share a guarantee, which these do not. So the legend is a table that says,
for each line, against whom its epsilon holds.
"""

import math
import textwrap
from collections.abc import Sequence
from typing import Any

import numpy as np

from p2p_labeldp.comparing.output import curve_lines, scores
from p2p_labeldp.comparing.output.curve_lines import NO_PRIVACY, CurveLine, local_epsilon_of
from p2p_labeldp.comparing.output.scores import mean_of
from p2p_labeldp.comparing.record import WITHOUT_STRONG_FIT, CurvesRecord
from p2p_labeldp.comparing.row import BEST_FLIPPING, CONSTANT
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports import plots
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.series.confidence_interval import CONFIDENCE
from p2p_labeldp.user_io.wording import rounded_up

_STYLE = plots.STYLE | {"font.size": 10}
_SIZE = (8.0, 6.2)
_LINES: dict[str, dict[str, Any]] = {
    kinds.RESAMPLING: {"color": plots.MODEL, "marker": "^", "linewidth": 2.2, "markersize": 7, "zorder": 5},
    BEST_FLIPPING: {"color": plots.FLIPPING, "marker": "s", "linewidth": 2.2, "markersize": 5.5, "zorder": 4},
    "dp_sgd": {"color": plots.DP_SGD, "marker": "D", "linewidth": 1.1, "markersize": 3.5, "zorder": 2},
}
_OTHER_LINE: dict[str, Any] = {"color": "tab:blue", "marker": "o", "linewidth": 1.1, "markersize": 4, "zorder": 3}
_AS_TYPED: dict[str, Any] = {"parse_math": False, "usetex": False}  # names of files and classes are no formulas
_COLUMNS = {
    "": 0.055,
    "the same ε holds against": 0.27,
    "at δ": 0.575,
    "sees labels": 0.695,
    "local ε (against all)": 0.82,
}
"""The headings of the table of guarantees, with the place of each column as a share of the width."""
_ROWS_OF_PANELS = 20  # their height, in rows of that table
_MOST_TICKS = 9
_MOST_WITH_BARS = 12  # with more epsilons, the intervals are bands
_SHIFT_POINTS = 3.0  # between the error bars of two lines at one epsilon
_NOTE_WIDTH = 130  # letters


def figure(curves: CurvesRecord) -> Any:
    """Returns a Matplotlib figure of the leading score, with the other one beside it unless that would mislead."""
    with plots.new_figure(_SIZE, _STYLE) as made:
        _fill(made, curves, scores.drawn(curves.comparisons[0]))
    return made


def panel(curves: CurvesRecord, metric: Score, *, axes: Any = None) -> Any:
    """Draws one score, and returns the axes. The default axes are those of a new figure of ``pyplot``."""
    if axes is None:
        with plots.new_pyplot_figure(_STYLE, figsize=_SIZE, layout="constrained") as made:
            return _fill(made, curves, [metric])[0]
    lines = curve_lines.drawn_lines(curves)
    handles = _draw_scores(axes, curves, lines, metric)
    axes.set_title(_title(curves), **_AS_TYPED)
    labels = [f"{line.name_with_fit}: {line.against}; δ {_delta(line) if line.delta else '= 0'}" for line in lines]
    heading = "ε holds against (dashed: somebody sees the true labels)"
    legend = axes.legend(handles, labels, title=heading, fontsize="x-small", title_fontsize="x-small", loc="best")
    for text in legend.get_texts():
        text.set(**_AS_TYPED)
    return axes


def _fill(made: Any, curves: CurvesRecord, metrics: Sequence[Score]) -> list[Any]:
    """Draws a panel for each score, and the guarantees below them. Returns the panels."""
    lines = curve_lines.drawn_lines(curves)
    notes = textwrap.wrap(" ".join(_notes(curves, lines, metrics)), _NOTE_WIDTH)
    rows = 1.4 + len(lines) + 0.75 * len(notes)
    share = rows / (_ROWS_OF_PANELS + rows)
    made.get_layout_engine().set(w_pad=0.12, h_pad=0.06, rect=(0, share, 1, 1 - share))
    panels = list(made.subplots(1, len(metrics), squeeze=False)[0])
    for axes, metric in zip(panels, metrics, strict=True):
        _draw_scores(axes, curves, lines, metric)
    if len(panels) == 1:
        panels[0].set_title(_title(curves), **_AS_TYPED)
    else:
        made.suptitle(_title(curves), **_AS_TYPED)
    table = made.add_axes((0.015, 0, 0.97, share))
    table.set(xlim=(0, 1), ylim=(rows - 0.5, -0.5))
    table.set_axis_off()
    _draw_guarantees(table, lines)
    table.text(0, len(lines) + 0.8, "\n".join(notes), va="top", fontsize=8, color=plots.LOCAL, **_AS_TYPED)
    made.sca(panels[0])  # so that `pyplot.title` and the like do not go to the table
    return panels


def _title(curves: CurvesRecord) -> str:
    first = curves.comparisons[0]
    return f"{curves.data}: {first.trained_on:,} peers, {len(first.classes)} classes"


def _draw_scores(axes: Any, curves: CurvesRecord, lines: Sequence[CurveLine], metric: Score) -> list[Any]:
    """Draws the lines and the two references. Returns the handle of each line, for a legend."""
    epsilons = curves.epsilons
    axes.set(xscale="log", xlabel="ε (smaller is more private)", ylabel=_axis_label(curves, metric))
    handles = []
    for number, line in enumerate(lines):
        low, mean, high = np.array(_estimates(line, epsilons, metric)).T
        style: dict[str, Any] = _style(line) | ({} if len(epsilons) <= _MOST_WITH_BARS else {"marker": ""})
        (curve,) = axes.plot(epsilons, mean, label=line.name, **style)
        if len(epsilons) <= _MOST_WITH_BARS:
            bars = axes.vlines(epsilons, low, high, color=style["color"], linewidth=style["linewidth"] * 0.7, alpha=0.5)
            plots.shift(axes, [curve, bars], points=(number - (len(lines) - 1) / 2) * _SHIFT_POINTS)
        else:
            axes.fill_between(epsilons, low, high, color=style["color"], alpha=0.07 * style["linewidth"], linewidth=0)
        handles.append(curve)
    _draw_references(axes, curves, metric)
    _set_ticks(axes, epsilons)
    return handles


def _estimates(line: CurveLine, epsilons: Sequence[float], metric: Score) -> list[tuple[float, float, float]]:
    """Returns the mean at each epsilon between the ends of its interval. What is missing is NaN, which leaves a gap."""
    estimates = dict.fromkeys(epsilons, (math.nan, math.nan, math.nan))
    for point in line.points:
        low, high = scores.interval_of(point, metric) or (math.nan, math.nan)
        estimates[point.epsilon] = (low, mean_of(point, metric), high)
    return list(estimates.values())


def _axis_label(curves: CurvesRecord, metric: Score) -> str:
    """Names a score. Only ``panel`` can be asked for an accuracy that misleads."""
    label = f"held-out {metric.printed}"
    if metric is Score.ACCURACY and scores.has_misleading_accuracy(curves.comparisons[0]):
        return f"{label}\n(lowered by flagging rare cases; judge by the AUC)"
    return label


def _style(line: CurveLine) -> dict[str, Any]:
    """Returns the look of a line. It is dashed if somebody sees the true labels."""
    return _LINES.get(line.key, _OTHER_LINE) | {"linestyle": "-" if line.trusted == "nobody" else "--"}


def _draw_references(axes: Any, curves: CurvesRecord, metric: Score) -> None:
    """Draws the model without privacy and one that knows nothing. The upper one is named above, the other below."""
    references = {NO_PRIVACY: ("without privacy", ":"), CONSTANT: (metric.baseline_name, "-.")}
    heights = {key: curve_lines.reference(curves, key, metric) for key in references}
    upper = max(heights, key=heights.__getitem__)
    ground = {"facecolor": axes.get_facecolor(), "edgecolor": "none", "alpha": 0.8, "pad": 0.5}  # bars can cross a name
    for key, (name, dashes) in references.items():
        axes.axhline(heights[key], color=plots.LOCAL, linestyle=dashes, linewidth=1, zorder=1, label=name)
        # Curves rise, so the upper left and the lower right corner are free.
        x, ha, va, away = (0.01, "left", "bottom", 3) if key == upper else (0.99, "right", "top", -3)
        place = {"xycoords": axes.get_yaxis_transform(), "textcoords": "offset points", "ha": ha, "va": va}
        axes.annotate(name, (x, heights[key]), (0, away), color=plots.LOCAL, fontsize="small", bbox=ground, **place)
    axes.margins(y=0.08)  # room for the two names


def _set_ticks(axes: Any, epsilons: Sequence[float]) -> None:
    """Names the epsilons on the axis, as far as their names do not touch."""
    span = math.log(epsilons[-1] / epsilons[0])
    if len(epsilons) == 1:
        axes.set_xlim(epsilons[0] / 2, epsilons[0] * 2)
    if len(epsilons) > _MOST_WITH_BARS:  # no single point is marked, so rounder values serve better
        epsilons = [float(f"{epsilon:.2g}") for epsilon in epsilons]
    ticks = [epsilons[0]]
    for epsilon in epsilons[1:]:
        if math.log(epsilon / ticks[-1]) > span / _MOST_TICKS:
            ticks.append(epsilon)
    ticks[-1] = epsilons[-1]
    axes.set_xticks(ticks, [f"{tick:.3g}" for tick in ticks])
    axes.xaxis.set_ticks([], minor=True)


def _draw_guarantees(table: Any, lines: Sequence[CurveLine]) -> None:
    """Writes a row for each line, into axes in which a row has the height 1."""
    words = {"va": "center", "fontsize": 9, **_AS_TYPED}
    for heading, x in _COLUMNS.items():
        table.text(x, 0, heading, fontweight="bold", **words)
    table.axhline(0.5, color="0.8", linewidth=0.8)
    for row, line in enumerate(lines, start=1):
        table.plot([0.003, 0.023, 0.043], [row] * 3, markevery=[1], **_style(line))
        cells = (line.name, line.against, _delta(line), line.trusted, _local_epsilon(line))
        for cell, x in zip(cells, _COLUMNS.values(), strict=True):
            table.text(x, row, cell, **words)


def _delta(line: CurveLine) -> str:
    return f"≤ {rounded_up(line.delta)}" if line.delta else "0"


def _local_epsilon(line: CurveLine) -> str:
    if all(local_epsilon_of(point) <= point.epsilon for point in line.points):
        return "the same ε"
    if math.isinf(line.local_epsilons[1]):
        return "no guarantee"
    return " to ".join(dict.fromkeys(f"{float(rounded_up(value)):g}" for value in line.local_epsilons))


def _notes(curves: CurvesRecord, lines: Sequence[CurveLine], metrics: Sequence[Score]) -> list[str]:
    """Returns what the numbers rest on, for a reader who has only the figure."""
    trials = {metric.printed: scores.trials_behind(curves.comparisons[0], metric) for metric in metrics}
    counts = set(trials.values())
    behind = counts.pop() if len(counts) == 1 else " and ".join(f"{count} ({name})" for name, count in trials.items())
    fits = [f"{line.methods} for {line.name}" for line in lines if line.methods]
    notes = [
        f"Means of {behind} with approximate {100 * CONFIDENCE:.0f} % intervals.",
        "They use the true labels, so they are not private.",
        *([f"Fitted with the method {', '.join(fits)}."] if fits else []),
        curve_lines.about_learner(curves),
        "Only DP-SGD also protects the features.",
    ]
    if not curves.has_strong_fit:
        return [*notes, WITHOUT_STRONG_FIT]
    notes.append("The best fit is chosen on the held-out rows")
    flipping = next(line for line in lines if line.key == BEST_FLIPPING)
    metric = metrics[0]
    highest = max(mean_of(point, metric) for point in flipping.points)
    passes = highest > curve_lines.reference(curves, NO_PRIVACY, metric)
    notes[-1] += ", so it can pass the dotted line." if passes else "."
    return notes
