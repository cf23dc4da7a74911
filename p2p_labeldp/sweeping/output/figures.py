"""The figure of a sweep. The first varied setting is the horizontal axis, and the others give the lines."""

import math
import textwrap
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from p2p_labeldp.reports import plots
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.sweeping.computing.setting_names import text_of
from p2p_labeldp.sweeping.means import Average, PointMeans
from p2p_labeldp.sweeping.output import captions, quantities, score_panel, scores, trade_off_panel
from p2p_labeldp.sweeping.output.quantities import GUARANTEES, Quantity, values_of
from p2p_labeldp.sweeping.output.score_panel import SweepLine
from p2p_labeldp.sweeping.output.setting_labels import axis_of, figure_name_of, value_of
from p2p_labeldp.sweeping.record import LOST_CLUSTERS, SweepRecord, points_of

_Panel = Score | Quantity
"""What a panel shows."""
_COSTS = (quantities.duration, quantities.messages)
_AFTER_SCORES: dict[Quantity, str] = {
    quantities.reported_share: "share of the peers that reported",
    quantities.flips: "mean flip probability",
    quantities.duration: "duration ({clock} {unit})",
    quantities.messages: "messages for each peer",
    quantities.epsilon: "ε against the learner\n(smaller is more private)",
    quantities.delta: "δ (smaller is more private)",
}
"""The panels that follow those of the scores, with the names of their axes."""
_STYLE = plots.STYLE | {
    "font.size": 10,
    "legend.fontsize": 9,
    "legend.title_fontsize": 9,
    "text.parse_math": False,  # users' text is no formula
}
_MARKERS = "os^DvP"
_INCOMPLETE = {"marker": "x", "linestyle": "none", "markersize": 6}
_UNPROVED = {"linestyle": "none", "markerfacecolor": "white"}
_MOST_LINES = 30
_MOST_TICKS = 9
_ROOM_FOR_WORDS = 0.4  # share of a panel's height that upright words at its top need
_LONGEST_AXIS_NAME = 36  # letters in one line


