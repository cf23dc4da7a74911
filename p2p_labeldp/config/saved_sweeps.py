"""The files of a sweep or a measurement. A command that expects a saved run recognises their directory by them."""

import os
from pathlib import Path
from typing import NamedTuple

from p2p_labeldp._version import __version__
from p2p_labeldp.errors import ConfigurationError

SAVED = "sweep.jsonl"
TABLE = "runs.csv"
FIGURES = ("sweep.png", "sweep.svg")
SETTINGS = "sweep-settings.txt"


class SeriesFiles(NamedTuple):
    """What a directory holds, and the names of its saved rows, its table and its settings."""

    holds: str
    saved: str
    table: str
    settings: str


MEASUREMENT = SeriesFiles("a measurement", "measure.jsonl", "measure.csv", "measure-settings.txt")


def refuse(directory: str | Path, *, field: str) -> None:
    """Raises ``ConfigurationError`` if a directory holds a sweep or a measurement, and no run beside it."""

    def has(name: str) -> bool:
        return os.path.isfile(os.path.join(directory, name))

    if not str(directory) or has("result.json"):
        return
    for files in SeriesFiles("a sweep", SAVED, TABLE, SETTINGS), MEASUREMENT:
        if has(files.saved):
            contents = {files.table: "its results", files.settings: "how to repeat it"}
            found = ", and ".join(f"{name} for {content}" for name, content in contents.items() if has(name))
            remedy = f"; see {found}" if found else ""
            raise ConfigurationError(
                f"{str(directory)!r} holds {files.holds}, and not a saved run{remedy}", field=field
            )


def of_other_versions(directory: Path) -> list[str]:
    """Returns the paragraphs of ``SETTINGS`` that describe sweeps of other versions."""
    try:
        paragraphs = (directory / SETTINGS).read_text(encoding="utf-8-sig", errors="replace").split("\n\n")
    except OSError, ValueError:  # a new directory, or one that the sweep will refuse
        return []
    return [text for text in paragraphs if "\nversion " in text and f" {__version__}\nengine " not in text]
