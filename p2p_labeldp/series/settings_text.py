"""Writes the text file that tells a person what was run in the directory of a series.

It has a paragraph for each series whose rows are saved there, the latest first. It holds only settings, as the
``config.json`` of a run does, and nothing that was computed from a table.
"""

import json
from pathlib import Path
from typing import Any

from p2p_labeldp.results import output_files


def written(value: Any) -> str:
    """Returns the text of a setting's value."""
    return json.dumps(value, ensure_ascii=False)


def write(file: Path, heading: str, paragraph: str) -> bool:
    """Makes this paragraph the first. Returns False, and changes nothing, if a user's own file has that name."""
    title = heading.partition("\n")[0]
    text = file.read_text(encoding="utf-8-sig", errors="replace") if file.exists() else title
    if not text.startswith(title):
        return False
    _, *earlier = text.strip().split("\n\n")
    paragraphs = dict.fromkeys([heading, paragraph, *earlier])
    output_files.write(file, "\n\n".join(paragraphs) + "\n")
    return True
