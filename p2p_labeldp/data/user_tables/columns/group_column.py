"""Reads the column whose values are the clusters of a round.

The groups decide who exchanges labels with whom, so the column is public. But it is no feature unless the user keeps
it by name: a model could otherwise learn only the groups, and predict nothing for a new one. So it can have any
number of values. As in a column of categories, different spellings of a value are one group.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.cells import Cells, cleaned
from p2p_labeldp.data.user_tables.choices import (
    GROUPS,
    Choices,
    ColumnChoice,
    check_column,
    column_choices,
    columns_named,
    kept_by_name,
)
from p2p_labeldp.data.user_tables.columns.column_readings import is_missing
from p2p_labeldp.data.user_tables.columns.spellings import folded, merged, normalised, plain_number
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.user_table import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import label_details
from p2p_labeldp.user_io.remedies import remedy
from p2p_labeldp.user_io.wording import counted


def checked_name(rows: Rows, choices: Choices, *, label: str, removed: Rows | None) -> str | None:
    """Returns the column of the groups as the table spells it, if there is one. It must not be a hidden one.

    A caller's frame lacks its ``label``, and the ``removed`` columns, which are left out.
    """
    given = choices.groups
    if given is None:
        return None
    header = Rows.of_header(dict.fromkeys([*rows.names, label, *(removed.names if removed else ())]))
    name = check_column(given, rows if rows.find(given) or not header.find(given) else header, GROUPS)
    if name == label:
        problem = "it is the label, and the groups are public; choose another column"
    elif name not in rows.names or name in columns_named(choices.leave_out, rows, "data.leave_out"):
        problem = "it is left out, and the groups are public; choose another column, or do not leave it out"
    else:
        return name
    raise ConfigurationError(f"{given!r} given, but {problem}", field=GROUPS)


def for_features(choices: Choices, rows: Rows, name: str | None) -> Choices:
    """Returns the options for reading the features, among which the column of this ``name`` is only if it is kept."""
    if name is None or name in kept_by_name(choices, rows):
        return choices
    return replace(choices, leave_out=(*choices.leave_out, name))


def added_to(table: UserTable, rows: Rows, name: str, choices: Choices, labelled: npt.NDArray[np.int64]) -> UserTable:
    """Returns the table with the group of each ``labelled`` row, and with a note if spellings differ."""
    replacements = column_choices(choices.read, rows).get(name, ColumnChoice()).texts
    cells = Cells.of(replacements.get(text, text) for text in rows.column(name).rows(labelled))
    gaps = np.flatnonzero(np.array([is_missing(text) for text in cells.texts])[cells.codes])
    if len(gaps):
        first = label_details.detail(f", first {rows.place(int(labelled[gaps[0]]))}")
        raise ConfigurationError(
            f"column {name!r} has no value in {counted(len(gaps), 'row')}{first}; give each row a group, or remove"
            " these rows",
            field=GROUPS,
        )
    counts = dict(zip(cells.texts, cells.counts().tolist(), strict=True))
    name_of = usual_spellings(counts)
    names = in_order(name_of)
    if all(plain_number(text) is not None for text in names):
        names.sort(key=float)
    index_of = {text: index for index, text in enumerate(names)}
    groups = np.array([index_of[name_of[text]] for text in cells.texts], dtype=np.int64)[cells.codes]
    return replace(table, findings=(*table.findings, *_about_spellings(name, name_of))).with_groups(groups, names, name)


def _about_spellings(name: str, name_of: Mapping[str, str]) -> list[Finding]:
    notes = []
    if others := sorted(text for text in name_of if text != name_of[text]):
        example = f"{others[0]!r} is read as {name_of[others[0]]!r}"
        notes.append(f"{name!r}: spellings of one name are one group, so {example}")
    if ambiguous := merged(dict.fromkeys(name_of.values(), 1))[1]:
        text, other = ambiguous[0]
        join = remedy(f"; {quoted(['--read', f'{name}:{text}={other}'])} makes them one")
        notes.append(f"{name!r}: {text!r} and {other!r} are two groups" + join)
    return [Finding(text=note, column=name, kind="groups") for note in notes]


def usual_spellings(counts: Mapping[str, int]) -> dict[str, str]:
    """Maps each text to the name of its group, which is its most frequent spelling. ``counts`` has their rows.

    North and north are one group, and so are 1 and 1.0. As in ``spellings.merged``, the genotypes AA and Aa are two.
    """
    first_of: dict[str, str] = {}
    same_value = {}
    rows: Counter[str] = Counter()
    for text in sorted(counts, key=lambda text: (-counts[text], text)):
        value = cleaned(text) if plain_number(text) is None else normalised(text)
        first_of.setdefault(value, text)
        same_value[text] = value
        rows[value] += counts[text]
    same_word = merged(rows)[0]
    return {text: first_of[same_word.get(value, value)] for text, value in same_value.items()}


def in_order(name_of: Mapping[str, str]) -> list[str]:
    """Sorts the names of the groups. If spellings vary, chance has chosen their case, so it does not count."""
    names = sorted(set(name_of.values()))
    return names if len(names) == len(name_of) else sorted(names, key=folded)
