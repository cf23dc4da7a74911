"""Finds the columns whose cells list ticked boxes in words, as "Headache;Fever" and "Radio, Blogs" do.

Many other texts have separators too: "Yes, often", "Graz, Austria" or "very good". Their parts are bound to a place,
because "often" never comes first. A ticked box is *free*: somebody has ticked it alone, or its place in a cell depends
on the other ticks. So a column is a list if most parts of its cells are free. Spaces also stand between ordinary words,
so they need more evidence.

A printed list, such as ``['Headache', 'Fever']``, is judged by the same rule as "Headache;Fever". So the same ticks
give the same features in every form.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from itertools import combinations, pairwise

from p2p_labeldp.data.user_tables.columns.common_values import MAX_CATEGORIES
from p2p_labeldp.data.user_tables.columns.list_cells import SEPARATORS, has_own_hashes, key_of, parts_of, without_hashes
from p2p_labeldp.data.user_tables.columns.printed_lists import items_of

Ticks = dict[str, tuple[str, ...]]
"""The choices in each text of a column."""

_MOST_REPEATS = 0.05  # share of the cells that name a choice twice, as somebody's own words can
_NEARLY_ALL = 0.9
_MOST_WORDS = 50  # different ones in a list with spaces; sentences have more
_WORD = re.compile(r"[^\W\d_]")
_WORD_OR_CODE = re.compile(r"[^\W\d_]|^\d\d?$")


def separator_of(texts: Collection[str]) -> str | None:
    """Returns the separator with which these different texts are lists of choices; None if they are no lists."""
    printed = [items for items in map(items_of, texts) if items is not None]
    if 2 * len(printed) > len(texts):
        has_only_codes = all(item.isdecimal() for items in printed for item in items)
        are_lists = _are_lists_of_codes(printed) if has_only_codes else _are_lists(ticks_in(texts, ";").values(), ";")
        return ";" if are_lists else None
    whole = "".join(texts)
    candidates = (separator for separator in SEPARATORS if separator in whole)
    return next((one for one in candidates if _are_lists(ticks_in(texts, one).values(), one)), None)


def ticks_in(texts: Collection[str], separator: str) -> Ticks:
    """Returns the choices in each text. Commas also stand within choices, so some parts are joined again."""
    printed = {text: items for text in texts if (items := items_of(text)) is not None}
    written = {text: text for text in texts if text not in printed}
    if not has_own_hashes(written):
        written = {text: without_hashes(text) for text in written}
    parts = {text: tuple(parts_of(cell, separator)) for text, cell in written.items()}
    if separator == ",":
        inseparable = _inseparable_pairs(parts.values())
        parts = {text: _joined(own, inseparable) for text, own in parts.items()}
    return parts | printed


def _inseparable_pairs(cells: Collection[Sequence[str]]) -> set[tuple[str, str]]:
    """Finds neighbouring parts that belong to one choice. No cell ends with the first, or begins with the second."""
    firsts = {parts[0] for parts in cells if parts}
    lasts = {parts[-1] for parts in cells if parts}
    followers: defaultdict[str, set[str]] = defaultdict(set)
    for parts in cells:
        for part, following in pairwise(parts):
            followers[part].add(following)
    return {
        (part, following)
        for part, all_following in followers.items()
        for following in all_following - firsts
        if part not in lasts and (len(all_following) == 1 or (part[0].isupper() and following[0].islower()))
    }


def _joined(parts: Sequence[str], inseparable: Collection[tuple[str, str]]) -> tuple[str, ...]:
    choices = list(parts[:1])
    for part, following in pairwise(parts):
        if (part, following) in inseparable:
            choices[-1] += f", {following}"
        else:
            choices.append(following)
    return tuple(choices)


def _are_lists_of_codes(cells: Collection[Sequence[str]]) -> bool:
    """Tells the numbers of ticked boxes from vectors, which repeat numbers or have one length, as intervals have.

    Everybody can also have ticked equally many boxes. These are free, and give more different cells than boxes.
    """
    codes = {code for cell in cells for code in cell}
    lengths = {len(cell) for cell in cells if cell}
    if lengths <= {1} or any(len(set(cell)) < len(cell) for cell in cells):
        return False
    if len(lengths) > 1:
        return True
    different = set(map(frozenset, cells)) if lengths == {2} else cells  # pairs in both orders are often coordinates
    return len(different) > len(codes) and _are_lists(cells, ";")


def _are_lists(ticks: Collection[Sequence[str]], separator: str) -> bool:
    cells = [tuple(map(key_of, choices)) for choices in ticks if choices]
    several = [choices for choices in cells if choices[1:]]
    if sum(len(set(choices)) < len(choices) for choices in several) > _MOST_REPEATS * len(several):
        return False
    counts = Counter(choice for choices in several for choice in choices)
    form = _WORD if separator in ", " else _WORD_OR_CODE  # commas and spaces also stand within numbers
    if _share(counts, set(filter(form.search, counts))) <= 0.5:
        return False
    alone = {choices[0] for choices in cells if not choices[1:]}
    moving = _at_several_places(several) & _at_several_places([choices[::-1] for choices in several])
    free = (alone | moving) & counts.keys()
    if len(free) < 2 or _share(counts, free) <= 0.5:
        return False
    if separator != " ":
        return True
    if not moving or len(counts) > _MOST_WORDS:
        return False
    return _share(counts, alone) >= _NEARLY_ALL or (len(several) > MAX_CATEGORIES and _have_one_order(several))


def _at_several_places(cells: Collection[Sequence[str]]) -> set[str]:
    """Returns the choices that do not always have the same number of others before them."""
    places = {(choice, place) for choices in cells for place, choice in enumerate(choices)}
    return {choice for choice, count in Counter(choice for choice, _ in places).items() if count > 1}


def _share(counts: Mapping[str, int], chosen: Collection[str]) -> float:
    return sum(counts.get(choice, 0) for choice in chosen) / max(sum(counts.values()), 1)


def _have_one_order(cells: Collection[Sequence[str]]) -> bool:
    """Returns whether no two choices occur in both orders, as if a program had written them in that of its boxes."""
    pairs = {pair for choices in cells for pair in combinations(choices, 2)}
    return not any((second, first) in pairs for first, second in pairs)
