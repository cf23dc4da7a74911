"""Detects whether a table has decimal points (1.5) or decimal commas (1,5).

A text such as 4.100 can mean 4.1 or 4100. The evidence is, in this order: other texts of its column, other columns, the
values that a model or study expects, and a comma between the fields. Without any, the user is asked.
"""

import heapq
import zlib
from collections.abc import Callable, Iterable, Mapping

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.data.user_tables.number_formats import Signs, number, signs
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.remedies import remedy

SAMPLE = 50  # distinct texts that are sampled to decide whether a column holds numbers


def decimal_signs(
    columns: Mapping[str, Cells], *, given: str | None, separator: str, expected: Callable[[str], str] | None = None
) -> tuple[dict[str, str], list[Finding]]:
    """Returns the decimal sign of each column, and notes and questions for the user.

    ``given`` is the user's sign; None if it is to be detected. ``expected`` returns the sign that suits the known
    values of a column, or an empty text.
    """
    if given is not None:
        if given not in (".", ","):
            raise ConfigurationError(f"{given!r} given; it must be '.' or ','", field="data.decimal")
        return dict.fromkeys(columns, given), []
    seen = {name: _signs(cells) for name, cells in columns.items()}
    commas = next((name for name, evidence in seen.items() if evidence.comma), None)
    points = next((name for name, evidence in seen.items() if evidence.point), None)
    found: dict[str, str] = {}
    findings: list[Finding] = []
    unsure: list[str] = []
    for name, evidence in seen.items():
        if evidence.comma and evidence.point:
            found[name] = ""
            if evidence.either_comma or evidence.either_point:
                findings.append(_mixed(name, evidence))
        elif evidence.comma or evidence.point:
            found[name] = "," if evidence.comma else "."
        elif not (evidence.either_comma or evidence.either_point):
            found[name] = "."
        elif (commas is None) != (points is None):
            found[name] = "," if commas else "."
            if commas or evidence.either_comma:
                other = commas or points or ""
                because = f"{other!r} has {seen[other].comma or seen[other].point!r}"
                findings += _noted(name, evidence, found[name], because)
        elif expected and (sign := expected(name)):
            found[name] = sign
            if evidence.either_comma or (sign, separator) != (".", ","):
                findings += _noted(name, evidence, sign, "this suits what is known of the column")
        else:
            unsure.append(name)
    if unsure:
        sign, more = _by_separator({name: seen[name] for name in unsure}, separator)
        found.update(dict.fromkeys(unsure, sign))
        findings += more
    return found, findings


def evident_signs(columns: Iterable[Cells]) -> set[str]:
    """Returns the decimal signs that some number of these columns shows beyond doubt, as 1,5 does."""
    return {sign for seen in map(_signs, columns) for sign, text in ((",", seen.comma), (".", seen.point)) if text}


def _signs(cells: Cells) -> Signs:
    texts = cells.texts
    if cells.typed is not None:
        texts = [text for text, typed in zip(texts, cells.typed.tolist(), strict=True) if not typed]
    if cells.plain:
        return signs(texts)
    # The first texts would make the result depend on the order of rows. A checksum picks the same ones in any order.
    sample = heapq.nsmallest(SAMPLE, filter(None, texts), key=lambda text: zlib.crc32(text.encode(errors="replace")))
    numbers = sum(text[:1].isdecimal() or number(text, "") is not None for text in sample)
    return signs(texts) if numbers > len(sample) / 2 else Signs()


def _by_separator(seen: Mapping[str, Signs], separator: str) -> tuple[str, list[Finding]]:
    """Infers the decimal sign from the field separator, for columns with only ambiguous numbers such as 4.100."""
    commas = next(((name, one.either_comma) for name, one in seen.items() if one.either_comma), None)
    points = next(((name, one.either_point) for name, one in seen.items() if one.either_point), None)
    if not commas and separator == ",":
        return ".", []
    if points and commas and separator in (",", ";"):
        sign = "," if separator == ";" else "."
        because = f"{'semicolons' if separator == ';' else 'commas'} divide the fields"
        return sign, [finding for name, one in seen.items() for finding in _noted(name, one, sign, because)]
    name, text = commas or points or ("", "")
    assert text
    whole, fraction = text.replace(",", "").replace(".", ""), text.replace(",", ".")
    python = "; convert the column to numbers, or set data.decimal for a file"
    use = f"; use --decimal {',' if commas else '.'} for {fraction}, or --decimal {'.' if commas else ','} for {whole}"
    return ".", [
        _finding(
            name,
            f"{text!r} in {name!r} can have a thousands separator or a decimal sign" + remedy(use, python=python),
            saved="its numbers can have a thousands separator or a decimal sign" + remedy("; use --decimal"),
        )
    ]


def _noted(name: str, evidence: Signs, sign: str, because: str) -> list[Finding]:
    text = evidence.either_comma or evidence.either_point
    if text is None:
        return []
    read = number(text, sign)
    other = "." if sign == "," else ","
    value = f"{read.value:.15g}" if read else text
    shown = f"{text!r} in {name!r} is read as {value}, because {because}"
    shown += remedy(f"; --decimal {other} reads it otherwise")
    saved = f"{sign!r} is taken for the decimal sign" + remedy(f"; --decimal {other} reads its numbers otherwise")
    return [_finding(name, shown, saved=saved, open=False)]


def _mixed(name: str, one: Signs) -> Finding:
    found = f"{one.comma!r} in {name!r} has a decimal comma and {one.point!r} a decimal point"
    choose = remedy(", or choose one with --decimal")
    saved = "it has decimal commas and decimal points; use one sign" + choose
    return _finding(name, f"{found}; use one sign in all rows" + choose, saved=saved)


def _finding(name: str, text: str, *, saved: str, open: bool = True) -> Finding:
    return Finding(text=text, column=name, open=open, saved=f"{name!r}: " + saved, kind="decimal sign")
