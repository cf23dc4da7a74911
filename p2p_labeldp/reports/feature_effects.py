"""Answers "Which features matter?" with the odds ratios, and names the columns whose effect the model can miss."""

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from rich.cells import cell_len

from p2p_labeldp.data import far_values
from p2p_labeldp.reports.terminal.layout import Part, TextTable
from p2p_labeldp.results import effect_lists, separation
from p2p_labeldp.results.effects import Effects, FeatureEffect
from p2p_labeldp.results.result import Result
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import counted, in_quotes

_REMEDY = "To see such an effect, a new round needs fewer other columns, or more people and clusters."
_FIRST_VERSION = (0, 17)  # with effects
_NAME_IN_A_CELL = 30  # characters
_NAMES_IN_BRIEF = 60  # so that the sentence has at most two rows
_NAMES_ON_A_PAGE = 400
_MOST_IN_AN_ANSWER = 4  # names for each direction
_FEATURE_IN_A_CELL = 26
_CATEGORY_IN_A_CELL = 18


class SeparationTable(NamedTuple):
    """What a result of an earlier version shows in place of the effects."""

    meaning: str
    headings: tuple[str, ...]
    rows: list[tuple[str, str, str]]


def in_brief(result: Result) -> list[str]:
    """Returns a short sentence on far values, and one that names the mixed columns, as far as there are any."""
    sentences = [f"{far_values.note(result.far_values)}."] if result.far_values else []
    estimated = {one.column for one in stated(result.effects)}  # an odds ratio does show how much its column matters
    if names := [name for name in separation.mixed(result.separation) if name not in estimated]:
        listed = separation.listed(names, _NAMES_IN_BRIEF, result.separation)
        sentences.append(f"The model cannot show how much {listed} {'matter' if names[1:] else 'matters'}.")
    return sentences


def in_full(result: Result) -> list[Part]:
    """Returns what the model can miss, and the odds ratio of each feature, for a terminal."""
    if earlier := separation_table(result):
        names = short_forms([name for name, *_ in earlier.rows], _NAME_IN_A_CELL)
        cells = [(name, *others) for name, (_, *others) in zip(names, earlier.rows, strict=True)]
        return [" ".join([*_about_mixed(result), earlier.meaning]), TextTable(cells, earlier.headings, sides="<><")]
    parts: list[Part] = [*in_brief(result)]
    effects = result.effects
    if effects is None:
        return parts
    if not stated(effects):
        return [*parts, " ".join(_without_numbers(effects))]
    table = TextTable(list(_rows(effects)), ("feature", "", "odds ratio (95 %)"), ends_in_text=True)
    return [*parts, meaning(effects), table]


def answer(result: Result) -> list[str]:
    """Answers "Which features matter?" with a claim and its reason; empty if the result says nothing about it."""
    effects = result.effects
    if effects is None:
        return _about_mixed(result)
    if not (known := effect_lists.clearest_first(effects)):
        return list(_without_numbers(effects))
    higher = [one for one in known if one.interval and one.interval[0] > 1]
    lower = [one for one in known if one.interval and one.interval[1] < 1]
    directions = ", and ".join(
        f"{word} with {_first_of(chosen, effects)}" for word, chosen in (("rise", higher), ("fall", lower)) if chosen
    )
    claim = f"The odds of {in_quotes(effects.label)} {directions}." if directions else "No effect is clear."
    reasons = []
    if unclear := len(known) - len(higher) - len(lower):
        reasons.append(f"For {counted(unclear, 'feature')}, the interval allows both directions.")
    if unknown := len(effects.features) - len(known):
        reasons.append(f"The round cannot estimate the effect of {counted(unknown, 'feature')}, which may be large.")
    return [claim, " ".join(reasons)]


def stated(effects: Effects | None) -> list[FeatureEffect]:
    """Returns the features that have an odds ratio."""
    return [one for one in effects.features if one.odds_ratio is not None] if effects else []


