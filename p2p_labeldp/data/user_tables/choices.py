"""The user's options for reading a table, and the lookup of the columns that they name."""

import difflib
import fnmatch
import re
import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import cast

from p2p_labeldp.data.user_tables.cells import cleaned
from p2p_labeldp.data.user_tables.columns.spellings import folded
from p2p_labeldp.data.user_tables.findings import Finding, quoted, table_error
from p2p_labeldp.data.user_tables.printed_names import texts_named
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.plain_values import classes_in
from p2p_labeldp.user_io.remedies import Wording, remedy
from p2p_labeldp.user_io.wording import unescaped, without_invisible

READ = "data.read"
GROUPS = "data.groups"
HIDDEN_ROWS = "hidden rows"
"""Stands for the hidden rows of a workbook in ``--leave-out`` and ``--keep``."""
UNLABELLED_ROWS = "rows without a label"
"""Stands for these rows in ``--leave-out``."""
SECOND_HEADER = "second header"
"""Stands in ``--keep`` for a first row that looks like a further line of the header."""
REPEATED_PEOPLE = "several rows"
"""Says in ``--keep`` that several rows of one person may be released. Keeping their code would publish it."""
DIFFERENT_PEOPLE = "different people"
"""Says in ``--keep`` that rows which share a code, or are equal, belong to different people."""
ABOUT_PEOPLE = (REPEATED_PEOPLE, DIFFERENT_PEOPLE)
KINDS = ("number", "category")
_FORMS = "COLUMN:TEXT=READING, COLUMN:number or COLUMN:category"


@dataclass(frozen=True, slots=True, kw_only=True)
class Choices:
    """The user's options for reading a table. Settings that are not given are detected.

    Args:
        classes: The classes, in order.
        decimal: The decimal sign, ``.`` or ``,``.
        separator: The character between fields.
        encoding: The encoding, by a name that Python knows. It is never detected, and by default UTF-8.
        leave_out: Columns that are not used as features. ``*`` matches any characters. ``UNLABELLED_ROWS`` here removes
            the rows without a label before the columns are examined.
        keep: Columns that are features though they look like identifiers or have many missing values. ``*`` as above.
            ``HIDDEN_ROWS`` here or in ``leave_out`` says whether the hidden rows of a workbook take part.
            ``SECOND_HEADER`` here says that the first row is a person. A whole name also answers a question about
            what the column reveals, and ``ABOUT_PEOPLE`` the one about several rows of one person.
        read: Replacements for cell texts, and column types: ``COLUMN:TEXT=REPLACEMENT``, ``COLUMN:TEXT=`` for a missing
            value, ``COLUMN:number`` or ``COLUMN:category``.
        sheet: Sheet of a workbook, by name.
        groups: The column whose values are the clusters. It is a feature only if ``keep`` has its whole name.
    """

    classes: tuple[str, ...] | None = None
    decimal: str | None = None
    separator: str | None = None
    encoding: str | None = None
    leave_out: tuple[str, ...] = ()
    keep: tuple[str, ...] = ()
    read: tuple[str, ...] = ()
    sheet: str | None = None
    groups: str | None = None

    def __post_init__(self) -> None:
        if isinstance(classes := cast("object", self.classes), str):
            classes_in(classes, field="classes")
        for name in ("leave_out", "keep", "read"):
            if isinstance(text := getattr(self, name), str):  # one entry, and not a list of its letters
                object.__setattr__(self, name, (text,) if text else ())


@dataclass(slots=True, kw_only=True)
class ColumnChoice:
    """The user's ``--read`` options for one column.

    ``kind`` is one of ``KINDS``, or None if it is to be detected. ``texts`` maps cell texts to their replacements. An
    empty replacement means a missing value.
    """

    kind: str | None = None
    texts: dict[str, str] = field(default_factory=dict)


def check_column(name: str, rows: Rows, key: str, *, hint: str = "") -> str:
    """Returns a column's name as the table spells it. An unknown name raises an error about the option ``key``.

    The error suggests a similar name, unless the caller has a better ``hint``.
    """
    if (column := rows.find(name)) is not None:
        return column
    if name in rows.unreadable:
        raise ConfigurationError(f"column {name!r} is always left out: {rows.unreadable[name]}", field=key)
    folded_name = folded(name)[:100]
    names = {folded(other)[:100]: other for other in rows.names}
    close_matches = difflib.get_close_matches(folded_name, names, n=1, cutoff=0.75)
    close_matches += sorted((other for other in names if len(folded_name) > 2 and folded_name in other), key=len)
    guess = f" did you mean {names[close_matches[0]]!r}?" if close_matches else ""
    listed = ", ".join(short_forms(rows.names, 60)[:12]) + (", ..." if len(rows.names) > 12 else "")
    raise ConfigurationError(
        f"no column {name!r};{hint or guess} the columns are {listed}", field=key, code="no column"
    )


def columns_named(names: Iterable[str], rows: Rows, key: str) -> set[str]:
    """Returns the columns that match ``names``. ``*`` matches any characters, unless it is part of a column's name."""
    matches: set[str] = set()
    for name in names:
        of_option = (UNLABELLED_ROWS,) if key == "data.leave_out" else (SECOND_HEADER, *ABOUT_PEOPLE)
        means_rows = name in (HIDDEN_ROWS, *of_option)
        is_left_out_anyway = key == "data.leave_out" and name in rows.unreadable
        if (means_rows or is_left_out_anyway) and name not in rows.names:
            continue
        alike = _matching(name, rows) if "*" in name and not rows.find(name) else []
        matches.update(alike or [check_column(name, rows, key)])
    return matches


