"""Tells the files of private updates from those of a round of labels, without importing either pipeline."""

import json
from contextlib import suppress
from pathlib import Path

from p2p_labeldp.results.statement import content, untrusted_files


def is_of_updates(path: str | Path, *, file: str = "result.json") -> bool:
    """Returns whether a statement or result is one of private updates. For a directory, its ``file`` decides."""
    with suppress(OSError, ValueError, AttributeError, RecursionError):  # the reader of the file names its fault
        place = Path(path) / file if Path(path).is_dir() else Path(path)
        fields = json.loads(untrusted_files.content_of(place, longest=content.MAX_BYTES))
        return bool(fields.get("statement", fields).get("pipeline") == "updates")
    return False
