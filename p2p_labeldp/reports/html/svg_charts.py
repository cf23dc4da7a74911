"""Draws charts as inline SVG, without a library or script.

Colours come from the page's style sheet, so the charts also suit dark mode and print. Each chart has a title and a
description for screen readers, or is a table.

A chart is as wide as the page allows, but its text and marks keep their size, so that it can be read on a phone. So
horizontal places are percentages of the plot's width, and vertical ones are pixels. The values and the name of a
vertical axis stand outside the ``svg`` element, in a margin that the style sheet gives it.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from html import escape

HEIGHT = 300
# The margins above and below the plot.
TOP = 16
BOTTOM = 46

ROOM = 1.06
"""End of an axis, as a multiple of the largest value, so that its mark is not cut."""
_MOST_TICKS = 7  # that can be read on a phone
_MOST_NUMBERED_BARS = 25


@dataclass(frozen=True, slots=True, kw_only=True)
class Series:
    """One curve or one set of points.

    Args:
        name: Name in the legend.
        style: Class in the style sheet: ``learner``, ``local``, ``other`` or ``measured``.
        points: Pairs (x, y). Infinite values are left out, and on a logarithmic axis also those up to 0.
        line: Whether to join the points. Otherwise each has a mark.
        bars: Vertical intervals (x, low, high).
    """

    name: str
    style: str
    points: Sequence[tuple[float, float]]
    line: bool = True
    bars: Sequence[Sequence[float]] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ChartRow:
    """One row of a chart: a bar from ``start`` to ``value``, or a dot at ``value`` with its ``interval``.

    The ``detail`` stands with the name, and the text on the right.
    """

    name: str
    value: float
    text: str
    detail: str = ""
    start: float = 0.0
    interval: tuple[float, float] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Drawing:
    """The SVG elements of a chart, without the enclosing ``svg`` element, and those of each entry of its legend."""

    parts: Sequence[str]
    legend: Sequence[tuple[str, str]] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class RowDrawings:
    """The SVG elements of a chart that is a column of a table: those of its scale, and those of each row."""

    scale: str
    rows: Sequence[tuple[ChartRow, str]]


def curves(
    series: Sequence[Series], *, x_label: str, y_label: str, x_log: bool = False, y_log: bool = False
) -> Drawing:
    """Draws a line or scatter chart with a legend. Each axis is linear or logarithmic; its label names the unit."""

    def seen(x: float, y: float) -> bool:
        return math.isfinite(x) and math.isfinite(y) and (x > 0 or not x_log) and (y > 0 or not y_log)

    drawn = [(curve, [(x, y) for x, y in curve.points if seen(x, y)]) for curve in series]
    xs = [x for _, points in drawn for x, _ in points] or [1.0]
    ys = [y for _, points in drawn for _, y in points] or [1.0]
    ys += [high for curve in series for _, _, high in curve.bars]
    x_axis = _Axis(min(xs) if x_log else 0.0, max(xs), 0, 100, x_log)
    y_axis = _Axis(min(ys) if y_log else 0.0, max(ys) if y_log else ROOM * max(ys), HEIGHT - BOTTOM, TOP, y_log)
    parts = [*_grid_lines(y_axis), *_scale(x_axis, y=HEIGHT - BOTTOM + 16), *_names(x_label, y_label, below=8)]
    parts += [_upright("grid", x_axis.place(value), TOP, HEIGHT - BOTTOM) for value, _ in x_axis.ticks()]
    legend = []
    for curve, points in drawn:
        if not points:
            continue
        placed = [(x_axis.place(x), y_axis.place(y)) for x, y in points]
        parts += [_line(curve.style, [(x_axis.place(x), y_axis.place(y)) for y in ends]) for x, *ends in curve.bars]
        parts.append(_line(curve.style, placed) if curve.line else "".join(_mark(curve.style, x, y) for x, y in placed))
        legend.append((curve.name, _line(curve.style, [(0, 7), (100, 7)]) if curve.line else _mark(curve.style, 50, 7)))
    return Drawing(parts=parts, legend=legend)


def rows(lines: Sequence[ChartRow], *, most: float, dots: bool = False) -> RowDrawings:
    """Draws horizontal bars, or ``dots`` with intervals. The axis ends at ``most``."""
    return _along(_Axis(0.0, most, 0, 100, False), lines, _dot if dots else _bar)


def ratios(lines: Sequence[ChartRow]) -> RowDrawings:
    """Draws dots with intervals on a logarithmic axis, with a line at 1."""
    ends = [end for row in lines for end in row.interval or ()]
    axis = _Axis(min(0.5, *ends) / ROOM, max(2.0, *ends) * ROOM, 0, 100, True)
    even = _upright("even", axis.place(1), 0, "100%")
    return _along(axis, lines, lambda *placed: even + _dot(*placed))


def columns(values: Sequence[int], *, x_label: str, y_label: str) -> Drawing:
    """Draws vertical bars in the given order."""
    y_axis = _Axis(0.0, max(values), HEIGHT - BOTTOM, TOP, False)
    step = 100 / len(values)
    gap = min(step * 0.2, 1.0)
    parts = [*_grid_lines(y_axis)]
    for number, size in enumerate(values):
        x, y = number * step + gap / 2, y_axis.place(size)
        width = step - gap
        tall = HEIGHT - BOTTOM - y
        parts.append(f'<rect class="bar" x="{x:.2f}%" y="{y:.1f}" width="{width:.2f}%" height="{tall:.1f}"/>')
        if len(values) <= _MOST_NUMBERED_BARS:
            parts.append(_centred(str(size), x + width / 2, y - 4, is_minor=len(values) > _MOST_TICKS))
    parts += _names(x_label, y_label, below=16)
    return Drawing(parts=parts)


class _Axis:
    """Converts values to positions on the canvas."""

    def __init__(self, low: float, high: float, begin: float, end: float, log: bool) -> None:
        self._scale: Callable[[float], float] = math.log10 if log else float
        self._log = log
        if log and low >= high:
            low, high = low / 2, high * 2
        self._low = low
        self._high = high if high > low else low + 1.0
        self._begin = begin
        self._end = end

    def place(self, value: float) -> float:
        low, high = self._scale(self._low), self._scale(self._high)
        return self._begin + (self._scale(value) - low) / (high - low) * (self._end - self._begin)

    def ticks(self) -> list[tuple[float, str]]:
        """Returns values and texts of the ticks: multiples of 1, 2 or 5, or powers of ten on a logarithmic axis."""
        if self._log:
            first, last = math.floor(math.log10(self._low)), math.ceil(math.log10(self._high))
            every = max(1, round((last - first) / 6))
            digits = (1, 2, 5) if last - first <= 3 else (1,)
            values = [digit * 10.0**power for power in range(first, last + 1, every) for digit in digits]
            return [(value, _power(value)) for value in values if self._low <= value <= self._high]
        span = self._high - self._low
        unit = 10.0 ** math.floor(math.log10(span / 4))
        step = next(unit * factor for factor in (1, 2, 5, 10) if span / (unit * factor) <= 6)
        return [(value, f"{value:.10g}") for value in (step * n for n in range(int(self._high / step + 1e-9) + 1))]


def _power(value: float) -> str:
    return f"{value:g}" if 1e-3 <= value < 1e6 else f"{value:.0e}".replace("e-0", "e-").replace("e+0", "e")


def _along(axis: _Axis, lines: Sequence[ChartRow], draw: Callable[[_Axis, ChartRow, float], str]) -> RowDrawings:
    grid = "".join(_upright("grid", axis.place(value), 0, "100%") for value, _ in axis.ticks())
    drawn = [(row, grid + draw(axis, row, axis.place(row.value))) for row in lines]
    return RowDrawings(scale="".join(_scale(axis, y=13)), rows=drawn)


def _dot(axis: _Axis, row: ChartRow, x: float) -> str:
    mark = f'<circle class="mark learner" cx="{x:.2f}%" cy="50%" r="4.5"/>'
    if row.interval is None:
        return mark
    low, high = map(axis.place, row.interval)
    return f'<line class="learner" x1="{low:.2f}%" x2="{high:.2f}%" y1="50%" y2="50%"/>{mark}'


def _bar(axis: _Axis, row: ChartRow, end: float) -> str:
    begin = axis.place(row.start)
    return f'<rect class="bar" x="{begin:.2f}%" y="30%" width="{max(end - begin, 0.4):.2f}%" height="40%"/>'


def _line(style: str, placed: Sequence[tuple[float, float]]) -> str:
    """The points of a polyline cannot be percentages, so it gets a canvas of its own that is 100 units wide."""
    points = " ".join(f"{x:.2f},{y:.1f}" for x, y in placed)
    canvas = f'viewBox="0 0 100 {HEIGHT}" height="{HEIGHT}" preserveAspectRatio="none"'
    return f'<svg {canvas}><polyline class="{style}" points="{points}"/></svg>'


def _mark(style: str, x: float, y: float) -> str:
    """Draws a data point: a square for the style ``local``, otherwise a disc, so that they differ without colour."""
    if style == "local":
        return (
            f'<rect class="mark {style}" x="{x:.2f}%" y="{y:.1f}" width="8" height="8" transform="translate(-4 -4)"/>'
        )
    return f'<circle class="mark {style}" cx="{x:.2f}%" cy="{y:.1f}" r="4.5"/>'


def _upright(style: str, x: float, top: int, bottom: int | str) -> str:
    return f'<line class="{style}" x1="{x:.2f}%" x2="{x:.2f}%" y1="{top}" y2="{bottom}"/>'


def _centred(text: str, x: float, y: float, *, is_minor: bool = False) -> str:
    """Draws a text. A minor one is hidden where the chart is narrow."""
    style = ' class="minor"' if is_minor else ""
    return f'<text{style} x="{x:.2f}%" y="{y:.1f}" text-anchor="middle">{escape(text)}</text>'


def _scale(axis: _Axis, *, y: float) -> Iterator[str]:
    """Draws the values of a horizontal axis. Of many, only the powers of ten are needed."""
    ticks = axis.ticks()
    for value, text in ticks:
        is_minor = len(ticks) > _MOST_TICKS and not text.strip("0.").startswith("1")
        yield _centred(text, axis.place(value), y, is_minor=is_minor)


def _grid_lines(axis: _Axis) -> Iterator[str]:
    """Draws the grid lines and values of a vertical axis."""
    for value, text in axis.ticks():
        y = axis.place(value)
        yield f'<line class="grid" x1="0" x2="100%" y1="{y:.1f}" y2="{y:.1f}"/>'
        yield f'<text x="-8" y="{y + 4:.1f}" text-anchor="end">{text}</text>'


def _names(x_label: str, y_label: str, *, below: int) -> Iterator[str]:
    """Draws the labels of both axes; that of x is ``below`` pixels above the lower edge."""
    yield _centred(x_label, 50, HEIGHT - below)
    middle = (TOP + HEIGHT - BOTTOM) / 2
    yield f'<text transform="translate(-52 {middle:.0f}) rotate(-90)" text-anchor="middle">{escape(y_label)}</text>'
