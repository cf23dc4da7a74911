"""Reads a column with few distinct texts as a categorical feature."""

from __future__ import annotations

import re

import numpy as np

from p2p_labeldp.data.user_tables.column_readings import CategoryColumn
from p2p_labeldp.data.user_tables.decisions import Column, Decision
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.data.user_tables.spellings import RARE, abbreviated, merged, mistyped

MAX_CATEGORIES = 20
_DATE = re.compile(r"(\d{1,4}[./-]\d{1,2}[./-]\d{1,4}|\d{1,2}\.? ?[^\W\d]{3,9}\.?,? \d{2,4})([ T].*)?")
_ISO = re.compile(r"\d{4}-\d\d-\d\d.*")
MOST_TEXTS = 1000
"""Maximum number of distinct texts whose spellings are compared. A column with more is not categorical."""


def category_column(column: Column, *, hint: str = "") -> Decision:
    """Reads a column as categories, or leaves it out if it has too many distinct texts.

    Args:
        column: The column.
        hint: Appended to the note of a column that is left out.
    """
    replacements = column.choice.texts
    counts: dict[str, int] = {}
    for code in np.flatnonzero(column.present).tolist():
        text = column.cells.texts[code]
        text = replacements.get(text, text)
        counts[text] = counts.get(text, 0) + int(column.counts[code])
    spellings, ambiguous = merged(counts) if len(counts) <= MOST_TEXTS else ({}, [])
    for text, meant in spellings.items():
        counts[meant] += counts.pop(text)
    if len(counts) > MAX_CATEGORIES:
        many = len(counts) > sum(counts.values()) / 2
        why = f"{len(counts)} different texts, {'an identifier or free text' if many else 'too many for categories'}"
        if any(
            map(_DATE.fullmatch, counts)
        ):  # not quoted: notes are saved, and a column that is left out is not public
            hint = f"{hint}; to use its dates, add a column with a number of days"
        return column.left_out(why, hint=hint)
    if len(counts) == 1 and not column.missing:
        return column.left_out("it never changes")
    findings = [*_merge_notes(column, spellings), *_spelling_notes(column, ambiguous, counts)]
    categories = tuple(sorted(counts))
    if date := next((text for text in categories if _DATE.fullmatch(text) and not _ISO.fullmatch(text)), None):
        findings.append(
            column.note(f"{column.name!r}: dates such as {date!r} are categories, named as they are written")
        )
    reading = CategoryColumn(
        name=column.name,
        categories=(*categories, "missing") if column.missing else categories,
        texts={**spellings, **{text: spellings.get(meant, meant) for text, meant in replacements.items()}},
        gaps=column.missing > 0,
    )
    return Decision(
        summary=column.summary("category", categories=categories),
        reading=reading,
        features=reading.columns(column.cells),
        findings=findings,
    )


def _merge_notes(column: Column, spellings: dict[str, str]) -> list[Finding]:
    by_meant: dict[str, list[str]] = {}
    for text, meant in spellings.items():
        by_meant.setdefault(meant, []).append(text)
    return [
        column.note(
            f"{column.name!r}: {', '.join(map(repr, texts))} {'is' if len(texts) == 1 else 'are'} read as {meant!r}"
        )
        for meant, texts in by_meant.items()
    ]


def _spelling_notes(column: Column, ambiguous: list[tuple[str, str]], counts: dict[str, int]) -> list[Finding]:
    findings = []
    words = {text: word for text, word in abbreviated(counts).items() if text not in column.choice.texts}
    if words:
        answer = [argument for text, word in words.items() for argument in column.read_as(f"{text}={word}")]
        pairs = ", ".join(f"{text!r} for {word!r}" for text, word in words.items())
        findings.append(column.note(f"{column.name!r}: short forms, {pairs}? Then {quoted(answer)}", *answer))
    for text, other in ambiguous:
        if text in words:
            continue
        findings.append(
            column.note(
                f"{column.name!r}: {text!r} and {other!r} are two categories;"
                f" {column.say_read(f'{text}={other}')} makes them one",
                *(column.read_as(f"{text}={other}") if counts[text] <= RARE * counts[other] else ()),
            )
        )
    for text, meant in mistyped(counts):
        often = "1 row" if counts[text] == 1 else f"{counts[text]} rows"
        findings.append(
            column.note(
                f"{column.name!r}: {text!r} in {often}, did you mean {meant!r}? {column.say_read(f'{text}={meant}')}",
                *column.read_as(f"{text}={meant}"),
            )
        )
    return findings
