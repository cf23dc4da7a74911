"""The one place that decides whether the rows of a table or an array may be released.

The guarantee protects one row's label, and takes the features to be public. So it is void if a feature gives the label
away, weaker for a person with several rows, and of no help against a published telephone number. Only the owner of the
data can know whether such a finding is what it seems, so it is a question that stops a private release. The answer is
to leave the column out, or to ``keep`` it.

A revealing column is not left out unasked, because its absence would then depend on the labels. For the same reason,
the questions that read labels are never saved.
"""

from __future__ import annotations

import copyreg
import fnmatch
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.choices import GROUPS, REPEATED_PEOPLE
from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.columns import missing_codes
from p2p_labeldp.data.user_tables.columns.identifier_columns import is_identifier, may_be_identifier, named_as_index
from p2p_labeldp.data.user_tables.disclosure import (
    disclosure_warnings,
    label_like_columns,
    published_cells,
    revealing_groups,
)
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import DISCLOSURE, about_personal, question_about
from p2p_labeldp.data.user_tables.disclosure.personal_columns import (
    is_contact,
    is_named_as_personal,
    names_people_clearly,
)
from p2p_labeldp.data.user_tables.disclosure.revealing_columns import column_of, revealed_by_groups
from p2p_labeldp.data.user_tables.findings import KEPT_AS_ASKED, Finding, UnsettledTable
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import PrivacyError

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables.table_reading import TableReading
    from p2p_labeldp.data.user_tables.user_table import UserTable

BEFORE_RELEASE = "question before a release"
"""Code of the errors of ``refuse``. A round that has begun goes on despite them."""
_LEAKS = (DISCLOSURE, "rare class")  # the other kinds of findings only spoil a result
_MOST_QUESTIONS = 5  # about revealing columns; the further ones share a question
_TOY_ROWS = 20  # scikit-learn's estimator checks fit so many rows without a seed, with a rounded column as the label
_EXAMINED_TEXTS = 1000  # of a column
_SHOWS_ORDER = "features are public, so it shows an order of the rows, and the labels if the rows were sorted by them"


class RevealingTable(UnsettledTable, PrivacyError):
    """A release was refused, because one of its open questions is about a leak."""

    def __reduce__(self) -> tuple[Any, ...]:  # a worker of joblib sends the error to its parent
        return copyreg.__newobj__, (type(self), *self.args), vars(self)  # type: ignore[attr-defined]  # not in the stubs


def error_for(findings: Sequence[Finding]) -> UnsettledTable:
    """Returns the error that asks the open questions. It is a ``PrivacyError`` too if one of them is about a leak."""
    is_leak = any(one.open and one.kind in _LEAKS for one in findings)
    return (RevealingTable if is_leak else UnsettledTable)(findings)


def refuse(findings: Iterable[Finding], *, field: str | None = None) -> None:
    """Raises the findings that stop a release, if there are any. ``field`` is the argument with the table."""
    questions = [
        replace(one, open=True, field=one.field if one.field == GROUPS else field or one.field)
        for one in findings
        if one.stops_release
    ]
    if questions:
        error = error_for(questions)
        error.code = BEFORE_RELEASE
        raise error


def check_table(table: UserTable | None, *, seed: int | None, field: str | None = None) -> None:
    """Refuses to release a user's table that has an open question. Built-in data (None) and seeded runs are public."""
    if table is not None and seed is None:
        refuse(of_table(table), field=field)


def with_kept(table: UserTable, keep: Collection[str]) -> UserTable:
    """Returns a table that has been read already with the answers in ``keep``."""
    kept = table.kept | (kept_names(keep, table.names) if table.reading is None else set(keep))
    findings = (
        Finding(text=one.saved, column=one.column, kind=DISCLOSURE)
        if one.kind == DISCLOSURE and one.stops_release and (one.column or REPEATED_PEOPLE) in kept
        else one
        for one in table.findings
    )
    return replace(table, kept=kept, findings=tuple(findings))


def about_kept(table: UserTable) -> list[str]:
    """Returns the note for a result whose owner has kept columns by name.

    It names all of them, also one that was kept for its gaps, because which of them reveal labels must not be saved.
    """
    columns = table.names if table.reading is None else [column.name for column in table.reading.columns]
    kept = [name for name in columns if name in table.kept]
    return [f"{quote_list(kept)} {'are' if kept[1:] else 'is'} {KEPT_AS_ASKED}"] if kept else []


