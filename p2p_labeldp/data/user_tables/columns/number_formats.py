"""Parses numbers with decimal commas, thousands separators, currencies, units and limits such as <0.3.

``number`` reads one text once the decimal sign is known. ``signs`` collects evidence for a column's decimal sign.
"""

import re
import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache

MAX_NUMBER = 1e150  # as in clustering

_SPACES = " \u00a0\u2009\u202f'’"
_CURRENCY = (
    r"[€$£¥₹₩₽₺₴₪฿]|(?:EUR|USD|GBP|CHF|JPY|CNY|INR|SEK|NOK|DKK|PLN|CZK|HUF|BRL|CAD|AUD|Fr\.|Rs\.?|R\$|kr\.?|zł|Kč)"
)
_UNIT_ATOM = (
    r"(?:[mµμnkcd]?g|[mµμncdk]?m|[mµμcdh]?[lL]|[mµμnpk]?mol|m?mHg|cmH2O|[kM]?J|k?cal|k?Pa|bar|[kM]?Hz|[mk]?V|[mk]?W|m?A"
    r"|°\s?[CF]|[kµμm]?(?:IU|IE|U)|lbs?|oz|in|ft|bpm|ppm|ms|sec|s|min|hrs?|h|Std\.?|days?|d|Tage?|wks?|weeks?|Wochen"
    r"|months?|Monate?|years?|yrs?|y|Jahre?|J\.?|ans|años|anni|%|‰)"
)
_UNIT = rf"{_UNIT_ATOM}[23²³]?(?:\s?[/*·]\s?(?:\d[\d.,]*\s?)?{_UNIT_ATOM}[23²³]?)?"
_MORE = r"\+|(?:or|and)\s(?:more|over|above|older|less|under)|(?:oder|und)\s(?:mehr|älter|weniger)|ou\splus|o\smás"
_TEXT = re.compile(
    rf"(?P<limit>[<>≤≥~≈]=?|ca\.?|about|approx\.?|under|over|unter|über)?\s*(?P<open>\()?\s*(?P<minus>[-+−–])?\s*"
    rf"(?P<money>{_CURRENCY})?\s*(?P<minus2>[-+−–])?\s*"
    rf"(?P<digits>(?:\d[\d.,{_SPACES}]*)?\d|\d*[.,]\d+|\d+[.,])(?P<exponent>[eE][+-]?\d+)?(?P<close>\))?"
    rf"\s*(?:(?P<percent>%)|(?P<more>{_MORE})|(?P<money2>{_CURRENCY})|(?P<unit>{_UNIT}))?(?P<minus3>-)?",
)
_GROUPED = {
    ".": re.compile(r"\d{1,3}(,\d{3})+(\.\d*)?|\d{1,2}(,\d{2})+,\d{3}(\.\d*)?"),
    ",": re.compile(r"\d{1,3}(\.\d{3})+(,\d*)?"),
}
"""Valid thousands grouping for each decimal sign: groups of three, or India's groups of two. Texts with other groups,
such as dates and IP addresses, are not numbers."""
_SPACED = re.compile(rf"\d{{1,3}}([{_SPACES}]\d{{3}})+([.,]\d*)?")
_EITHER = re.compile(r"(?!0)\d{1,3}([.,])\d{3}")
_SHAPE = str.maketrans("23456789", "11111111")
"""Turns a text into its *shape*: 4.207 into 1.101. Numbers of one shape say the same about the decimal sign, and a
table has few shapes, so most cells need not be parsed for it."""
_LONGEST = 200  # characters of a number; the time of ``_TEXT`` grows faster than the length
_SAME_UNITS = (
    "€ eur euro, $ usd, £ gbp, ¥ jpy, ₹ inr, % percent prozent, kg kilogram kilograms, g gram grams, μg ug mcg, lb lbs,"
    " μmol umol, μl ul, u iu ie, s sec seconds, min minutes, h hr hrs hours std, d day days tag tage,"
    " wk wks week weeks wochen, month months monat monate, y yr yrs year years j jahr jahre ans años anni"
)
SAME_UNIT = {name: group.split()[0] for group in _SAME_UNITS.split(",") for name in group.split()}


@dataclass(frozen=True, slots=True)
class Number:
    """A text that was read as a number. It can have the sign of a bound or estimate (``<``), and a unit or currency."""

    value: float
    limit: str = ""
    unit: str = ""


