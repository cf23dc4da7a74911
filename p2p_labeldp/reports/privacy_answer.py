"""Answers "How private are the labels?" in words.

``decided`` finds out once what may be claimed for a result. ``statements`` words that for the report page, and
``terminal.privacy_section`` for the terminal and the dashboard. All of them show the table of ``protections``. So they
cannot make different claims about one run.

The answer rates only what is proved, and names the adversary of each rating. Its first statement is the one that a
reader must not miss, so a seeded run begins by saying that it is not private.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from p2p_labeldp.data.user_tables.findings import KEPT_AS_ASKED, about_several_rows
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports import chances, explanations
from p2p_labeldp.results import epsilon_scale, masked_rounds, peer_guarantee
from p2p_labeldp.results.adversaries import LEARNER, NAMES, RULES, RuleClaims, at_one_delta
from p2p_labeldp.results.peer_guarantee import PeerGuarantee
from p2p_labeldp.results.result import Result, ViewResult, with_codes
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.wording import in_quotes, listed_ids

METHODS = {
    "exact": "exact",
    "bound": "upper bound",
    "local": "own flip only",
    "own_noise": "own noise only",
    "encryption": "encryption",
    "trusted": "sees the true labels",
    "unchanged": "labels are unchanged",
}
"""Printed name of a method, by its code."""
_MALICIOUS = Wording("--adversary malicious", python="adversary='malicious'", plain="the rule for a malicious learner")
OUTSIDE_PROOF = (
    "In this run, calls between members could fail, which that proof does not cover. So only the local epsilon is"
    " proved here. With " + _MALICIOUS + ", the proof holds on any network."
)
_MASKS_NOT_PROVED = "It is not proved that the masks hide all but these sums from a learner that breaks the protocol."
_HELP = {
    "resampling": "a malicious participant or an observer of the network helps the learner",
    "permute": "the party that mixes the labels helps the learner, or all other participants do",
}
"""When only the local epsilon is left, by mechanism."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Claims:
    """What may be claimed for the labels of one round.

    Args:
        mechanism: The code of the mechanism.
        learner: The guarantee against the learner alone; None if no cluster took part.
        local: The guarantee that holds whatever all others do; None if there is a ``curator``.
        curator: Whether a trusted party sees the true labels.
        whom: Name of the adversary against which ``learner`` holds.
        outside_proof: Whether simulated calls could fail, so that only ``local`` is proved.
        rule: The weakest rule of the clusters; None unless peers exchanged their labels.
        caveats: What weakens the claim of ``rule``: clusters with a weaker rule, or calls that could fail.
        admission: Who could join a real round, and what follows from that; empty for a simulation or a study.
        about_masks: What is proved for a masked sum, and who can rely on it; empty for other mechanisms.
        unflipped_people: The number of peers if they do not flip their labels, and otherwise 0.
    """

    mechanism: str
    learner: ViewResult | None
    local: ViewResult | None
    curator: bool
    whom: str
    outside_proof: bool
    rule: RuleClaims | None
    caveats: list[str]
    admission: list[str]
    about_masks: list[str]
    unflipped_people: int

    def lacks_proof(self, view: ViewResult) -> bool:
        """Returns whether a guarantee needs the proof of the rule, and that proof does not cover this round."""
        needs_proof_of_rule = view.view.startswith(LEARNER) and view.view != "learner+all"
        return needs_proof_of_rule and (self.outside_proof or self.rule == RULES[None])


@dataclass(frozen=True, slots=True, kw_only=True)
class Protection:
    """The guarantee against one adversary, as it is shown: its name, what it sees, and the plain name of the method."""

    adversary: str
    sees: str
    guarantee: ViewResult
    method: str


@dataclass(frozen=True, slots=True)
class PrivacyClaim:
    """One part of the answer: what holds, and the reason or the numbers behind it."""

    claim: str
    reason: str

    def __str__(self) -> str:
        return f"{self.claim}: {self.reason}."


_SEVERAL_ROWS = PrivacyClaim(
    "Some people are protected less",
    "they seem to have several rows, and k rows give up to k times each epsilon, with a larger delta",
)


def several_rows(notes: Iterable[str]) -> PrivacyClaim | None:
    """Returns what a reader must know first, if the ``notes`` on a table warn of several rows of one person."""
    return _SEVERAL_ROWS if about_several_rows(notes) else None


def limits(notes: Sequence[str]) -> list[PrivacyClaim]:
    """Returns what the owner of a table has accepted, as far as its ``notes`` show that."""
    kept = [
        PrivacyClaim(
            "Kept columns can give labels or people away",
            f"{note.removesuffix(KEPT_AS_ASKED)}public on request, and no epsilon covers what a public column reveals",
        )
        for note in notes
        if note.endswith(KEPT_AS_ASKED)
    ]
    return [*filter(None, [several_rows(notes)]), *kept]


