"""What the reader of a run's result must not overlook, for example a known seed, a large epsilon or small clusters.

There are two kinds. A *warning* is about this run, and says what the user can do about it. A *limit* comes with the
mechanism, so nearly every run has it. Pages highlight only the warnings, because readers learn to skip a colour that
they see every time.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports import summary
from p2p_labeldp.reports.explanations import one_in
from p2p_labeldp.reports.privacy_answer import Claims, decided
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.epsilon_scale import SMALL_CLUSTER
from p2p_labeldp.results.result import Result, ViewResult
from p2p_labeldp.results.rounding import digits_up, places_up

LARGE_EPSILON = epsilon_scale.WEAK_ABOVE
"""Epsilon above which an observation can change the odds of a label by more than a factor of 20."""

_AGAIN = " A further run on the same labels adds to epsilon if both results are shared."


@dataclass(frozen=True, slots=True, kw_only=True)
class Caution:
    """A warning about a run's result, or a limit of its mechanism.

    Args:
        code: A name for programs, such as ``large-epsilon``. It stays when the text is reworded.
        text: What the reader must know.
        remedy: What the user can do, in words that need no knowledge of the commands. Empty for a limit.
        option: The command-line arguments that carry out the remedy, if there are any.
    """

    code: str
    text: str
    remedy: str = ""
    option: str = ""


def due(result: Result) -> list[Caution]:
    """Returns the warnings and limits of a result. Those that cancel the guarantee come first."""
    claims = decided(result)
    return [
        *_about_the_guarantee(result, claims),
        *(() if result.claim else _about_delta(result, claims)),  # no setting changes a claimed delta
        *_limits(result, claims),
        *_about_the_round(result),
    ]


def _about_the_guarantee(result: Result, claims: Claims) -> Iterator[Caution]:
    if result.claim:
        yield Caution(
            code="claimed",
            text=f"The guarantee is {result.claim}. The saved file noisy.csv can have true labels.",
            remedy="Use a built-in mechanism for real labels, or have the proof of this one checked.",
        )
    if result.seed is not None:
        yield Caution(
            code="study",
            text=f"This run had a known seed ({result.seed}). Anyone who knows the seed can undo every random change,"
            " so these labels are not private. The guarantees are those of the same run without a seed.",
            remedy="Use a seed only for tests and public data. A run on your own table has none unless you give one.",
        )
    if (learner := claims.learner) is None:
        yield Caution(
            code="no-guarantee",
            text="No cluster took part, so there is no guarantee.",
            remedy="Find out why too few participants joined, and run the round again.",
        )
    elif math.isinf(learner.epsilon) and result.claim:
        pass  # a variant that states no epsilon has the first warning
    elif math.isinf(learner.epsilon):
        yield Caution(
            code="no-privacy",
            text="There is no guarantee against the learner: the labels were not changed.",
            remedy="Treat the saved files like the true labels. For privacy, use a mechanism that changes labels.",
        )
    elif epsilon_scale.is_weak(learner.epsilon):
        yield Caution(
            code="large-epsilon",
            text=f"Epsilon against the learner is {places_up(learner.epsilon)}, above {LARGE_EPSILON:g}. This is weak"
            " protection.",
            remedy=f"Choose a smaller epsilon, which costs accuracy.{_AGAIN}",
            option=f"--epsilon {epsilon_scale.STRONG_UP_TO:g}",
        )
    if result.open_to_all and learner is not None:
        yield Caution(
            code="open-round",
            text="Anyone could join this round, so the learner could have added members of its own. Unless you trust"
            " the learner not to do that, rely only on the local epsilon.",
            remedy="In the next round, admit only participants that a party other than the learner has enrolled.",
            option="--set policy.enrolment_key=ID",
        )
    if claims.outside_proof:
        yield Caution(
            code="outside-proof",
            text="Calls between members could fail in this run. The proof for a learner that follows the protocol does"
            " not cover that, so rely only on the local epsilon.",
            remedy="Use the rule for a malicious learner, whose proof holds on any network.",
            option="--adversary malicious",
        )


def _about_delta(result: Result, claims: Claims) -> Iterator[Caution]:
    flipping = [cluster for cluster in result.clusters if cluster.delta > 0 and cluster.flip_probability is not None]
    learner = claims.learner
    # Where labels are flipped, delta follows from the size of a cluster. Elsewhere the user chooses it.
    if not flipping and learner is not None and result.peers and learner.delta >= 1 / result.peers:
        yield Caution(
            code="delta",
            text=f"Delta is {digits_up(learner.delta)} ({one_in(learner.delta)}). It should be below 1 in"
            f" {result.peers:,}, the number of participants, because a larger delta would also allow a mechanism that"
            " publishes one person's label. This mechanism does not do that.",
            remedy=f"Choose a smaller delta.{_AGAIN}",
        )
    if small := [cluster.size for cluster in flipping if cluster.size < SMALL_CLUSTER]:
        # With fewer members, that size would leave a single cluster, from which no model can be learned.
        can_be_larger = sum(cluster.size for cluster in flipping) >= 2 * SMALL_CLUSTER
        # If outages have kept peers out of the rosters, clusters that were planned with that size would shrink too.
        has_outages = result.conditions is not None and result.conditions.outage_share > 0
        have_shrunk = has_outages and sum(cluster.size for cluster in result.clusters) < result.peers
        subject = "1 cluster has" if len(small) == 1 else f"{len(small):,} clusters have"
        yield Caution(
            code="small-clusters",
            text=f"{subject} fewer than {SMALL_CLUSTER} members; the smallest has {min(small)}. Small clusters have a"
            " large delta, so they protect less.",
            remedy="Use larger clusters or more participants." if can_be_larger else "Use more participants.",
            option=f"--cluster-size {SMALL_CLUSTER}" if can_be_larger and not have_shrunk else "",
        )


def _limits(result: Result, claims: Claims) -> Iterator[Caution]:
    everyone = next((view for view in result.views if view.view == "learner+all"), None)
    if any(_weaker(view, claims.learner) for view in result.views):
        text = (
            "The guarantee against the learner alone does not hold if other participants or an observer of the network"
            " help the learner. The table of who can learn what has the guarantees for these cases."
        )
        if kinds.is_masked(claims.mechanism):
            text = (
                "The noise allows for the number of malicious participants in the table of who can learn what. With"
                " more of them, or if anyone may join, only the last line of that table holds. One malicious"
                " participant can falsify the sums."
            )
        yield Caution(code="coalitions", text=text)
    if everyone is not None and epsilon_scale.is_weak(everyone.epsilon) and math.isfinite(everyone.epsilon):
        name = "The claimed local epsilon" if result.claim else "The local epsilon, which holds whatever all others do,"
        yield Caution(
            code="large-local",
            text=f"{name} is {places_up(everyone.epsilon)}, above {LARGE_EPSILON:g}. This leaves little"
            " protection if the other participants cannot be trusted.",
        )
    if claims.curator:
        yield Caution(code="curator", text="One trusted party, the curator, sees all true labels.")


def _about_the_round(result: Result) -> Iterator[Caution]:
    if (lost := result.turnout or result.conditions) is not None and lost.lost_clusters:
        yield Caution(
            code="lost-clusters",
            text=f"Clusters without any report: {len(lost.lost_clusters):,}. The model has learned nothing about their"
            " members, whose labels may nevertheless count as released.",
            remedy="Before the next round, read the lines on lost clusters in the result. They say what to try.",
        )
    for text, remedy in summary.convergence_warnings(result):
        yield Caution(code="not-converged", text=text, remedy=remedy)
    if not result.complete:
        yield Caution(
            code="incomplete",
            text="The round was stopped early, so some reports are missing.",
            remedy="Check that enough participants reported before you use the model.",
        )
    if result.unverified:
        yield Caution(
            code="unverified",
            text="The data differ from the published data set of this name.",
            remedy="Do not compare this result with published ones, or fetch the data set again.",
        )


def _weaker(view: ViewResult, learner: ViewResult | None) -> bool:
    if learner is None or not view.view.startswith("learner+"):
        return False
    return view.epsilon > learner.epsilon or view.delta > learner.delta
