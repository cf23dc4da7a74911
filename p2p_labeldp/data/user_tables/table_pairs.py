"""Reads a protected table together with a public one, each in its own form.

A published table and one's own export often differ in separator, decimal sign, encoding and columns, but there is only
one set of options for both. So an option applies to each file that it fits. Of the protected file, only the header
decides that, because nothing public may depend on a protected cell.

A header often cannot show whether an encoding fits. So ``--encoding`` is always that of the protected file, and the
public one must be UTF-8.
"""

import csv
import os
import zipfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain

import numpy as np

from p2p_labeldp.data.user_tables import divided_rows
from p2p_labeldp.data.user_tables.choices import Choices, ColumnChoice, check_column, column_choices, columns_named
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.columns.decimal_signs import evident_signs
from p2p_labeldp.data.user_tables.columns.digit_lists import list_columns
from p2p_labeldp.data.user_tables.columns.label_column import checked_name
from p2p_labeldp.data.user_tables.columns.label_questions import FIELD as LABEL
from p2p_labeldp.data.user_tables.columns.spellings import normalised
from p2p_labeldp.data.user_tables.files import encodings, table_files
from p2p_labeldp.data.user_tables.files.file_kinds import SHEET, content
from p2p_labeldp.data.user_tables.files.table_layout import names_found
from p2p_labeldp.data.user_tables.findings import FIELD, UnsettledTable, as_key, quoted
from p2p_labeldp.data.user_tables.printed_names import visible_form
from p2p_labeldp.data.user_tables.protected_rows import NumberForm
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table_reading import TableReading
from p2p_labeldp.errors import UNUSABLE_PATH, ConfigurationError
from p2p_labeldp.user_io import decoding
from p2p_labeldp.user_io.remedies import Wording, joined

PUBLIC_TABLE = "updates.public_table"
_FORM = ("sheet", "encoding", "separator", "decimal")
_HEAD = 1 << 20  # characters in which the header is looked for


@dataclass(frozen=True, slots=True, kw_only=True)
class TableOfPair:
    """One table of a pair: its ``name`` for messages, its ``rows``, and the ``choices`` that apply to it.

    ``has_known_encoding`` is false for a text file that is read as UTF-8, although nothing has shown that it is.
    """

    name: str
    rows: Rows
    choices: Choices
    has_known_encoding: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class TablePair:
    """A protected table, whose rows are shuffled, and a public one.

    Args:
        recoded: Columns whose ``--read`` options translate the protected table's codes into those of the public one.
        notes: Which options and columns concern only one of the tables. None depends on a protected cell.
    """

    protected: TableOfPair
    public: TableOfPair
    recoded: tuple[str, ...]
    notes: tuple[str, ...]

    def check_encoding(self, reading: TableReading) -> None:
        """Asks for the protected table's encoding if it is not known, and the used columns have more than ASCII."""
        if not self.protected.has_known_encoding:
            public = self.public.rows
            used = [reading.label, *(column.name for column in reading.columns)]
            words = chain(reading.classes, self.protected.choices.read, *(public.column(name).texts for name in used))
            encodings.require_for(words, self.protected.name)

    def number_form(self, reading: TableReading) -> NumberForm:
        """Returns how the protected table's numbers are read. ``reading`` has the rules from the public table.

        Raises:
            ConfigurationError: A column of ``reading`` is missing, or the decimal sign cannot be told.
        """
        own = self.protected.rows
        public = self.public.rows
        chosen_sign = self.protected.choices.decimal
        for column in reading.columns:
            option = Wording(f"give {quoted(['--leave-out', column.name])}", python="name it in data.leave_out")
            with named(self.protected.name, remedy="; add it, or " + option):
                check_column(column.name, own, FIELD)
        evident = _signs_in(public)
        if chosen_sign is not None:  # if it is the public table's sign, it may have been meant for that table alone
            is_doubtful = chosen_sign in evident and own.separator != public.separator
            return NumberForm(sign=chosen_sign, doubtful=".," if is_doubtful else "")
        if own.separator == public.separator and "," in (*evident, *(rules.decimal for rules in _numbers(reading))):
            return NumberForm(sign=",", doubtful=".,")
        if own.separator in (",", ""):  # such files rarely have points between thousands
            return NumberForm(sign=".", doubtful=",")
        ambiguous_column = next((rules.name for rules in _numbers(reading) if _fits_both_ways(rules)), None)
        if ambiguous_column is not None and own.separator != public.separator:
            raise ConfigurationError(
                f"missing; {self.protected.name} has another form than the public one, and its cells are not examined."
                f" In {ambiguous_column!r}, a number such as 1,250 or 1.250 could mean 1250 or 1.25, so give that"
                " table's decimal sign with " + as_key("decimal"),
                field="data.decimal",
            )
        return NumberForm(sign="," if own.separator == ";" != public.separator else ".", doubtful=".,")


