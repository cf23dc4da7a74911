"""Finds the numbers behind the named steps of a scale, such as 0 for "no pain" and 10 for "worst pain".

A statistics file has these *value labels* beside its numbers. A survey program writes them into the cell instead, as in
"1 - Not at all", "(7) very badly" or "Extremely (7)". A text is read as its number only where that is certain.
Otherwise it stays a text, and the column becomes categories or gets a question.
"""

import re
import unicodedata
from collections.abc import Collection, Mapping
from itertools import pairwise

import msgspec
import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import MISSING_NUMBERS, UNKNOWN, Floats, NumberColumn
from p2p_labeldp.data.user_tables.columns.decisions import Column
from p2p_labeldp.data.user_tables.columns.refusals import can_be_lowest_step, gives_no_rating, says_missing

MAX_STEP = 100  # the end of the longest usual scale, a slider
_USUAL_ENDS = (3, 4, 5, 6, 7, 10, 20, MAX_STEP)  # 8 and 9 are often codes, as in "9 - Other"
_WHOLE_SCALES = ((1, 5), (1, 7), (0, 10), (1, 10))
_DEGREE = re.compile(
    r"(?i)\b(very|extreme|complete|total|strong|full|high|great|excellent|always|definite|most|more|best|worst|sehr"
    r"|voll|völlig|immer|très|tout|muy|molto|muito|zeer)"
)
"""Words that name the end of a scale."""
_MOST_TEXTS = 2 * MAX_STEP + 20  # the steps from -100 to 100, and some refusals
_LONGEST = 200  # characters of a named step
_NUMBER = r"(?P<number>[-+−]?\d{1,3})"
_WORDS = r"[^\W\d_][^\d]*?"
_MARK = r"[-–—=:.)(\[\]]"
_NAMED_STEPS = (
    re.compile(rf"[(\[]?{_NUMBER}\s*(?P<mark>(?:{_MARK}\s*){{1,3}})?[\"'„“«¿¡]?{_WORDS}"),
    re.compile(rf"{_WORDS}(?:(?P<mark>\s?[(\[=:]\s?|\s[-–—]\s)|\s+){_NUMBER}[)\]]?"),
)
"""A number before or behind its words. Without a ``mark`` between them, the words can be a unit, as in "1 pack"."""
_BRACKETED = re.compile(r"\((\d{1,3})\)")


def value_labels(column: Column, reading: NumberColumn) -> dict[str, float]:
    """Returns the number of each value label that a statistics file has for a step of the column's scale.

    A label stays a text if its number lies apart from the others, as 99 = 'other' does.
    """
    labels = column.rows.value_labels.get(column.name)
    if not labels:
        return {}
    numbers = np.array(reading.range) if reading.range else _finite(reading.values(column.cells))
    if len(numbers) < 2:
        return {}
    settled = reading.texts.keys() | column.choice.texts.keys()
    return {
        text: value
        for text, value in sorted(labels.items())
        if _is_near(value, numbers.tolist()) and (value >= 0 or numbers.min() < 0)
        if text not in settled and text.casefold() not in MISSING_NUMBERS
    }


def named_steps(column: Column, reading: NumberColumn) -> dict[str, float]:
    """Returns the numbers for those texts of a training table that are steps of a scale, but no plain numbers."""
    numbered = numbered_texts(column, reading)
    if not numbered:
        return {}
    names = {text: value for text, value in numbered.items() if any(map(str.isalpha, text))}
    values = msgspec.structs.replace(reading, texts={**numbered, **reading.texts}).values(column.cells)
    steps = set(_finite(values).tolist())
    plain = steps - set(names.values())
    beside = {text for text, value in names.items() if _is_beside_scale(text, value, names, plain)}
    return {text: value for text, value in numbered.items() if text not in beside}


def _is_beside_scale(text: str, value: float, names: Mapping[str, float], plain: Collection[float]) -> bool:
    """Returns whether a name outside the ``plain`` numbers may be no step, like "6 - No opinion" beside 1 to 5."""
    if not plain or min(plain) < value < max(plain):
        return False
    highest = [other for other, step in names.items() if step > max(plain)]
    if value < min(plain) and highest and can_be_lowest_step(text):
        may_be_code = value == 0 and max(plain) < 9  # a scale up to 10 usually begins at 0
        return may_be_code and _stems(text).isdisjoint(_stems(highest[0]))
    if gives_no_rating(text):
        return True
    # No list has all languages. But a complete scale seldom has one more step, with the only name of all.
    follows_whole_scale = len(names) == 1 and (min(plain), max(plain)) in _WHOLE_SCALES and value > max(plain)
    return follows_whole_scale and not _DEGREE.search(text)


