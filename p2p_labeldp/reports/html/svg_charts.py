"""Draws charts as inline SVG, without a library or script.

Colours come from the page's style sheet, so the charts also suit dark mode and print. Each chart has a title and a
description for screen readers. The canvas is ``WIDTH`` units wide.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from html import escape

WIDTH = 640
HEIGHT = 300
# The margins around the plot.
LEFT = 64
RIGHT = 16
TOP = 34
BOTTOM = 46

ROOM = 1.06
"""End of an axis, as a multiple of the largest value, so that its mark is not cut."""
_ROW = 30
_RATIO_ROW = 32
_ROWS_ON_A_SCREEN = 15
_MOST_RATIO_TICKS = 8
_LETTER = 7.2  # width of a usual letter, with a margin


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

    The name stands on the left, and the text on the right.
    """

    name: str
    value: float
    text: str
    start: float = 0.0
    interval: tuple[float, float] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class RatioRow:
    """One row of ``ratios``. The ``detail`` stands below the name. Without a value, the text stands in its place."""

    name: str
    detail: str
    value: float | None
    interval: tuple[float, float] | None
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Drawing:
    """The SVG elements of a chart, without the enclosing ``svg`` element, and the height of its canvas."""

    parts: Sequence[str]
    height: float


def framed(drawn: Drawing, *, key: str, title: str, description: str) -> str:
    """Returns the ``svg`` element of a chart, with the id ``key``. Title and description are for screen readers."""
    head = f'<title id="{key}-title">{escape(title)}</title><desc id="{key}-desc">{escape(description)}</desc>'
    about = f'role="img" aria-labelledby="{key}-title {key}-desc"'
    return f'<svg id="{key}" {about} viewBox="0 0 {WIDTH} {drawn.height}">{head}{"".join(drawn.parts)}</svg>'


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
    x_axis = _Axis(min(xs) if x_log else 0.0, max(xs), LEFT, WIDTH - RIGHT, x_log)
    y_axis = _Axis(min(ys) if y_log else 0.0, max(ys) if y_log else ROOM * max(ys), HEIGHT - BOTTOM, TOP, y_log)
    parts = [*_grid_lines(y_axis)]
    for value, text in x_axis.ticks():
        x = x_axis.place(value)
        parts.append(f'<line class="grid" x1="{x:.1f}" x2="{x:.1f}" y1="{TOP}" y2="{HEIGHT - BOTTOM}"/>')
        parts.append(f'<text x="{x:.1f}" y="{HEIGHT - BOTTOM + 16}" text-anchor="middle">{text}</text>')
    parts += _names(x_label, y_label, below=8)
    legend_x = float(LEFT)
    for curve, points in drawn:
        placed = [(x_axis.place(x), y_axis.place(y)) for x, y in points]
        parts += [_line(curve.style, [(x_axis.place(x), y_axis.place(y)) for y in ends]) for x, *ends in curve.bars]
        parts.append(_line(curve.style, placed) if curve.line else "".join(_mark(curve.style, x, y) for x, y in placed))
        sample = [(legend_x, 14.0), (legend_x + 22, 14.0)]
        parts.append(_line(curve.style, sample) if curve.line else _mark(curve.style, legend_x + 11, 14.0))
        parts.append(f'<text x="{legend_x + 28:.0f}" y="18">{escape(curve.name)}</text>')
        legend_x += 46 + 6.6 * len(curve.name)
    return Drawing(parts=parts, height=HEIGHT)


def rows(lines: Sequence[ChartRow], *, most: float, dots: bool = False, label: str = "") -> Drawing:
    """Draws horizontal bars, or ``dots`` with intervals, each with its name and number. The axis ends at ``most``."""
    left, right = 190, 130
    height = _ROW * len(lines) + 44
    axis = _Axis(0.0, most, left, WIDTH - right, False)
    parts = []
    for value, text in axis.ticks():
        x = axis.place(value)
        parts.append(f'<line class="grid" x1="{x:.1f}" x2="{x:.1f}" y1="4" y2="{height - 40}"/>')
        parts.append(f'<text x="{x:.1f}" y="{height - 26}" text-anchor="middle">{text}</text>')
    parts.append(f'<text x="{(left + WIDTH - right) / 2:.0f}" y="{height - 8}" text-anchor="middle">{label}</text>')
    for number, row in enumerate(lines):
        y = 4 + _ROW * number + _ROW / 2
        begin = axis.place(row.start)
        end = axis.place(row.value)
        parts.append(f'<text x="{left - 8}" y="{y + 4:.1f}" text-anchor="end">{escape(row.name)}</text>')
        if dots:
            if row.interval is not None:
                low, high = (axis.place(value) for value in row.interval)
                parts.append(f'<line class="learner" x1="{low:.1f}" x2="{high:.1f}" y1="{y:.1f}" y2="{y:.1f}"/>')
            parts.append(_mark("learner", end, y))
        else:
            width = max(end - begin, 1.0)
            parts.append(f'<rect class="bar" x="{begin:.1f}" y="{y - 8:.1f}" width="{width:.1f}" height="16"/>')
        parts.append(f'<text x="{WIDTH - right + 10}" y="{y + 4:.1f}">{escape(row.text)}</text>')
    return Drawing(parts=parts, height=height)