def read(protected: str, public: str, *, label: str, choices: Choices, words: divided_rows.Words) -> TablePair:
    """Reads both files. ``words`` order the protected rows.

    Raises:
        ConfigurationError: A file is not a table or lacks the label, or an option fits neither.
    """
    encodings.check_name(choices.encoding)  # also if neither file needs it
    with suppress(OSError):
        if os.path.samefile(public, protected):
            raise ConfigurationError("is the protected table itself; name another one", field=PUBLIC_TABLE)
    own, known = _each_with_its_sheet(protected, public, label=label, choices=choices, words=words)
    known = replace(
        known, choices=replace(known.choices, decimal=_public_decimal(choices.decimal, own.rows, known.rows))
    )
    own, known = _with_column_options(own, known)
    recoded = _recoded_columns(known)
    return TablePair(protected=own, public=known, recoded=recoded, notes=tuple(_notes(own, known, choices, recoded)))


def _read_protected(path: str, options: Choices, *, label: str, words: divided_rows.Words) -> TableOfPair:
    with named(name := f"the protected table {path!r}"):
        file = content(path, member=options.sheet)
        if file.kind == "text":
            with encodings.explained(options.encoding):
                text = decoding.marked_text_of(file.data, options.encoding)
            options = _with_fitting_separator(text, options, label)
            rows = divided_rows.of_text(text, label=label, choices=options, share=0.0, words=words).protected
        else:
            rows = divided_rows.of_content(file, label=label, choices=options, share=0.0, words=words).protected
        check_column(label, rows, LABEL)
    is_known = file.kind != "text" or options.encoding is not None or encodings.shows_utf8(file.data, rows.names)
    return TableOfPair(name=name, rows=rows, choices=options, has_known_encoding=is_known)


def _read_public(path: str, options: Choices, *, label: str) -> TableOfPair:
    name = f"the public table {path!r}"
    options = replace(options, encoding=None)
    with named(name, field=PUBLIC_TABLE), encodings.without_option(PUBLIC_TABLE):
        file = content(path, member=options.sheet)
        if file.kind == "text":
            options = _with_fitting_separator(decoding.marked_text_of(file.data), options, label)
        rows = table_files.read(path, choices=options, label=label)
        checked_name(label, rows)
    return TableOfPair(name=name, rows=rows, choices=options)


def _each_with_its_sheet(
    protected: str, public: str, *, label: str, choices: Choices, words: divided_rows.Words
) -> tuple[TableOfPair, TableOfPair]:
    """Reads the tables. One that lacks the given sheet is read without it, provided that the other has it."""
    refusals = []
    has_sheet = False

    def read_one(reader: Callable[[str, Choices], TableOfPair], path: str) -> TableOfPair:
        nonlocal has_sheet
        try:
            table = reader(path, choices)
        except ConfigurationError as exc:
            if exc.field != SHEET or choices.sheet is None:
                raise
            refusals.append(exc)
            return reader(path, replace(choices, sheet=None))
        has_sheet |= not table.rows.separator or zipfile.is_zipfile(path)
        return table

    known = read_one(partial(_read_public, label=label), public)
    own = read_one(partial(_read_protected, label=label, words=words), protected)
    if refusals and not has_sheet:
        raise refusals[-1]
    return own, known


@contextmanager
def named(table: str, *, field: str = FIELD, remedy: str = "") -> Iterator[None]:
    """Makes errors say which ``table`` they mean. Those of the file get ``field``."""
    try:
        yield
    except UnsettledTable as exc:
        raise UnsettledTable(one.after(f"in {table}: ") for one in exc.findings) from exc
    except ConfigurationError as exc:
        where = "" if exc.code == UNUSABLE_PATH else f"in {table}: "
        key = field if exc.field == FIELD else exc.field
        raise ConfigurationError(where + exc.wording + remedy, field=key) from exc


