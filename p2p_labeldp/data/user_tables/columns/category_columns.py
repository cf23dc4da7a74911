"""Reads a column with few distinct texts as a categorical feature."""

import re
from collections import Counter

import numpy as np

from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.spellings import abbreviated, is_slip, merged, mistyped
from p2p_labeldp.data.user_tables.findings import Finding, quoted
from p2p_labeldp.data.user_tables.vector_advice import SPLIT_VECTORS, is_printed_vector
from p2p_labeldp.user_io.remedies import remedy
from p2p_labeldp.user_io.wording import counted

MAX_CATEGORIES = 20
GROUP_THE_VALUES = f"; a column can have at most {MAX_CATEGORIES} categories, so group its values"
_MOST_SLIPS = 5  # rows of a text that can be a typing error
_DATE = re.compile(r"(\d{1,4}[./-]\d{1,2}[./-]\d{1,4}|\d{1,2}\.? ?[^\W\d]{3,9}\.?,? \d{2,4})([ T].*)?")
_DURATION = re.compile(r"-?\d+ days?(,? \+?\d\d?:\d\d:[\d.]+)?|\d+:\d\d:[\d.]+")  # as pandas and Python print them
_ISO = re.compile(r"\d{4}-\d\d-\d\d.*")
MOST_TEXTS = 1000
"""Maximum number of distinct texts whose spellings are compared. A column with more is not categorical."""
FREE_TEXT = "; to learn from free texts or images, encode them as docs/guide/python.md#texts-and-images shows"
"""End of a message about values that only a pretrained encoder can turn into features."""
_WORDS_OF_A_SENTENCE = 4  # identifiers and most names have fewer
_IMAGE = re.compile(r".+\.(jpe?g|png|gif|bmp|tiff?|webp)", re.IGNORECASE)


def category_column(column: Column, *, hint: str = "") -> Decision:
    """Reads a column as categories. With too many distinct texts it is left out, and ``hint`` ends its note."""
    replacements = column.choice.texts
    counts: Counter[str] = Counter()
    for code in np.flatnonzero(column.present).tolist():
        text = column.cells.texts[code]
        counts[replacements.get(text, text)] += int(column.counts[code])
    spellings, ambiguous = merged(counts) if len(counts) <= MOST_TEXTS else ({}, [])
    for text, meant in spellings.items():
        counts[meant] += counts.pop(text)
    if len(counts) > MAX_CATEGORIES:
        many = len(counts) > sum(counts.values()) / 2
        why = f"{len(counts)} different texts, {'an identifier or free text' if many else 'too many for categories'}"
        if any(map(_DATE.fullmatch, counts)):  # not quoted: a column that is left out is not public
            hint = f"{hint}; to use its dates, add a column with a number of days"
        elif any(map(_DURATION.fullmatch, counts)):
            hint = f"{hint}; to use its durations, give them as numbers, for example of days"
        elif all(map(is_printed_vector, counts)):
            hint = f"{hint}; to use its vectors, {SPLIT_VECTORS}"
        elif column.choice.kind == "category":
            hint += GROUP_THE_VALUES
        elif 2 * sum(map(_needs_encoder, counts)) > len(counts):
            hint += remedy(FREE_TEXT, python=FREE_TEXT)
        return column.left_out(why, hint=hint)
    if len(counts) == 1 and not column.missing:
        return column.left_out("it never changes")
    findings = [*_merge_notes(column, spellings), *_spelling_notes(column, ambiguous, counts)]
    categories = tuple(sorted(counts.keys() - ({"missing"} if column.missing else set())))
    if date := next((text for text in categories if _DATE.fullmatch(text) and not _ISO.fullmatch(text)), None):
        text = f"{column.name!r}: dates such as {date!r} are categories, named as they are written"
        findings.append(column.note(text, kind="dates"))
    reading = CategoryColumn(
        name=column.name,
        categories=(*categories, "missing") if column.missing else categories,
        texts={**spellings, **{text: spellings.get(meant, meant) for text, meant in replacements.items()}},
        gaps=column.missing > 0,
    )
    summary = column.summary("category", categories=categories)
    return Decision(summary=summary, reading=reading, features=reading.columns(column.cells), findings=findings)


def is_date(text: str) -> bool:
    """Returns whether a text looks like a date, with or without a time."""
    return bool(_DATE.fullmatch(text))


def _needs_encoder(text: str) -> bool:
    """Returns whether a cell looks like a sentence, or like the name of an image file."""
    return len(text.split(maxsplit=_WORDS_OF_A_SENTENCE)) >= _WORDS_OF_A_SENTENCE or bool(_IMAGE.fullmatch(text))


def _merge_notes(column: Column, spellings: dict[str, str]) -> list[Finding]:
    by_meant: dict[str, list[str]] = {}
    for text, meant in spellings.items():
        by_meant.setdefault(meant, []).append(text)
    phrases = {meant: f"{', '.join(map(repr, some))} {'are' if some[1:] else 'is'}" for meant, some in by_meant.items()}
    return [column.note(f"{column.name!r}: {texts} read as {to!r}", kind="spelling") for to, texts in phrases.items()]


def _spelling_notes(column: Column, ambiguous: list[tuple[str, str]], counts: dict[str, int]) -> list[Finding]:
    findings = []
    words = {text: word for text, word in abbreviated(counts).items() if text not in column.choice.texts}
    if words:
        answer = [argument for text, word in words.items() for argument in column.read_as(f"{text}={word}")]
        pairs = ", ".join(f"{text!r} for {word!r}" for text, word in words.items())
        asked = f"{column.name!r}: short forms, {pairs}?" + remedy(f" Then {quoted(answer)}")
        findings.append(column.note(asked, *answer, kind="short forms"))
    for text, other in ambiguous:
        if text not in words:
            two = f"{column.name!r}: {text!r} and {other!r} are two categories"
            hint = remedy(f"; {column.say_read(f'{text}={other}')} makes them one")
            findings.append(column.note(two + hint, kind="spelling"))
    for text, meant in mistyped(counts):
        if counts[text] <= _MOST_SLIPS and text not in column.choice.texts:
            answer = list(column.read_as(f"{text}={meant}"))
            evidence = f"{column.name!r}: {text!r} in {counted(counts[text], 'row')}"
            asked = f"{evidence}, did you mean {meant!r}?" + remedy(f" Then {quoted(answer)}")
            findings.append(column.note(asked, *(answer if is_slip(text, meant) else ()), kind="typing error"))
    return findings
