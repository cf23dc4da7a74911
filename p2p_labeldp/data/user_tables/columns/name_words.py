"""The one list of words that mean something in the name of a column.

Values decide what a column reveals. A name settles what they leave open: fifteen family names look like fifteen towns,
and a postcode like a price. It then adds a question or leaves a column out, except that the name of a place spares a
column the search for people who repeat, and that rows of different sex are different people. Mend a fault in a rule
about values, and not in this list. Only whole words count, so that "tournament" is not taken for a name.
"""

import re
from enum import Enum, auto
from functools import lru_cache
from itertools import pairwise


class Meaning(Enum):
    """What a word says about the values of its column."""

    CODE = auto()
    """They are the numbers of things, and no amounts."""
    PERSON = auto()
    """They stand for people."""
    CONTACT = auto()
    """They say who somebody is, or how to reach them."""
    PLACE = auto()
    """They can locate a home."""
    TRAIT = auto()
    """They describe a person."""
    SEX = auto()
    """They describe a person, and do not change with time."""
    TIME = auto()
    """They can be a time that ended at the outcome."""
    LABEL = auto()
    """They are the labels."""


_WORDS = {
    Meaning.CODE: "id key no nr num number nummer",
    Meaning.PERSON: "case client customer donor employee fall individual member mrn participant pat patient patienten"
    " person pid proband pseudonym ptid record respondent ssn student subj subject teilnehmer uid user usubjid",
    Meaning.CONTACT: "address adresse birth_date birth_day date_of_birth dob e_mail family_name first_name friends"
    " full_name geburtsdatum given_name iban last_name mobile nachname passport phone street surname telefon"
    " telephone vorname",
    Meaning.PLACE: "coord coordinates easting geohash gps lat latitude lng lon longitude northing plz post_code"
    " postal_code postleitzahl zip zip_code",
    Meaning.TRAIT: "age alter height",
    Meaning.SEX: "gender geschlecht sex",
    Meaning.TIME: "days dtime duration follow followup futime months rtime survival time weeks",
    Meaning.LABEL: "answer class label outcome target y",
}
_MEANINGS = {word.replace("_", ""): meaning for meaning, listed in _WORDS.items() for word in listed.split()}
_LONGEST_PHRASE = 3
_LONGEST_WORD = max(map(len, _MEANINGS))
_BETWEEN_WORDS = re.compile(r"(?<=[a-z\u00df-\u00ff0-9])(?=[A-Z][a-z]|ID|NR|PLZ)|[\W_]+")


def words(name: str) -> list[str]:
    """Returns the words of a name in lower case. FeNO is one word, and PatientID is two."""
    return [word.casefold() for word in _BETWEEN_WORDS.split(name) if word]


@lru_cache(maxsize=4096)
def _spelled(name: str) -> tuple[str, ...]:
    """Returns the words without their digits, as in zip5. Two words of the list are divided, as in ``userid``."""
    spelled: list[str] = []
    for word in filter(None, (word.strip("0123456789") for word in words(name))):
        cuts = (cut for cut in range(min(len(word), _LONGEST_WORD)) if _is_persons_code(word[:cut], word[cut:]))
        spelled += [word[:cut], word[cut:]] if (cut := next(cuts, 0)) else [word]
    return (*spelled[:-1], "longitude") if spelled[-1:] == ["long"] else tuple(spelled)  # but not ``long_jump``


def _is_persons_code(first: str, second: str) -> bool:
    is_code = _MEANINGS.get(second) is Meaning.CODE or second in ("code", "name")
    return _MEANINGS.get(first) is Meaning.PERSON and is_code


def has(name: str, meaning: Meaning) -> bool:
    """Returns whether a word or phrase of a name has this meaning. ``last_name`` and ``LASTNAME`` are one phrase."""
    spelled = _spelled(name)
    phrases = (spelled[start : start + 1 + more] for start in range(len(spelled)) for more in range(_LONGEST_PHRASE))
    return any(_MEANINGS.get("".join(phrase)) is meaning for phrase in phrases)


def is_only(name: str, meaning: Meaning) -> bool:
    """Returns whether the whole name is one word with this meaning."""
    return _MEANINGS.get("_".join(_spelled(name))) is meaning


def names_people(name: str) -> bool:
    """Returns whether a name says whose row it is. ``patient_id`` and ``subject`` do, and ``patient_age`` does not."""
    spelled = _spelled(name)
    if spelled == ("id",) or is_only(name, Meaning.PERSON):
        return True
    is_reversed = len(spelled) == 2 and _is_persons_code(*reversed(spelled))
    return is_reversed or any(_is_persons_code(*pair) for pair in pairwise(spelled))


def names_contacts(name: str) -> bool:
    """Returns whether a name says who somebody is. "Name" does so only alone, because of ``drug_name``."""
    return has(name, Meaning.CONTACT) or names_people(name) or _spelled(name)[-2:] in (("name",), ("your", "name"))


def names_codes(name: str) -> bool:
    """Returns whether a name ends like that of numbers which name something. "Number of children" does not."""
    spelled = _spelled(name)
    return bool(spelled) and (_MEANINGS.get(spelled[-1]) is Meaning.CODE or "id" in spelled or names_people(name))


def heads_people(text: str) -> bool:
    """Returns whether a cell can be the name of the column that says whose row it is. "No" can be an answer."""
    return _spelled(text) != ("no",) and (names_codes(text) or _spelled(text) in (("code",), ("name",)))
