"""The table and the figures of a sweep."""

import csv
import math
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from p2p_labeldp.api.chosen_data import data_name
from p2p_labeldp.api.measuring import captions, printed_tables
from p2p_labeldp.api.measuring.row import Row, plain
from p2p_labeldp.api.measuring.settings import MeasureSettings
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.reports import plots
from p2p_labeldp.reports.measurements import percent
from p2p_labeldp.user_io.wording import counted, printable

TABLE = "measure.csv"
FIGURE = "measure"
OVERVIEW = "measure-overview"
_SETTINGS = ("cluster_size", "flip_probability", "engine", "adversary", "claim", "config_hash", "seed", "trials")
"""The columns that tell the rows of two measurements apart. ``claim`` names a user's mechanism, but not its code."""


def write(rows: Sequence[Row], directory: Path, settings: MeasureSettings | None = None) -> bool:
    """Writes ``measure.csv`` and the figures, each completely or not at all. Returns whether the figures were drawn.

    It warns if they were not, or if it replaces the results of another measurement.
    """
    records = [plain(row) for row in rows]
    replaced = _replaced_records(directory / TABLE, records)
    partial = directory / f".{TABLE}.partial"
    with partial.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(records[0]), lineterminator="\n")
        writer.writeheader()
        writer.writerows(records)
    partial.replace(directory / TABLE)
    if replaced:
        warn_caller([_about_replacing(replaced, records)], UserWarning)
    remedy = "so those in the directory may be old. The rows are saved: repeat the measurement to draw them"
    are_drawn = False
    with plots.warning_of_failure(remedy, what="figures"):
        plots.save(figure(rows), directory / FIGURE)
        plots.save(overview(rows, settings), directory / OVERVIEW, without="pdf")  # PDF is slow
        are_drawn = True
    return are_drawn  # noqa: RET504  the block can end early


