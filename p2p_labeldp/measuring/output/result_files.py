"""The table and the figures of a measurement."""

import csv
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from p2p_labeldp.errors import warn_caller
from p2p_labeldp.measuring.computing.saved_rows import FIGURE, OVERVIEW, TABLE
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.output import figures, settings_file
from p2p_labeldp.measuring.row import Row, columns
from p2p_labeldp.reports import plots
from p2p_labeldp.results import json_text, output_files
from p2p_labeldp.user_io.wording import counted, printable

_SETTINGS = ("cluster_size", "flip_probability", "engine", "adversary", "claim", "config_hash", "seed", "trials")
"""The columns that tell the rows of two measurements apart. ``claim`` names a user's mechanism, but not its code."""


def write(rows: Sequence[Row], directory: Path, settings: MeasureSettings | None = None, *, command: str = "") -> bool:
    """Writes the table, the settings and the figures, each completely or not at all. Returns whether these were drawn.

    It warns if they were not, or if it replaces the results of another measurement.
    """
    records = [dict(json_text.plain(columns(row))) for row in rows]
    replaced = _replaced_records(directory / TABLE, records)
    output_files.write_csv(directory / TABLE, records)
    if settings is not None:
        settings_file.write(directory, rows, settings, command)
    if replaced:
        warn_caller([_about_replacing(replaced, records)], UserWarning)
    remedy = "so those in the directory may be old. The rows are saved: repeat the measurement to draw them"
    subject = "" if settings is None else figures.subject_of(settings)
    are_drawn = False
    with plots.warning_of_failure(remedy, what="figures"):
        plots.save(figures.detailed(rows, subject), directory / FIGURE)
        plots.save(figures.overview(rows, subject), directory / OVERVIEW, without="pdf")  # PDF is slow
        are_drawn = True
    return are_drawn  # noqa: RET504  the block can end early


def _replaced_records(table: Path, records: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the rows of an existing table that the new one will not have."""
    try:
        with table.open(encoding="utf-8-sig", errors="replace", newline="") as file:
            earlier = list(csv.DictReader(file))
    except OSError, csv.Error:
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
