"""The section "Privacy" of a finished or a planned round of labels. Epsilons and deltas are rounded up.

It is a small table with the guarantee against the learner alone and the local one, followed by what each row rests on.
Only a proved guarantee is rated as strong, moderate or weak.
"""

import math
import re
from collections.abc import Iterable, Iterator, Sequence

from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports import chances, privacy_answer
from p2p_labeldp.reports.privacy_answer import Claims, Protection
from p2p_labeldp.reports.terminal.layout import Marked, Part, TextSection, TextTable, Tone, warning
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.adversaries import LEARNER, NAMES, RULES, name_of
from p2p_labeldp.results.peer_guarantee import PeerGuarantee
from p2p_labeldp.results.result import Result
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.remedies import Reader

TITLE = "Privacy"
PUBLIC_FEATURES = "The features are public."
SMALLER_IS_BETTER = "Epsilon limits what others learn about one {}; smaller is better."
LOCAL_ROW = "The last row is the local epsilon, which holds whatever all others do."
NO_LOCAL = "There is no local epsilon: with the help of others, the learner can learn the labels."
SHUFFLER = "The first row needs a trusted shuffler."
NOT_PROVED = "not proved"
PER_ROW = "per row"
_IMPLIED = "* Rated by a later row, whose guarantee also holds against this party."
_EVERYONE = "learner+all"
_HEADINGS = ("a label is protected against the", "epsilon", "delta", "")
_SHORT_NAMES = {  # of at most 38 letters, so that a row fits behind the prefix of `docker compose up`
    RULES["malicious"].learner: "learner alone, even if malicious",
    RULES["curious"].learner: "learner alone, if honest but curious",
    NAMES[_EVERYONE]: "learner and any malicious members",
    "learner and any number of malicious members": "learner and any malicious members",
    "features and label are protected against": "a row is protected against",
}


def seeded(seed: int) -> Marked:
    """Says that a seeded run is not private, and introduces the guarantee that it would otherwise have."""
    return Marked(Tone.WARNING, "None in this run,", f"because its seed ({seed}) is known. Without a seed:")


def row(
    adversary: str, epsilon: float, delta: float, rating: str = "", *, people: int = 0
) -> tuple[str, str, str, str]:
    """Returns a guarantee as a row of a table. A given ``rating`` replaces that of the scale for ``people``."""
    rating = rating or ("none" if math.isinf(epsilon) else epsilon_scale.rating(epsilon, delta, people=people))
    return adversary, places_up(epsilon), digits_up(delta), rating


def rated_table(rows: Sequence[Sequence[str]], notes: Iterable[str] = (), heading: str = _HEADINGS[0]) -> list[Part]:
    """Returns the table of guarantees. If the ``notes`` warn of several rows of one person, it is not praised."""
    rows = [(*cells, _implied_rating(rating, rows[place + 1 :])) for place, (*cells, rating) in enumerate(rows)]
    remarks: list[Part] = [_IMPLIED] if any(rating.endswith("*") for *_, rating in rows) else []
    notes = list(notes)
    if privacy_answer.several_rows(notes):
        rows = [(*cells, re.sub("strong|moderate", PER_ROW, rating)) for *cells, rating in rows]
    remarks += [Marked(Tone.WARNING, f"{limit.claim}:", f"{limit.reason}.") for limit in privacy_answer.limits(notes)]
    return [TextTable(rows, (heading, *_HEADINGS[1:]), sides="<>><", short_names=_SHORT_NAMES), *remarks]


def _implied_rating(own: str, later_rows: Sequence[Sequence[str]]) -> str:
    """Returns a row's rating, or with a star the better one of a stronger adversary. Those are in the later rows."""
    ranks = epsilon_scale.RANKS
    stronger = [rating for adversary, *_, rating in later_rows if adversary != NAMES["mates"] and rating in ranks]
    best = max(stronger, key=lambda rating: ranks[rating], default="none")
    return f"{best}*" if own in ranks and ranks[best] > ranks[own] else own


def of_result(result: Result, *, verbose: bool, reader: Reader, strict_epsilon: float | None = None) -> TextSection:
    """Returns the section of a finished round. ``strict_epsilon`` is its epsilon at delta = 1/n, if it has one."""
    claims = privacy_answer.decided(result)
    if claims.learner is None:
        reason = "no cluster took part, so no label was released."
        return TextSection(TITLE, [Marked(Tone.WARNING, "No guarantee:", reason)])
    if math.isinf(claims.learner.epsilon):
        reason = f"the learner can learn the labels. {PUBLIC_FEATURES}"
        if result.claim:
            reason = f"an epsilon is {result.claim}. {_about_other_data(result)}"
        return TextSection(TITLE, [Marked(Tone.BAD, "None:", reason)])

    protections = [one for one in privacy_answer.protections(result) if verbose or _is_essential(one, claims)]
    parts: list[Part] = [SMALLER_IS_BETTER.format("label") if result.seed is None else seeded(result.seed)]
    parts += rated_table([_rated(one, claims, is_claimed=bool(result.claim)) for one in protections], result.notes)
    conditions = [*_about_learner(claims, result.claim, verbose=verbose), _about_local(claims, result.claim, verbose)]
    parts.append(" ".join([*map(reader, conditions), _about_other_data(result)]))
    parts += map(warning, claims.admission) if result.open_to_all else claims.admission
    if verbose:
        parts += map(str, privacy_answer.about_columns(result))
        parts += _details(result, protections, strict_epsilon)
    return TextSection(TITLE, parts)


