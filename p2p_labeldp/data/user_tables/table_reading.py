"""How the columns of a table were read: a record that can be saved, and applied to the rows for a model or a study.

Training and scoring use the same record and the same examination of numbers, so a text means the same in both.

    reading = msgspec.json.decode(saved, type=TableReading)
    rows = reading.apply(user_tables.read("new.csv"))
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import class_types
from p2p_labeldp.data.class_types import ClassValue
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import unnamed_values
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import ColumnChoice
from p2p_labeldp.data.user_tables.columns.column_readings import (
    MAX_NAMED,
    UNKNOWN,
    CategoryColumn,
    ColumnReading,
    Floats,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)
from p2p_labeldp.data.user_tables.columns.dates import same_dates
from p2p_labeldp.data.user_tables.columns.decimal_signs import decimal_signs
from p2p_labeldp.data.user_tables.columns.decisions import Column
from p2p_labeldp.data.user_tables.columns.number_columns import known_numbers
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.files.records import check_features
from p2p_labeldp.data.user_tables.findings import Finding, UnsettledTable, table_error
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.unnamed_values import UnnamedShares
from p2p_labeldp.user_io.brief_repr import brief_repr
from p2p_labeldp.user_io.remedies import plainly

_AMBIGUOUS = (
    "is a date in another format than in the training table, and the order of day and month is unclear; write the dates"
    " as they were written there"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class NewRows:
    """Features of new rows, converted by the same rules as the training table.

    Args:
        features: Features of the m rows that could be converted, shape (m, d).
        kept: Indices of these rows in the new table, shape (m,).
        problems: One sentence for each text that could not be converted, with its line numbers.
        findings: Notes for the user, such as cells that were filled, or values far outside the known range.
    """

    features: Floats
    kept: npt.NDArray[np.int64]
    problems: tuple[str, ...]
    findings: tuple[Finding, ...] = ()


class TableReading(msgspec.Struct, frozen=True, kw_only=True):
    """Rules that convert the columns of a table to features. They are saved with the model, in the format ``version``.

    ``classes`` are in the order of the model's outputs. New rows need no ``label`` column. ``header`` has all other
    columns of the training table in their order, also those that are left out, each with its name in a data frame. It
    is set only if it says more than ``columns``. ``unnamed_shares`` has, for each column of many categories or of
    lists, the shares of the training rows with which new rows are compared. A learner's table is often invented, so it
    sets none. ``class_values`` has each class with the type of the user's labels. It is set if their source has types,
    as a program or a Parquet file does, and always when a model is saved.
    """

    label: str
    classes: tuple[str, ...]
    columns: tuple[ColumnReading, ...]
    version: int = 1
    header: dict[str, str] | msgspec.UnsetType = msgspec.UNSET
    unnamed_shares: dict[str, UnnamedShares] | msgspec.UnsetType = msgspec.UNSET
    class_values: tuple[ClassValue, ...] | msgspec.UnsetType = msgspec.UNSET

    def __repr__(self) -> str:
        return brief_repr(self)

    @classmethod
    def of(cls, rows: Rows, *, label: str, classes: tuple[str, ...], columns: Sequence[ColumnReading]) -> TableReading:
        """Returns the reading of the training table ``rows``, of which the model uses the ``columns``."""
        reading = cls(label=label, classes=classes, columns=tuple(columns))
        used = reading.frame_names
        header = {name: rows.frame_names.get(name, name) for name in rows.names if name != label or name in used}
        return reading if header == used else msgspec.structs.replace(reading, header=header)

    def with_shares_of(self, features: Sequence[Floats]) -> TableReading:
        """Returns the reading with the ``unnamed_shares`` of the training table, which has these ``features``."""
        shares = unnamed_values.shares_in(self.columns, features)
        return msgspec.structs.replace(self, unnamed_shares=shares) if shares else self

    def with_values(self, values: Iterable[object]) -> TableReading:
        """Returns the reading with these ``class_values``, which are in the order of ``classes``."""
        plain = (value.item() if isinstance(value, np.number | np.bool_ | np.str_) else value for value in values)
        return msgspec.structs.replace(self, class_values=class_types.storable(plain, self.classes))

    def with_classes_in(self, order: Sequence[int]) -> TableReading:
        """Returns the reading with its classes in another order, which is given by their present indices."""
        reading = msgspec.structs.replace(self, classes=tuple(self.classes[index] for index in order))
        return reading.with_values(self.class_values[index] for index in order) if self.class_values else reading

    @property
    def values(self) -> tuple[ClassValue, ...]:
        """The ``class_values``, or else the classes as pandas reads them from a file without types."""
        return self.class_values or class_types.as_pandas_reads(self.classes)

    @property
    def frame_names(self) -> dict[str, str]:
        """The ``header``, or what ``columns`` says about it."""
        return self.header or {column.name: column.name for column in self.columns}

    @property
    def label_space(self) -> LabelSpace:
        """The classes of the label column, as a ``LabelSpace``."""
        return LabelSpace(classes=self.classes)

    @property
    def features(self) -> tuple[str, ...]:
        """Names of the features, in the order of the model's inputs."""
        return tuple(name for column in self.columns for name in column.features)

    def apply(self, rows: Rows, *, decimal: str | None = None, others: bool = False) -> NewRows:
        """Converts new rows to features, by the same rules as the training table.

        Args:
            rows: Another table. Its columns can have another order, and there can be more of them.
            decimal: Decimal sign of ``rows``. Default: the sign that its numbers show.
            others: Whether an unknown category counts as none of the known ones. Default: its row is not converted.

        Raises:
            ConfigurationError: Columns are missing, or the table is ambiguous (``UnsettledTable``).
        """
        names = {column.name: rows.find(column.name) or "" for column in self.columns}
        if absent := [name for name, match in names.items() if name and not match]:
            raise table_error(
                f"the table has no column {', '.join(map(repr, absent[:10]))}{', ...' if len(absent) > 10 else ''}; the"
                f" model needs {'it' if len(absent) == 1 else 'them'}"
            )
        check_features(len(rows), len(self.features), "split the table")
        numbers = {names[column.name]: column for column in self.columns if isinstance(column, NumberColumn)}
        decimals, findings = decimal_signs(
            {name: rows.column(name) for name in numbers},
            given=decimal,
            separator=rows.separator,
            expected=lambda name: _expected_sign(numbers[name], rows.column(name)),
        )
        features: list[Floats] = []
        known = np.ones(len(rows), dtype=np.bool_)
        problems: list[str] = []
        for rules in self.columns:
            name = names[rules.name]
            cells = rows.column(name)
            ambiguous: list[str] = []
            if isinstance(rules, NumberColumn):
                column = Column(name, cells, rows, decimal=decimals[name], choice=ColumnChoice(), keep=True)
                values, more = known_numbers(column, rules)
                findings += [replace(one, text=plainly(one.wording), answer=()) for one in more]
            elif isinstance(rules, ListColumn):
                values = rules.columns(cells, others=others)
                if others and (unseen := rules.values(cells)[1][cells.codes]).any():
                    text = f"{rules.name!r} has an unknown choice, which is ignored, in {rows.places(unseen)}"
                    findings.append(Finding(text=text, column=rules.name, kind="other category"))
            else:
                dated, ambiguous, more = _with_dates(rules, cells)
                values = dated.columns(cells, others=others)
                findings += more
                if others and (unseen := dated.places(cells)[cells.codes] < 0).any():
                    text = f"{rules.name!r} has none of the known categories in {rows.places(unseen)}"
                    text += f"; {ambiguous[0]!r} {_AMBIGUOUS}" if ambiguous else ""
                    findings.append(Finding(text=text, column=rules.name, kind="other category"))
            if isinstance(rules, ManyCategoryColumn | ListColumn):
                findings += unnamed_values.notes(rules, cells, values, (self.unnamed_shares or {}).get(rules.name))
            unknown = values[0] == UNKNOWN
            for code in np.unique(cells.codes[unknown])[:MAX_NAMED].tolist():
                why = _why(cells.texts[code], rules)
                if cells.texts[code] in ambiguous:
                    why = f"{cells.texts[code]!r} {_AMBIGUOUS}"
                problems.append(f"{rules.name} {why}: {rows.places(cells.codes == code)}")
            known &= ~unknown
            features += values
        if any(finding.open for finding in findings):
            raise UnsettledTable(findings)
        matrix = np.stack(features, axis=1)[known]
        return NewRows(features=matrix, kept=np.flatnonzero(known), problems=tuple(problems), findings=tuple(findings))


