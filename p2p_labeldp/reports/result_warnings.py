"""Warnings to show with a run's result, for example about a known seed, a large epsilon or small clusters."""

import math
from dataclasses import dataclass

from p2p_labeldp.reports import summary
from p2p_labeldp.reports.explanations import one_in
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.results.result import Result, ViewResult

SMALL_CLUSTER = 20
"""Number of members below which delta = 1/s^2 exceeds 1 in 400."""
LARGE_EPSILON = 3.0
"""Epsilon above which an observation can change the odds of a label by more than a factor of 20."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Caution:
    """A warning about a run's result: a machine-readable code, such as ``large-epsilon``, and a text for the user."""

    code: str
    text: str


def due(result: Result) -> list[Caution]:
    """Returns the warnings of a result, the most serious first."""
    views = {view.view: view for view in result.views}
    learner, everyone = views.get("learner"), views.get("learner+all")
    texts: dict[str, str] = {}
    if result.claim:
        texts["claimed"] = f"The guarantee is {result.claim}. noisy.csv can have true labels."
    if result.study:
        texts["study"] = (
            f"This run had a known seed ({result.seed}). Anyone who knows the seed can undo every random change,"
            " so these labels have no privacy. The numbers below hold for the same run without a seed."
        )
    if learner is None:
        texts["no-guarantee"] = "No cluster took part, so there is no guarantee."
    elif math.isinf(learner.epsilon):
        texts["no-privacy"] = "There is no guarantee against the learner: the labels were not changed."
    elif learner.epsilon > LARGE_EPSILON:
        texts["large-epsilon"] = (
            f"Epsilon against the learner is {places_up(learner.epsilon)}, above {LARGE_EPSILON:g}. This is a weak"
            " guarantee."
        )
    if result.conditions is not None and result.conditions.outside_proof:
        texts["outside-proof"] = (
            "Calls between members could fail in this run. The proof for a learner that follows the protocol does not"
            " cover that, so rely only on the local epsilon."
        )
    if learner is not None and result.peers and learner.delta >= 1 / result.peers:
        texts["delta"] = (
            f"Delta is {digits_up(learner.delta)} ({one_in(learner.delta)}), which is not below 1 in"
            f" {result.peers:,}, the number of participants. A delta of this size would also allow a mechanism that"
            " publishes one person's label. This mechanism does not do that. Larger clusters make delta smaller."
        )
    small = [cluster for cluster in result.clusters if cluster.size < SMALL_CLUSTER and cluster.delta > 0]
    if any(cluster.flip_probability is not None for cluster in small):
        subject = "1 cluster has" if len(small) == 1 else f"{len(small):,} clusters have"
        least = min(cluster.size for cluster in small)
        texts["small-clusters"] = (
            f"{subject} fewer than {SMALL_CLUSTER} members; the smallest has {least}. Small clusters protect less."
        )
    weaker = [view for view in result.views if _weaker(view, learner)]
    if weaker and "mates" not in views:  # masked sums, in which members forward no labels
        texts["coalitions"] = (
            "The noise allows for the number of malicious participants that the table states. With more of them,"
            " or if anyone may join, only its last line holds. One malicious participant can falsify the sums."
        )
    elif weaker:
        texts["coalitions"] = (
            "The guarantee against the learner alone does not hold if other participants or an observer of the"
            " network help the learner. For these cases, see the other lines."
        )
    if everyone is not None and LARGE_EPSILON < everyone.epsilon < math.inf:
        texts["large-local"] = (
            f"Against the learner with everyone else, epsilon is {places_up(everyone.epsilon)}, above"
            f" {LARGE_EPSILON:g}. In this case little protection is left."
        )
    if "curator" in views:
        texts["curator"] = "One trusted party sees all true labels."
    if (lost := result.turnout or result.conditions) is not None and lost.lost_clusters:
        texts["lost-clusters"] = (
            f"Clusters without any report: {len(lost.lost_clusters):,}. The model has learned nothing about their"
            " members, whose labels may be spent nevertheless."
        )
    if not result.complete:
        texts["incomplete"] = "The round was stopped early, so some reports are missing."
    for text in summary.unconverged(result):
        texts["not-converged"] = text
    if result.unverified:
        texts["unverified"] = "The data differ from the published data set of this name."
    return [Caution(code=code, text=text) for code, text in texts.items()]


def _weaker(view: ViewResult, learner: ViewResult | None) -> bool:
    if learner is None or not view.view.startswith("learner+"):
        return False
    return view.epsilon > learner.epsilon or view.delta > learner.delta
