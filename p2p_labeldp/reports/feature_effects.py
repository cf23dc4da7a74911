"""Answers "Which features matter?" with the odds ratios, and names the columns whose effect the model can miss."""

import math
import re
from collections import Counter
from typing import NamedTuple

from p2p_labeldp.reports.terminal.layout import Part, TextTable
from p2p_labeldp.results import separation
from p2p_labeldp.results.effects import Effects, FeatureEffect
from p2p_labeldp.results.result import Result
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import counted, printable, shortened

_REMEDY = "To see such an effect, a new round needs fewer other columns, or more people and clusters."
_FIRST_VERSION = (0, 17)  # with effects
_NAME_IN_A_CELL = 30  # characters
_NAMES_IN_BRIEF = 60  # so that the sentence has at most two rows
_NAMES_ON_A_PAGE = 400
_NAMES_IN_AN_ANSWER = 120
_FEATURE_IN_A_CELL = 26
_COMPARISON_IN_A_CELL = 20


class SeparationTable(NamedTuple):
    """What a result of an earlier version shows in place of the effects."""

    meaning: str
    headings: tuple[str, ...]
    rows: list[tuple[str, str, str]]


def in_brief(result: Result) -> list[str]:
    """Returns a short sentence that names the mixed columns, if there are any."""
    names = separation.mixed(result.separation)
    if not names:
        return []
    matter = "matter" if names[1:] else "matters"
    return [f"The model cannot show how much {separation.listed(names, _NAMES_IN_BRIEF)} {matter}."]


def in_full(result: Result) -> list[Part]:
    """Returns what the model can miss, and the odds ratio of each feature, for a terminal."""
    if earlier := separation_table(result):
        names = short_forms([printable(name) for name, *_ in earlier.rows], _NAME_IN_A_CELL)
        cells = [(name, *others) for name, (_, *others) in zip(names, earlier.rows, strict=True)]
        return [" ".join([*_about_mixed(result), earlier.meaning]), TextTable(cells, earlier.headings, sides="<><")]
    parts: list[Part] = [*in_brief(result)]
    effects = result.effects
    if effects is None:
        return parts
    if not stated(effects):
        return [*parts, " ".join(_without_numbers(effects))]
    names = short_forms([printable(one.feature) for one in effects.features], _FEATURE_IN_A_CELL)
    rows = [
        (name, shortened(comparison(one), _COMPARISON_IN_A_CELL), in_words(one))
        for name, one in zip(names, effects.features, strict=True)
    ]
    return [*parts, meaning(effects), TextTable(rows, ("feature", "", "odds ratio (95 %)"), ends_in_text=True)]


def answer(result: Result) -> list[str]:
    """Answers "Which features matter?" with a claim and its reason; empty if the result says nothing about it."""
    effects = result.effects
    if effects is None:
        return _about_mixed(result)
    if not (known := stated(effects)):
        claim, reason = _without_numbers(effects)
        return [claim, " ".join([reason, *in_brief(result)]).strip()]
    higher = [one.feature for one in known if one.interval and one.interval[0] > 1]
    lower = [one.feature for one in known if one.interval and one.interval[1] < 1]
    directions = [
        f"{word} with {separation.listed(names, _NAMES_IN_AN_ANSWER)}"
        for word, names in (("rise", higher), ("fall", lower))
        if names
    ]
    claim = f"The odds of {_quoted(effects)} {', and '.join(directions)}." if directions else "No effect is clear."
    reasons = ["“Effect of each feature” below has the odds ratios."]
    if unclear := len(known) - len(higher) - len(lower):
        reasons.append(f"For {counted(unclear, 'feature')}, the interval allows both directions.")
    if unknown := len(effects.features) - len(known):
        reasons.append(f"The round cannot estimate the effect of {counted(unknown, 'feature')}, which may be large.")
    return [claim, " ".join([*reasons, *in_brief(result)])]


def stated(effects: Effects | None) -> list[FeatureEffect]:
    """Returns the features that have an odds ratio."""
    return [one for one in effects.features if one.odds_ratio is not None] if effects else []


def meaning(effects: Effects) -> str:
    """Says what the odds ratios are, and what they are not."""
    return (
        f"An odds ratio is the factor by which the odds of {_quoted(effects)} change with a feature, given all the"
        " others. These are associations, not causes, and they assume a logistic model. They are estimated from the"
        " reports, apart from the trained model."
    )


def comparison(effect: FeatureEffect) -> str:
    """Says to which difference an odds ratio belongs, as in ``per 10`` or ``vs female``."""
    if effect.compared_with is None:
        return f"per {effect.unit:,.10g}"
    return f"vs {effect.compared_with.removeprefix(f'{effect.column}=')}"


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


def _quoted(effects: Effects) -> str:
    return repr(shortened(effects.label, _NAME_IN_A_CELL))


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
    return [
        f"This round cannot rule out a large effect of {separation.listed(names, _NAMES_ON_A_PAGE)}.",
        f"The clusters mix {their} values, so the model understates {their} effect, or even reverses it. {_REMEDY}",
    ]
