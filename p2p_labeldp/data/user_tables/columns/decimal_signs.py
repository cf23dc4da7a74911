"""Detects whether a table has decimal points (1.5) or decimal commas (1,5).

A text such as 4.100 can mean 4.1 or 4100. The evidence is, in this order: other texts of its column, other columns, the
values that a model or study expects, and a comma between the fields. Without any, the user is asked.
"""

import heapq
import zlib
from collections.abc import Callable, Iterable, Mapping

from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.number_formats import Signs, number, signs
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import remedy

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
    signs_of_column = {name: _signs(cells) for name, cells in columns.items()}
    commas = next((name for name, evidence in signs_of_column.items() if evidence.comma), None)
    points = next((name for name, evidence in signs_of_column.items() if evidence.point), None)
    decimals: dict[str, str] = {}
    findings: list[Finding] = []
    unsure: list[str] = []
    for name, evidence in signs_of_column.items():
        if evidence.comma and evidence.point:
            decimals[name] = ""
            if evidence.either_comma or evidence.either_point:
                findings.append(_mixed_signs_finding(name, evidence))
        elif evidence.comma or evidence.point:
            decimals[name] = "," if evidence.comma else "."
        elif not (evidence.either_comma or evidence.either_point):
            decimals[name] = "."
        elif (commas is None) != (points is None):
            decimals[name] = "," if commas else "."
            if commas or evidence.either_comma:
                other = commas or points or ""
                because = f"{other!r} has {signs_of_column[other].comma or signs_of_column[other].point!r}"
                findings += _note_on_chosen_sign(name, evidence, decimals[name], because)
        elif expected and (sign := expected(name)):
            decimals[name] = sign
            if evidence.either_comma or (sign, separator) != (".", ","):
                findings += _note_on_chosen_sign(name, evidence, sign, "this suits what is known of the column")
        else:
            unsure.append(name)
    if unsure:
        sign, more = _by_separator({name: signs_of_column[name] for name in unsure}, separator)
        decimals.update(dict.fromkeys(unsure, sign))
        findings += more
    return decimals, findings


def evident_signs(columns: Iterable[Cells]) -> set[str]:
    """Returns the decimal signs that some number of these columns shows beyond doubt, as 1,5 does."""
    return {
        sign
        for evidence in map(_signs, columns)
        for sign, text in ((",", evidence.comma), (".", evidence.point))
        if text
    }


def _signs(cells: Cells) -> Signs:
    texts = cells.texts
    if cells.typed is not None:
        texts = [text for text, typed in zip(texts, cells.typed.tolist(), strict=True) if not typed]
    if cells.plain:
        return signs(texts)
    whole = "".join(texts)
    if whole.isascii() and "," not in whole and "." not in whole:  # this spares a column of many codes the parser
        return Signs()
    # The first texts would make the result depend on the order of rows. A checksum picks the same ones in any order.
    sample = heapq.nsmallest(SAMPLE, filter(None, texts), key=lambda text: zlib.crc32(text.encode(errors="replace")))
    numbers = sum(text[:1].isdecimal() or number(text, "") is not None for text in sample)
    return signs(texts) if numbers > len(sample) / 2 else Signs()


def _by_separator(signs_of_column: Mapping[str, Signs], separator: str) -> tuple[str, list[Finding]]:
    """Infers the decimal sign from the field separator, for columns with only ambiguous numbers such as 4.100."""
    commas = next(((name, one.either_comma) for name, one in signs_of_column.items() if one.either_comma), None)
    points = next(((name, one.either_point) for name, one in signs_of_column.items() if one.either_point), None)
    if not commas and separator == ",":
        return ".", []
    if points and commas and separator in (",", ";"):
        sign = "," if separator == ";" else "."
        because = f"{'semicolons' if separator == ';' else 'commas'} divide the fields"
        return sign, [
            finding
            for name, one in signs_of_column.items()
            for finding in _note_on_chosen_sign(name, one, sign, because)
        ]
    name, text = commas or points or ("", "")
    assert text
    whole = text.replace(",", "").replace(".", "")
    fraction = text.replace(",", ".")
    python = "; convert the column to numbers, or set data.decimal for a file"
    use = f"; use --decimal {',' if commas else '.'} for {fraction}, or --decimal {'.' if commas else ','} for {whole}"
    return ".", [
        _finding(
            name,
            f"{text!r} in {name!r} can have a thousands separator or a decimal sign" + remedy(use, python=python),
            saved="its numbers can have a thousands separator or a decimal sign" + remedy("; use --decimal"),
        )
    ]


def _note_on_chosen_sign(name: str, evidence: Signs, sign: str, because: str) -> list[Finding]:
    text = evidence.either_comma or evidence.either_point
    if text is None:
        return []
    read = number(text, sign)
    other = "." if sign == "," else ","
    value = f"{read.value:.15g}" if read else text
    note = f"{text!r} in {name!r} is read as {value}, because {because}"
    note += remedy(f"; --decimal {other} reads it otherwise")
    saved = f"{sign!r} is taken for the decimal sign" + remedy(f"; --decimal {other} reads its numbers otherwise")
    return [_finding(name, note, saved=saved, open=False)]


def _mixed_signs_finding(name: str, signs: Signs) -> Finding:
    examples = f"{signs.comma!r} in {name!r} has a decimal comma and {signs.point!r} a decimal point"
    choose = remedy(", or choose one with --decimal")
    saved = "it has decimal commas and decimal points; use one sign" + choose
    return _finding(name, f"{examples}; use one sign in all rows" + choose, saved=saved)


def _finding(name: str, text: str, *, saved: str, open: bool = True) -> Finding:
    return Finding(text=text, column=name, open=open, saved=f"{name!r}: " + saved, kind="decimal sign")
