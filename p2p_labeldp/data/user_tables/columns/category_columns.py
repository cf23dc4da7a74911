"""Reads a column of texts as categories.

With few distinct texts, each is a category. A column with more is left out, because it can identify people. If the user
asks for it, its common values are categories, and all others share one.
"""

import re
from collections import Counter
from collections.abc import Collection
from dataclasses import replace

from p2p_labeldp.data.user_tables.columns.column_readings import OTHER, CategoryColumn, ManyCategoryColumn
from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES, common_values, fewest_rows
from p2p_labeldp.data.user_tables.columns.decisions import Column, Decision
from p2p_labeldp.data.user_tables.columns.replacements import with_replacements
from p2p_labeldp.data.user_tables.columns.spellings import abbreviated, is_slip, merged, mistyped
from p2p_labeldp.data.user_tables.findings import Finding, ManyTextsSummary, quoted
from p2p_labeldp.data.user_tables.vector_advice import SPLIT_VECTORS, is_printed_vector
from p2p_labeldp.user_io.remedies import Wording, remedy
from p2p_labeldp.user_io.wording import counted

GROUP_THE_VALUES = "; group its values, so that each has more rows"
_MOST_SLIPS = 5  # rows of a text that can be a typing error
_DAY = r"(0?[1-9]|[12]\d|3[01])"  # or a month; the version 1.10.0 has neither a year nor a day
_YEAR = r"(\d\d|\d{4})"
_IN_DIGITS = rf"{_DAY}[./-]{_DAY}[./-]{_YEAR}|{_YEAR}[./-]{_DAY}[./-]{_DAY}"
_DATE = re.compile(rf"({_IN_DIGITS}|\d{{1,2}}\.? ?[^\W\d]{{3,9}}\.?,? \d{{2,4}})([ T].*)?")
_VERSION = re.compile(r"\d+\.\d+\.\d+")
_DURATION = re.compile(r"-?\d+ days?(,? \+?\d\d?:\d\d:[\d.]+)?|\d+:\d\d:[\d.]+")  # as pandas and Python print them
_ISO = re.compile(r"\d{4}-\d\d-\d\d.*")
MOST_TEXTS = 1000
"""Maximum number of distinct texts whose spellings are compared."""
FREE_TEXT = "; to learn from free texts or images, encode them as docs/guide/python.md#texts-and-images shows"
"""End of a message about values that only a pretrained encoder can turn into features."""
_WORDS_OF_A_SENTENCE = 4  # identifiers and most names have fewer
_IMAGE = re.compile(r".+\.(jpe?g|png|gif|bmp|tiff?|webp)", re.IGNORECASE)


def category_column(column: Column, *, hint: str = "", why: str = "") -> Decision:
    """Reads a column as categories. With too many distinct texts it is left out, unless the user asks for it.

    ``hint`` ends the note about that, and ``why`` replaces its reason.
    """
    replacements = column.choice.texts
    counts = column.most_frequent(MOST_TEXTS)
    has_more = len(counts) == MOST_TEXTS
    spellings, ambiguous = merged(counts)
    for text, meant in spellings.items():
        counts[meant] += counts.pop(text)
    if has_more or len(counts) > MAX_CATEGORIES:
        different = int(column.present.sum()) if has_more else len(counts)
        return _many_categories(column, counts, different=different, hint=hint, why=why)
    if len(counts) == 1 and not column.missing:
        return column.left_out("it never changes")
    findings = [*_merge_notes(column, spellings), *_spelling_notes(column, ambiguous, counts)]
    categories = tuple(sorted(counts.keys() - ({"missing"} if column.missing else set())))
    if date := next((text for text in _dates_among(categories) if not _ISO.fullmatch(text)), None):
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


def _many_categories(column: Column, counts: Counter[str], *, different: int, hint: str, why: str) -> Decision:
    """Reads a column with too many ``different`` texts. ``counts`` has the most frequent ones."""
    rows = len(column.cells)
    named = {text: count for text, count in counts.items() if text != "missing" or not column.missing}
    common = common_values(named, rows=rows, most=MAX_CATEGORIES - 1)
    if not (common and column.is_asked_for):
        return _left_out_for_its_texts(column, counts, len(common), different=different, hint=hint, why=why)

    categories = (*common, OTHER, "missing") if column.missing else (*common, OTHER)
    reading = ManyCategoryColumn(name=column.name, categories=categories, gaps=column.missing > 0)
    reading = with_replacements(reading, column.choice.texts)
    features = reading.columns(column.cells)
    others = int(features[reading.features.index(f"{column.name}={OTHER}")].sum())
    text = f"{column.name!r} keeps {counted(len(common), 'common value')}"
    text += f"; the others, in {counted(others, 'row')}, count as {OTHER!r}"
    summary = column.summary("category", categories=reading.answers)
    return Decision(summary=summary, reading=reading, features=features, findings=[column.note(text, kind="category")])


def _left_out_for_its_texts(
    column: Column, counts: Counter[str], common: int, *, different: int, hint: str, why: str
) -> Decision:
    """Leaves out a column with too many ``different`` texts, of which so many are ``common``."""
    rows = len(column.cells)
    advice = _other_use(counts)
    cause = "an identifier or free text" if 2 * different > rows - column.missing else "too many for categories"
    why = why or f"{different} different texts, {cause}"
    if column.is_asked_for:
        why = f"{different} different texts, of which none is in {fewest_rows(rows)} rows"
        advice = advice or GROUP_THE_VALUES
    if common:
        use = f"its {counted(common, 'most common value')}" if common > 1 else "its most common value"
        decision = left_out_until_kept(column, why=why, use=use, hint=hint + advice)
    else:
        decision = column.left_out(why, hint=hint + advice)
    summary = ManyTextsSummary(name=column.name, kind="left out", missing=column.missing, why=why)
    return Decision(summary=summary, findings=[replace(note, has_advice=bool(advice)) for note in decision.findings])


def left_out_until_kept(column: Column, *, why: str, use: str, hint: str = "", may_suggest: bool = False) -> Decision:
    """Leaves a column out, with a note that ``--keep`` would ``use`` its common values.

    If it ``may_suggest`` that, the command of ``look`` keeps the column.
    """
    keep = ("--keep", column.name)
    option = Wording(quoted(keep), python="naming it in data.keep")
    hint = remedy("; " + option + f" publishes {use}") + hint
    decision = column.left_out(why, *(keep if may_suggest else ()), hint=hint, offers_keep=True)
    decision.findings = [replace(note, can_be_kept=True) for note in decision.findings]
    return decision


def _other_use(texts: Collection[str]) -> str:
    """Returns advice for texts that say more than categories would. It quotes none, because they are not public."""
    if _dates_among(texts):
        return "; to use its dates, add a column with a number of days"
    if any(map(_DURATION.fullmatch, texts)):
        return "; to use its durations, give them as numbers, for example of days"
    if all(map(is_printed_vector, texts)):
        return f"; to use its vectors, {SPLIT_VECTORS}"
    return remedy(FREE_TEXT, python=FREE_TEXT) if 2 * sum(map(_needs_encoder, texts)) > len(texts) else ""


def _dates_among(texts: Collection[str]) -> list[str]:
    """Returns the dates. Beside a version such as 1.10.0, the version 1.10.12 is none."""
    has_versions = any(_VERSION.fullmatch(text) and not is_date(text) for text in texts)
    return [text for text in texts if is_date(text) and not (has_versions and _VERSION.fullmatch(text))]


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
