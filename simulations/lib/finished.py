"""Saves each result of a long simulation at once, in a file of JSON lines. ``finish`` runs many cells, ``once`` one.

An interrupted run continues: cells that the file has for the same settings are not run again, and an incomplete last
line is dropped. Cells of other settings stay in the file and are ignored. The settings are those that a simulation
lists. After changing code that they do not mention, delete the file.
"""

import hashlib
import json
import os
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any, Protocol, Self

from lib.frame import Simulation
from p2p_labeldp.engines import tasks
from p2p_labeldp.user_io import durable_files

Value = dict[str, Any]
"""Result of a cell, as JSON values."""


class Cell(Protocol):
    """One unit of work. It is sent to other processes, so it must be picklable."""

    @property
    def key(self) -> str:
        """Name of the cell, unique for given settings."""
        ...


class Finished:
    """File of saved results. One process can use it at a time, within a ``with`` block.

    Args:
        path: Path of the file. The file and its folder are created if missing.
        settings: Everything that results depend on besides the key.

    Raises:
        SystemExit: Another process uses the file.
    """

    def __init__(self, path: Path, settings: Mapping[str, Any]) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        self._file = path.open("a+b")
        try:
            durable_files.lock_if_possible(self._file.fileno(), path.parent)
        except OSError:
            self._file.close()
            raise SystemExit(f"{path} is in use by another run; wait for it to end, or choose another folder") from None
        self._settings = hashlib.sha256(json.dumps(settings, sort_keys=True).encode()).hexdigest()[:16]
        self.values: dict[str, Value] = {}
        self.cpu_seconds = 0.0
        self._read()

    def _read(self) -> None:
        self._file.seek(0)
        whole = 0
        for line in self._file.read().splitlines(keepends=True):
            if not line.endswith(b"\n"):
                break
            whole += len(line)
            row = json.loads(line)
            if row["settings"] == self._settings:
                self.values[row["key"]] = row["value"]
                self.cpu_seconds += row["cpu_seconds"]
        self._file.truncate(whole)

    def add(self, key: str, value: Value, cpu_seconds: float) -> None:
        """Saves a result. It is on disk when this method returns."""
        row = {"settings": self._settings, "key": key, "value": value, "cpu_seconds": round(cpu_seconds, 4)}
        self._file.write(json.dumps(row).encode() + b"\n")
        self._file.flush()
        os.fsync(self._file.fileno())
        self.values[key] = value
        self.cpu_seconds += cpu_seconds

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()


def finish[C: Cell](title: str, cells: Sequence[C], work: Callable[[C], Value], *, kept: Finished, jobs: int) -> None:
    """Runs all cells without a saved result.

    Args:
        title: Title of the progress on stderr.
        cells: Cells with distinct keys.
        work: Function of a module, which other processes can import.
        kept: File for the results.
        jobs: Number of processes. With 1, everything runs in this one.
    """
    left = [cell for cell in cells if cell.key not in kept.values]
    if not left:
        return
    shown = 0.0
    results = tasks.results(partial(_timed, work), left, jobs=jobs, ordered=False)
    for done, (key, value, cpu_seconds) in enumerate(results, start=1):
        kept.add(key, value, cpu_seconds)
        if time.monotonic() - shown > 5 or done == len(left):
            shown = time.monotonic()
            total = len(cells) - len(left) + done
            print(f"{title}: {total}/{len(cells)}, {kept.cpu_seconds:.0f} s of CPU so far", file=sys.stderr, flush=True)


def once[Row](simulation: Simulation, key: str, kind: type[Row], rows: Callable[[], Iterable[Row]]) -> list[Row]:
    """Returns the rows of a curve, which are dataclasses. With ``--parts``, they are computed only in the first run."""
    parts = simulation.folders.get("parts")
    if parts is None:
        return list(rows())
    with Finished(parts / f"{simulation.stem.name}.jsonl", settings={}) as kept:
        if key not in kept.values:
            start = time.process_time()
            kept.add(key, {"rows": [asdict(row) for row in rows()]}, time.process_time() - start)
        return [kind(**row) for row in kept.values[key]["rows"]]


def _timed[C: Cell](work: Callable[[C], Value], cell: C) -> tuple[str, Value, float]:
    start = time.process_time()
    value = work(cell)
    return cell.key, value, time.process_time() - start
