"""The directory of a sweep: its saved runs, its table and its figure.

Saved runs of other settings, data or versions stay in their file, so that their own command finds them again.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import msgspec

from p2p_labeldp.config.saved_sweeps import FIGURES, SAVED, SETTINGS, TABLE
from p2p_labeldp.errors import ConfigurationError, warn_caller
from p2p_labeldp.reports import plots
from p2p_labeldp.results import output_files
from p2p_labeldp.series import row_file
from p2p_labeldp.sweeping.computing.one_run import Outcome
from p2p_labeldp.sweeping.output import settings_file
from p2p_labeldp.sweeping.result import Sweep
from p2p_labeldp.user_io.wording import counted


@contextmanager
def opened(
    directory: Path | None, description: str, *, has_own_rows: bool
) -> Iterator[tuple[list[Outcome], Callable[[Outcome], None]]]:
    """Yields the saved runs, and a function that saves a further one. Without a directory, nothing is saved."""
    if directory is None:
        yield [], lambda _: None
        return
    file = directory / SAVED
    mode = 0o600 if has_own_rows else 0o666  # its digests can test guesses of the labels
    saved_runs = row_file.opened(file, _read_line, work="saved sweep", foreign_files=_existing_results, mode=mode)
    with saved_runs as (descriptor, saved):
        if not (directory / TABLE).exists():  # otherwise the first description has to stay that of the table
            settings_file.write(directory, description)

        def save(outcome: Outcome) -> None:
            line = json.dumps(msgspec.to_builtins(outcome)) + "\n"
            row_file.append(descriptor, line.encode(), name=str(file))

        yield saved, save


def _existing_results(directory: Path) -> list[str]:
    return [name for name in (TABLE, *FIGURES) if (directory / name).exists()]


def _read_line(line: bytes) -> Outcome:
    try:
        return msgspec.convert(json.loads(line), Outcome)
    except (ValueError, RecursionError) as exc:
        problem = f"{SAVED} has a line that is no saved run, {line[:30]!r}; remove it, or choose another directory"
        raise ConfigurationError(problem, field="--out") from exc


def write_results(done: Sweep, directory: Path, description: str, *, other_runs: int) -> list[Path]:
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
        plots.save(done.figure(), directory / FIGURES[0], without="pdf")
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
