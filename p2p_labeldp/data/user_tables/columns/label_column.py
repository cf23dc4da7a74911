"""Reads classes and labels from the label column.

Unless the user gives the classes, they are read from the column, which makes public that they occur. Spellings that
differ in case, spaces or a full stop are one class. The user is asked about a rare class that looks mistyped, because
every further class needs more noise for all labels.

The classes are outside epsilon, so two tables that differ in one label must not be released with different classes. A
private release therefore stops if two spellings of a class are about equally common, or if a class has very few rows.
A run saves its options, so an answer must not contain the name of such a rare class. Nor may it remove the rows,
because it is public who takes part. The answer names the other classes and ``OTHER``, which stands for all the rest.
"""

import re
import reprlib
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.class_lists import as_list
from p2p_labeldp.data.labels import MAX_CLASSES, RATINGS_RECIPE, LabelSpace
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import UNLABELLED_ROWS, ColumnChoice, check_column
from p2p_labeldp.data.user_tables.columns import spellings
from p2p_labeldp.data.user_tables.columns.column_readings import MISSING, OTHER
from p2p_labeldp.data.user_tables.columns.label_questions import (
    CLASSES,
    CLASSES_OPTION,
    FEW,
    FIELD,
    MIN_NAMED,
    LabelQuestions,
    with_other,
)
from p2p_labeldp.data.user_tables.columns.spellings import folded, normalised
from p2p_labeldp.data.user_tables.files.header_evidence import evidence_of
from p2p_labeldp.data.user_tables.files.table_layout import NO_HEADER, SAMPLE
from p2p_labeldp.data.user_tables.findings import (
    LOST_BY_PANDAS,
    Finding,
    UnsettledTable,
    quoted,
    saved_notes,
    table_error,
)
from p2p_labeldp.data.user_tables.printed_names import class_places
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.user_io.label_details import detail
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.remedies import Wording, remedy
from p2p_labeldp.user_io.wording import counted

_GAPS_OF_A_CLASS = 0.1  # share of the rows
MAX_MISSING = 0.3
MAX_READ = 20  # classes read from a column; more are a measurement, or must be given
UNLABELLED = MISSING - {"-", "--", "."}
"""Texts for a missing label, unless the user gives them as classes. A dash can be a class: some tables have + and -."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Labels:
    """Classes and labels that were read from the label column.

    ``indices`` has the index of each row's class, shape (n,), and -1 for the ``missing`` rows without a label.
    ``space`` is None if a question about the classes is open.
    """

    indices: npt.NDArray[np.int64]
    space: LabelSpace | None
    missing: int
    findings: list[Finding] = field(default_factory=list)


def checked_name(label: str, rows: Rows) -> str:
    """Returns the name of the label column as the table spells it, or raises ``ConfigurationError``.

    The error depends on the cells, so ``rows`` must not be the protected rows of private updates.
    """
    hint = about_value(label, rows) if rows.find(label) is None else ""
    name = check_column(label, rows, FIELD, hint=hint)
    refuse_row_as_names(rows, label=name)
    return name


def about_value(label: str, rows: Rows) -> str:
    """Returns the part of an error that names the columns with this value; empty if there are none."""
    holders = [name for name in rows.names if _rows_with(label, rows.column(name))]
    more = " and others" if holders[3:] else ""
    named = " and ".join(map(repr, short_forms(holders[:3], 60)))
    return f" it is a value of {named}{more}, so name its column;" if holders else ""


def refuse_row_as_names(rows: Rows, *, label: str) -> None:
    """Raises an error if the label column is named like one of its values, and the other names are values too.

    That happens to a data frame or a Parquet file that was made from a file without a header. It also finds a class
    that is too rare for the lines by which a header is chosen.
    """
    same_class = _rows_with(label, rows.column(label))
    has_default_names = label == "y" or set(rows.names) == set(map(str, range(len(rows.names))))
    if not same_class or (has_default_names and rows.lines is None):
        return
    stems = [re.sub(r"(?<=\D)[ .]\d+$", "", name) for name in rows.names]  # a second 'yes' has become 'yes.1'
    line = [stem if rows.find(stem) else name for stem, name in zip(stems, rows.names, strict=True)]
    sample = {*range(min(SAMPLE, len(rows))), *same_class[:SAMPLE]}
    below = [[column[row] for column in rows.columns] for row in sample]
    evidence = evidence_of(line, below, label_place=rows.names.index(label))
    if evidence.is_row and evidence.values > 1:
        raise table_error(NO_HEADER)


def _rows_with(value: str, cells: Cells) -> list[int]:
    """Returns the rows that have this value. Of a measurement or of free text, only the first values are compared."""
    wanted = normalised(value)
    codes = [code for code, text in enumerate(cells.texts[:MAX_CLASSES]) if normalised(text) == wanted]
    return np.flatnonzero(np.isin(cells.codes, codes)).tolist()


def labels(
    cells: Sequence[str], *, name: str, classes: tuple[str, ...] | None
) -> tuple[npt.NDArray[np.int64], LabelSpace, list[str]]:
    """Returns each row's class index (-1 without a label), the classes, and notes. Questions raise an error."""
    indices, space, findings = settled(cells, name=name, classes=classes)
    return indices, space, list(saved_notes(findings))


