"""The answers of a run in plain words: whether the model is of use, and what each adversary can learn.

The terminal, the report page and the dashboard all show these texts. Stored results keep the technical ones.
"""

import math
from dataclasses import dataclass

from p2p_labeldp.learning import convergence
from p2p_labeldp.reports import epsilon_scale, explanations, losses
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.results import gossip_spread, peer_guarantee
from p2p_labeldp.results.adversaries import LEARNER, NAMES, RULES, RuleClaims, ordered
from p2p_labeldp.results.peer_guarantee import PeerGuarantee
from p2p_labeldp.results.result import Result, ViewResult

_METHODS = {
    "local:": "own flip only",
    "the local value": "own flip only",
    "own share of the noise": "own noise only",
    "encryption:": "encryption",
    "trusted:": "sees the true labels",
    "no mechanism": "labels are unchanged",
    "exact:": "exact",
}
"""Plain name of a stored method that contains the key. The first match counts; every other method is a bound."""
_BOUND = "upper bound"
OUTSIDE_PROOF = (
    "In this run, calls between members could fail, which that proof does not cover. So only the local epsilon is"
    " proved here. With exchange.adversary=malicious, the proof holds on any network."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Protection:
    """The guarantee against one adversary, as it is shown: its name, what it sees, and the plain name of the method.

    Epsilon and delta are made comparable with those of weaker adversaries.
    """

    adversary: str
    sees: str
    guarantee: ViewResult
    method: str


def plain_method(stored: str) -> str:
    """Returns the short name that is printed for a stored accounting method."""
    return next((plain for part, plain in _METHODS.items() if part in stored), _BOUND)


def protections(result: Result) -> list[Protection]:
    """Returns the guarantee of the worst cluster against each adversary."""
    found, mechanism = [], mechanism_of(result)
    for stored, shown in zip(result.views, ordered(result.views), strict=True):
        name, sees = explanations.adversary(stored.view, mechanism)
        if stored.view == LEARNER:
            name = learner_alone(result)
        method = result.claim or plain_method(stored.method)
        if method == "exact" and shown != stored:
            method = _BOUND
        found.append(Protection(adversary=name, sees=sees, guarantee=shown, method=method))
    return found


def guarantee(result: Result) -> PeerGuarantee | None:
    """Returns what holds for every peer of the round; None if no cluster took part."""
    exchange = mechanism_of(result) == "resampling"
    return peer_guarantee.of_clusters(
        result.groups or result.clusters, open_to_all=result.open_to_all, exchange=exchange
    )


def rule(result: Result) -> RuleClaims | None:
    """Returns the rule that the guarantee of the whole round rests on; None unless peers exchanged their labels."""
    held = guarantee(result)
    return None if held is None else held.rule


def learner_alone(result: Result) -> str:
    """Names the adversary against which the round's epsilon holds."""
    held = guarantee(result)
    return NAMES[LEARNER] if held is None else held.learner


def admission(result: Result) -> list[str]:
    """Says who could join a real round, and what follows from that; empty for a simulation or a study."""
    held = guarantee(result)
    return [held.admission] if held is not None and held.admission else []


def other_rules(result: Result) -> list[str]:
    """Says what weakens the claim of ``rule``: clusters with an older rule, or simulated calls that can fail."""
    if result.conditions is not None and result.conditions.outside_proof:
        return [OUTSIDE_PROOF]
    held = guarantee(result)
    weakest = [cluster.id for cluster in result.clusters if held and cluster.adversary == held.adversary]
    if len(weakest) in (0, len(result.clusters)):
        return []
    others, which = len(result.clusters) - len(weakest), f"cluster{'s' * (len(weakest) != 1)} {losses.listed(weakest)}"
    return [
        f"This is the weakest rule of the round. It is that of {which}, where older peers took part."
        f" The other {'cluster has' if others == 1 else f'{others:,} clusters have'} the agreed pool."
    ]


def mechanism_of(result: Result) -> str:
    """Returns a mechanism with the same adversaries as the run's. A result names only the methods of its guarantees."""
    methods = " ".join(view.method for view in result.views)
    if any(view.view == "mates" for view in result.views):
        return "permute" if "permutation" in methods else "resampling"
    return "masked_counts" if "share of the noise" in methods else "uniform_rr"


def usefulness(result: Result) -> str:
    """Says in one sentence whether the model is of use, or why that is not known."""
    if result.verdict is not None:
        return str(result.verdict)
    if result.accuracy.private is not None:
        return f"The model has an accuracy of {result.accuracy.private:.3f} on held-out rows."
    if result.accuracy.held_out == 0 and result.outcomes.get("reported"):
        if result.turnout is not None:  # a real learner
            return "The learner has no labels to test the model; `predict` tests it on a table that has them."
        return "The model was not tested, because no rows were held out."
    return "No model was trained: there were no reports."


def training(result: Result) -> list[str]:
    """Names the model and the method with which it was trained; empty if the result does not have them."""
    if (learner := result.learner) is None:
        return []
    then = ", then recalibrated" if learner.method == "risk" else ""
    return [f"method {learner.method}: {learner.model.replace('_', ' ')}, fitted to {learner.fitted_to}{then}"]


def unconverged(result: Result) -> list[str]:
    """Says that a fit did not converge, and what to do; empty if all fits converged."""
    if (learner := result.learner) is None:
        return []
    if not learner.converged:
        return [convergence.NOT_CONVERGED]
    return [convergence.BASELINE_NOT_CONVERGED] if learner.baseline_converged is False else []


def risk_lines(result: Result) -> list[tuple[str, str]]:
    """Returns the name and value of each figure of a model for two classes; nothing for another model."""
    if result.verdict is None or (risk := result.verdict.risk) is None:
        return []
    case, other = sorted(result.verdict.classes, key=lambda one: one.label != risk.case)
    lines = [("AUC", str(risk.auc))]
    if risk.observed_to_expected is not None:
        lines.append(("observed / expected", str(risk.observed_to_expected)))
        lines.append(("calibration slope", str(risk.slope or "the held-out rows do not show it")))
    else:
        lines.append(("calibration", "none: with the method plain, scores are no risks"))
    flagged = f"{case.found} of {case.rows} {case.label!r}, {other.rows - other.found} of {other.rows} {other.label!r}"
    return [*lines, (f"flagged above {100 * risk.threshold:g} %", flagged)]


def privacy(result: Result) -> list[str]:
    """States epsilon against the learner and the local epsilon, in one sentence each. Only a proved epsilon is rated.

    A seeded run has no privacy, so its sentences are about the same run without a seed, and rate nothing.
    """
    views = {view.view: view for view in ordered(result.views)}
    learner, local = views.get("learner"), views.get("learner+all")
    if learner is None:
        return ["No cluster took part, so no label was released and there is no guarantee."]
    if math.isinf(learner.epsilon):
        return ["The labels have no privacy: the learner can learn them."]
    the, verb = ("Without a seed, the", "would be") if result.study else ("The", "is")
    followed, whom = rule(result), learner_alone(result)
    whom += "," * ("," in whom)
    unproved = result.conditions is not None and result.conditions.outside_proof
    rated = not (result.study or result.claim or unproved or followed == RULES[None])
    alone = f"{the} epsilon against the {whom} {verb} {_at_delta(learner, rated=rated)}."
    alone += f" Every epsilon here is {result.claim}." * bool(result.claim)
    if unproved:
        alone += " This is not proved for a network on which calls can fail."
    if "curator" in views:
        return [alone, "There is no local epsilon: a trusted curator sees the true labels."]
    if local is None or math.isinf(local.epsilon):
        return [alone, "There is no local epsilon: with the help of others, the learner can learn the labels."]
    stated = _at_delta(local, rated=not (result.study or result.claim))
    return [alone, f"{the} local epsilon, which holds whatever all others do, {verb} {stated}."]


def gossip(result: Result) -> list[str]:
    """States how many peers knew their cluster when the rosters were signed; empty for a round without gossip."""
    return [] if result.gossip is None else [gossip_spread.sentence(result.gossip)]


def conditions(result: Result) -> list[str]:
    """States what the round lost, in simulated conditions or with real peers; empty for any other round."""
    return losses.lines(result)


def _at_delta(view: ViewResult, *, rated: bool) -> str:
    rating = f": {epsilon_scale.rating(view.epsilon, view.delta)} protection" if rated else ""
    return f"{places_up(view.epsilon)} at delta {digits_up(view.delta)}{rating}"