def ratios(lines: Sequence[RatioRow], *, label: str) -> Drawing:
    """Draws dots with intervals on a logarithmic axis, with a line at 1. A long chart has its scale at both ends."""
    left, right = 220, 140
    top = 22 if len(lines) > _ROWS_ON_A_SCREEN else 4
    bottom = top + _RATIO_ROW * len(lines)
    ends = [end for row in lines for end in row.interval or ()]
    axis = _Axis(min(0.5, *ends) / ROOM, max(2.0, *ends) * ROOM, left, WIDTH - right, True)
    ticks = axis.ticks()
    if len(ticks) > _MOST_RATIO_TICKS:
        ticks = [(value, text) for value, text in ticks if text.strip("0.").startswith("1")]
    parts = []
    for value, text in ticks:
        x = axis.place(value)
        parts.append(f'<line class="grid" x1="{x:.1f}" x2="{x:.1f}" y1="{top}" y2="{bottom}"/>')
        heights = (14, bottom + 14) if len(lines) > _ROWS_ON_A_SCREEN else (bottom + 14,)
        parts += [f'<text x="{x:.1f}" y="{y}" text-anchor="middle">{text}</text>' for y in heights]
    parts.append(f'<line class="even" x1="{axis.place(1):.1f}" x2="{axis.place(1):.1f}" y1="{top}" y2="{bottom}"/>')
    parts.append(f'<text x="{(left + WIDTH - right) / 2:.0f}" y="{bottom + 32}" text-anchor="middle">{label}</text>')
    for number, row in enumerate(lines):
        y = top + _RATIO_ROW * number + _RATIO_ROW // 2
        for text, style, below in ((row.name, "name", -2), (row.detail, "aside", 11)):
            # Capitals are wider than the usual letters, for which a name has been shortened.
            is_wide = len(text) + sum(map(str.isupper, text)) * 0.7 > (left - 8) / _LETTER
            squeezed = f' textLength="{left - 10}" lengthAdjust="spacingAndGlyphs"' if is_wide else ""
            place = f'x="{left - 8}" y="{y + below}" text-anchor="end"{squeezed}'
            parts.append(f'<text class="{style}" {place}>{escape(text)}</text>')
        if row.value is None or row.interval is None:
            parts.append(f'<text class="aside" x="{left + 4}" y="{y + 4}">not estimated: {escape(row.text)}</text>')
            continue
        low, high = (axis.place(end) for end in row.interval)
        parts.append(f'<line class="learner" x1="{low:.1f}" x2="{high:.1f}" y1="{y}" y2="{y}"/>')
        parts.append(_mark("learner", axis.place(row.value), y))
        parts.append(f'<text x="{WIDTH - right + 8}" y="{y + 4}">{escape(row.text)}</text>')
    return Drawing(parts=parts, height=bottom + 40)


def columns(values: Sequence[int], *, x_label: str, y_label: str) -> Drawing:
    """Draws vertical bars in the given order."""
    y_axis = _Axis(0.0, max(values), HEIGHT - BOTTOM, TOP, False)
    step = (WIDTH - LEFT - RIGHT) / len(values)
    gap = min(step * 0.2, 6.0)
    parts = [*_grid_lines(y_axis)]
    for number, size in enumerate(values):
        x, y = LEFT + number * step + gap / 2, y_axis.place(size)
        width = step - gap
        tall = HEIGHT - BOTTOM - y
        parts.append(f'<rect class="bar" x="{x:.1f}" y="{y:.1f}" width="{width:.2f}" height="{tall:.1f}"/>')
        if step >= 22:
            parts.append(f'<text x="{x + width / 2:.1f}" y="{y - 4:.1f}" text-anchor="middle">{size}</text>')
    parts += _names(x_label, y_label, below=16)
    return Drawing(parts=parts, height=HEIGHT)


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


def _line(style: str, placed: Sequence[tuple[float, float]]) -> str:
    points = " ".join(f"{x:.1f},{y:.1f}" for x, y in placed)
    return f'<polyline class="{style}" points="{points}"/>'


def _mark(style: str, x: float, y: float) -> str:
    """Draws a data point: a square for the style ``local``, otherwise a disc, so that they differ without colour."""
    if style == "local":
        return f'<rect class="mark {style}" x="{x - 4:.1f}" y="{y - 4:.1f}" width="8" height="8"/>'
    return f'<circle class="mark {style}" cx="{x:.1f}" cy="{y:.1f}" r="4.5"/>'


def _grid_lines(axis: _Axis) -> Iterator[str]:
    """Draws the grid lines and values of a vertical axis."""
    for value, text in axis.ticks():
        y = axis.place(value)
        yield f'<line class="grid" x1="{LEFT}" x2="{WIDTH - RIGHT}" y1="{y:.1f}" y2="{y:.1f}"/>'
        yield f'<text x="{LEFT - 6}" y="{y + 4:.1f}" text-anchor="end">{text}</text>'


def _names(x_label: str, y_label: str, *, below: int) -> Iterator[str]:
    """Draws the labels of both axes; that of x is ``below`` units above the lower edge."""
    yield f'<text x="{(LEFT + WIDTH) / 2:.0f}" y="{HEIGHT - below}" text-anchor="middle">{escape(x_label)}</text>'
    middle = (TOP + HEIGHT - BOTTOM) / 2
    turned = f'transform="rotate(-90 14 {middle:.0f})" text-anchor="middle"'
    yield f'<text x="14" y="{middle:.0f}" {turned}>{escape(y_label)}</text>'