def settled(
    cells: Sequence[str], *, name: str, classes: tuple[str, ...] | None
) -> tuple[npt.NDArray[np.int64], LabelSpace, list[Finding]]:
    """Like ``labels``, with all findings in place of the notes."""
    examination = examine(cells, name=name, classes=classes)
    if examination.space is None:
        raise UnsettledTable(examination.findings)
    return examination.indices, examination.space, examination.findings


def examine(
    column: Sequence[str],
    *,
    name: str,
    classes: tuple[str, ...] | None,
    choice: ColumnChoice | None = None,
    place: Callable[[int], str] = lambda row: f"row {row + 1}",
) -> Labels:
    """Reads a label column. Open questions are returned as findings and raise no error.

    ``classes`` and ``choice`` are the user's options. ``place`` returns the location of a row, for messages.

    Raises:
        ConfigurationError: The column is not a label, or ``classes`` are impossible.
    """
    cells = column if isinstance(column, Cells) else Cells.of(column)
    replacements = choice.texts if choice else {}
    meant = [replacements.get(text, text) for text in cells.texts]
    counts: Counter[str] = Counter()
    for text, rows in sorted(zip(meant, cells.counts().tolist(), strict=True)):
        counts[text] += rows
    gaps = [text for text in counts if _is_gap(text, classes)]
    missing = sum(map(counts.pop, gaps))
    if not counts:
        raise ConfigurationError(f"column {name!r} is empty; choose the column that holds the label", field=FIELD)
    questions = LabelQuestions(name, cells, meant, place, replacements)
    findings = []
    if missing:
        subject, verb = ("1 row", "takes") if missing == 1 else (f"{missing} rows", "take")
        text = f"{subject} without a label in {name!r} {verb} no part"
        findings.append(Finding(text=text, column=name, kind="no label"))
    if word := next(filter(str.isalpha, gaps), None):
        text = f" in {name!r} is read as no label, and it is public who has none; if it is a class, name all classes"
        text += " with " + CLASSES_OPTION
        findings.append(questions.note("no label", repr(word) + text, logged="a word" + text))
    if classes is None:
        space, more = _read(counts, questions)
        findings += more
    else:
        space = _label_space_of(classes)
    if space is None:
        return Labels(indices=np.full(len(cells), -1), space=None, missing=missing, findings=findings)
    place_of_text = dict(zip(counts, class_places(counts, space.classes), strict=True))
    unknown = sorted(text for text in counts if place_of_text[text] < 0)
    if unknown and OTHER in space.classes:
        findings.append(questions.as_other(unknown))
        place_of_text |= dict.fromkeys(unknown, space.classes.index(OTHER))
        unknown = []
    if unknown:
        findings.append(questions.unknown({text: counts[text] for text in unknown}, space.classes))
    places = [place_of_text.get(text, -1) for text in meant]
    indices = np.array(places, dtype=np.int64)[cells.codes]
    return Labels(indices=indices, space=None if unknown else space, missing=missing, findings=findings)


def labelled_rows(cells: Cells, *, classes: tuple[str, ...] | None, choice: ColumnChoice) -> npt.NDArray[np.int64]:
    """Returns the indices of the rows that have a label, whether or not it is one of the classes."""
    gaps = np.array([_is_gap(choice.texts.get(text, text), classes) for text in cells.texts], dtype=np.bool_)
    return np.flatnonzero(~gaps[cells.codes])


