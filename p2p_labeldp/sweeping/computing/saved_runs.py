"""The runs that a sweep has saved in its ``row_file``.

Saved runs of other settings, data or versions stay in their file, so that their own command finds them again.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import msgspec

from p2p_labeldp.config.saved_sweeps import FIGURES, SAVED, TABLE
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.series import row_file
from p2p_labeldp.sweeping.computing.one_run import RunOutcome


class SavedRuns(NamedTuple):
    """The ``outcomes`` that were saved earlier, and a function that saves a further one."""

    outcomes: list[RunOutcome]
    append: Callable[[RunOutcome], None]


@contextmanager
def opened(directory: Path | None, *, has_own_rows: bool) -> Iterator[SavedRuns]:
    """Opens the file of saved runs. Without a directory, nothing is saved."""
    if directory is None:
        yield SavedRuns([], lambda _: None)
        return
    file = directory / SAVED
    mode = 0o600 if has_own_rows else 0o666  # its digests can test guesses of the labels
    opened_file = row_file.opened(file, _read_line, work="saved sweep", foreign_files=_existing_results, mode=mode)
    with opened_file as (descriptor, outcomes):

        def append(outcome: RunOutcome) -> None:
            line = json.dumps(msgspec.to_builtins(outcome)) + "\n"
            row_file.append(descriptor, line.encode(), name=str(file))

        yield SavedRuns(outcomes, append)


def _existing_results(directory: Path) -> list[str]:
    return [name for name in (TABLE, *FIGURES) if (directory / name).exists()]


def _read_line(line: bytes) -> RunOutcome:
    try:
        return msgspec.convert(json.loads(line), RunOutcome)
    except (ValueError, RecursionError) as exc:
        problem = f"{SAVED} has a line that is no saved run, {line[:30]!r}; remove it, or choose another directory"
        raise ConfigurationError(problem, field="--out") from exc