def of_table(table: UserTable, *, are_measurements: bool = False) -> list[Finding]:
    """Returns all findings on a table: those of its reader, and what its features and groups reveal about labels.

    If the features ``are_measurements``, as a study defines them, none is taken for a running number.
    """
    sources = {name: name for name in table.names}
    if table.reading is not None:
        sources = {feature: column.name for column in table.reading.columns for feature in column.features}
    numbering = [
        question_about([name], f"{name!r} seems to number the rows: {_SHOWS_ORDER}", kept=table.kept)
        for name, column in zip(table.names, table.features.T, strict=True)
        if not are_measurements and name not in table.kept and _numbers_the_rows(column)
    ]
    named = {finding.column for finding in table.findings if finding.kind == DISCLOSURE}
    by_cells = () if table.reading is None else published_cells.personal(table.reading.columns, table.features)
    personal = [question_about([name], about_personal(name), kept=table.kept) for name in by_cells if name not in named]
    revealing = _revealing(table.features, table.names, table.labels, sources, table.kept)
    return [*table.findings, *personal, *numbering, *revealing, *revealing_groups.of_table(table)]


def columns_in_question(table: UserTable) -> set[str]:
    """Returns the columns about which a leak is or was a question, whether or not they are kept."""
    findings = [finding for finding in of_table(replace(table, kept=frozenset())) if finding.kind == DISCLOSURE]
    return {name for finding in findings for name in (finding.column, *finding.answer[1::2]) if name}


def of_arrays(
    features: npt.NDArray[np.float64],
    names: Sequence[str],
    labels: npt.NDArray[np.integer],
    *,
    keep: Collection[str] = (),
    repeats: bool = True,
    texts: Mapping[str, Sequence[str]] | None = None,
) -> list[Finding]:
    """Returns the findings on rows that are released as they are, by a function with the argument ``keep``.

    Args:
        features: The public features, shape (n, d). Texts are given as codes.
        names: Name of each column.
        labels: Class index of each row, shape (n,).
        keep: Columns that may be public whatever they reveal, and ``REPEATED_PEOPLE``. ``*`` matches any characters.
        repeats: Whether to look for several rows of one person. Equal rows give a finding that stops nothing.
        texts: The different texts of each column of texts. Their codes are their ranks.
    """
    kept = kept_names(keep, names)
    texts = texts or {}
    index = named_as_index(names)
    findings = []
    if len(labels) > _TOY_ROWS:
        findings = _revealing(features, names, labels, {name: name for name in names}, kept, python="keep")
    asked = {finding.column for finding in findings}
    for name, column in zip(names, features.T, strict=True):
        if name in index:
            problem = f"{name!r} is the index of a data frame: {_SHOWS_ORDER}"
        else:
            problem = _about_identifying(name, column, texts.get(name, ())[:_EXAMINED_TEXTS])
        if not problem and name in texts and name not in asked:  # a table has a feature for each of these categories
            revealed, _ = revealed_by_groups(column.astype(np.int64), labels)
            problem = revealed and f"{name!r} alone reveals {revealed}: {disclosure_warnings.UNPROTECTED}"
        if problem:
            findings.append(replace(question_about([name], problem, kept=kept, python="keep"), reads_labels=True))
    findings += missing_codes.in_array(features, names, kept=kept, python="keep")
    if repeats:
        findings += disclosure_warnings.repeats_in_array(features, names, kept=kept, python="keep")
    return findings


def _about_identifying(name: str, column: npt.NDArray[np.float64], texts: Sequence[str]) -> str:
    """Says why a column of an array may identify people, if it may. The reader of a table leaves most of these out."""
    largest = None if texts else float(np.abs(column[np.isfinite(column)]).max(initial=0))
    if any(map(is_contact, texts)) or (is_named_as_personal(name, largest=largest) and len(np.unique(column)) > 2):
        return about_personal(name)
    if any(" " in text for text in texts):  # sentences differ in every row too, but they are not codes
        is_personal = names_people_clearly(name, ()) and 2 * column.max() > len(column)
        return about_personal(name) if is_personal else ""
    if is_identifier(name, column, rows=len(column)) or _numbers_the_rows(column):
        return f"{name!r} seems to number the rows: {_SHOWS_ORDER}"
    return ""


