"""Finds different spellings of the same word, abbreviations, and probable typing errors.

No result depends on the order in which the texts are given, because that is the order of the rows.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Collection, Mapping

RARE = 0.1
"""A mistyped text has at most this share of the rows of the text that was meant."""
ABBREVIATIONS = {
    **{word: word[0] for word in ("yes", "no", "ja", "nein", "oui", "non", "true", "false")},
    **{word: word[0] for word in ("male", "female", "männlich", "weiblich")},
    **{word: word[:3] for word in ("positive", "negative", "positiv", "negativ")},
}
"""Common abbreviations, by word. Other prefixes do not count as abbreviations: blood group A is not AB."""


def folded(text: str) -> str:
    """Normalises a text for comparison. Ignores case, extra spaces, a final full stop and full-width forms."""
    text = unicodedata.normalize("NFKC", text)
    return " ".join(text.split()).casefold().rstrip(".") or text


def plain_number(text: str) -> float | None:
    """Returns the value of a text such as 1, 1.0 or 01, or None for any other text."""
    try:
        value = float(text)
    except ValueError:
        return None
    return value if abs(value) < 1e15 and "_" not in text else None


def normalised(text: str) -> str:
    """Normalises a class or category, so that 1, 1.0 and 01 are equal, and so are Yes, yes and YES."""
    value = plain_number(text)
    return folded(text) if value is None else f"{value:.15g}"


def merged(counts: Mapping[str, int]) -> tuple[dict[str, str], list[tuple[str, str]]]:
    """Finds texts that differ only in case, spaces or a final full stop, given the number of rows of each text.

    Returns a map from each rarer spelling to the most frequent one, and a list of ambiguous pairs. A pair is ambiguous
    if case can matter, as in the genotypes AA, Aa and aa.
    """
    groups: defaultdict[str, list[str]] = defaultdict(list)
    for text in sorted(counts):
        groups[folded(text)].append(text)
    same: dict[str, str] = {}
    unsure: list[tuple[str, str]] = []
    for alike in groups.values():
        first, *others = sorted(alike, key=lambda text: (-counts[text], text))
        for other in others:
            if len(set(first.casefold())) == 1 and unicodedata.normalize("NFKC", other).rstrip(".") != first:
                unsure.append((other, first))
            else:
                same[other] = first
    return same, unsure


def close_rivals(counts: Mapping[str, int]) -> list[str]:
    """Returns those spellings of one word that a change of one row could make the most frequent; none if only one."""
    most = max(counts.values())
    rivals = sorted(text for text, rows in counts.items() if most - rows <= 2)  # one loses the row, another gains it
    return rivals if rivals[1:] else []


def abbreviated(texts: Collection[str]) -> dict[str, str]:
    """Maps each common abbreviation among ``texts`` to its full word, if that word is among them too."""
    texts = sorted(texts)
    words = {ABBREVIATIONS[folded(text)]: text for text in texts if folded(text) in ABBREVIATIONS}
    return {text: words[folded(text)] for text in texts if folded(text) in words}


def mistyped(counts: Mapping[str, int]) -> list[tuple[str, str]]:
    """Finds probable typing errors. Returns pairs of a rare text and a frequent text that is one letter apart."""
    common = sorted(counts, key=lambda text: (-counts[text], text))
    pairs = []
    for text in reversed(common):
        for other in common:
            if counts[text] > max(1, RARE * counts[other]) or counts[other] < 3:
                break
            if _one_letter_apart(folded(text), folded(other)):
                pairs.append((text, other))
                break
    return pairs


def is_slip(text: str, meant: str) -> bool:
    """Returns whether a pair from ``mistyped`` is a word with a letter dropped, added or swapped, as in 'femle'.

    Other pairs often have two meanings: IIIA and IIIB, mar and may, typical and atypical.
    """
    pairs = zip(re.findall(r"\w+", text), re.findall(r"\w+", meant), strict=False)
    typed_word, meant_word = next((pair for pair in pairs if folded(pair[0]) != folded(pair[1])), ("", ""))
    is_word = meant_word.isalpha() and meant_word[1:].islower() and not re.fullmatch(r"(?i)[ivx]+[a-d]?", meant_word)
    typed_word = typed_word.casefold()
    meant_word = meant_word.casefold()
    is_dropped_added_or_swapped = len(typed_word) != len(meant_word) or sorted(typed_word) == sorted(meant_word)
    return is_word and typed_word[0] == meant_word[0] and is_dropped_added_or_swapped


def _one_letter_apart(one: str, other: str) -> bool:
    """Returns whether the texts differ by one letter or by one swap of adjacent letters. Digits must be equal."""
    if one == other or min(len(one), len(other)) < 2 or max(len(one), len(other)) < 3:
        return False
    short, long = sorted((one, other), key=len)
    if len(long) - len(short) > 1:
        return False
    start = next((i for i in range(len(short)) if short[i] != long[i]), len(short))
    if len(short) < len(long):
        return short[start:] == long[start + 1 :] and long[start].isalpha()
    rest = short[start + 1 :] == long[start + 1 :]
    swapped = short[start : start + 2] == long[start : start + 2][::-1] and short[start + 2 :] == long[start + 2 :]
    changed = short[start] + long[start]
    return (rest or swapped) and changed.isalpha()