def _about_other_data(result: Result) -> str:
    """Says what holds for the features, and for the held-out labels if figures about them are published."""
    if result.accuracy.epsilon is not None:
        return f"The features are public. Held-out labels have epsilon {places_up(result.accuracy.epsilon)}."
    if result.accuracy.private is not None and result.seed is None:  # a run that a version up to 0.15.0 has saved
        return "The features are public, and the held-out labels were not protected."
    return PUBLIC_FEATURES


def of_plan(
    guarantee: PeerGuarantee, mechanism: str, *, about_masks: str, verbose: bool, notes: Iterable[str] = ()
) -> tuple[list[Part], str]:
    """Returns the ``rated_table`` and its conditions for a round that has not begun, from the limits of its peers."""
    rows = [
        row(guarantee.learner, guarantee.epsilon, guarantee.delta),
        row(name_of(_EVERYONE, mechanism), guarantee.local_epsilon, 0.0),
    ]
    rule = guarantee.rule
    condition = about_masks if rule is None else str(rule) if verbose else rule.first_row
    if math.isinf(guarantee.epsilon):
        condition = "The peers accept rounds without any privacy."
    conditions = f"{condition} {about_last_row(guarantee.local_epsilon)} {PUBLIC_FEATURES}"
    return rated_table(rows, notes, "the peers insist on protection against the"), conditions


def about_last_row(local_epsilon: float) -> str:
    """Explains the last row of a table, which has this local epsilon."""
    return NO_LOCAL if math.isinf(local_epsilon) else LOCAL_ROW


def at_larger_delta(epsilon: float, delta: float) -> str:
    """States the other guarantee against colluders. No table has it, because readers would compare its epsilon."""
    return f"The second row can also be stated as epsilon {places_up(epsilon)} at the larger delta {digits_up(delta)}."


def _is_essential(protection: Protection, claims: Claims) -> bool:
    """Whether the short form has this adversary. That of a masked sum has all, because its proof names colluders."""
    view = protection.guarantee.view
    if view == LEARNER:
        return not _is_only_local(claims)
    return view == _EVERYONE or (kinds.is_masked(claims.mechanism) and view.startswith(LEARNER))


def _is_only_local(claims: Claims) -> bool:
    """Whether the local guarantee is as strong as that against the learner, which then adds nothing."""
    learner, local = claims.learner, claims.local
    if learner is None or local is None:
        return False
    return local.epsilon <= learner.epsilon and local.delta <= learner.delta


def _rated(protection: Protection, claims: Claims, *, is_claimed: bool) -> tuple[str, ...]:
    view = protection.guarantee
    rating = NOT_PROVED if is_claimed or claims.lacks_proof(view) else ""
    return row(protection.adversary, view.epsilon, view.delta, rating, people=claims.unflipped_people)


def _about_learner(claims: Claims, claim: str, *, verbose: bool) -> Iterator[str]:
    """Yields what the guarantee against the learner alone rests on."""
    if claim:
        yield f"Every epsilon here is {claim}."
    yield from claims.about_masks
    if verbose and claims.rule is not None:
        yield from (str(claims.rule), *claims.caveats)
    elif not verbose and _is_only_local(claims):  # the table then has no row for the learner alone
        return
    elif claims.outside_proof:
        yield "Calls could fail in this run, so the first row is not proved."
    elif claims.rule is not None:
        yield from (claims.rule.first_row, *claims.caveats)
    elif claims.mechanism == "permute":
        yield SHUFFLER


def _about_local(claims: Claims, claim: str, verbose: bool) -> str:
    local = claims.local
    if claims.curator:
        return "There is no local epsilon: a trusted curator sees the true labels."
    if local is None or math.isinf(local.epsilon):
        return "No local epsilon is claimed." if claim else NO_LOCAL
    if claim:
        return "The last row is the claimed local epsilon."
    if not verbose:
        return "This is the local epsilon, which holds whatever all others do." if _is_only_local(claims) else LOCAL_ROW
    sentence = f"The local epsilon, which holds whatever all others do, is {places_up(local.epsilon)}."
    return f"{sentence} With it, {chances.about_guessing(local.epsilon, local.delta)}."


def _details(result: Result, protections: Sequence[Protection], strict_epsilon: float | None) -> list[Part]:
    worst = f", each in the worst of {len(result.clusters):,} clusters" if len(result.clusters) > 1 else ""
    methods = "; ".join(one.method for one in protections)
    parts: list[Part] = [f"How the rows were calculated{worst}: {methods}."]
    parts += [at_larger_delta(view.epsilon, view.delta) for view in result.views if view.delta > result.views[0].delta]
    parts.append(epsilon_scale.DESCRIPTION)
    if strict_epsilon is not None:
        parts.append(privacy_answer.at_one_in_n(strict_epsilon, result.peers))
    return parts