def of_public_table(reading: TableReading, features: npt.NDArray[np.float64], *, keep: Iterable[str]) -> list[Finding]:
    """Returns the findings on a learner's table, shape (n, d), which has no labels. Its peers send the same columns."""
    names = [column.name for column in reading.columns]
    kept = set(map(Rows.of_header(names).find, keep))
    sentences = {
        name: f"column {name!r} holds the classes; if it is the label, a learner must not have it"
        for name in label_like_columns.find(reading.columns, reading.classes, reading.label)
    }
    sentences |= published_cells.personal(reading.columns, features)
    questions = [question_about([name], text, kept=kept) for name, text in sentences.items()]
    return [*questions, *_about_index(names, kept, python="data.keep")]


def of_own_row(names: Sequence[str], *, keep: Iterable[str]) -> list[Finding]:
    """Returns the findings on the row of one peer, of which only the ``names`` can show anything."""
    return _about_index(names, set(map(Rows.of_header(names).find, keep)), python="keep")


def _about_index(names: Sequence[str], kept: Collection[str | None], *, python: str) -> list[Finding]:
    return [
        question_about([name], f"{name!r} is the index of a data frame: {_SHOWS_ORDER}", kept=kept, python=python)
        for name in named_as_index(names)
    ]


def kept_names(keep: Collection[str], names: Sequence[str]) -> frozenset[str]:
    """Returns what ``keep`` names of an array. Here a pattern can have no other purpose than to answer questions."""
    patterns = [entry.replace("[", "[[]").replace("?", "[?]") for entry in keep if entry not in names]
    matches = (name for name in names if name in keep or any(fnmatch.fnmatchcase(name, one) for one in patterns))
    return frozenset([*matches, *({REPEATED_PEOPLE} & set(keep))])


def _numbers_the_rows(column: npt.NDArray[np.float64]) -> bool:
    """Rows that were removed, or have no label, leave gaps in a running number."""
    rows = len(column)
    can_be = rows - 1 <= np.ptp(column) < 2 * rows
    return bool(can_be and (is_identifier("", column, rows=rows) or may_be_identifier(column)))


def _revealing(
    features: npt.NDArray[np.float64],
    names: Sequence[str],
    labels: npt.NDArray[np.integer],
    sources: Mapping[str, str],
    kept: Collection[str],
    *,
    python: str = "data.keep",
) -> list[Finding]:
    """Returns the findings that read labels. ``sources`` has the column of each feature, which is what a user names."""
    revealed = disclosure_warnings.disclosures(features, tuple(names), labels)
    sentences: dict[tuple[str, ...], str] = {}
    for parts, sentence in revealed.sentences.items():
        # A part is a feature, or what stands before the equals sign of several features.
        groups = ([part] if part in sources else [name for name in names if column_of(name) == part] for part in parts)
        columns = tuple(dict.fromkeys(sources[name] for group in groups for name in group))
        sentences.setdefault(columns, _naming_the_column(sentence, parts[0], columns[0]))

    findings = []
    for are_kept in (False, True):
        listed = [(columns, text) for columns, text in sentences.items() if set(columns).issubset(kept) == are_kept]
        if len(listed) > _MOST_QUESTIONS + 1:
            further = tuple(name for columns, _ in listed[_MOST_QUESTIONS:] for name in columns)
            listed[_MOST_QUESTIONS:] = [(further, f"each of {', '.join(map(repr, further))} also reveals labels")]
        for columns, text in listed:
            question = question_about(columns, f"{text}: {disclosure_warnings.UNPROTECTED}", kept=kept, python=python)
            findings.append(replace(question, reads_labels=True))
    return [*findings, *(Finding(text=text, reads_labels=True, kind="ranges") for text in revealed.notes)]


def _naming_the_column(sentence: str, feature: str, column: str) -> str:
    """Replaces the feature with which a sentence begins, such as ``code=Z00``, by what the user sees in the table."""
    subject = f"a gap in {column!r}" if feature == f"{column} missing" else repr(column)
    return sentence.replace(f"{feature!r} alone", f"{subject} alone", 1)
