"""Reads the columns that a study asks for from a table. Error messages never contain a label."""

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import Example
from p2p_labeldp.data.user_tables import Choices, NewRows, TableReading, UnsettledTable
from p2p_labeldp.data.user_tables.choices import UNLABELLED_ROWS, ColumnChoice, check_column, chosen_rows, kept_by_name
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.columns.label_column import labelled_rows
from p2p_labeldp.data.user_tables.disclosure import danger_wording, gate, release_questions
from p2p_labeldp.data.user_tables.disclosure.public_column import PublicColumn, of_array
from p2p_labeldp.data.user_tables.findings import FIELD, Finding, quoted, shown, table_error
from p2p_labeldp.data.user_tables.printed_names import class_places
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import about_layout
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites.study import Study
from p2p_labeldp.user_io.label_details import SEE_LOOK, detail
from p2p_labeldp.user_io.wording import counted

_REMEDY = "the study asks for it, so talk to the office before you take part"
_MANY_ROWS = 20  # fewer rows often have one class by chance


def reading_of(study: Study, *, fill_gaps: bool) -> TableReading:
    """Returns the rules for reading the study's columns from a table.

    An empty cell gets the feature's ``missing`` value. If the feature has no such value, the cell becomes NaN, or with
    ``fill_gaps`` the middle of the feature's range.
    """
    columns = []
    for name, feature in study.features.items():
        gap = sum(feature.range) / 2 if fill_gaps else math.nan
        gap = gap if feature.missing is None else feature.missing
        columns.append(NumberColumn(name=name, median=gap, unit=feature.unit, range=feature.range))
    return TableReading(label=study.label, classes=study.classes, columns=tuple(columns))


def features_of(rows: Rows, study: Study, decimal: str | None = None) -> npt.NDArray[np.float64]:
    """Returns the study's features, shape (n, d). Raises ``ConfigurationError`` unless each cell is in its range."""
    return _encode_and_check(rows, study, decimal).features


def _encode_and_check(rows: Rows, study: Study, decimal: str | None) -> NewRows:
    for name in study.features:
        check_column(name, rows, FIELD)
    encoded = reading_of(study, fill_gaps=False).apply(rows, decimal=decimal)
    if encoded.problems:
        raise table_error(f"{encoded.problems[0]}; correct the cell")
    for (name, feature), column in zip(study.features.items(), encoded.features.T, strict=True):
        low, high = feature.range
        for row in np.flatnonzero(~((low <= column) & (column <= high))):
            value = "empty" if math.isnan(column[row]) else f"{column[row]:g}"
            needed = f"{low:g} to {high:g} {feature.unit}".rstrip()
            problem = f"{name!r} is {value}; the study needs {needed}"
            raise table_error(detail(f"{rows.place(int(row))}: {problem}", f"in a row, {problem}"))
    return encoded


def examples_of(rows: Rows, study: Study, decimal: str | None = None) -> list[Example]:
    """Returns one example for each row, or raises ``ConfigurationError``."""
    return labelled_examples(rows, study, features_of(rows, study, decimal))


def labelled_examples(rows: Rows, study: Study, features: npt.NDArray[np.float64]) -> list[Example]:
    """Returns one example for each row, from the given features and the row's label."""
    if not 1 <= len(rows) <= study.max_rows:
        raise table_error(f"{len(rows)} rows given; the invitation allows 1 to {study.max_rows}")
    exact = {name.casefold(): i for i, name in enumerate(study.classes)}
    cells = rows.column(check_column(study.label, rows, FIELD))
    loose = dict(zip(cells.texts, class_places(cells.texts, study.classes), strict=True))
    examples = []
    for row, text in enumerate(cells):
        label = exact.get(text.casefold(), loose[text])
        if label < 0:
            problem = f"{study.label!r} must be one of {', '.join(study.classes)}"
            raise table_error(detail(f"{rows.place(row)}: {problem}", problem + SEE_LOOK))
        examples.append(Example(features=tuple(features[row].tolist()), label=label))
    return examples


