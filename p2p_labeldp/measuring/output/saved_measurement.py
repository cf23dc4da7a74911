"""Reads the directory of a measurement, for ``report``.

``measure.jsonl`` keeps the rows of every measurement that was made in the directory. The one that counts is that of
``measure.csv``, which the figures show too, and which ``measure`` has printed last.
"""

import csv
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.config.saved_sweeps import MEASUREMENT
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.row import Row, from_line, with_verdict

_COMPARED = ("cluster_size", "engine", "seed", "trials", "confidence", "epsilon_lower", "epsilon_measured", "accuracy")
"""The columns by which a line of the table finds its saved row. The table of an early version lacks some."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedMeasurement:
    """The latest measurement of a directory.

    Args:
        rows: One for each size, smallest first.
        data: The name of the data; empty if the directory does not say it.
        other_rows: Number of the saved rows that belong to other measurements.
    """

    rows: Sequence[Row]
    data: str
    other_rows: int


def read(directory: Path, *, config_hash: str | None = None) -> SavedMeasurement | None:
    """Returns the latest measurement, or with ``config_hash`` the latest of that configuration; None without any.

    Raises:
        ConfigurationError: The saved rows cannot be read.
    """
    file = directory / MEASUREMENT.saved
    try:
        content = file.read_bytes()
    except OSError as exc:
        problem = f"{str(file)!r} cannot be read: {exc.strerror}; the page is made from it, so repeat the measurement"
        raise ConfigurationError(problem, field="DIR") from exc
    whole = content[: content.rfind(b"\n") + 1]  # without a line that is still being written
    saved = [from_line(line) for line in whole.splitlines()]
    wanted = [row for row in saved if config_hash is None or (row.config_hash == config_hash and not row.mechanism)]
    if not wanted:
        return None
    in_table = _in_table(directory, wanted)
    chosen = in_table or [row for row in wanted if _settings_of(row) == _settings_of(wanted[-1])]
    by_size = {row.cluster_size: with_verdict(row) for row in chosen}
    return SavedMeasurement(
        rows=[by_size[size] for size in sorted(by_size)],
        data=_name_of_data(directory) if in_table else "",
        other_rows=len(saved) - len(by_size),
    )


def _in_table(directory: Path, rows: Sequence[Row]) -> list[Row]:
    """Returns the rows of ``measure.csv``. There are none if it is missing, or if a spreadsheet has rewritten it."""
    try:
        with (directory / MEASUREMENT.table).open(encoding="utf-8-sig", errors="replace", newline="") as file:
            lines = list(csv.DictReader(file))
    except OSError, csv.Error:
        return []

    def is_in(line: dict[str, str], row: Row) -> bool:
        values = {name: getattr(row, name) for name in _COMPARED if name in line}
        return bool(values) and all(line[name] == ("" if one is None else str(one)) for name, one in values.items())

    found = [[row for row in rows if is_in(line, row)] for line in lines]
    return [matches[-1] for matches in found] if all(found) else []


def _settings_of(row: Row) -> tuple[object, ...]:
    return row.config_hash, row.table, row.mechanism, row.engine, row.peers, row.seed, row.confidence


def _name_of_data(directory: Path) -> str:
    try:
        settings = (directory / MEASUREMENT.settings).read_text(encoding="utf-8-sig", errors="replace")
    except OSError:
        return ""
    named = re.search(r"^data +(.+)$", settings, re.MULTILINE)  # the first paragraph is that of the table
    return named[1] if named else ""
