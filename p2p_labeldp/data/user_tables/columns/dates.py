"""Recognises a date of the training table when a new table writes it in another way.

A spreadsheet saves 2025-01-14 as 14.01.2025, 1/14/25 or 14-Jan-25, depending on its language. Only the order of day and
month can be unclear, as in 03/04/2025. A column is written in one order, so a single date such as 1/14/25 settles it
for all others. A date that stays ambiguous is never guessed.
"""

import re
from collections.abc import Iterable
from datetime import date, timedelta

_TIME = r"(?:,?[ T](\d\d?):(\d\d)(?::(\d\d)(?:\.0+)?)?)?"
_PARTS = re.compile(rf"(\d{{1,4}}|[^\W\d]{{3,9}})([./ -]+)(\d\d?|[^\W\d]{{3,9}})[.,/ -]+(\d{{1,4}}){_TIME}")
_MONTHS = ("jan", "feb", "mar mär mrz", "apr", "may mai", "jun", "jul", "aug", "sep", "oct okt", "nov", "dec dez")
_MONTH = {name: number for number, names in enumerate(_MONTHS, 1) for name in names.split()}
_SERIAL = re.compile(r"[2-5]\d{4}")  # days as a spreadsheet counts them, from 1954 to 2064
_DAY_ZERO = date(1899, 12, 30)

_Moment = tuple[int, ...]  # year within its century, month, day, hour, minute, second


def same_dates(texts: Iterable[str], known: Iterable[str]) -> tuple[dict[str, str], list[str]]:
    """Finds the texts of a column that are ``known`` dates in another format.

    Returns the known text for each of them, and the texts that may be known dates but are ambiguous.
    """
    known = list(known)
    known_readings = _readings(known)
    if not any(not _SERIAL.fullmatch(text) for text in known_readings):
        return {}, []
    known_text_of = {}
    ambiguous = []
    for text, moments in _readings(texts).items():
        matches = [other for other, meant in known_readings.items() if moments & meant and _same_century(text, other)]
        if text in known or not matches:
            continue
        if len(matches) == len(moments) == len(known_readings[matches[0]]) == 1:
            known_text_of[text] = matches[0]
        else:
            ambiguous.append(text)
    return known_text_of, ambiguous


def _readings(texts: Iterable[str]) -> dict[str, set[_Moment]]:
    """Returns what each date among the texts can mean, in the orders of day and month that fit all of them."""
    moment_pairs = {text: (_moment(text, day_first=True), _moment(text, day_first=False)) for text in texts}
    moment_pairs = {text: pair for text, pair in moment_pairs.items() if any(pair)}
    orders = [order for order in (0, 1) if all(pair[order] for pair in moment_pairs.values())] or [0, 1]
    return {text: {moment for order in orders if (moment := pair[order])} for text, pair in moment_pairs.items()}


def _moment(text: str, *, day_first: bool) -> _Moment | None:
    if _SERIAL.fullmatch(text):
        serial_date = _DAY_ZERO + timedelta(days=int(text))
        return serial_date.year % 100, serial_date.month, serial_date.day, 0, 0, 0
    if not (parts := _PARTS.fullmatch(text)):
        return None
    first, sign, second, third, *time = parts.groups(default="0")
    if first.isdecimal() and len(first) == 4:
        year = first
        month = second
        day = third
    elif first.isdecimal() and (day_first or "." in sign or not second.isdecimal()):  # with points, the day is first
        day = first
        month = second
        year = third
    else:
        month = first
        day = second
        year = third
    try:
        calendar_date = date(2000 + int(year) % 100, _MONTH.get(month[:3].casefold()) or int(month), int(day))
    except ValueError:
        return None
    if len(year) not in (2, 4):
        return None
    return (calendar_date.year % 100, calendar_date.month, calendar_date.day, *map(int, time))


def _same_century(*texts: str) -> bool:
    """Returns whether the dates that have a year of four digits agree in it."""
    return len({year for text in texts for year in re.findall(r"\b\d{4}\b", text)}) < 2