def rated_subject(seed: int | None, notes: Iterable[str]) -> tuple[str, str]:
    """Returns the subject and the verb of the sentence that rates the protection."""
    subject = "protection of one row" if several_rows(notes) else "protection"
    return (f"The {subject}", "is") if seed is None else (f"Without a seed, the {subject}", "would be")


def decided(result: Result) -> Claims:
    """Decides what may be claimed for a result."""
    mechanism = str(with_codes(result).mechanism)
    views = {view.view: view for view in at_one_delta(result.views)}
    clusters = result.groups or result.clusters
    guarantee = peer_guarantee.of_clusters(clusters, open_to_all=result.open_to_all, exchange=mechanism == "resampling")
    outside_proof = result.conditions is not None and result.conditions.outside_proof
    return Claims(
        mechanism=mechanism,
        learner=views.get(LEARNER),
        local=None if "curator" in views else views.get("learner+all"),
        curator="curator" in views,
        whom=NAMES[LEARNER] if guarantee is None else guarantee.learner,
        outside_proof=outside_proof,
        rule=None if guarantee is None else guarantee.rule,
        caveats=[OUTSIDE_PROOF] if outside_proof else _older_rule(result, guarantee),
        admission=[guarantee.admission] if guarantee is not None and guarantee.admission else [],
        about_masks=_about_masks(result, mechanism),
        unflipped_people=result.peers if all(one.flip_probability is None for one in result.clusters) else 0,
    )


def _about_masks(result: Result, mechanism: str) -> list[str]:
    """The proof is about the protocol. The population engine runs none, and allows groups that peers would refuse."""
    if result.groups:
        return masked_rounds.what_is_proved(result.views, open_to_all=result.open_to_all)
    return [_MASKS_NOT_PROVED] if mechanism == "masked_feature_sums" else []


def _older_rule(result: Result, guarantee: PeerGuarantee | None) -> list[str]:
    """Names the clusters of a saved run that followed the rule 0.2.0, if its other clusters had an agreed pool."""
    weakest = [cluster.id for cluster in result.clusters if guarantee and cluster.adversary == guarantee.adversary]
    if len(weakest) in (0, len(result.clusters)):
        return []
    others = len(result.clusters) - len(weakest)
    noun = "cluster" if len(weakest) == 1 else "clusters"
    which = f"{noun} {listed_ids(weakest)}"
    return [
        f"This is the weakest rule of the round. It is that of {which}, where older peers took part."
        f" The other {'cluster has' if others == 1 else f'{others:,} clusters have'} the agreed pool."
    ]


def protections(result: Result) -> list[Protection]:
    """Returns the guarantee of the worst cluster against each adversary, at the delta of the learner alone."""
    claims = decided(result)
    entries = []
    for view in at_one_delta(with_codes(result).views):
        name, sees = explanations.adversary(view.view, claims.mechanism)
        name = claims.whom if view.view == LEARNER else name
        method = result.claim or METHODS[view.method_code or "bound"]
        entries.append(Protection(adversary=name, sees=sees, guarantee=view, method=method))
    return entries


def statements(result: Result) -> list[PrivacyClaim]:
    """Returns the answer for a round of labels, the most important statement first."""
    claims = decided(result)
    learner = claims.learner
    local = claims.local
    if learner is None:
        return [PrivacyClaim("There is no guarantee", "no cluster took part, so no label was released")]
    if math.isinf(learner.epsilon) and result.claim:
        return [PrivacyClaim("There is no guarantee", f"an epsilon is {result.claim}")]
    if math.isinf(learner.epsilon):
        return [PrivacyClaim("The labels are not private", "the learner can learn them")]
    answer = [] if result.seed is None else [seeded(result.seed, "labels")]
    answer += limits(result.notes)
    if result.claim:
        return [
            *answer,
            PrivacyClaim("No privacy is proved", f"the guarantee of {_format_guarantee(learner)} is {result.claim}"),
        ]
    subject, verb = rated_subject(result.seed, result.notes)
    if local is not None and claims.outside_proof:
        proved = PrivacyClaim(f"{subject} that is proved {verb} {_rating(local, claims)}", _explain_by_test(local))
        why = "calls between participants could fail in this run, and the proof does not cover that"
        return [
            *answer,
            proved,
            PrivacyClaim(f"The smaller {_format_guarantee(learner)} against the learner is not proved", why),
        ]
    whom = claims.whom
    if claims.rule == RULES[None]:
        whom += " and no member is missing or late"
    rating = _rating(learner, claims)
    if local is not None:
        is_as_strong = local.epsilon <= learner.epsilon and local.delta <= learner.delta
        if is_as_strong or epsilon_scale.RANKS[_rating(local, claims)] > epsilon_scale.RANKS[rating]:
            against_all = f"{subject} {verb} {_rating(local, claims)}, whatever all others do"
            answer.append(PrivacyClaim(against_all, _explain_by_test(local)))
            second = PrivacyClaim(f"There {verb} a second guarantee against the {whom}", _format_guarantee(learner))
            return answer if is_as_strong else [*answer, second]
    answer.append(PrivacyClaim(f"{subject} {verb} {rating} against the {whom}", _explain_by_test(learner)))
    if claims.curator:
        answer.append(PrivacyClaim(f"There {verb} none against the curator", "this trusted party sees all true labels"))
    elif local is not None:
        answer.append(_with_help(claims, local, verb, open_to_all=bool(result.open_to_all)))
    return answer