def _replaced_records(table: Path, records: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the rows of an existing table that the new one will not have."""
    try:
        with table.open(encoding="utf-8-sig", errors="replace", newline="") as file:
            earlier = list(csv.DictReader(file))
    except (OSError, csv.Error):
        return []
    kept = {_settings_of(record) for record in records}
    return [record for record in earlier if _settings_of(record) not in kept]


def _settings_of(record: dict[str, Any]) -> tuple[str, ...]:
    return tuple("" if record.get(name) is None else str(record[name]) for name in _SETTINGS)


def _about_replacing(replaced: Sequence[dict[str, Any]], records: Sequence[dict[str, Any]]) -> str:
    other_flips = {record.get("flip_probability") or "" for record in replaced}
    other_flips -= {"", *(str(record["flip_probability"]) for record in records)}
    flip = f" with the flip probability {printable(other_flips.pop())[:12]}" if len(other_flips) == 1 else ""
    return (
        f"{TABLE} and the figures no longer show {counted(len(replaced), 'row')} of an earlier measurement{flip}."
        " Repeat that measurement to draw it again, and give each one a directory of its own to keep both"
    )


def figure(rows: Sequence[Row]) -> Any:
    """Returns a Matplotlib figure of epsilon and accuracy by cluster size, with all values for comparison."""
    first = rows[0]
    confidence = percent(first.confidence)
    estimate = captions.heading(rows, "measured")
    title = rf"$\varepsilon$ at $\delta = 1/s^2$ against the learner: exact, and {estimate} with {confidence} intervals"
    if first.flip_probability is None:
        title = rf"$\varepsilon$ at $\delta = {first.delta:g}$: stated, and {confidence} lower bounds"
    elif first.claim:
        title = title.replace("exact", "stated")
    stated = first.claim or (first.mechanism and f"{first.mechanism}, stated") or "resampling, exact"
    if first.classes > 2:
        title = rf"$\varepsilon$ at $\delta = 1/s^2$: upper bounds, and {confidence} lower bounds"
        stated = "resampling, upper bound"
    flips = {row.flip_probability for row in rows}
    if len(rows) > 1 and len(flips) == 1 and first.flip_probability is not None:
        title += f"; flip probability $f = {first.flip_probability:g}$"
    title = "\n".join([*_failures(rows), title, *_what_ran(rows)])
    return plots.bands_against_size(_bands(rows), title=title, stated=stated, measured=f"resampling, {estimate}")


def overview(rows: Sequence[Row], settings: MeasureSettings | None = None) -> Any:
    """Returns a Matplotlib figure of what a cluster size gains and costs: epsilon, delta and the accuracy."""
    subject = [] if settings is None else [_data_and_setting(rows[0], settings)]
    title = "\n".join([*_failures(rows), *subject, *_what_ran(rows)])
    return plots.overview_against_size(_bands(rows), title=title, **_short_names(rows))


def _data_and_setting(row: Row, settings: MeasureSettings) -> str:
    mechanism = settings.code.name if settings.code else settings.config.mechanism.kind
    names = f"{data_name(settings.config)}, {row.classes} classes: {mechanism}".replace("$", r"\$")  # no formulas
    if settings.fixed_epsilon is not None:
        return f"{names} with the flip probability that each size needs for ε = {settings.fixed_epsilon:g}"
    is_flip_fixed = settings.config.mechanism.flip_probability is not None and settings.resamples
    return f"{names} with the flip probability {row.flip_probability:g}" if is_flip_fixed else names


def epsilon_panel(rows: Sequence[Row], *, note: str, axes: Any) -> Any:
    """Draws the left panel of the overview on ``axes``, or on new ones, and returns them."""
    return plots.epsilon_against_size(_bands(rows), note=note, axes=axes, **_short_names(rows))


def _short_names(rows: Sequence[Row]) -> dict[str, str]:
    """Returns the names of the line and of the points in the overview."""
    first = rows[0]
    resamples = first.flip_probability is not None
    is_proved = resamples and not first.claim
    proved = "upper bound" if first.classes > 2 else "calculated"
    return {
        "stated": (proved if is_proved else "stated") + (r", at $\delta = 1/s^2$" if resamples else ""),
        "measured": f"{captions.heading(rows, 'measured')}, {percent(first.confidence)} interval",
    }


def _bands(rows: Sequence[Row]) -> list[plots.Band]:
    return [band(row) for row in sorted(rows, key=lambda row: row.cluster_size)]


def _failures(rows: Sequence[Row]) -> list[str]:
    failed = [f"FAILED {failure}" for failure in captions.failures(rows)]
    if without_model := [row for row in rows if row.runs_without_model]:
        failed.append(f"Runs gave no model at {captions.sizes(without_model)}, because too many peers left.")
    unclear = [row for row in rows if row.caveat]
    return [*failed, f"The audit is unclear at {captions.sizes(unclear)}."] if unclear else failed


def _what_ran(rows: Sequence[Row]) -> list[str]:
    """Returns the lines of a title that name the engine, the rule and the pools."""
    parts = list(captions.what_ran(rows, with_reasons=False))
    if rows[0].adversary and any(row.accuracy is not None for row in rows):
        parts.append("accuracy comes from arrays")
    lines = [" ".join(map(captions.sentence, parts))] if parts else []
    if any(row.pool for row in rows):
        pools = sorted((row.cluster_size, row.pool or row.cluster_size) for row in rows)
        lines.append(f"in the pool: {', '.join(str(pool) for _, pool in pools)} members")
    return lines


def band(row: Row) -> plots.Band:
    """Returns the values of a row that figures show."""
    return plots.Band(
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
        has_larger_clusters=printed_tables.about_clusters(row) is not None,
    )


def _estimate(low: float | None, middle: float | None, high: float | None) -> tuple[float, float, float] | None:
    return None if low is None or middle is None or high is None else (low, middle, high)
