"""Saves each curve of a simulation when it is finished. An interrupted run continues with the curve that it was
computing."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from csv import DictWriter
from dataclasses import asdict
from pathlib import Path
from typing import Any, TypeVar

from lib.frame import Study, read_rows

Kept = TypeVar("Kept")


def once(study: Study, name: str, kind: type[Kept], rows: Callable[[], Iterable[Kept]]) -> list[Kept]:
    """Returns the rows of a curve. They are read if an earlier run saved them, otherwise computed, and saved if there
    is a folder."""
    parts = study.folders.get("parts")
    path = None if parts is None else parts / f"{study.stem.name}-{name}.csv"
    if path is not None and path.is_file():
        return read_rows(path, kind)
    found = list(rows())
    if path is not None:
        keep(path, found)
    return found


def keep(path: Path, rows: Sequence[Any]) -> None:
    """Saves a curve completely or not at all."""
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_suffix(".draft")
    with draft.open("w", newline="") as file:
        writer = DictWriter(file, list(asdict(rows[0])), lineterminator="\n")
        writer.writeheader()
        writer.writerows(asdict(row) for row in rows)
    draft.replace(path)
