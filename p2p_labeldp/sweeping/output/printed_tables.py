"""The printed table of a sweep's means: its columns, and the rows to keep if not all fit on a screen."""

import itertools
import math
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.sweeping.output import scores as sweep_scores
from p2p_labeldp.sweeping.output.scores import Record
from p2p_labeldp.sweeping.output.setting_labels import name_of, value_of
from p2p_labeldp.user_io.wording import SECONDS, TimeUnit, rounded_up, unit_for

WIDTH = 80
FLIPS = "mean_flip_probability"
DURATION = "round_seconds"
_GAP = 2
_FURTHER_COLUMNS: dict[str, tuple[str, Callable[[float], str]]] = {
    "reported_share": ("reported", "{:.1%}".format),
    FLIPS: ("flips", "{:.1%}".format),
    DURATION: ("seconds", "{:,.0f}".format),
    "messages_per_peer": ("messages", "{:,.0f}".format),
    "epsilon": ("epsilon", rounded_up),
    "delta": ("delta", rounded_up),
}

_Column = list[str]
"""A heading, and then a cell for each point."""


def is_shown(record: Record, name: str) -> bool:
    """Returns whether any point has this figure. An epsilon that only repeats its varied target does not count.

    The flips are the price of the tolerated loss, so they are shown only where that is varied.
    """
    if name == FLIPS and "mechanism.tolerated_loss" not in record["varied"]:
        return False
    points = [point for point in record["means"] if point[name] is not None]
    return any(name != "epsilon" or point[name] != point.get(EPSILON.key) for point in points)


def time_unit(record: Record) -> TimeUnit:
    """Returns the unit of all durations in the table and the figure, which is that of the longest mean."""
    return unit_for(max(point[DURATION] or 0.0 for point in record["means"]))


def table(record: Record, points: Sequence[Record], *, verbose: bool) -> tuple[layout.TextTable, bool]:
    """Returns the table of some points, and whether it has all columns. Only with ``verbose`` can it be too wide."""
    varied = record["varied"]
    settings = [[name_of(key), *(value_of(key, point[key], varied[key]) for point in points)] for key in varied]
    if any(point["epsilon_proved"] is False for point in points):
        settings.append(["", *("*" * (point["epsilon_proved"] is False) for point in points)])
    scores = [_score_column(record, points, score) for score in sweep_scores.shown(record)]
    needed = [*settings, *scores[:1], *_counts_of_runs(record, points)]
    further = [*scores[1:], *_further_columns(record, points)]
    kept = further.copy()
    while not verbose and kept and _width([*needed, *kept]) > WIDTH:
        constant = [column for column in kept if len(set(column[1:])) == 1]
        kept.remove((constant or kept)[-1])
    headings, *rows = zip(*needed, *kept, strict=True)
    return layout.TextTable(rows, headings, sides="<" * len(record["varied"])), kept == further


def _width(columns: Sequence[_Column]) -> int:
    return sum(max(map(len, column)) + _GAP for column in columns) - _GAP


def _score_column(record: Record, points: Sequence[Record], score: Score) -> _Column:
    """A mean that leaves out runs without a model stands in parentheses."""
    column = [score.printed]
    for point in points:
        if point[score] is None or sweep_scores.is_misleading(record, point, score):
            column.append("-")
        elif sweep_scores.lacks_models(record, point):
            column.append(f"({point[score]:.3f})")
        else:
            column.append(f"{point[score]:.3f}")
    return column


def _counts_of_runs(record: Record, points: Sequence[Record]) -> Iterator[_Column]:
    """Yields how many runs the means have, unless they have all."""
    trials = record["trials"]
    models = [sweep_scores.models(point) for point in points]
    aucs = [sweep_scores.runs_with(point, Score.AUC) for point in points]
    if min(models) < trials:
        yield ["with model", *(f"{count} of {trials}" for count in models)]
    if sweep_scores.leading(record) is Score.AUC and aucs != models:  # the held-out rows can lack a class
        yield ["with AUC", *(f"{count} of {trials}" for count in aucs)]


def _further_columns(record: Record, points: Sequence[Record]) -> Iterator[_Column]:
    columns = _FURTHER_COLUMNS
    if (unit := time_unit(record)) is not SECONDS:
        columns = columns | {DURATION: (unit.name, lambda seconds: _with_two_digits(seconds / unit.seconds))}
    for name, (heading, written) in columns.items():
        if is_shown(record, name):
            yield [heading, *("-" if point[name] is None else written(point[name]) for point in points)]


def _with_two_digits(number: float) -> str:
    """Writes at least two significant digits, so that a short round beside long ones does not seem to take no time."""
    decimals = max(1, 1 - math.floor(math.log10(number))) if number > 0 else 1
    return f"{number:,.{decimals}f}"


def chosen_points(record: Record, most: int) -> list[Record]:
    """Returns up to ``most`` points. As far as possible, they have every value of each setting but the first.

    Those settings are what a reader compares, like the lines of the figure. So values of the first are left out first.
    """
    first, *others = record["varied"].values()
    lines = math.prod(map(len, others))
    if min(2, len(first)) * lines <= most:
        wanted = set(itertools.product(_spread(first, min(len(first), most // lines)), *others))
    else:  # not even two values of the first fit with all combinations, so the settings take turns
        wanted = set(zip(_spread(first, most), *(_in_turn(values, most) for values in others), strict=True))
    return [point for point in record["means"] if tuple(point[key] for key in record["varied"]) in wanted]


def _spread(values: Sequence[Any], count: int) -> list[Any]:
    """Returns ``count`` values at even distances, from the first to the last. They repeat if there are too few."""
    step = (len(values) - 1) / max(1, count - 1)
    return [values[round(number * step)] for number in range(count)]


def _in_turn(values: Sequence[Any], count: int) -> list[Any]:
    distinct = _spread(values, min(count, len(values)))
    return list(itertools.islice(itertools.cycle(distinct), count))