def about_many_gaps(missing: int, rows: int, *, name: str) -> list[Finding]:
    """Returns the question about a table in which so many labels are ``missing`` that they can be a class.

    It suggests no answer, because the command of ``look`` would then publish only the rows of the other classes.
    """
    if missing < _GAPS_OF_A_CLASS * rows:
        return []
    share = f"{missing / rows:.0%}"
    text = f" of the rows have no label in {name!r}; if an empty cell stands for a class, fill it in, because it is"
    text += " public who takes part"
    accept = Wording(
        f"add {quoted(['--leave-out', UNLABELLED_ROWS])}", python=f"name {UNLABELLED_ROWS!r} in data.leave_out"
    )
    question = text + remedy("; if these labels are really missing, " + accept)
    sentences = Finding(text=share + question, saved=share + text, logged="many" + question)
    return [replace(sentences, column=name, kind="lost class", stops_release=True)]


def about_lost_class(cells: Sequence[str], *, name: str, classes: tuple[str, ...] | None) -> list[Finding]:
    """Returns the question about a caller's labels if some are missing.

    In a file, a class such as None can be told from an empty cell. In a data frame it is already lost. Its rows would
    take no part, and since it is public who does, that would reveal the label of each of them.
    """
    gaps = {text: rows for text, rows in Counter(cells).items() if _is_gap(text, classes)}
    if not gaps:
        return []
    word = min(filter(str.isalpha, gaps), default=None)

    def sentence(rows: str, named: str) -> str:
        read = f"{named} is read as no label, unless " + CLASSES_OPTION + " names it"
        text = f"{rows} without a label in {name!r} can be a lost class: " + (LOST_BY_PANDAS if word is None else read)
        return (
            text + f"; if labels are really missing, remove these rows, or name {UNLABELLED_ROWS!r} in data.leave_out"
        )

    question = Finding(text=sentence(counted(sum(gaps.values()), "row"), repr(word)), logged=sentence("rows", "a word"))
    return [replace(question, column=name, reads_labels=True, field=FIELD, kind="lost class", stops_release=True)]


def about_rare_values(classes: npt.NDArray[Any] | None, labels: npt.NDArray[np.integer]) -> list[Finding]:
    """Returns the question about rare ``classes`` that were taken from a caller's labels, and are used as they are."""
    if classes is None or not (rare := classes[np.bincount(labels) < MIN_NAMED].tolist()):
        return []
    which = f"the classes {reprlib.repr(rare)} have" if rare[1:] else f"the class {reprlib.repr(rare[0])} has"
    problem = f" fewer than {MIN_NAMED} rows, and the result would show that somebody has such a label"
    problem += "; join rare classes, or give classes=[...] with all that were possible"
    question = Finding(text=which + problem, logged="a class has" + problem)
    return [replace(question, field="y", kind="rare class", reads_labels=True, stops_release=True)]


def places_among(texts: Sequence[str], classes: tuple[str, ...]) -> list[int]:
    """Like ``class_places``, but a label that is not named has the class ``OTHER``, if that is one of the classes."""
    other = classes.index(OTHER) if OTHER in classes else -1
    places = zip(texts, class_places(texts, classes), strict=True)
    return [other if place < 0 and not _is_gap(text, classes) else place for text, place in places]


def _is_gap(text: str, classes: tuple[str, ...] | None) -> bool:
    return text.lower() in UNLABELLED and not any(given and folded(given) == text.lower() for given in classes or ())


def _label_space_of(classes: tuple[str, ...]) -> LabelSpace:
    with renaming_field({"label space": CLASSES}):
        space = LabelSpace(classes=classes)
    if len({normalised(label) for label in classes}) < len(classes):
        raise ConfigurationError("two classes differ only in case or spaces; name each once", field=CLASSES)
    return space


