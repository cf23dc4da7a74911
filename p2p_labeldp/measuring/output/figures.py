"""Turns the rows of a measurement into its figures, and chooses their words."""

import math
from collections.abc import Iterator, Sequence
from typing import Any

from p2p_labeldp.auditing.verdicts import NOT_REFUTED
from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.output import captions, figure_layout, scores
from p2p_labeldp.measuring.output.bands import Band, Estimate
from p2p_labeldp.measuring.record import MeasureRecord
from p2p_labeldp.measuring.row import Row, is_resampling
from p2p_labeldp.mechanisms import uniform_rr
from p2p_labeldp.reports.measurements import percent
from p2p_labeldp.series.data_names import data_name


def detailed(rows: Sequence[Row], subject: str = "") -> Any:
    """Returns a Matplotlib figure of epsilon and the scores by cluster size, with all values for comparison."""
    title = _title(rows, subject)
    return figure_layout.bands_against_size(
        _bands(rows), title=title, scores=scores.drawn(rows), stated=name_of_line(rows), measured=name_of_points(rows)
    )


def overview(rows: Sequence[Row], subject: str = "") -> Any:
    """Returns a Matplotlib figure of what a cluster size gains and costs: epsilon with delta, and the leading score."""
    title = _title(rows, subject)
    return figure_layout.overview_against_size(
        _bands(rows),
        title=title,
        score=scores.leading(rows),
        stated=name_of_line(rows),
        measured=name_of_points(rows),
    )


def epsilon_panel(record: MeasureRecord, *, axes: Any) -> Any:
    """Draws the left panel of the overview on ``axes``, or on new ones, and returns them."""
    rows = record.rows
    note = "\n".join(captions.about_fixed_epsilon(record))
    return figure_layout.epsilon_against_size(
        _bands(rows), note=note, axes=axes, stated=name_of_line(rows), measured=name_of_points(rows)
    )


def subject_of(settings: MeasureSettings) -> str:
    """Returns the words of a title that name the data and the mechanism."""
    names = f"{data_name(settings.config)}: {_name_of_mechanism(settings)}"
    return names if settings.fixed_epsilon is None else f"{names}, planned for ε = {settings.fixed_epsilon:g}"


def _name_of_mechanism(settings: MeasureSettings) -> str:
    """Returns the name of a user's code, or else the glossary's name of the mechanism if it has one."""
    if settings.code is not None:
        return settings.code.name
    if settings.kind is None:
        return "resampling"
    return "flipping alone" if settings.kind == uniform_rr.KIND else settings.kind.name


def band(row: Row) -> Band:
    """Returns the values of a row that figures show."""
    return Band(
        cluster_size=row.cluster_size,
        measured=row.epsilon_lower,
        exact=row.epsilon,
        shuffle=math.nan if row.shuffle_epsilon is None else row.shuffle_epsilon,
        local=row.local_epsilon,
        accuracy=row.accuracy,
        accuracy_non_private=row.accuracy_non_private,
        estimate=_estimate(row.epsilon_measured_low, row.epsilon_measured, row.epsilon_measured_high),
        flip_probability=row.flip_probability,
        accuracy_estimate=_estimate(row.accuracy_low, row.accuracy, row.accuracy_high),
        auc_estimate=_estimate(row.auc_low, row.auc, row.auc_high),
        auc_non_private=row.auc_non_private,
        paper=row.paper_epsilon,
        has_single_cluster_runs=bool(row.single_cluster_runs),
        has_failed=row.verdict == "fail",
        auc=row.auc,
        delta=row.delta,
        accuracy_constant=row.accuracy_majority,
        colluder=row.colluder_epsilon,
        real_size=scores.real_size(row),
        runs=model_quality.ACCURACY_ROUNDS,
        runs_without_model=row.runs_without_model or 0,
        runs_without_auc=row.runs_without_auc or 0,
        is_variant=bool(row.claim) and not is_resampling(row),
        of_resampling=row.resampling_epsilon,
        measured_of_resampling=row.resampling_epsilon_lower,
    )


def _bands(rows: Sequence[Row]) -> list[Band]:
    return [band(row) for row in sorted(rows, key=lambda row: row.cluster_size)]


def _estimate(low: float | None, middle: float | None, high: float | None) -> Estimate | None:
    return None if low is None or middle is None or high is None else (low, middle, high)


def name_of_line(rows: Sequence[Row]) -> str:
    """Returns the name of the line of calculated epsilons."""
    first = rows[0]
    if not captions.are_resampling(rows):
        at_delta = f", at δ = {first.delta:g}" if len({row.delta for row in rows}) == 1 else ""
        return f"{'claimed, not proved' if first.claim else 'stated'}{at_delta}"
    if first.claim:
        return "against the learner alone, claimed, not proved"
    return f"against the learner alone, {'upper bound' if first.classes > 2 else 'exact'}"


def name_of_points(rows: Sequence[Row]) -> str:
    """Returns the name of the measured epsilons."""
    return f"{captions.name_of_estimate(rows)}, {percent(rows[0].confidence)} interval"


def _title(rows: Sequence[Row], subject: str) -> str:
    setting = [subject.replace("$", r"\$")] if subject else []  # a user's name is no formula
    flips = {row.flip_probability for row in rows}
    if len(flips) == 1 and None not in flips:
        setting.append(f"flip probability {rows[0].flip_probability:.5g}")
    lines = [*_verdicts(rows), ", ".join(setting), *_what_ran(rows)]
    return "\n".join(filter(None, lines))


def _verdicts(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a line for each verdict other than a pass."""
    yield from (f"FAILED {failure}" for failure in captions.failures(rows))
    if not captions.states_nothing(rows) and (unclear := [row for row in rows if row.caveat]):
        yield f"The audit is unclear at {captions.sizes(unclear)}."
    if unrefuted := [row for row in rows if row.verdict == NOT_REFUTED]:
        where = "" if len(unrefuted) == len(rows) else f" at {captions.sizes(unrefuted)}"
        yield f"Not refuted{where}: a lower bound cannot confirm the stated ε."


def _what_ran(rows: Sequence[Row]) -> list[str]:
    """Returns the lines of a title that name the engine, the rule and the pools."""
    parts = list(captions.what_ran(rows, with_reasons=False))
    if rows[0].adversary and any(row.accuracy is not None for row in rows):
        parts.append("the models come from arrays")
    lines = [" ".join(map(captions.sentence, parts))]
    if any(row.pool for row in rows):
        pools = sorted((row.cluster_size, row.pool or row.cluster_size) for row in rows)
        lines.append(f"Peers leave: ε is for the {', '.join(str(pool) for _, pool in pools)} members that stay.")
    return lines