def about_columns(result: Result) -> list[PrivacyClaim]:
    """Says how well the public columns predict a label; empty if there is no guarantee that this could qualify.

    No check of a table settles whether that is acceptable. The score is that of one model, which has learned from noisy
    labels, so it is no upper limit. It follows from the released counts of the held-out rows, and costs no privacy.
    """
    learner = decided(result).learner
    if learner is None or math.isinf(learner.epsilon):
        return []
    reason = "this run has not measured how well they predict it"
    if score := _held_out_score(result):
        reason = f"from them alone, this run's model {score}, and another model may do better"
    return [PrivacyClaim("Epsilon does not limit what the public columns tell about a label", reason)]


def _held_out_score(result: Result) -> str:
    verdict, accuracy = result.verdict, result.accuracy
    about = "" if accuracy.epsilon is None else "about "
    if verdict is not None and verdict.risk is not None:
        return f"reaches an AUC of {about}{verdict.risk.auc}, where guessing gets 0.5 and certainty 1"
    if accuracy.private is None:
        return ""
    right = f"gets {about}{100 * accuracy.private:.0f} of 100 labels right"
    if verdict is None:
        return right
    constant = f"always predicting {in_quotes(verdict.commonest)}"
    return f"{right}, where {constant} gets {about}{100 * verdict.constant_accuracy:.0f}"


def seeded(seed: int | None, data: str) -> PrivacyClaim:
    """Says that the ``data`` of a seeded run are not private."""
    return PrivacyClaim(f"The {data} are not private", f"anyone who knows seed {seed} can undo the noise")


def at_one_in_n(epsilon: float, peers: int) -> str:
    """States the epsilon of the worst cluster at the delta that reviewers often ask for."""
    return (
        f"At a delta of 1/{peers:,}, which is 1 divided by the number of peers, epsilon against the learner alone is at"
        f" most {places_up(epsilon)}, under the same conditions."
    )


def _with_help(claims: Claims, local: ViewResult, verb: str, *, open_to_all: bool) -> PrivacyClaim:
    """States what is left if the conditions of the epsilon against the learner alone are not met."""
    case = _HELP.get(claims.mechanism, "the other participants help the learner")
    if kinds.is_masked(claims.mechanism):
        case = "more participants help the learner than the noise allows for"
    if claims.rule in (RULES["curious"], RULES[None]):
        case = (
            "the learner cheats or watches the network, a malicious participant helps it, or participants cannot"
            " reach each other"
        )
    if open_to_all:
        case = f"the learner adds members of its own, as it could in this open round, or if {case}"
    if math.isinf(local.epsilon):
        return PrivacyClaim(f"There {verb} none if {case}", "the learner can then learn the labels")
    detections = _detections_in_100(local)
    reason = (
        f"{chances.about_local(local.epsilon, local.delta)}. The same test can then say “yes” up to {detections} times"
        f" in 100 (local {_format_guarantee(local)})"
    )
    # "Moderate" would reassure a reader about a guess that can be right 95 times in 100.
    word = "weak" if _rating(local, claims) == "weak" else "weaker"
    return PrivacyClaim(f"It {verb} {word} if {case}", reason)


def _explain_by_test(view: ViewResult) -> str:
    """Explains a guarantee by a test of one person. It would be false for a test across people: their features differ,
    and a good model finds many cases from the features alone."""
    return (
        f"take any test of whether one person has a certain label. If it says “yes” {chances.FALSE_ALARMS} times"
        f" in 100 when this person does not have the label, it says “yes” at most {_detections_in_100(view)} times in"
        f" 100 when the same person has it ({_format_guarantee(view)})"
    )


def _detections_in_100(view: ViewResult) -> int:
    return chances.found_in_100(view.epsilon, view.delta)


def _rating(view: ViewResult, claims: Claims) -> str:
    return epsilon_scale.rating(view.epsilon, view.delta, people=claims.unflipped_people)


def _format_guarantee(view: ViewResult) -> str:
    return f"epsilon {places_up(view.epsilon)} at delta {digits_up(view.delta)}"
