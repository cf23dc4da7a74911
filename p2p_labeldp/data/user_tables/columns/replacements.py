"""Adds a user's ``--read`` replacements to a column that names only its common values.

The rules of a column are published, because a peer must read its own row as the learner would. So a replacement is kept
only if it changes a row's features, and never has a rare value as its result. Its own text can be rare, which
``disclosure/published_cells`` tells the user.
"""

from collections.abc import Callable, Mapping

import msgspec

from p2p_labeldp.data.user_tables.columns.column_readings import OTHER, ListColumn, ManyCategoryColumn, is_missing
from p2p_labeldp.data.user_tables.columns.list_cells import KnownChoices
from p2p_labeldp.data.user_tables.columns.spellings import normalised


def with_replacements[Rules: ManyCategoryColumn | ListColumn](rules: Rules, replacements: Mapping[str, str]) -> Rules:
    """Returns the ``rules`` with those of the ``replacements`` that they need, and do not have yet."""
    is_common = _test_for_common_values(rules)
    needed = {}
    for text, meant in replacements.items():
        if not meant or is_common(meant):
            needed[text] = meant
        elif is_common(text) or is_missing(text):
            needed[text] = OTHER
    return msgspec.structs.replace(rules, texts=needed | rules.texts)


def _test_for_common_values(rules: ManyCategoryColumn | ListColumn) -> Callable[[str], bool]:
    if isinstance(rules, ListColumn):
        known = KnownChoices([choice for choice in rules.choices if choice != OTHER], rules.separator)
        return lambda text: -1 not in known.places_in(text)
    common = set(map(normalised, rules.common_values))
    return lambda text: normalised(text) in common