def meaning(effects: Effects) -> str:
    """Says what the odds ratios are, and what they are not."""
    return (
        f"An odds ratio is the factor by which the odds of {in_quotes(effects.label)} change with a feature, given all"
        " the others. These are associations, not causes, and they assume a logistic model. They are estimated from"
        " the reports, apart from the trained model."
    )


def comparison(effect: FeatureEffect, name: effect_lists.EffectName) -> str:
    """Says to which difference an odds ratio belongs, as in ``per 10`` or ``vs female``."""
    return f"per {effect.unit:,.10g}" if name.compared_with is None else f"vs {name.compared_with}"


def in_words(effect: FeatureEffect) -> str:
    """Returns the odds ratio with its interval, or the reason for having none."""
    if effect.odds_ratio is None or effect.interval is None:
        return effect.reason
    low, high = effect.interval
    places = 3 if high / low < 1.05 else 2  # so that the limits of a narrow interval differ
    low_text, ratio, high_text = (_number(value, places) for value in (low, effect.odds_ratio, high))
    return f"{ratio} ({low_text} to {high_text})"


def separation_table(result: Result) -> SeparationTable | None:
    """Returns the table of a result that was made before there were effects; None for any other."""
    version = tuple(map(int, re.findall(r"\d{1,9}", result.versions.get("p2p_labeldp", ""))[:2]))
    if not result.separation or version >= _FIRST_VERSION:
        return None
    from p2p_labeldp.migrations import separation_table as earlier  # migration: its figures mean something else

    return SeparationTable(earlier.MEANING, earlier.HEADINGS, earlier.rows(result))


def _number(value: float, places: int) -> str:
    if not 1e-3 <= value < 1e5:
        return f"{value:.1e}"
    magnitude = math.floor(math.log10(value))
    return f"{value:,.{max(places - magnitude - (magnitude < 0), 0)}f}"


def _rows(effects: Effects) -> Iterator[tuple[str, str, str]]:
    """Yields the rows of the terminal's table. A column that leaves no room for its categories stands above them."""
    names = effect_lists.short_names(effects, column_width=_FEATURE_IN_A_CELL, category_width=_CATEGORY_IN_A_CELL)
    for column, features in groupby(effects.features, key=lambda one: names[one].column):
        named = {one: names[one] for one in features}
        has_own_row = any(name.category and cell_len(str(name)) > _FEATURE_IN_A_CELL for name in named.values())
        if has_own_row:
            yield column, "", ""
        for one, name in named.items():
            yield f"  = {name.category}" if has_own_row else str(name), comparison(one, name), in_words(one)


def _first_of(chosen: Sequence[FeatureEffect], effects: Effects) -> str:
    """Lists the whole names of the first features, in the order of the table, and counts the others."""
    named = chosen[:_MOST_IN_AN_ANSWER]
    parts = [in_quotes(one.feature) for one in effects.features if one in named]
    if len(named) < len(chosen):
        parts.append(f"{len(chosen) - len(named)} more")
    *first, last = parts
    return f"{', '.join(first)} and {last}" if first else last


def _without_numbers(effects: Effects) -> tuple[str, str]:
    """Returns the claim and the reason if no effect is stated."""
    if effects.reason:
        return f"There are no odds ratios: {effects.reason}.", ""
    counts = Counter(one.reason for one in effects.features).most_common()
    reasons = "; ".join(f"{reason} ({counted(count, 'feature')})" for reason, count in counts)
    return "This round cannot estimate any odds ratio.", f"The reasons: {reasons}. {_REMEDY}"


def _about_mixed(result: Result) -> list[str]:
    names = separation.mixed(result.separation)
    if not names:
        return []
    their = "their" if names[1:] else "its"
    listed = separation.listed(names, _NAMES_ON_A_PAGE, result.separation)
    return [
        f"This round cannot rule out a large effect of {listed}.",
        f"The clusters mix {their} values, so the model understates {their} effect, or even reverses it. {_REMEDY}",
    ]