def _with_fitting_separator(text: str, choices: Choices, label: str) -> Choices:
    """Returns the options without a separator that does not divide the file's header."""
    if choices.separator is not None:
        header = next((line for line in text[:_HEAD].splitlines() if visible_form(label) in visible_form(line)), "")
        with suppress(csv.Error):
            names = next(csv.reader([header], delimiter=choices.separator, skipinitialspace=True), ())
            if not names_found(names, label):
                return replace(choices, separator=None)
    return choices


def _public_decimal(given: str | None, own: Rows, public: Rows) -> str | None:
    """Returns the given decimal sign, unless the public table's numbers or its separator speak against it."""
    if evident := _signs_in(public):
        return given if given in evident else None
    return None if given == public.separator == "," != own.separator else given


def _signs_in(public: Rows) -> set[str]:
    """Returns the decimal signs that the numbers of a table show. A list of choices is no number."""
    lists = list_columns(public, dict.fromkeys(public.names, ColumnChoice()), decimal=None)
    return evident_signs(public.column(name) for name in public.names if name not in lists)


def _with_column_options(own: TableOfPair, public: TableOfPair) -> tuple[TableOfPair, TableOfPair]:
    """Leaves each table the options that name its columns, and refuses one that names a column of neither."""
    checks: dict[str, Callable[[str, Rows], object]] = {
        "leave_out": lambda entry, rows: columns_named([entry], rows, "data.leave_out"),
        "keep": lambda entry, rows: columns_named([entry], rows, "data.keep"),
        "read": lambda entry, rows: column_choices([entry], rows, absent=True),
    }

    def fitting(table: TableOfPair) -> TableOfPair:
        header = table.rows.taken(np.arange(0))
        kept = {}
        for option, check in checks.items():
            entries = []
            for entry in getattr(table.choices, option):
                with suppress(ConfigurationError):
                    check(entry, header)
                    entries.append(entry)
            kept[option] = tuple(entries)
        return replace(table, choices=replace(table.choices, **kept))  # type: ignore[arg-type]  # all three are tuples

    tables = fitting(own), fitting(public)
    for option, check in checks.items():
        for entry in getattr(own.choices, option):
            if not any(entry in getattr(one.choices, option) for one in tables):
                with named("both tables"):
                    check(entry, own.rows.taken(np.arange(0)))
    return tables


def _recoded_columns(public: TableOfPair) -> tuple[str, ...]:
    """Returns the columns that the public table already has in the codes to which ``--read`` translates.

    With 1=0 and 2=1, for example, a public table with the codes 0 and 1 would otherwise have only zeros.
    """
    names = []
    for name, choice in column_choices(public.choices.read, public.rows, absent=True).items():
        present = set(map(normalised, public.rows.column(name).texts))
        texts, meant = (set(map(normalised, side)) for side in (choice.texts, choice.texts.values()))
        if texts & meant and meant - {""} <= present and not texts <= present:
            names.append(name)
    return tuple(names)


def _notes(own: TableOfPair, public: TableOfPair, options: Choices, recoded: tuple[str, ...]) -> Iterator[str]:
    form = [name for name in _FORM if name != "encoding" or not decoding.means_utf8(options.encoding)]
    for table in (own, public):
        if unused := [as_key(name) for name in form if getattr(table.choices, name) != getattr(options, name)]:
            yield f"{table.name} has another form, so it is read without " + joined(" and ", unused)
    for name in recoded:
        why = "because the public one has the new codes already"
        yield as_key("read") + f" recodes {name!r} in the protected table only, {why}"
    left_out = columns_named(own.choices.leave_out, own.rows, "data.leave_out")
    if only_own := [name for name in own.rows.names if public.rows.find(name) is None and name not in left_out]:
        listed = ", ".join(map(repr, only_own[:10]))
        if len(only_own) > 10:
            listed += ", ..."
        yield f"left out {listed}: a column must be in the public table too"


def _numbers(reading: TableReading) -> list[NumberColumn]:
    return [one for one in reading.columns if isinstance(one, NumberColumn)]


def _fits_both_ways(column: NumberColumn) -> bool:
    """Whether a number with three decimals and a thousand times that number can both be near the column's range."""
    small = np.geomspace(1, 999.999, 200) * [[1], [-1]]
    return bool((~column.outside(small) & ~column.outside(1000 * small)).any())
