"""The columns of the table that ``sweep`` prints, and the points to keep if not all fit on a screen."""

import itertools
import math
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.sweeping.computing.setting_names import name_of
from p2p_labeldp.sweeping.means import PointMeans
from p2p_labeldp.sweeping.output import captions, quantities, scores
from p2p_labeldp.sweeping.output.quantities import Quantity
from p2p_labeldp.sweeping.output.setting_labels import value_of
from p2p_labeldp.sweeping.record import SweepRecord, points_of
from p2p_labeldp.user_io.wording import SECONDS, rounded_up

WIDTH = 80
_GAP = 2
_FURTHER_COLUMNS: dict[Quantity, tuple[str, Callable[[float], str]]] = {
    quantities.reported_share: ("reported", "{:.1%}".format),
    quantities.flips: ("flips", "{:.1%}".format),
    quantities.duration: ("seconds", "{:,.0f}".format),
    quantities.messages: ("messages", "{:,.0f}".format),
    quantities.epsilon: ("epsilon", rounded_up),
    quantities.delta: ("delta", rounded_up),
    quantities.heterogeneity: ("heterogeneity", "{:.3f}".format),
    quantities.excess_risk: ("excess risk", "{:z.4f}".format),
}
"""The columns after the scores, each with its heading and its format. The last are left out first if room is short."""

_Column = list[str]
"""A heading, and then a cell for each point."""


def table(sweep: SweepRecord, points: Sequence[PointMeans], *, verbose: bool) -> tuple[layout.TextTable, bool]:
    """Returns the table of some points, and whether it has all columns. Only with ``verbose`` can it be too wide."""
    varied = sweep.varied
    settings = [
        [name_of(key), *(value_of(key, point.settings[key], varied[key]) for point in points)] for key in varied
    ]
    if any(point.learner_method not in (None, point.settings.get("learner.method")) for point in points):
        settings.append(["fit", *(point.learner_method or "-" for point in points)])
    sides = "<" * len(settings)
    if any(point.epsilon_proved is False for point in points):
        settings.append(["", *("*" * (point.epsilon_proved is False) for point in points)])
    of_scores = [_score_column(sweep, points, score) for score in scores.shown(sweep)]
    needed = [*settings, *of_scores[:1], *_counts_of_runs(sweep, points)]
    further = [*of_scores[1:], *_further_columns(sweep, points)]
    kept = further.copy()
    while not verbose and kept and _width([*needed, *kept]) > WIDTH:
        constant = [column for column in kept if len(set(column[1:])) == 1]
        kept.remove((constant or kept)[-1])
    headings, *rows = zip(*needed, *kept, strict=True)
    return layout.TextTable(rows, headings, sides=sides), kept == further


def _width(columns: Sequence[_Column]) -> int:
    return sum(max(map(len, column)) + _GAP for column in columns) - _GAP


def _score_column(sweep: SweepRecord, points: Sequence[PointMeans], score: Score) -> _Column:
    """A mean that leaves out runs without a model stands in parentheses."""
    column = [score.printed]
    for point in points:
        mean = scores.average_of(point, score).mean
        if mean is None or scores.is_misleading(sweep, point, score):
            column.append("-")
        elif scores.lacks_models(sweep, point):
            column.append(f"({mean:.3f})")
        else:
            column.append(f"{mean:.3f}")
    return column


def _counts_of_runs(sweep: SweepRecord, points: Sequence[PointMeans]) -> Iterator[_Column]:
    """Yields how many runs the means have, unless they have all."""
    trials = sweep.trials
    models = [scores.models(point) for point in points]
    aucs = [scores.runs_with(point, Score.AUC) for point in points]
    if min(models) < trials:
        yield ["with model", *(f"{count} of {trials}" for count in models)]
    if scores.leading(sweep) is Score.AUC and aucs != models:  # the held-out rows can lack a class
        yield ["with AUC", *(f"{count} of {trials}" for count in aucs)]


def _further_columns(sweep: SweepRecord, points: Sequence[PointMeans]) -> Iterator[_Column]:
    columns = _FURTHER_COLUMNS
    if (unit := quantities.time_unit(sweep)) is not SECONDS:
        columns = columns | {quantities.duration: (unit.name, lambda seconds: _with_two_digits(seconds / unit.seconds))}
    for quantity, (heading, written) in columns.items():
        if quantities.is_shown(sweep, quantity):
            yield [heading, *(_cell(sweep, point, quantity, written) for point in points)]


def _cell(sweep: SweepRecord, point: PointMeans, quantity: Quantity, written: Callable[[float], str]) -> str:
    if quantity in quantities.GUARANTEES and captions.states_nothing(sweep, point):
        return captions.NONE_STATED if quantity is quantities.epsilon else "-"
    mean = quantity(point).mean
    return "-" if mean is None else written(mean)


def _with_two_digits(number: float) -> str:
    """Writes at least two significant digits, so that a short round beside long ones does not seem to take no time."""
    decimals = max(1, 1 - math.floor(math.log10(number))) if number > 0 else 1
    return f"{number:,.{decimals}f}"


def chosen_points(sweep: SweepRecord, most: int) -> list[PointMeans]:
    """Returns up to ``most`` points. As far as possible, they have every value of each setting but the first.

    Those settings are what a reader compares, like the lines of the figure. So values of the first are left out first.
    """
    first, *others = sweep.varied.values()
    lines = math.prod(map(len, others))
    if min(2, len(first)) * lines <= most:
        wanted = set(itertools.product(_spread(first, min(len(first), most // lines)), *others))
    else:  # not even two values of the first fit with all combinations, so the settings take turns
        wanted = set(zip(_spread(first, most), *(_in_turn(values, most) for values in others), strict=True))
    return [point for point in points_of(sweep) if tuple(point.settings.values()) in wanted]


def _spread(values: Sequence[Any], count: int) -> list[Any]:
    """Returns ``count`` values at even distances, from the first to the last. They repeat if there are too few."""
    step = (len(values) - 1) / max(1, count - 1)
    return [values[round(number * step)] for number in range(count)]


def _in_turn(values: Sequence[Any], count: int) -> list[Any]:
    distinct = _spread(values, min(count, len(values)))
    return list(itertools.islice(itertools.cycle(distinct), count))