def _with_dates(rules: CategoryColumn, cells: Cells) -> tuple[CategoryColumn, list[str], list[Finding]]:
    """Extends the rules by dates that ``cells`` write in another format. Also returns ambiguous dates, and a note."""
    same, ambiguous = same_dates(cells.texts, rules.categories)
    same = {text: meant for text, meant in same.items() if text not in rules.texts}
    if not same:
        return rules, ambiguous, []
    text, meant = next(iter(same.items()))
    note = f"{rules.name!r} has dates in another format than the training table: {text!r} is read as {meant!r}"
    extended = msgspec.structs.replace(rules, texts={**same, **rules.texts})
    return extended, ambiguous, [Finding(text=note, column=rules.name, kind="dates")]


def _expected_sign(rules: NumberColumn, cells: Cells) -> str:
    """Returns the only decimal sign that puts the cells into the known range, or else a sign that the training had.

    A point does not count as such a sign, because it is the default. Without a range it is all that is known.
    """
    fitting = [sign for sign in ".," if not rules.outside(rules.values(cells, sign)).any()]
    if len(fitting) == 1:
        return fitting[0]
    return rules.decimal if rules.decimal == "," or rules.range is None else ""


def _why(text: str, rules: ColumnReading) -> str:
    """Says why a text cannot be converted."""
    if isinstance(rules, ListColumn):
        return f"{text[:40]!r} has a choice that was not in the training table"
    if not isinstance(rules, NumberColumn):
        return f"{text[:40]!r} was not in the training table" if text else "is empty"
    form = number(text, "")
    problem = f"is in {form.unit}, not in {rules.unit}" if form and form.unit and rules.unit else "is not a number"
    return f"{text[:40]!r} {problem}"
