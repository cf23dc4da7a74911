"""Answers "How private are the labels?" in words, for the report page and the dashboard.

The answer rates only what is proved, and names the adversary of each rating. Its first statement is the one that a
reader must not miss, so a seeded run begins by saying that it has no privacy.
"""

import math
from dataclasses import dataclass

from p2p_labeldp.reports import epsilon_scale, explanations, summary
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.results.adversaries import RULES, ordered
from p2p_labeldp.results.result import Result, ViewResult

_HELP = {
    "resampling": "a malicious participant or an observer of the network helps the learner",
    "permute": "the party that mixes the labels helps the learner, or all other participants do",
    "masked_counts": "more participants help the learner than the noise allows for",
}
"""When only the local epsilon is left, by mechanism."""


@dataclass(frozen=True, slots=True)
class Statement:
    """One part of the answer: what holds, and the reason or the numbers behind it."""

    claim: str
    reason: str

    def __str__(self) -> str:
        return f"{self.claim}: {self.reason}."


def statements(result: Result) -> list[Statement]:
    """Returns the answer for a round of labels, the most important statement first."""
    views = {view.view: view for view in ordered(result.views)}
    learner, local = views.get("learner"), views.get("learner+all")
    if learner is None:
        return [Statement("There is no guarantee", "no cluster took part, so no label was released")]
    if math.isinf(learner.epsilon):
        return [Statement("The labels are not private", "the learner can learn them")]
    found = [seeded(result.seed, "labels")] if result.study else []
    if result.claim:
        return [*found, Statement("No privacy is proved", f"the guarantee of {_numbers(learner)} is {result.claim}")]
    subject, verb = ("Without a seed, the protection", "would be") if result.study else ("The protection", "is")
    if local is not None and result.conditions is not None and result.conditions.outside_proof:
        proved = Statement(f"{subject} that is proved {verb} {_rated(local)}", _test(local))
        why = "calls between participants could fail in this run, and the proof does not cover that"
        return [*found, proved, Statement(f"The smaller {_numbers(learner)} against the learner is not proved", why)]
    trusted = "curator" in views
    if local is not None and not trusted and local.epsilon <= learner.epsilon and local.delta <= learner.delta:
        return [*found, Statement(f"{subject} {verb} {_rated(local)}, whatever all others do", _test(local))]
    rule = summary.rule(result)
    whom = summary.learner_alone(result)
    whom += " and no member is missing or late" * (rule == RULES[None])
    found.append(Statement(f"{subject} {verb} {_rated(learner)} against the {whom}", _test(learner)))
    if trusted:
        found.append(Statement(f"There {verb} none against the curator", "this trusted party sees all true labels"))
    elif local is not None:
        found.append(_with_help(result, local, verb))
    return found


def seeded(seed: int | None, data: str) -> Statement:
    """Says that the ``data`` of a seeded run have no privacy."""
    return Statement(f"The {data} are not private", f"anyone who knows seed {seed} can undo the noise")


def _with_help(result: Result, local: ViewResult, verb: str) -> Statement:
    """States what is left if the conditions of the epsilon against the learner alone are not met."""
    case = _HELP.get(summary.mechanism_of(result), "the other participants help the learner")
    if summary.rule(result) in (RULES["curious"], RULES[None]):
        case = (
            "the learner cheats or watches the network, a malicious participant helps it, or participants cannot"
            " reach each other"
        )
    if result.open_to_all:
        case = f"the learner adds members of its own, as it could in this open round, or if {case}"
    if math.isinf(local.epsilon):
        return Statement(f"There {verb} none if {case}", "the learner can then learn the labels")
    reason = f"the same test can then say “yes” up to {_found(local)} times in 100 (local {_numbers(local)})"
    return Statement(f"It {verb} {_rated(local)} if {case}", reason)


def _test(view: ViewResult) -> str:
    """Explains a guarantee by a test of one person. It would be false for a test across people: their features differ,
    and a good model finds many cases from the features alone."""
    return (
        f"take any test of whether one person has a certain label. If it says “yes” {explanations.FALSE_ALARMS} times"
        f" in 100 when this person does not have the label, it says “yes” at most {_found(view)} times in 100 when the"
        f" same person has it ({_numbers(view)})"
    )


def _found(view: ViewResult) -> int:
    return explanations.found_in_100(view.epsilon, view.delta)


def _rated(view: ViewResult) -> str:
    return epsilon_scale.rating(view.epsilon, view.delta)


def _numbers(view: ViewResult) -> str:
    return f"epsilon {places_up(view.epsilon)} at delta {digits_up(view.delta)}"
