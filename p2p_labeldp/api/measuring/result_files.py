"""The table and the figure of a sweep."""

import csv
import math
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from p2p_labeldp.api.measuring.row import Row, plain
from p2p_labeldp.auditing.error_bars.estimate import FLIP_RATE
from p2p_labeldp.reports import plots
from p2p_labeldp.reports.measurements import percent


def write(rows: Sequence[Row], directory: Path) -> None:
    """Writes ``measure.csv`` and the figure in each format. Each file is written completely or not at all."""
    partial = directory / ".measure.csv.partial"
    with partial.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(plain(rows[0])), lineterminator="\n")
        writer.writeheader()
        writer.writerows(plain(row) for row in rows)
    partial.replace(directory / "measure.csv")
    plots.save(figure(rows), directory / "measure")


def figure(rows: Sequence[Row]) -> Any:
    """Returns a Matplotlib figure of epsilon and accuracy by cluster size."""
    computed = ", computed from the flip rate," if any(row.method == FLIP_RATE for row in rows) else ""
    title = (
        rf"$\varepsilon$ at $\delta = 1/s^2$ against the learner: exact, and measured{computed}"
        f" with {percent(rows[0].confidence)} intervals"
    )
    ordered = sorted(rows, key=lambda row: row.cluster_size)
    first = rows[0]
    bands = [band(row) for row in ordered]
    if first.flip_probability is None:
        title = rf"$\varepsilon$ at $\delta = {first.delta:g}$: stated, and {percent(first.confidence)} lower bounds"
    stated = first.claim or (first.mechanism and f"{first.mechanism}, stated") or "resampling, exact"
    if first.classes > 2:
        title = rf"$\varepsilon$ at $\delta = 1/s^2$: upper bounds, and {percent(first.confidence)} lower bounds"
        stated = "resampling, upper bound"
    flips = {row.flip_probability for row in rows}
    if len(rows) > 1 and len(flips) == 1 and first.flip_probability is not None:
        title += "\n" if computed else "; "  # the longest title leaves no room
        title += f"flip probability $f = {first.flip_probability:g}$"
    if any(row.pool for row in rows):
        title += "\nin the pool: " + ", ".join(str(row.pool or row.cluster_size) for row in ordered) + " members"
    return plots.bands_against_size(bands, title=title, stated=stated)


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
        accuracy_cluster_size=row.accuracy_cluster_size,
        has_single_cluster_runs=bool(row.single_cluster_runs),
    )


def _estimate(low: float | None, middle: float | None, high: float | None) -> tuple[float, float, float] | None:
    return None if low is None or middle is None or high is None else (low, middle, high)
