"""The page with the keys of a study's description, from the fields of ``Study``."""

import json
from collections.abc import Iterator

from msgspec import inspect

from generators import docstrings
from p2p_labeldp.optional.sites.study import Study

INTRODUCTION = """\
<!-- `make generated` writes this page. Edit the docstrings in p2p_labeldp/optional/sites/study.py instead. -->
# Keys of a study

This page lists the keys of the TOML file from which `invite` writes the invitation to a study among sites.
[Write the invitation](../optional/sites.md#step-2-write-the-invitation) has an example.
"""


def page() -> str:
    return f"{INTRODUCTION}\n{docstrings.table(['key', 'default', 'meaning'], _rows(inspect.type_info(Study), ''))}"


def _rows(struct: inspect.StructType, path: str) -> Iterator[tuple[str, str, str]]:
    meanings = docstrings.of_attributes(struct.cls)
    for field in struct.fields:
        key = path + field.name
        if isinstance(field.type, inspect.StructType):
            yield from _rows(field.type, f"{key}.")
            continue
        default = "required" if field.required else f"`{json.dumps(field.default)}`" if field.default else "—"
        yield f"`{key}`", default, meanings[field.name] + _allowed(field.type)
        if isinstance(field.type, inspect.DictType):
            yield from _rows(field.type.value_type, f"{key}.NAME.")


def _allowed(kind: inspect.Type) -> str:
    """Returns a sentence with the limits of a number or a list, if it has any."""
    match kind:
        case inspect.IntType() | inspect.FloatType() if None not in (kind.ge, kind.le):
            return f"\n\nAllowed: from {kind.ge:g} to {kind.le:g}."
        case inspect.IntType() | inspect.FloatType() if kind.le is not None:
            return f"\n\nAllowed: at most {kind.le:g}."
        case inspect.IntType() if kind.ge:
            return f"\n\nAllowed: at least {kind.ge}."
        case inspect.VarTupleType() | inspect.DictType() if kind.max_length is not None:
            return f"\n\nAllowed: {kind.min_length or 0} to {kind.max_length} entries."
    return ""