def _stems(text: str) -> set[str]:
    """Returns the beginnings of the words, which both ends share in "0 - Does not apply" and "4 - Applies fully"."""
    return {word[:4] for word in re.findall(r"[^\W\d_]{4,}", text.casefold())}


def numbered_texts(column: Column, reading: NumberColumn) -> dict[str, float]:
    """Returns the numbers for the texts that continue a column's plain numbers, whatever their words say."""
    if column.name in column.rows.value_labels:
        return {text: value for text, value in value_labels(column, reading).items() if not says_missing(text)}
    if column.cells.plain or len(column.cells.texts) > _MOST_TEXTS:
        return {}
    values = NumberColumn(name=column.name, decimal=column.decimal).values(column.cells)
    value_of_text = dict(zip(column.cells.texts, values.tolist(), strict=True))
    words = [text for text, value in value_of_text.items() if value == UNKNOWN and not says_missing(text)]
    if not words:
        return {}
    numbers = {text: value for text, value in value_of_text.items() if np.isfinite(value)}
    bracketed = _bracketed_steps(numbers, words)
    plain = [bracketed.get(text, value) for text, value in numbers.items() if text not in column.choice.texts]
    named = _numbers_in_names([text for text in words if text not in column.choice.texts], plain)
    return {text: value for text, value in {**named, **bracketed}.items() if text not in column.choice.texts}


def _bracketed_steps(numbers: Collection[str], words: Collection[str]) -> dict[str, float]:
    """Returns the steps of a scale that has all its numbers in brackets. Elsewhere (2) means -2, as in accounts.

    The steps that nobody has chosen are included, because a new row can have them.
    """
    matches = [_BRACKETED.fullmatch(text) for text in numbers]
    steps = [int(match[1]) for match in matches if match]
    ends = [value for text in words if (value := _number_in(text)) is not None]
    if not steps or len(steps) < len(numbers) or max(steps) > MAX_STEP or min(ends, default=0) < 0:
        return {}
    last = min(MAX_STEP, max(max(steps) + 1, *ends, 0))
    return {f"({step})": float(step) for step in range(last + 1)}


def _numbers_in_names(names: Collection[str], plain: Collection[float]) -> dict[str, float]:
    """Returns the number in each of the ``names``, if all are steps of one scale with the ``plain`` numbers."""
    named = {text: float(value) for text in sorted(names) if (value := _number_in(text)) is not None}
    steps = sorted([*named.values(), *set(plain)])
    if not named or not plain or len(named) < len(names) or len(set(steps)) < len(steps):
        return {}
    if any(step % 1 for step in steps):
        return {}
    # Codes such as "1 - male", "2 - female" and 3 have their names side by side, and a scale has numbers between them.
    if any(lower in named.values() and higher in named.values() for lower, higher in pairwise(steps)):
        return {}
    has_named_ends = steps[0] in named.values() and steps[-1] in named.values()
    if not has_named_ends and not all(map(_has_mark, names)):
        return {}
    if has_named_ends and _is_usual_scale(steps[0], steps[-1]):
        return named
    return named if _are_joined(named, steps) else {}


def _is_usual_scale(low: float, high: float) -> bool:
    """Such a scale needs no further evidence, so a learner's few invented rows can leave out most of its steps."""
    return low == -high or (low in (0, 1) and high in _USUAL_ENDS)


def _are_joined(named: Mapping[str, float], steps: Collection[float]) -> bool:
    """Returns whether no named step lies apart from the others."""
    return all(_is_near(value, [step for step in steps if step != value]) for value in named.values())


def _is_near(value: float, others: Collection[float]) -> bool:
    low = min(others)
    high = max(others)
    step = max(1.0, (high - low) / 10)
    return low - step <= value <= high + step


def _match(text: str) -> re.Match[str] | None:
    if len(text) > _LONGEST:
        return None
    narrow = unicodedata.normalize("NFKC", text)  # Chinese and Japanese texts have wide brackets
    one_line = " ".join(narrow.replace("\n", " - ", 1).split())  # some programs put the number on a line of its own
    return next(filter(None, (form.fullmatch(one_line) for form in _NAMED_STEPS)), None)


def _number_in(text: str) -> int | None:
    match = _match(text)
    return None if match is None else int(match["number"].replace("−", "-"))


def _has_mark(text: str) -> bool:
    match = _match(text)
    return match is not None and match["mark"] is not None


def _finite(values: Floats) -> Floats:
    return values[np.isfinite(values)]