def read_examples(
    path: str, study: Study, choices: Choices, *, used: Callable[[list[Example]], bool] | None = None
) -> tuple[list[Example], list[str]]:
    """Reads a site's table. Returns its examples, and notes and warnings for the screen.

    ``used`` says whether examples are those with which the site entered a round; None if it has entered none. Such a
    site can only finish with the same examples, so it keeps the reading that gave them.

    Raises:
        ConfigurationError: The table does not fit the study, or the user must say whether hidden rows or rows
            without a label take part, or must answer one of the ``release_questions``.
    """
    whole = user_tables.read(
        path, choices=replace(choices, classes=study.classes), label=(study.label, *study.features)
    )
    rows, about_rows = chosen_rows(whole, choices)
    rows, unlabelled = _keep_labelled_rows(rows, study, choices)
    about_rows += unlabelled
    if used is not None:
        with suppress(ConfigurationError):
            if used(examples := examples_of(rows, study, choices.decimal)):
                return examples, []
        # migration: an earlier version may have read the table differently when the site entered its round
        from p2p_labeldp.migrations.sites.table_readings import EarlierReadings

        earlier = EarlierReadings(study, choices, labelled_examples=labelled_examples, sent_columns=sent_columns)
        if (before := earlier.find(rows, path, used=used)) is not None:
            return before
    if any(finding.open for finding in about_rows):
        raise UnsettledTable(about_rows)
    encoded = _encode_and_check(rows, study, choices.decimal)
    examples = labelled_examples(rows, study, encoded.features)
    if used is None:
        release_questions.refuse(about_rows)
    revealed = _disclosure_lines(rows, study, examples, choices, is_new=used is None)
    ranges = (
        f"{name} {column.min():.6g} to {column.max():.6g} {feature.unit}".rstrip()
        for (name, feature), column in zip(study.features.items(), encoded.features.T, strict=True)
    )
    findings = (*about_layout(rows, has_label=True), *about_rows, *encoded.findings)
    notes = [f"note: {finding.text}" for finding in shown(findings)]
    return examples, [f"Values as read: {'; '.join(ranges)}.", *notes, *revealed]


def _keep_labelled_rows(rows: Rows, study: Study, choices: Choices) -> tuple[Rows, list[Finding]]:
    """Returns the rows that have a label, with a note if the user leaves out the others, and otherwise a question."""
    cells = rows.column(check_column(study.label, rows, FIELD))
    kept = labelled_rows(cells, classes=study.classes, choice=ColumnChoice())
    if len(kept) in (0, len(rows)):
        return rows, []
    without = np.ones(len(rows), dtype=np.bool_)
    without[kept] = False
    first = rows.place(int(without.argmax()))
    text = f"{study.label!r} is empty in {counted(len(rows) - len(kept), 'row')}, first in {first}"
    logged = f"{study.label!r} is empty in some rows"
    if UNLABELLED_ROWS in choices.leave_out:
        effect = "; such rows take no part"
        return rows.taken(kept), [Finding(text=text + effect, logged=logged + effect, kind="no label")]
    remedy = f"; write one of {', '.join(study.classes)} there, or add {quoted(['--leave-out', UNLABELLED_ROWS])}"
    return rows, [Finding(text=text + remedy, logged=logged + remedy, open=True, kind="no label")]


def sent_columns(rows: Rows, study: Study) -> list[str]:
    """Returns the study's features, as the table spells them."""
    return [name for name in map(rows.find, study.features) if name]


def _disclosure_lines(
    rows: Rows, study: Study, examples: list[Example], choices: Choices, *, is_new: bool
) -> list[str]:
    """Returns what the site's sent columns reveal, as warnings. A site that ``is_new`` must have answered."""
    features = np.array([example.features for example in examples])
    labels = np.array([example.label for example in examples], dtype=np.uint8)
    sent = sent_columns(rows, study)
    others = set(rows.names) - {*sent, check_column(study.label, rows, FIELD)}
    left_out = [PublicColumn.of_cells(name, rows.column(name)) for name in rows.names if name in others]
    dangers = gate.examine(gate.Publication(columns=of_array(features, sent), labels=labels, left_out=left_out))
    # The ranges of the study have admitted every number.
    dangers = tuple(danger for danger in dangers if danger.kind is not gate.DangerKind.FAR_CODE)
    findings = list(map(_for_site, danger_wording.about(dangers, kept_by_name(choices, rows))))
    if is_new:
        release_questions.refuse(findings)
    if len(labels) >= _MANY_ROWS and np.ptp(labels) == 0:
        danger = (
            ", and the learner sees the site of each row: if others know that your site has only such people, these"
            " labels are not protected"
        )
        text = f"all {len(labels):,} rows have the class {study.classes[labels[0]]!r}{danger}"
        findings.append(Finding(text=text, logged=f"all rows have the same class{danger}", reads_labels=True))
    warnings = [
        *(f"{name!r} is hidden in the workbook; {_REMEDY}" for name in sent if name in rows.hidden_columns),
        *(finding.text for finding in shown(findings)),
    ]
    return [f"warning: {text}" for text in warnings]


def _for_site(finding: Finding) -> Finding:
    """Replaces the advice to leave a column out, which a site cannot follow."""
    if finding.answer:
        keep = quoted(word for name in finding.answer[1::2] for word in ("--keep", name))
        text = f"{finding.saved}; {_REMEDY}, or add {keep} if the learner may see it"
        return replace(finding, text=text, logged=text, answer=())
    return finding
