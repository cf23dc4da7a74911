"""Finds a second line of the header in a table of texts, where no column of numbers gives it away.

SurveyMonkey, for example, exports this:

    Respondent,Do you cycle?,Do you smoke?
    ,Response,Response
    3739,No,Yes

Read as a person, line 2 would give the label a third class, and so all labels would get more noise. But a person can
have a rare answer too. A row therefore belongs to the header only if none of its cells is like another cell of its
column, and at least two stand out. The user can overrule this, because no rule is certain.

That is not enough for a table without a label. A learner's rows are invented, so the first one can well have all rare
categories, and nobody could give these answers without it. Such a row is left out only if one of its cells cannot be an
answer: a question, a word of a survey program, or a name above measurements.
"""

import re
from collections import Counter
from collections.abc import Iterable
from enum import Enum, auto

import numpy as np

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import SECOND_HEADER, Choices
from p2p_labeldp.data.user_tables.columns.column_readings import missing_texts
from p2p_labeldp.data.user_tables.columns.number_formats import number
from p2p_labeldp.data.user_tables.columns.spellings import folded
from p2p_labeldp.data.user_tables.files.header_evidence import (
    ENOUGH_ROWS,
    are_few_classes,
    are_numbers,
    can_be_answer,
    form_of,
)
from p2p_labeldp.data.user_tables.files.table_layout import SAMPLE
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.remedies import Wording, for_python

_MOST_LINES = 2  # Qualtrics writes the questions, and then their ids
_REASON = "it has words that no other row has, like a second line of the header"
_IMPORT_ID = '{"ImportId":'  # begins each cell in the last line of a header of Qualtrics
_HEADING = re.compile(
    r"(?s)(Open-Ended )?Response|Antwort|Réponse|Respuesta|Risposta|Resposta|\{.+\}|[^ ]+ .+\?( - .+)?|.+？"
)
"""What SurveyMonkey writes below a question, an id in braces, or a question."""


class _Cell(Enum):
    VALUE = auto()
    HEADING = auto()  # a text that cannot be an answer
    NO_CLASS = auto()  # a word above a few classes, which is none of them
    ODD = auto()  # an answer in words above numbers, or the only gap of its column
    UNCERTAIN = auto()


def without_second_header(rows: Rows, choices: Choices, *, has_label: bool = False) -> tuple[Rows, list[Finding]]:
    """Returns the rows without further lines of the header, and a note for each such line.

    In a table that ``has_label``, rare words are enough, because a wrong class costs more than one person.
    """
    if SECOND_HEADER in choices.keep:
        return rows, []
    keep = Wording(f"add {quoted(['--keep', SECOND_HEADER])}", python=f"name {SECOND_HEADER!r} in data.keep")
    notes: list[Finding] = []
    while len(notes) < _MOST_LINES and _begins_with_header(rows, has_label) and not _is_named_in(choices, rows):
        left_out = f" is left out: {_REASON}; if it is a person, " + keep
        notes.append(_note(rows.place(0) + left_out, logged="the first row" + left_out))
        rows = rows.taken(np.arange(1, len(rows)))
    return rows, notes


def about_frame(rows: Rows) -> list[Finding]:
    """Returns a note if a first row that stays may be a line of the header. In a data frame, every row stays."""
    if not _begins_with_header(rows, by_rare_words=len(rows) >= ENOUGH_ROWS):
        return []
    text = f"the first row is read as a person, although {_REASON}; if it is no person, drop it"
    return [_note(text, logged=text)]


def warnings_among(findings: Iterable[Finding]) -> list[str]:
    """Returns the notes of this module as warnings for a Python caller, who sees no notes."""
    return [for_python(finding.wording) for finding in findings if finding.kind == SECOND_HEADER]


def _note(text: str, *, logged: str) -> Finding:
    """The text quotes no cell, because the row can be a person's after all."""
    return Finding(text=text, logged=logged, reads_labels=True, kind=SECOND_HEADER)


def _is_named_in(choices: Choices, rows: Rows) -> bool:
    """Returns whether the user has given a text of the first row as a class, or has said how to read it."""
    texts = {column[0] for column in rows.columns if column[0]}
    classes = set(map(folded, choices.classes or ()))
    is_class = any(folded(text) in classes for text in texts)
    return is_class or any(f":{text}=" in entry for text in texts for entry in choices.read)


def _begins_with_header(rows: Rows, by_rare_words: bool) -> bool:
    if len(rows) < 2:
        return False
    if any(column[row].startswith(_IMPORT_ID) for column in rows.columns for row in (0, 1)):
        return True
    cells: Counter[_Cell] = Counter()
    for column in rows.columns:
        kind = _first_cell(column)
        if kind is _Cell.VALUE:
            return False
        cells[kind] += 1
    has_sign = cells[_Cell.HEADING] > 0 or (by_rare_words and cells[_Cell.NO_CLASS] > 0)
    return has_sign and cells.total() - cells[_Cell.UNCERTAIN] > 1


def _first_cell(column: Cells) -> _Cell:
    """Compares the first cell of a column with the others."""
    is_gap = missing_texts(column)
    own_code = column.codes[0]
    counts = column.counts()
    gaps = counts[is_gap].sum()
    if is_gap[own_code]:
        return _Cell.ODD if gaps == 1 else _Cell.UNCERTAIN
    if gaps and counts[own_code] + gaps == len(column):  # a box to tick has its own text in the second line
        return _Cell.UNCERTAIN
    text = column[0]
    if counts[own_code] > 1 or number(text, ""):
        return _Cell.VALUE
    sample = column.codes[1 : SAMPLE + 1]
    below = Counter(column.texts[code] for code in sample[~is_gap[sample]].tolist())
    if form_of(text) in map(form_of, below):
        return _Cell.VALUE
    names_measurements = are_numbers(below) and not can_be_answer(text, below)
    if _HEADING.fullmatch(text) or names_measurements:
        return _Cell.HEADING
    if are_few_classes(below):
        return _Cell.NO_CLASS
    return _Cell.ODD if are_numbers(below) else _Cell.UNCERTAIN