def kept_by_name(choices: Choices, rows: Rows) -> frozenset[str]:
    """Returns the columns that may be public whatever they reveal, and those of ``ABOUT_PEOPLE`` that are kept.

    A pattern does not count. It is usually written to use columns with many gaps, and says nothing of a leak in one.
    """
    columns = filter(None, map(rows.find, choices.keep))
    return frozenset([*columns, *set(choices.keep).intersection(ABOUT_PEOPLE)])


def _matching(pattern: str, rows: Rows) -> list[str]:
    """Returns the columns that match a pattern. If none does, their invisible characters do not count."""
    if names := fnmatch.filter(rows.names, pattern.replace("[", "[[]")):
        return names
    visible = _without_unseen(pattern).replace("[", "[[]")
    return [name for name in rows.names if fnmatch.fnmatchcase(_without_unseen(name), visible)]


def _without_unseen(name: str) -> str:
    return " ".join(unicodedata.normalize("NFKC", without_invisible(unescaped(name))).split())


def chosen_rows(rows: Rows, choices: Choices) -> tuple[Rows, list[Finding]]:
    """Returns the rows that take part, with a note or question if a workbook hides some.

    Only the screen gets their number: a filter on the label column hides the rows of one class.
    """
    are_kept = HIDDEN_ROWS in choices.keep and HIDDEN_ROWS not in choices.leave_out
    if rows.may_hide_cells:
        return rows, [about_unseen_cells(are_kept=are_kept)]
    if not rows.hidden_rows or are_kept:
        return rows, []
    leave_out = ("--leave-out", HIDDEN_ROWS)
    keep = ("--keep", HIDDEN_ROWS)
    if len(rows.hidden_rows) == len(rows):
        option = Wording(f"add {quoted(keep)}", python=f"name {HIDDEN_ROWS!r} in data.keep")
        raise table_error("the workbook hides all rows; remove its filter, or " + option)
    hides = f"the workbook hides {len(rows.hidden_rows)} of {len(rows)} rows, first {rows.place(rows.hidden_rows[0])}"
    if HIDDEN_ROWS in choices.leave_out:
        saved = "hidden rows take no part"  # if the filter is on the label, their number is the size of a class
        note = Finding(text=f"{hides}; they take no part", saved=saved, logged=saved, kind="hidden")
        return rows.visible(), [note]
    python = f"name {HIDDEN_ROWS!r} in data.leave_out or data.keep"
    ask = "; say whether they take part: " + Wording(f"{quoted(leave_out)} or {quoted(keep)}", python=python)
    saved = "the workbook has hidden rows" + ask
    question = Finding(text=hides + ask, saved=saved, logged=saved, answer=leave_out, open=True, kind="hidden")
    return rows.visible(), [question]


def about_unseen_cells(*, are_kept: bool) -> Finding:
    """Returns the finding on a workbook that does not show what it hides. No option can leave such cells out."""
    text = "hidden rows and columns cannot be found in this workbook, so they are used like all others"
    if are_kept:
        return Finding(text=text, kind="hidden")
    advice = remedy(
        f"; save it anew as .xlsx, or add {quoted(['--keep', HIDDEN_ROWS])} if all its cells may be used",
        python=f"; save it anew as .xlsx, or name {HIDDEN_ROWS!r} in data.keep if all its cells may be used",
    )
    return Finding(text=text + advice, saved=text, kind="hidden", stops_release=True)


def column_choices(read: Iterable[str], rows: Rows, *, absent: bool = False) -> dict[str, ColumnChoice]:
    """Parses ``--read`` options, such as ``age:999=`` or ``ward:category``, and groups them by column.

    A text that no row has is an error, unless it may be ``absent`` because these rows are only a part of the table.
    """
    choice_of_column: dict[str, ColumnChoice] = {}
    for entry in read:
        # Names and texts can contain both signs, so the table decides where an option is split.
        parts = _splits(entry, ":") or [("", "")]
        stem, what = next((pair for pair in reversed(parts) if rows.find(pair[0])), parts[0])
        if what not in KINDS and "=" not in what[1:]:
            raise ConfigurationError(f"{entry!r} given; {_FORMS} is needed", field=READ)
        name = check_column(stem, rows, READ)
        choice = choice_of_column.setdefault(name, ColumnChoice())
        texts = rows.column(name).texts
        if what in KINDS:
            choice.kind = what
            continue
        parts = _splits(what, "=")
        text, reading = next((pair for pair in reversed(parts) if pair[0] and pair[0] in texts), parts[-1])
        meant = [text] if text in texts else texts_named(text, texts)
        if not meant and not absent:
            raise ConfigurationError(f"{entry!r} given; no row has {text!r} in column {name!r}", field=READ)
        choice.texts.update(dict.fromkeys(meant or [_as_cell(text)], _as_cell(reading)))
    return choice_of_column


def _as_cell(copy: str) -> str:
    """Returns a text of an option as it would stand in a cell of the table."""
    return cleaned(unescaped(copy, controls=False))


def _splits(text: str, sign: str) -> list[tuple[str, str]]:
    return [(text[: match.start()], text[match.end() :]) for match in re.finditer(sign, text)]
