"""The columns of every table that ``compare`` prints. A notebook shows the same tables."""

import math
from collections.abc import Mapping, Sequence

from p2p_labeldp.comparing.output import scores
from p2p_labeldp.comparing.output.curve_lines import NO_PRIVACY, CurveLine, delta_of, local_epsilon_of
from p2p_labeldp.comparing.output.scores import mean_of
from p2p_labeldp.comparing.record import ComparisonRecord, CurvesRecord, leading
from p2p_labeldp.comparing.row import BEST_FIT, CONSTANT, Compared, fit_of, name_of
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports.terminal.layout import TextTable
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.series.confidence_interval import CONFIDENCE

CENTRAL = "inf: a trusted party sees the true labels"
"""The note below a table that can have an infinite local epsilon."""
_INTERVAL = f"{CONFIDENCE:.0%} interval"
_MOST_EPSILONS = 7
_WIDTH = 78


def main_scores(comparison: ComparisonRecord) -> TextTable:
    """Returns the table of the usual answer. It must fit into a terminal of 80 columns."""
    score = leading(comparison)
    rows = scores.with_best_fit(comparison)
    columns = {
        "mechanism": [_name(row, score).removesuffix(BEST_FIT) for row in rows],
        "fit": [fit_of(row) for row in rows],
        score.printed: [f"{mean_of(row, score):.3f}" for row in rows],
        "epsilon holds against": [row.against.removeprefix("the ").replace("of the ", "of ") for row in rows],
        "local": ["none" if math.isinf(row.local_epsilon) else places_up(row.local_epsilon) for row in rows],
    }
    return TextTable(_rows_of(columns), list(columns), sides="<<><>")


def all_scores(comparison: ComparisonRecord) -> TextTable:
    """Returns the first table of ``--verbose``, with the leading score first."""
    rows = scores.with_best_fit(comparison)
    auc = {"AUC": [_cell(row.auc) for row in rows]} if scores.has_auc(comparison) else {}
    accuracy = {
        "accuracy": [_cell(row.accuracy) for row in rows],
        _INTERVAL: [_cell(row.low, row.high) for row in rows],
    }
    columns = {
        "mechanism": [_name(row, Score.ACCURACY) for row in rows],
        **(auc | accuracy if leading(comparison) is Score.AUC else accuracy | auc),
        "epsilon": [places_up(row.epsilon) for row in rows],
        "at delta": [digits_up(row.delta) for row in rows],
        "local epsilon": [places_up(row.local_epsilon) for row in rows],
    }
    return TextTable(_rows_of(columns), list(columns))


def trust(comparison: ComparisonRecord) -> TextTable:
    """Returns the second table of ``--verbose``: whom each proved mechanism trusts, and how to run it."""
    rows = scores.proved_rows(comparison)
    columns = {
        "mechanism": [name_of(row) for row in rows],
        "deployable": ["yes" if row.deployable else "no" for row in rows],
        "epsilon holds against": [row.against for row in rows],
        "--mechanism": [row.key if row.key in kinds.table() else "-" for row in rows],
        "method": [row.method or "-" for row in rows],
    }
    return TextTable(_rows_of(columns), list(columns), sides="<" * len(columns))


def scores_by_epsilon(curves: CurvesRecord, lines: Sequence[CurveLine], epsilons: Sequence[float]) -> TextTable:
    """Returns the usual table of ``--epsilons``, which has a column for each of these ``epsilons``."""
    score = Score(curves.metric)
    rows = []
    for line in lines:
        means = {point.epsilon: f"{mean_of(point, score):.3f}" for point in line.points}
        rows.append([line.name_with_fit, *(means.get(epsilon, "-") for epsilon in epsilons)])
    return TextTable(rows, ["epsilon", *(f"{epsilon:g}" for epsilon in epsilons)])


def fitting_epsilons(epsilons: Sequence[float], lines: Sequence[CurveLine]) -> Sequence[float]:
    """Returns as many epsilons as fit beside the names of the lines, evenly spread from the first to the last."""
    name_width = max(len(line.name_with_fit) for line in lines)
    column_width = 2 + max(len("0.000"), *(len(f"{epsilon:g}") for epsilon in epsilons))
    count = min(_MOST_EPSILONS, (_WIDTH - name_width) // column_width)
    if len(epsilons) <= count:
        return epsilons
    return [epsilons[round(column * (len(epsilons) - 1) / (count - 1))] for column in range(count)]


def all_points(curves: CurvesRecord) -> TextTable:
    """Returns the table of ``--epsilons --verbose``, which has a row for each epsilon and private mechanism."""
    score = Score(curves.metric)
    points = [point for point in curves.points if not point.left_out and point.key not in (NO_PRIVACY, CONSTANT)]
    intervals = [scores.interval_of(point, score) for point in points]
    columns = {
        "mechanism": [point.name.removesuffix(BEST_FIT) for point in points],
        "fit": [fit_of(point) for point in points],
        "epsilon": [f"{point.epsilon:g}" for point in points],
        score.printed: [f"{mean_of(point, score):.3f}" for point in points],
        _INTERVAL: ["none" if ends is None else _cell(*ends) for ends in intervals],
        "delta": [digits_up(delta_of(point)) for point in points],
        "local": [places_up(local_epsilon_of(point)) for point in points],
    }
    return TextTable(_rows_of(columns), list(columns), sides="<<")


def guarantees(lines: Sequence[CurveLine]) -> TextTable:
    """Returns the table of ``--epsilons`` that says what the epsilon of each line means."""
    columns = {
        "mechanism": [line.mechanism for line in lines],
        "epsilon holds against": [line.against for line in lines],
        "delta": [digits_up(line.delta) for line in lines],
        "sees labels": [line.trusted for line in lines],
    }
    return TextTable(_rows_of(columns), list(columns), sides="<<><")


def _rows_of(columns: Mapping[str, Sequence[str]]) -> list[Sequence[str]]:
    return list(zip(*columns.values(), strict=True))


def _name(row: Compared, score: Score) -> str:
    return score.baseline_name if row.key == CONSTANT else name_of(row)


def _cell(*values: float | None) -> str:
    """Formats a score or the ends of an interval, with a dash for what is not known."""
    if any(value is None or math.isnan(value) for value in values):
        return "-"
    return " to ".join(f"{value:.3f}" for value in values)
