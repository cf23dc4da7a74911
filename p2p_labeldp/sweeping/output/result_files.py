"""The table, the figure and the settings in the directory of a sweep."""

from contextlib import suppress
from pathlib import Path

from p2p_labeldp.config.saved_sweeps import FIGURES, SAVED, SETTINGS, TABLE
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.reports import plots
from p2p_labeldp.results import output_files
from p2p_labeldp.sweeping.output import figures, settings_file
from p2p_labeldp.sweeping.record import SweepRecord
from p2p_labeldp.user_io.wording import counted


def write_first_settings(directory: Path, description: str) -> None:
    """Says what is about to run. If there is a table, the first description has to stay that of the table."""
    if not (directory / TABLE).exists():
        settings_file.write(directory, description)


def write(done: SweepRecord, directory: Path, description: str, *, other_runs: int) -> list[Path]:
    """Writes the table, the settings and the figure, each completely or not at all.

    Returns the files that the answer names: the table, and the picture if it could be drawn.

    Raises:
        OSError: The table or the settings cannot be written. If it is the table, all old files stay as they were.
    """
    output_files.write_csv(directory / TABLE, done.rows)
    old_figures = _remove_figures(directory)
    if not settings_file.write(directory, description):
        warn_caller([f"{SETTINGS} is not a file of a sweep, so it stays, and the settings are not saved"], UserWarning)
    written = [directory / TABLE]
    stale = "".join(f"; {name} may be the old one" for name in old_figures)
    with plots.warning_of_failure(f"but {TABLE} has its numbers{stale}"):
        plots.save(figures.figure(done), directory / FIGURES[0], without="pdf")
        written.append(directory / FIGURES[0])
    if other_runs > 0:
        left_out = f"{TABLE} leaves out {counted(other_runs, 'saved run')} of other settings, seeds, data or versions"
        remedy = f"{SAVED} keeps all runs, so repeat a sweep to see its own again; see {SETTINGS}"
        warn_caller([f"{left_out}; {remedy}"], UserWarning)
    return written


def _remove_figures(directory: Path) -> list[str]:
    """Removes the old figures, which must not stay beside a new table. Returns those that another program holds."""
    for name in FIGURES:
        with suppress(OSError):
            (directory / name).unlink()
    return [name for name in FIGURES if (directory / name).exists()]
