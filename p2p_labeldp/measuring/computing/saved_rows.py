"""The rows that ``measure`` has saved in its ``row_file``.

Rows of other configurations, tables, rules, seeds, numbers of trials or steps, and versions stay there and are ignored,
with the exceptions of ``MeasureSettings.accepts_audit_of``. If only the accuracy of a row came from other rounds, its
audit is kept.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from p2p_labeldp._version import __version__
from p2p_labeldp.config import config_hash
from p2p_labeldp.config.saved_sweeps import MEASUREMENT
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import Row, from_line, to_line
from p2p_labeldp.mechanisms import uniform_rr
from p2p_labeldp.reports import plots
from p2p_labeldp.series import row_file

NAME = MEASUREMENT.saved
TABLE = MEASUREMENT.table
FIGURE = "measure"
OVERVIEW = "measure-overview"
RESULTS = (TABLE, *(f"{FIGURE}.{ending}" for ending in plots.FORMATS))
"""The files that ``result_files`` writes beside it, again after each measurement."""
_OVERVIEWS = tuple(f"{OVERVIEW}.{ending}" for ending in plots.FORMATS)  # likewise; older directories lack them


class SavedRows:
    """The open file of saved measurements, with one row per cluster size and settings. ``opened`` creates it."""

    def __init__(self, descriptor: int, rows: list[Row]) -> None:
        self._descriptor = descriptor
        self._rows = rows

    def append(self, row: Row) -> None:
        """Appends the results of one cluster size to the file, and flushes them to disk."""
        row_file.append(self._descriptor, to_line(row).encode(), name=NAME)
        self._rows.append(row)

    def answers(self, question: MeasureSettings) -> dict[int, Row]:
        """Returns the rows that were measured with these settings, by cluster size."""
        return {row.cluster_size: row for row in self._audited(question) if question.accepts_accuracy_of(row)}

    def audits(self, settings: MeasureSettings) -> dict[int, Row]:
        """Like ``answers``, but also with the rows whose accuracy has to be measured again."""
        return {row.cluster_size: row for row in self._audited(settings)}

    def continued(self, question: MeasureSettings) -> MeasureSettings:
        """Returns the settings whose new rows are like the saved rows of these settings."""
        if not self._has_earlier_flipping(question):
            return question
        from p2p_labeldp.migrations import corrected_loss  # migration: up to 0.15.0, `plain` could mean `corrected`

        config = corrected_loss.of_measurement(question.config, self._rows)
        return question if config == question.config else replace(question, config=config)

    def _has_earlier_flipping(self, question: MeasureSettings) -> bool:
        return question.kind == uniform_rr.KIND and any(row.version != __version__ for row in self._rows)

    def _audited(self, question: MeasureSettings) -> list[Row]:
        rows = self._rows
        if self._has_earlier_flipping(question):
            from p2p_labeldp.migrations import corrected_loss  # migration: as above

            rows = corrected_loss.measured_rows(question.config, rows)
        wanted = (*question.measured, config_hash(question.config), question.seed, question.confidence)
        return [
            row
            for row in rows
            if (row.engine, row.peers, row.mechanism, row.config_hash, row.seed, row.confidence) == wanted
            and row.table == question.table_digest
            and row.adversary == question.adversary_at(row.cluster_size)
            and question.accepts_audit_of(row)
            and row.small_clusters == question.small_clusters_at(row.cluster_size)
            and row.steps == (question.steps if row.peers is None else 0)
        ]


def _foreign_files(directory: Path) -> list[str]:
    """Returns the files that a measurement would replace, unless an earlier one wrote them.

    The user may have deleted the saved rows, which are not to be shared. The table shows its origin by its first
    columns. A figure is ours if Matplotlib wrote it, and the table or the figures in all other formats are there too.
    """
    table, *figures = RESULTS
    file_starts = {name: _start_of(directory / name) for name in RESULTS + _OVERVIEWS if (directory / name).exists()}
    own = {name for name, start in file_starts.items() if name != table and b"Matplotlib" in start}
    if file_starts.get(table, b"").startswith(b"cluster_size,flip_probability,delta,"):
        own.add(table)
    elif not own.issuperset(figures):
        own.clear()
    return [name for name in file_starts if name not in own]


def _start_of(file: Path) -> bytes:
    with file.open("rb") as opened_file:
        return opened_file.read(1 << 20)  # a PDF names its program near its end


@contextmanager
def opened(directory: Path) -> Iterator[SavedRows]:
    """Opens the file of saved measurements in ``directory``. ``row_file.opened`` has the errors."""
    with row_file.opened(directory / NAME, from_line, work="measurement", foreign_files=_foreign_files) as file:
        yield SavedRows(*file)
