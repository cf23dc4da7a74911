"""The released function that lays out a comparison from its JSON. Today's output takes the result itself."""

import dataclasses
from collections.abc import Mapping
from typing import Any

from p2p_labeldp.comparing import Compared, Comparison, PairedDifference
from p2p_labeldp.comparing.output import printed_answer
from p2p_labeldp.comparing.output.printed_tables import CENTRAL
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports.terminal.layout import TextSection

__all__ = ["CENTRAL", "compared"]


def compared(record: Mapping[str, Any], *, title: str, verbose: bool = False) -> list[TextSection]:
    """Returns the sections that ``compare`` prints. ``record`` is what ``comparing.plain`` of any version returns."""
    fields = _fields_of(Comparison, record)
    fields["rows"] = tuple(map(_row, record["rows"]))
    if difference := record.get("against_flipping"):
        fields["against_flipping"] = PairedDifference(**_fields_of(PairedDifference, difference))
    return printed_answer.sections(Comparison(**fields), title=title, verbose=verbose)


def _row(record: Mapping[str, Any]) -> Compared:
    """Early versions did not say which mechanisms real peers can run, so the table of mechanisms does."""
    kind = kinds.table().get(record["key"])
    fields = _fields_of(Compared, record)
    fields.setdefault("deployable", kind is not None and kind.by_peers)
    return Compared(**fields)


def _fields_of(cls: type, record: Mapping[str, Any]) -> dict[str, Any]:
    return {field.name: record[field.name] for field in dataclasses.fields(cls) if field.name in record}
