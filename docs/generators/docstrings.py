"""Reads the docstrings below fields and constants, and puts them into Markdown tables."""

import ast
import inspect
import re
from collections.abc import Iterable, Sequence
from itertools import pairwise
from types import ModuleType


def of_attributes(owner: type | ModuleType) -> dict[str, str]:
    """Returns the text below each assignment, as Markdown. Python does not keep it, so it is read from the source."""
    tree = ast.parse(inspect.getsource(owner))
    body = tree.body if inspect.ismodule(owner) else tree.body[0].body
    return {
        ast.unparse(one.target if isinstance(one, ast.AnnAssign) else one.targets[0]): markdown(below.value.value)
        for one, below in pairwise(body)
        if isinstance(one, ast.AnnAssign | ast.Assign) and isinstance(below, ast.Expr)
    }


def markdown(docstring: str) -> str:
    return inspect.cleandoc(docstring).replace("``", "`").strip()


def summary(documented: object) -> str:
    """Returns the first paragraph of a docstring."""
    return markdown(documented.__doc__).partition("\n\n")[0]


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(map(_cell, row)) + " |" for row in [header, *rows]]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:], ""])


def _cell(text: str) -> str:
    """Returns the text on one line. Paragraphs and items of lists keep their line breaks."""
    parts = re.split(r"\n\n|\n(?=- )", text)
    return "<br>".join(" ".join(part.split()) for part in parts).replace("|", r"\|")
