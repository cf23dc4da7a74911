"""Turns the record of a series into its result. A result is a subclass of its record, with methods that show it."""

from dataclasses import fields
from typing import Any


def as_result[ShownT](result_class: type[ShownT], record: Any, **changes: Any) -> ShownT:
    """Returns an object of ``result_class`` that has the fields of ``record``, apart from some ``changes``."""
    values = {field.name: getattr(record, field.name) for field in fields(record)}
    return result_class(**values | changes)