def number(text: str, decimal: str) -> Number | None:
    """Parses a number such as "1,005.5", "12 kg" or "<0.3". Returns None if it is not a finite number.

    ``decimal`` is the decimal sign, ``.`` or ``,``; empty to infer it from ``text``.
    """
    parts = _parts(text)
    if parts is None:
        return None
    exponent = parts["exponent"] or ""
    value = _value(parts["digits"], decimal or ".", exponent)
    if value is None and not decimal:
        value = _value(parts["digits"], ",", exponent)
    signs = [sign for sign in (parts["minus"], parts["minus2"], parts["minus3"]) if sign]
    brackets = (parts["open"] is not None) + (parts["close"] is not None)
    if value is None or len(signs) > 1 or brackets == 1 or (brackets and signs):
        return None
    if brackets or signs[:1] not in ([], ["+"]):
        value = -value
    unit = parts["money"] or parts["money2"] or parts["unit"] or parts["percent"] or ""
    return Number(value, parts["limit"] or parts["more"] or "", unit)


def unit_of(spelling: str) -> str:
    """Returns one spelling for all names of a unit: lbs and lb, EUR and €, mg/dL and mg / dl."""
    parts = "".join(unicodedata.normalize("NFKC", spelling).casefold().split()).split("/")
    return "/".join(SAME_UNIT.get(part.rstrip("."), part) for part in parts)


def _parts(text: str) -> re.Match[str] | None:
    """Matches the parts of a number. Runs of spaces are shortened first, because ``_TEXT`` would try all splits."""
    text = " ".join((text if text.isascii() else unicodedata.normalize("NFKC", text)).split())  # NFKC: wide digits
    return _TEXT.fullmatch(text) if len(text) <= _LONGEST else None


def _value(digits: str, decimal: str, exponent: str) -> float | None:
    if _SPACED.fullmatch(digits):
        digits = re.sub(f"[{_SPACES}]", "", digits)
    thousands = "." if decimal == "," else ","
    if thousands in digits:
        if not _GROUPED[decimal].fullmatch(digits):
            return None
        digits = digits.replace(thousands, "")
    try:
        value = float(digits.replace(",", ".") + exponent)
    except ValueError:
        return None
    return value if abs(value) < MAX_NUMBER else None


@dataclass(slots=True, kw_only=True)
class Signs:
    """Evidence for the decimal sign of one column. Each field is an example, or None.

    Args:
        comma: A number whose comma must be a decimal comma, such as 1,5.
        point: A number whose point must be a decimal point, such as 1.5.
        either_comma: A number whose comma can mark decimals or thousands, such as 1,005.
        either_point: A number whose point can mark decimals or thousands, such as 4.100.
        ungrouped: A number of four or more digits without a separator, such as 4100.
        small: A number below a thousand without a separator, such as 900.
    """

    comma: str | None = None
    point: str | None = None
    either_comma: str | None = None
    either_point: str | None = None
    ungrouped: str | None = None
    small: str | None = None


def signs(texts: Iterable[str]) -> Signs:
    """Collects evidence for the decimal sign of a column: the first example for each field of ``Signs``.

    Which fields have an example does not depend on the order of the texts.
    """
    evidence = Signs()
    for text in texts:
        if "," in text:
            if not (evidence.comma and _adds_nothing(text, ",", evidence.either_comma)):
                _add_evidence(text, evidence)
        elif "." in text:
            if not (evidence.point and _adds_nothing(text, ".", evidence.either_point)):
                _add_evidence(text, evidence)
        elif text and (evidence.ungrouped is None or evidence.small is None):
            if len(text) <= 3:
                evidence.small = evidence.small or text
            elif text.isdecimal():
                evidence.ungrouped = evidence.ungrouped or text
    return evidence


def _adds_nothing(text: str, sign: str, either: str | None) -> bool:
    """Returns whether a text is a plain number that only confirms ``sign``. Long ones have too many shapes to cache."""
    whole, _, fraction = text.lstrip("-").partition(sign)
    return whole.isdecimal() and fraction.isdecimal() and (either is not None or len(fraction) != 3)


def _add_evidence(text: str, evidence: Signs) -> None:
    field = _evidence_of_shape(text.translate(_SHAPE))
    if field is None:  # perhaps because the shape has lost the digit of a unit such as m2
        field = _evidence_of(text)
    if field and getattr(evidence, field) is None:
        setattr(evidence, field, text)


def _evidence_of(text: str) -> str | None:
    """Returns the field of ``Signs`` for which a text is an example; empty if there is none, and None for no number."""
    parts = _parts(text)
    if parts is None:
        return None
    digits = parts["digits"]
    if not parts["exponent"] and (either := _EITHER.fullmatch(digits)):
        return "either_comma" if either[1] == "," else "either_point"
    fits_point = _value(digits, ".", "") is not None
    fits_comma = _value(digits, ",", "") is not None
    if fits_point == fits_comma:
        return ""
    return "point" if fits_point else "comma"


_evidence_of_shape = lru_cache(maxsize=4096)(_evidence_of)
