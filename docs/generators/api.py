"""The page of the public names in ``interface.py``.

Internal modules are left out, because a name that the reference documents is public.
"""

import inspect
import re
from functools import cached_property
from typing import Any

from generators import docstrings
from generators.interface import ENTRIES, TOPICS, Entry

INTRODUCTION = """\
<!-- `make generated` writes this page. Edit docs/generators/interface.py or the docstrings instead. -->
# Python API

This page lists the public functions and classes, and [Python](../guide/python.md) shows how to use them. They keep
working in the next release, unless its [changelog](../../CHANGELOG.md) names a breaking change with its upgrade step.
Every other name in the package is internal, and can change without notice.

All functions take NumPy's numbers and arrays wherever they take numbers and lists, and paths wherever they take file
names, also in `settings`. A number of low precision means the decimal that it prints as, so `np.float32(0.35)` is 0.35.
One value can stand for a list of sizes, colluders or contacts, but give `classes` as a list. An argument that has no
effect gets a `UserWarning` with its name, and so do a column that the model does not use and rows without a label.

The note on [a round with few effects](../guide/tables.md#columns-that-the-clusters-mix) is not a warning. It goes
once to `logging.getLogger("p2p_labeldp.experiment.mixed_columns")`, which prints it unless its level is `ERROR`.

The results of `simulate`, `open_round` and `federate` have their classes in the order of `np.unique(y)`, or in that of
your `classes`. Other libraries assume sorted ones, so a result with unsorted classes refuses `predict_proba`. Its
method `as_classifier()` returns a `SavedClassifier`, as `load_model` does, whose classes are sorted and have the type
of `y`. All these models find the columns of a frame by their names, and
those of an array by their order in the training table. Their `score` leaves out rows without a label, and
refuses a label that is none of the classes.
"""
DOCSTRINGS = """\
Each has a docstring with all arguments and a tested example, which you can read with Python's `help` or in the site
that `make docs` builds. Import it from `p2p_labeldp`, unless the table names another module.
"""


def page() -> str:
    parts = [INTRODUCTION, DOCSTRINGS]
    for topic, entries in TOPICS.items():
        rows = ((_name_cell(entry), docstrings.summary(entry.value)) for entry in entries)
        parts += [f"## {topic}\n", docstrings.table(["name", "purpose"], rows)]
    return "\n".join(parts)


def _name_cell(entry: Entry) -> str:
    if entry.module == "p2p_labeldp":
        return f"`{entry.name}`"
    return f"`{entry.name}` from `{entry.module}`"


def in_full() -> str:
    """Returns the page for the site, in which Sphinx puts each docstring in place of a line of the tables."""
    parts = [INTRODUCTION]
    for topic, entries in TOPICS.items():
        parts += [f"## {topic}\n", *map(_directive, entries)]
    return "\n".join(parts)


def _directive(entry: Entry) -> str:
    lines = [f".. currentmodule:: {entry.module}"]
    if inspect.isclass(entry.value):
        lines.append(f".. autoclass:: {entry.name}{'()' * entry.returned}")  # programs do not create a result
        if members := [name for name in entry.members() if _has_docstring(entry.value, name)]:
            lines.append(f"   :members: {', '.join(members)}")
        if issubclass(entry.value, BaseException):  # only these bases matter to a caller
            lines.append("   :show-inheritance:")
    else:
        lines.append(f".. autofunction:: {entry.name}")
    return "\n".join(["```{eval-rst}", *lines, "```", ""])


def _has_docstring(owner: type, name: str) -> bool:
    """Returns False for a field that the docstring of its class explains."""
    member = inspect.getattr_static(owner, name, None)
    if inspect.isfunction(member) or isinstance(member, property | cached_property | classmethod | staticmethod):
        return True
    own = (base for base in owner.__mro__ if base.__module__.startswith("p2p_labeldp"))
    return any(name in docstrings.of_attributes(base) for base in own)


def adapt_docstring(app: Any, kind: str, name: str, value: Any, options: Any, lines: list[str]) -> None:
    """Adds to a docstring where its name is imported from. For a result, shows the public arguments as attributes."""
    entry = next((entry for entry in ENTRIES if f"{entry.module}.{entry.name}" == name), None)
    if entry is None:
        return
    text = "\n".join([f"``from {entry.module} import {entry.name}``", "", *lines])
    if entry.returned:
        hidden = "|".join([r"_\w+", *entry.internal])
        text = re.sub(r"^Args:", "Attributes:", text, flags=re.MULTILINE)
        text = re.sub(rf"^    ({hidden}): .*\n(        .*\n)*", "", text, flags=re.MULTILINE)
    lines[:] = text.split("\n")