def figure(sweep: SweepRecord) -> Any:
    """Returns a Matplotlib figure with a panel for each of the main figures that the runs have, the scores first."""
    lines = _lines(sweep)
    further = [quantity for quantity in _AFTER_SCORES if _has_panel(sweep, quantity)]
    panels: list[_Panel] = [*scores.shown(sweep), *further] or [quantities.reported_share]
    count = len(panels) + trade_off_panel.is_shown(sweep)
    columns = 2 if count == 4 else min(count, 3)
    rows = math.ceil(count / columns)
    width = 4 + 2 * columns
    entries = {line.label: line.style for line in lines} | dict(_special_markers(sweep))
    legend_columns = max(1, 13 * width // (max([15, *map(len, entries)]) + 8))  # an inch holds about 13 letters
    caption = textwrap.wrap(" ".join(_caption(sweep)), 16 * width)
    below = 0.1 + 0.14 * len(caption)  # inches
    height = 0.7 + 3 * rows + 0.2 * math.ceil(len(entries) / legend_columns) + below
    with plots.new_figure((width, height), _STYLE) as made:
        made.get_layout_engine().set(w_pad=0.1, h_pad=0.07)
        main, foot = made.subfigures(2, height_ratios=(height - below, below))
        for number, panel in enumerate(panels, start=1):
            _draw_panel(main.add_subplot(rows, columns, number), sweep, panel, lines)
        if trade_off_panel.is_shown(sweep):
            trade_off_panel.draw(main.add_subplot(rows, columns, count), sweep, lines, _INCOMPLETE)
        main.align_ylabels()
        main.suptitle(_title(sweep))
        handles = [main.axes[0].plot([], [], **style)[0] for style in entries.values()]
        place = {"loc": "outside lower center", "ncols": legend_columns, "handlelength": 2.6}
        main.legend(handles, entries, title=_explained_settings(sweep), **place)
        foot.text(0.015, 0.95, "\n".join(caption), va="top", fontsize=8, color=plots.LOCAL)
    return made


def _title(sweep: SweepRecord) -> str:
    trials = sweep.trials
    runs = f"means of {trials} simulated runs" if trials > 1 else "single simulated runs"
    return f"{captions.title(sweep)}, {runs}"


def _count_of_lines(sweep: SweepRecord) -> int:
    _, *others = sweep.varied.values()
    return math.prod(map(len, others))


def _lines(sweep: SweepRecord) -> list[SweepLine]:
    varied = sweep.varied
    _, *others = varied
    is_private = math.inf not in values_of(points_of(sweep), quantities.local_epsilon)
    only_label = "with privacy" if is_private else "simulated rounds"
    count = _count_of_lines(sweep)
    lines = []
    for index in range(min(count, _MOST_LINES)):
        points = points_of(sweep)[index::count]
        texts = {key: value_of(key, points[0].settings[key], varied[key]) for key in others}
        settings = (f"{_name_and_meaning(sweep, key)[0]} = {text}" for key, text in texts.items())
        lines.append(SweepLine(points, ", ".join(settings) or only_label, _style(sweep, index)))
    return lines


def _name_and_meaning(sweep: SweepRecord, key: str) -> tuple[str, str]:
    name, _, meaning = figure_name_of(key, sweep.varied[key]).partition(" (")
    return name, meaning.removesuffix(")")


def _explained_settings(sweep: SweepRecord) -> str | None:
    """Returns the heading of the legend, which has the units or meanings of the settings that tell the lines apart."""
    _, *others = sweep.varied
    explained = (_name_and_meaning(sweep, key) for key in others)
    return "; ".join(f"{name}: {meaning}" for name, meaning in explained if meaning) or None


def _special_markers(sweep: SweepRecord) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yields the label and the style of each marker that some points have in place of that of their line."""
    if any(scores.is_too_optimistic(sweep, point) for point in points_of(sweep)):
        yield "too optimistic: omits the failed runs", _INCOMPLETE | {"color": plots.LOCAL}
    if captions.has_unproved_points(sweep):
        label = captions.what_is_proved(sweep).replace("epsilon", "ε")
        yield label, _UNPROVED | {"color": plots.LOCAL, "marker": "o"}


def _draw_panel(axes: Any, sweep: SweepRecord, panel: _Panel, lines: Sequence[SweepLine]) -> None:
    key, values = next(iter(sweep.varied.items()))
    places = _set_horizontal_axis(axes, key, values)
    if panel in GUARANTEES and _coincide(sweep, panel, lines):  # side by side, they would seem to differ
        lines = [lines[0]._replace(style=lines[0].style | {"color": "black"})]
        axes.set_title("the same for all lines", fontsize=9)
    for index, line in enumerate(lines):
        artists = _draw_line(axes, sweep, panel, places, line)
        plots.shift(axes, artists, points=(index - (len(lines) - 1) / 2) * min(6, 18 / len(lines)))
    if isinstance(panel, Score):
        score_panel.complete(axes, sweep, panel, places, lines)
    else:
        _set_vertical_axis(axes, sweep, panel)
    if panel in GUARANTEES:
        _mark_no_privacy(sweep, axes, places, lines)
    axes.minorticks_off()


def _coincide(sweep: SweepRecord, panel: _Panel, lines: Sequence[SweepLine]) -> bool:
    """Returns whether there are several lines, and all would look the same in this panel."""

    def look(point: PointMeans) -> tuple[Any, ...]:
        return _average_of(point, panel).mean, point.epsilon_proved, _would_mislead(sweep, point, panel)

    return len(lines) > 1 and len({tuple(map(look, line.points)) for line in lines}) == 1


def _mark_no_privacy(sweep: SweepRecord, axes: Any, places: Any, lines: Sequence[SweepLine]) -> None:
    """Says where epsilon is infinite, in the colour of that line if it is the only one."""
    upright = {"transform": axes.get_xaxis_transform(), "rotation": 90, "ha": "center", "va": "top"}
    is_above_a_point = False
    for index, place in enumerate(places):
        marked = [line for line in lines if line.points[index].epsilon == math.inf]
        if marked:
            is_unstated = all(captions.states_nothing(sweep, line.points[index]) for line in marked)
            colour = marked[0].style["color"] if len(marked) == 1 else "black"
            axes.text(place, 0.98, captions.NONE_STATED if is_unstated else "no privacy", color=colour, **upright)
            is_above_a_point |= len(marked) < len(lines)
    if is_above_a_point:
        _clear_the_top(axes)


def _clear_the_top(axes: Any) -> None:
    """Extends the vertical axis, also a logarithmic one, so that all that is drawn lies below the words."""
    scale = axes.yaxis.get_transform()
    low, high = scale.transform(axes.get_ylim())
    axes.set_ylim(scale.inverted().transform([low, low + (high - low) / (1 - _ROOM_FOR_WORDS)]))


def _would_mislead(sweep: SweepRecord, point: PointMeans, panel: _Panel) -> bool:
    """Returns whether a panel leaves out a point. The delta of an infinite epsilon can be 0, but protects nothing."""
    if isinstance(panel, Score):
        return scores.is_misleading(sweep, point, panel)
    return panel in GUARANTEES and point.epsilon == math.inf


def _average_of(point: PointMeans, panel: _Panel) -> Average:
    return scores.average_of(point, panel) if isinstance(panel, Score) else panel(point)


def _has_panel(sweep: SweepRecord, quantity: Quantity) -> bool:
    points = points_of(sweep)
    values = values_of([point for point in points if not _would_mislead(sweep, point, quantity)], quantity)
    must_vary = quantity in (*GUARANTEES, quantities.flips) or (
        quantity is quantities.reported_share and sweep.engine == "population"
    )
    has_infinity = quantity is quantities.epsilon and math.inf in values_of(points, quantity)
    varies = bool(values) and (max(values) > 1.01 * min(values) or has_infinity)
    return quantities.is_shown(sweep, quantity) and (varies or not must_vary)


def _are_numbers(values: Sequence[Any]) -> bool:
    return all(isinstance(value, int | float) and not isinstance(value, bool) for value in values)


def _style(sweep: SweepRecord, index: int) -> dict[str, Any]:
    """Returns the look of a line. Its colour shows the second setting, and its marker and dashes any further ones."""
    first, *others = sweep.varied.values()
    second, further = divmod(index, math.prod(map(len, others[1:])))
    marker = _MARKERS[(further if others[1:] else second) % len(_MARKERS)]
    dashes = ("-", "--", (0, (1, 1)))[further % 3] if _are_numbers(first) else "none"  # nothing lies between words
    return {"color": f"C{second}" if others else plots.MODEL, "marker": marker, "linestyle": dashes, "markersize": 5.5}


def _set_horizontal_axis(axes: Any, key: str, values: Sequence[Any]) -> Any:
    """Names the axis and its values, and returns the place of each. Values such as 10, 20, 40, 80 get a log scale."""
    name, values = axis_of(key, values)
    axes.set_xlabel(name if len(name) <= _LONGEST_AXIS_NAME else name.replace(" (", "\n("))
    texts = [text_of(value, values) for value in values]
    if not _are_numbers(values):
        slant = {"rotation": 25, "ha": "right"} if len(texts) * max(map(len, texts)) > 28 else {}
        axes.set_xticks(range(len(texts)), texts, **slant)
        axes.set_xlim(-0.5, len(texts) - 0.5)
        return np.arange(len(texts))
    drawn = np.sort(values)
    if drawn[0] > 0 and np.median(drawn) < 0.9 * drawn.mean():
        axes.set_xscale("log")
    elif len(drawn) > 2 and np.median(drawn) < 0.6 * drawn.mean():  # a log scale has no place for 0
        axes.set_xscale("symlog", linthresh=drawn[1], linscale=0.6)
    axes.xaxis.set_major_formatter("{x:g}")
    drawn = axes.xaxis.get_transform().transform(drawn.astype(float))
    if all(np.diff(drawn) > np.ptp(drawn) / _MOST_TICKS):
        axes.set_xticks(values, texts)
    axes.update_datalim([(value, 1) for value in values], updatey=False)  # also the values that this panel lacks
    axes.margins(x=0.1)
    return np.array(values)


def _unit_size(sweep: SweepRecord, panel: _Panel) -> int:
    """Returns the number by which the values of a panel are divided. Only durations have a unit."""
    return quantities.time_unit(sweep).seconds if panel is quantities.duration else 1


def _set_vertical_axis(axes: Any, sweep: SweepRecord, quantity: Quantity) -> None:
    """Chooses a range that does not magnify noise."""
    axes.set_ylabel(_AFTER_SCORES[quantity].format(clock=sweep.clock, unit=quantities.time_unit(sweep).name))
    low, high = axes.dataLim.intervaly
    if quantity in _COSTS:  # the interval of a few skewed runs can be vast, and may then leave the panel
        runs = np.concatenate([quantity(point).runs for point in points_of(sweep)]) / _unit_size(sweep, quantity)
        low, high = max(low, runs.min() / 2), min(high, 1.5 * runs.max())
    if quantity is quantities.reported_share:
        axes.set_ylim(-0.04, 1.04)
    elif 0 < 50 * low < high:
        axes.set(yscale="log", ylim=(low / 1.4, 1.4 * high))
        axes.yaxis.set_major_formatter("{x:g}")
    else:
        axes.set_ylim(-0.04 * high, 1.08 * high)


def _draw_line(axes: Any, sweep: SweepRecord, panel: _Panel, places: Any, line: SweepLine) -> list[Any]:
    """Draws the means, their intervals and the single runs, and returns all that it has drawn.

    A mean that leaves out the runs without a model gets a cross, and neither a line nor an interval, so that it does
    not seem to continue a trend.
    """
    shown = [Average() if _would_mislead(sweep, point, panel) else _average_of(point, panel) for point in line.points]
    unit_size = _unit_size(sweep, panel)
    estimates = [(average.low, average.mean, average.high) for average in shown]
    low, mean, high = np.array(estimates, dtype=float).T / unit_size
    needs_model = isinstance(panel, Score) or panel is quantities.duration
    is_incomplete = np.array([needs_model and scores.lacks_models(sweep, point) for point in line.points])
    is_unproved = np.array([point.epsilon_proved is False for point in line.points])
    complete_mean = np.where(is_incomplete, np.nan, mean)
    order = np.argsort(places)
    runs = [average.runs for average in shown]
    colour = line.style["color"]
    dots = {"color": colour, "alpha": 0.35, "markersize": 3.5, "zorder": 1}
    bars = {"color": colour, "alpha": 0.6, "linewidth": 1, "zorder": 1}
    return [
        *axes.plot(places[order], complete_mean[order], **line.style),
        *axes.plot(places[is_unproved], complete_mean[is_unproved], **line.style | _UNPROVED),
        *axes.plot(places[is_incomplete], mean[is_incomplete], **line.style | _INCOMPLETE),
        *axes.plot(np.repeat(places, list(map(len, runs))), np.concatenate(runs) / unit_size, ".", **dots),
        axes.vlines(places[~is_incomplete], low[~is_incomplete], high[~is_incomplete], **bars),
    ]


def _caption(sweep: SweepRecord) -> Iterator[str]:
    """Yields what a reader must know to quote the figure. The panels can be read without it."""
    if sweep.trials > 1:
        yield "Bars are approximate 95 % intervals, and dots single runs."
    yield from captions.fits(sweep)
    if trade_off_panel.is_shown(sweep):
        yield trade_off_panel.CAPTION
    for sentence in captions.guarantee(sweep):
        yield sentence.replace("epsilon", "ε").replace("delta", "δ")
    if _count_of_lines(sweep) > _MOST_LINES:
        yield f"Only the first {_MOST_LINES} of {_count_of_lines(sweep):,} lines are drawn."
    if errors := captions.errors(sweep):
        yield f"{len(errors)} of {len(sweep.rows)} runs could not start."
    for entry in sweep.advice:
        explains_cliff = entry["code"] == LOST_CLUSTERS and entry["settings"]
        if explains_cliff and not entry["settings"].keys() & sweep.varied.keys():  # or else the lines show it
            yield f"{captions.where(sweep.varied, entry['points'])}, {entry['problem']}."
    yield from captions.cautions(sweep)
    yield "The simulation itself is not private."
