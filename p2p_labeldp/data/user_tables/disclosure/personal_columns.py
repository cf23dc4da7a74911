"""Finds the columns of a small table that identify people, such as their names and e-mail addresses.

In a large table such a column has too many texts to be a feature. In the export of a form with a dozen answers, each
name would become a category, and a learner shows its categories to everybody. That the values differ is not enough to
tell, because a questionnaire can list each faculty once. So the column's name or the form of its values must show it
too. Only clear cases are left out here; ``published_cells`` warns of the doubtful ones.
"""

import re
from collections.abc import Sequence
from itertools import compress

from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.decisions import Column
from p2p_labeldp.data.user_tables.columns.identifier_columns import PERSON_WORDS, PLACE, words
from p2p_labeldp.data.user_tables.columns.printed_lists import as_text
from p2p_labeldp.data.user_tables.columns.spellings import ABBREVIATIONS, folded

_LONGEST_TEXT = 300  # of a cell, only this much is searched
_CONTACT = re.compile(
    r"\w@[\w-]+\.[^\W\d]{2}"  # e-mail
    r"|^(?=.*\d\d)\d{1,3}(\.(0|[1-9]\d{0,2})){3}$"  # IPv4; the outline number 1.2.1.3 has only single digits
    r"|^(?=.*::|(\w+:){5})[0-9a-f:]{6,}$"  # IPv6 and MAC
    r"|^[+(0](?=(\D*\d){9,14}$)[\d ()/-]+$|^\d{3}-\d{3}-\d{4}$",  # telephone
    re.IGNORECASE,
)
_RANDOM_ID = re.compile(r"(?=.*[a-f])[0-9a-f-]{24,}|R_[0-9a-z]{15}", re.IGNORECASE)  # UUIDs, hashes, ids of Qualtrics
_DATE_AND_TIME = re.compile(r"(\d{4}|\d[./-]\d\d?[./-]\d\d)\D.*?\d:(?P<minutes>\d\d)(:(?P<seconds>\d\d))?")
_LONG_NUMBER = re.compile(r"\+?\d{5,}(\.0)?")

_CONTACT_NAME = re.compile(
    r"(?i)name|mail|phone|telefon|address|adresse|street|stra(ss|ß)e|iban|passport"
    r"|(?<![a-z])ssn|ssn(?![a-z])"  # not "breathlessness"
)
_BIRTH = re.compile(r"birth(?!s|_?(weight|wt|rate|ord|outcome))|(^|_)dob(_|$)|geburts(datum|tag)")
_MOBILE = re.compile(r"(^|_)mobile(_?(no|nr|number))?$")
_NO_DAY_OF_BIRTH = re.compile(r"(^|_)(at|y|yr|year)_?(of_?)?birth$|birth_?(y|yr|year)$")  # a year says only the age
SMALLEST_ID = 10_000  # smaller numbers are usually counts or years
_PEOPLE = re.compile(rf"(^|_){PERSON_WORDS}s?(_?(id|code|no|nr|number|name))?$|^([pu]?id|[gu]uid)$")
_ROLES = re.compile(
    r"(^|_)(who|whom|people|friend|author|contact|colleague|attendee|team|staff|doctor|physician|surgeon|nurse|teacher"
    r"|manager|owner|partner|child|children|relative|guest|player|cast|freunde|arzt)s?(_|$)"
)
_FULL_NAME = re.compile(r"[^\W\d_]+\.?([ ,'-]+[^\W\d_]+\.?){1,3}")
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
"""Whole names of columns, as ``words`` gives them. A part is not enough, because of names such as "Course name"."""
_PERSONAL_NUMBER = re.compile(
    rf"{_QUESTION}(id|mrn|ssn|iban|(tele)?phone|mobile|telefon"
    rf"|({_WHO}|(tele)?phone|mobile|telefon|passport|matriculation|matrikel)_?(id|no|nr|number|nummer))"
)


def is_contact(text: str) -> bool:
    """Returns whether a text has an e-mail address, or is a network address or a telephone number."""
    return bool(_CONTACT.search(as_text(text)[:_LONGEST_TEXT]))


def names_personal_number(name: str) -> bool:
    """Returns whether a column is named like a number that only one person has."""
    return bool(_PERSONAL_NUMBER.fullmatch(words(name)))


def is_named_as_personal(name: str, *, largest: float | None = None) -> bool:
    """Returns whether a part of a column's name suggests that it identifies a person or a home.

    ``largest`` is the largest value of a column of numbers. Small ones count something, as "phone calls" does.
    """
    spelled = words(name)
    is_count = largest is not None and largest < SMALLEST_ID
    names_birthday = _BIRTH.search(spelled) and not _NO_DAY_OF_BIRTH.search(spelled)
    names_contact = _CONTACT_NAME.search(name) or (largest is not None and _MOBILE.search(spelled))
    return bool((names_contact and not is_count) or names_birthday or PLACE.search(spelled))


def names_people_clearly(name: str, texts: Sequence[str]) -> bool:
    """Returns whether the name of a column or the form of its common ``texts`` shows that they identify people."""
    spelled = words(name)
    has_such_name = _PERSONAL_NAME.fullmatch(spelled) or _PERSONAL_NUMBER.fullmatch(spelled) or _PEOPLE.search(spelled)
    return bool(has_such_name) or any(map(_has_personal_form, texts))


def may_identify_people(name: str, texts: Sequence[str]) -> bool:
    """Like ``names_people_clearly``, but also for a doubtful column. Many places have the form of a full name too."""
    if names_people_clearly(name, texts) or is_named_as_personal(name) or _ROLES.search(words(name)):
        return True
    return _most([bool(_FULL_NAME.fullmatch(text)) and text.istitle() for text in map(as_text, texts)])


def identifies_people(column: Column, *, is_numeric: bool) -> bool:
    """Returns whether a column with few values clearly identifies people. Some of them can have answered twice."""
    distinct = int(column.present.sum())
    filled_rows = len(column.cells) - column.missing
    if distinct > MAX_CATEGORIES or 2 * distinct <= filled_rows:
        return False
    texts = [as_text(column.choice.texts.get(text, text)) for text in compress(column.cells.texts, column.present)]
    if is_numeric:
        return names_personal_number(column.name) and all(map(_LONG_NUMBER.fullmatch, texts))
    if all(folded(text) in ABBREVIATIONS for text in texts):  # such as yes and no
        return False
    if _PERSONAL_NAME.fullmatch(words(column.name)):
        return True
    if names_personal_number(column.name) and _most([bool(re.search(r"\d{3}", text)) for text in texts]):
        return True
    return _most(list(map(_has_personal_form, texts)))


def _most(matches: Sequence[bool]) -> bool:
    return 2 * sum(matches) > len(matches)


def _has_personal_form(text: str) -> bool:
    return is_contact(text) or bool(_RANDOM_ID.fullmatch(text)) or _is_timestamp(text)


def _is_timestamp(text: str) -> bool:
    """Returns whether a text is a moment that a clock has recorded. Appointments to choose from have round times."""
    moment = _DATE_AND_TIME.search(text[:_LONGEST_TEXT])
    return moment is not None and bool(int(moment["minutes"]) % 5 or int(moment["seconds"] or 0))
