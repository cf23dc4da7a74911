"""Writes the page that lists all keys of a configuration, from the fields of ``p2p_labeldp.config``.

    python docs/reference/configuration.py docs/configuration.md

The default of a key is that of its field, and the meaning is the docstring below the field.
"""

from __future__ import annotations

import ast
import inspect
import json
import re
import sys
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import msgspec

from p2p_labeldp.config import Config, Section
from p2p_labeldp.config.fields import OneOf, fields

INTRODUCTION = """\
<!-- `make configuration` writes this page. Edit the docstrings in p2p_labeldp/config/ instead. -->
# Configuration

Every key, with its default and meaning. A configuration is a TOML file with the sections below; only `[data]` is
required. Commands take its path, or one of the names that `p2p-labeldp configs` lists.

`--set SECTION.KEY=VALUE` replaces one value. The value `none` restores the default, unless `none` is one of the key's
values. Unknown keys are refused. A dash as the default means that the key is not set.
"""


def page() -> str:
    """Returns the page as Markdown."""
    return "\n".join([INTRODUCTION, *_sections(Config)])


def _sections(parent: type[Section]) -> Iterator[str]:
    """Yields a heading, a description and a table for each section below ``parent``."""
    for field in fields(parent).values():
        if section := field.section:
            yield f"## `[{section.PATH}]`\n\n{_markdown(inspect.getdoc(section))}\n"
            yield "\n".join(["| key | default | meaning |", "|---|---|---|", *_rows(section), ""])
            yield from _sections(section)


def _rows(section: type[Section]) -> Iterator[str]:
    docstrings = _docstrings(section)
    for field in msgspec.structs.fields(section):
        rule = fields(section)[field.name].rule
        if rule is None:  # a section of its own
            continue
        meaning = _markdown(docstrings[field.name])
        if isinstance(rule, OneOf) and not all(f"`{word}`" in meaning for word in rule.words):
            meaning += f" Values: {', '.join(f'`{json.dumps(word)}`' for word in rule.words)}."
        default = "—" if field.default is None else f"`{json.dumps(field.default)}`"
        yield f"| `{section.PATH}.{field.name}` | {default} | {_cell(meaning)} |"


def _docstrings(section: type[Section]) -> dict[str, str]:
    """Returns the text below each field. Python does not keep it, so it is read from the source."""
    body = ast.parse(inspect.getsource(section)).body[0].body
    return {
        field.target.id: inspect.cleandoc(below.value.value)
        for field, below in pairwise(body)
        if isinstance(field, ast.AnnAssign) and isinstance(below, ast.Expr)
    }


def _markdown(docstring: str) -> str:
    return docstring.replace("``", "`").strip()


def _cell(text: str) -> str:
    """Returns the text on one line. Paragraphs and items of lists keep their line breaks."""
    parts = re.split(r"\n\n|\n(?=- )", text)
    return "<br>".join(" ".join(part.split()) for part in parts).replace("|", r"\|")


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(page(), encoding="utf-8")
