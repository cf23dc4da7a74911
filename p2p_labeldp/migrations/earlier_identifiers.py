"""Which columns versions up to 0.13.0 left out as identifiers, for ``earlier_columns``. They went mostly by names."""

import re
from itertools import compress

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.decisions import Column
from p2p_labeldp.data.user_tables.columns.identifier_columns import has_personal_form
from p2p_labeldp.data.user_tables.columns.name_words import words
from p2p_labeldp.data.user_tables.columns.printed_lists import as_text
from p2p_labeldp.data.user_tables.columns.spellings import ABBREVIATIONS, folded

_FEW = 10
_MIN_ROWS = 20
_ROW = re.compile(r"^(unnamed.*|index|row|row_?(no|number|name)|nr|no|id|uuid|key|.*_id|id_.*)$")
_PATIENT = r"(patient(en)?|pat|fall|case)"
_NUMBER = r"(id|nr|no|num|number|nummer|key)"
_PERSON = re.compile(
    rf"(^|_){_PATIENT}_?{_NUMBER}(_|$)|^{_NUMBER}_?{_PATIENT}$|(^|_)(mrn|ssn|svnr)(_|$)|(^|_)(id|key)$"
)
_NUMBERED = re.compile(rf"(^|_){_NUMBER}$|(nr|nummer)$")
_COUNTER = re.compile(
    rf"|nº?|column_1|{_PATIENT}|person|participant|respondent|response|student|subject|record"
    r"|(patient|person|subj(ect)?|user|customer|client|member|participant|case|student|employee|pat|fall|mrn|ssn|svnr"
    r"|record|respondent|proband|teilnehmer|donor|individual|pseudonym"
    rf"|serial|running|entry|sample|study|studie|lfd|laufende).*{_NUMBER}"
)
_WHO = r"(student|participant|respondent|response|submission|person|patient|user|employee|member|customer|recipient)"
_QUESTION = r"(\d+_)?(please_)?(what_is_|what_s_|enter_)?(your_|ihre?_|deine?_|votre_|[ts]u_)?"
_PERSONAL_NAME = re.compile(
    rf"{_QUESTION}("
    rf"({_WHO}_?(s_)?)?((full|first|last|first_and_last|given|family|sur|fore|nick|vor|nach|familien)_?)?name"
    r"|nom|pr[ée]nom|nombre(_completo)?|apellidos?|nome|cognome|naam|initials|login"
    r"|((home|street|postal)_)?address|adresse|anschrift"
    r"|date_of_birth|birth_?(date|day)|dob|geburts(datum|tag)|time_?stamp|zeitstempel"
    r")(_optional)?"
)
_PERSONAL_NUMBER = re.compile(
    rf"{_QUESTION}(id|mrn|ssn|iban|(tele)?phone|mobile|telefon"
    rf"|({_WHO}|(tele)?phone|mobile|telefon|passport|matriculation|matrikel)_?(id|no|nr|number|nummer))"
)


def is_identifier(column: Column, values: Floats, *, minor: int) -> bool:
    """Returns whether version 0.``minor``.0 left out a column with these distinct numbers."""
    rows = len(column.cells)
    name = "_".join(words(column.name))
    are_whole = not (values % 1).any()
    are_consecutive = bool(are_whole and len(values) == rows and np.ptp(values) == rows - 1)
    counts_rows = bool(_ROW.match(name) or _PERSON.search(name) or _COUNTER.fullmatch(name))
    if len(values) < _FEW:
        return are_consecutive and (counts_rows or minor == 7 or (minor < 13 and bool(_NUMBERED.search(name))))
    if are_consecutive:
        return counts_rows or rows >= _MIN_ROWS or column.has_label or minor < 13
    if _ROW.match(name) or (are_whole and _PERSON.search(name)):
        return True
    return bool(are_whole and _NUMBERED.search(name) and (2 * len(values) > rows or values[0] >= rows))


def identifies_people(column: Column, *, is_numeric: bool, minor: int) -> bool:
    """Returns whether that version left out a column of few values for its name, or for the form of its texts."""
    distinct = int(column.present.sum())
    if minor == 7 or distinct > MAX_CATEGORIES or 2 * distinct <= len(column.cells) - column.missing:
        return False
    name = "_".join(words(column.name))
    texts = [as_text(column.choice.texts.get(text, text)) for text in compress(column.cells.texts, column.present)]
    if is_numeric:
        return bool(_PERSONAL_NUMBER.fullmatch(name)) and all(re.fullmatch(r"\+?\d{5,}(\.0)?", one) for one in texts)
    if minor == 13 and all(folded(text) in ABBREVIATIONS for text in texts):
        return False
    if _PERSONAL_NAME.fullmatch(name):
        return True
    if _PERSONAL_NUMBER.fullmatch(name) and 2 * sum(bool(re.search(r"\d{3}", text)) for text in texts) > len(texts):
        return True
    return 2 * sum(map(has_personal_form, texts)) > len(texts)