def _read(counts: dict[str, int], questions: LabelQuestions) -> tuple[LabelSpace | None, list[Finding]]:
    """Derives the classes from the labels. Returns the classes (None if ambiguous), and notes and questions."""
    name = questions.name
    rows = sum(counts.values())
    numeric = all(spellings.plain_number(text) is not None for text in counts)
    same, ambiguous = ({}, []) if numeric else spellings.merged(counts)
    usual = [text for text in counts if text not in same]
    # One label such as '1..' must not turn numbers into texts, which have another order.
    is_ordered_as_numbers = all(spellings.plain_number(text) is not None for text in usual)
    classes = _sorted_number_texts(usual) if is_ordered_as_numbers else tuple(sorted(usual))
    if len(classes) == 1:
        where = "every row" if rows == len(questions.cells) else "every row that has a label"
        said = detail(repr(classes[0][:40]), "the same")
        problem = f"column {name!r} says {said} in {where}; two classes or more are needed"
        raise ConfigurationError(problem, field=FIELD, code="one class")
    if len(classes) > MAX_READ or (len(classes) > 2 and len(classes) > rows / 5):
        for_numbers = f"; to estimate a number, see {RATINGS_RECIPE}" if numeric else ""
        values = detail(f"{len(classes)} different values, too many", "too many different values")
        raise ConfigurationError(
            f"column {name!r} has {values} for classes; group them into ranges (low, high), or name up to"
            f" {MAX_CLASSES} with " + CLASSES_OPTION + for_numbers,
            field=FIELD,
        )
    words = spellings.abbreviated(classes)
    findings = [questions.one_or_two(text, other) for text, other in ambiguous if text not in words]
    findings += [questions.note("spelling", f"label {text!r} is read as {meant!r}") for text, meant in same.items()]
    if numeric:
        spelling = {normalised(text): text for text in counts}  # an option has to name a text of the table
        same = {text: spelling[normalised(text)] for text in counts}
    by_class: Counter[str] = Counter()
    for text in sorted(counts):
        by_class[same.get(text, text)] += counts[text]
    typos = {} if numeric else {**dict(spellings.mistyped(by_class)), **words}
    unsettled = [text for text in typos if text not in questions.replacements]
    findings += [questions.mistyped(text, typos[text], by_class[text]) for text in unsettled]
    named = {normalised(text) for text in questions.replacements.values()}  # by the user
    too_rare = {one: rows for one, rows in by_class.items() if rows < MIN_NAMED and normalised(one) not in named}
    if len(classes) - len(typos) > 2:
        few = [one for one, rows in by_class.items() if rows < FEW and one not in typos and one not in too_rare]
        findings += [questions.rare(one) for one in few]
    if any(finding.open for finding in findings):  # their answers can change the classes
        return None, findings
    unstable = _about_unstable(classes, too_rare, {} if numeric else _rivals(counts, same), questions)
    listed = ", ".join(short_forms(classes, 40))
    public = f"classes {listed}: taken from column {name!r}, so it is public that they occur"
    public += remedy("; to avoid this, name them with " + CLASSES_OPTION)
    about_classes = Finding(text=public, column=name, kind="classes", reads_labels=bool(unstable))
    return LabelSpace(classes=classes), [about_classes, *findings, *unstable]


def _rivals(counts: dict[str, int], same: dict[str, str]) -> dict[str, list[str]]:
    """Returns the spellings among which one label decides, by the normalised name of each class that has such."""
    by_class: defaultdict[str, dict[str, int]] = defaultdict(dict)
    for text, rows in counts.items():
        by_class[normalised(same.get(text, text))][text] = rows
    return {name: rivals for name, rows in by_class.items() if (rivals := spellings.close_rivals(rows))}


def _about_unstable(
    classes: Sequence[str], too_rare: dict[str, int], rivals: dict[str, list[str]], questions: LabelQuestions
) -> list[Finding]:
    """Returns the questions about classes that one label could change. One answer settles them all."""
    hidden = set(map(normalised, too_rare))
    # The answer is saved, so it takes the last of the rivals, and not the most frequent one.
    common = [rivals.get(normalised(one), [one])[-1] for one in classes if normalised(one) not in hidden]
    answer = () if not common else with_other(common) if too_rare else ("--classes", as_list(common))
    findings = [questions.close_spellings(texts, answer) for name, texts in rivals.items() if name not in hidden]
    return [*findings, questions.too_rare(too_rare, answer)] if too_rare else findings


def _sorted_number_texts(numbers: Iterable[str]) -> tuple[str, ...]:
    """Returns the distinct numbers as normalised texts, in increasing order."""
    return tuple(sorted({normalised(text) for text in numbers}, key=float))
