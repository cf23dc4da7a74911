"""Finds the label in a learner's table, which must not have it, by a column whose categories are the classes.

A column with "benign" and "malignant" is hardly anything else. But any question of a survey can have the answers yes
and no, or share a scale with the others. Such a column needs a second sign: its name or its place.
"""

import re
from collections.abc import Sequence

from p2p_labeldp.data.user_tables.columns import name_words
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, ColumnReading
from p2p_labeldp.data.user_tables.columns.name_words import Meaning
from p2p_labeldp.data.user_tables.disclosure.gate import Danger, DangerKind

_UNNAMED = "label"
_YES_OR_NO = re.compile(r"(?i)yes|no( [a-z ]+)?|true|false|ja|nein|oui|non|s[ií]|none|unknown|[ynjtf]|[012](\.0)?")
_COLUMNS_OF_A_SCALE = 3  # two could be the label and its copy


def dangers(columns: Sequence[ColumnReading], classes: Sequence[str], label: str) -> list[Danger]:
    """Returns a danger for each column that may be the label."""
    return [
        Danger(
            DangerKind.HOLDS_CLASSES,
            (name,),
            f"column {name!r} holds the classes; if it is the label, a learner must not have it",
        )
        for name in find(columns, classes, label)
    ]


def find(columns: Sequence[ColumnReading], classes: Sequence[str], label: str) -> list[str]:
    """Returns the names of the columns that may be the label."""
    wanted = {name.casefold() for name in classes}
    names = [
        column.name
        for column in columns
        if isinstance(column, CategoryColumn) and wanted <= {name.casefold() for name in column.categories}
    ]
    has_yes_and_no = sum(bool(_YES_OR_NO.fullmatch(name)) for name in wanted) >= 2
    if not has_yes_and_no and len(names) < _COLUMNS_OF_A_SCALE:
        return names
    # A label usually stands last. If the user has named it, a table with that column has been refused already.
    last = [column.name for column in columns[-1:] if label == _UNNAMED]
    return [name for name in names if name in last or _is_named_like(name, label)]


def _is_named_like(name: str, label: str) -> bool:
    own, of_label = set(name_words.words(name)), set(name_words.words(label))
    return name_words.is_only(name, Meaning.LABEL) or own <= of_label or of_label <= own
