"""The section of the report page about one run: the values for ``templates/run.html``."""

import math
from collections.abc import Sequence

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.config.origins import flat
from p2p_labeldp.data import column_roles
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.reports import (
    explanations,
    feature_effects,
    losses,
    privacy_answer,
    result_warnings,
    run_differences,
    shares,
    summary,
)
from p2p_labeldp.reports.html import figures, markup
from p2p_labeldp.reports.html.svg_charts import ChartRow
from p2p_labeldp.results import privacy_curves, worst_cluster
from p2p_labeldp.results.adversaries import SITE, within_local_epsilon
from p2p_labeldp.results.result import ClusterResult, Result
from p2p_labeldp.results.saved_run import SavedRun
from p2p_labeldp.results.verdict import mechanisms_by_trust
from p2p_labeldp.user_io.remedies import plainly

NBSP = "\N{NO-BREAK SPACE}"
MOST_ROWS = 60
"""Maximum number of clusters in their table, smallest first."""

MECHANISMS = {key: kind.explanation for key, kind in kinds.table().items()} | {
    "permute": "Each participant changes their label with a small probability. A trusted third party then mixes the"
    " labels of each cluster, and the learner trains a model on them."
}
OUTCOMES = {
    "reported": "sent their report in time",
    "abstained": "did not report, to keep the guarantee",
    "refused": "refused because of their own limits",
    "unreachable": "could not be reached",
    "late": "reported too late",
    "invalid": "sent an invalid label, or were in an invalid sum",
    "failed": "failed",
    "left": "left the simulated round for good",
    "missing": "stayed, but abstained or could not report",
    "silent": "neither reported nor abstained: they left, were cut off or refused their roster",
    "unknown": "sent no report, and did not say that they abstain",
}
NOT_PROTECTED = (
    "Features (all data except the label) are public.",
    "It is not hidden who took part.",
    "The model is meant to show what is true of people in general. Anyone who knows a person's features can apply the"
    " model to them, whether or not that person took part.",
    "The guarantee is for one round. If the same labels are used again, the epsilons add up.",
    "The guarantee requires that the software runs as published, that each participant's key stays secret, and that the"
    " encryption is not broken.",
)


def section(run: SavedRun, key: str, measured: str, *, headed: bool) -> str:
    """Returns the HTML that describes one run: its answer, then warnings, guarantees, accuracy, clusters and settings.

    ``key`` is the prefix of the ids of its figures, and ``measured`` is the HTML of a measurement, if any. With
    ``headed``, the run's name is the heading.
    """
    guaranteed = not run.result.claim and any(math.isfinite(cluster.epsilon) for cluster in run.result.clusters)
    return markup.filled(
        "run.html",
        run=run,
        result=run.result,
        key=key,
        headed=headed,
        guaranteed=guaranteed,
        accuracies=_accuracies(run.result),
        privacy=[*privacy_answer.statements(run.result), *privacy_answer.about_columns(run.result)],
        claims=privacy_answer.decided(run.result),
        protections=privacy_answer.protections(run.result),
        shown_clusters=within_local_epsilon(run.result.clusters),
        bad_network=losses.of_bad_network(run.result, plainly),
        losses=losses.of_real_round(run.result, plainly),
        outcome_counts=losses.outcomes(run.result),
        cautions=result_warnings.due(run.result),
        custody=_custody(run),
        strict_epsilon=_about_smaller_delta(run),
        mechanism=MECHANISMS.get(run.mechanism, ""),
        masked=kinds.is_masked(run.mechanism),
        # The result of masked feature sums has one (epsilon, delta), which gives only a loose curve.
        profile=privacy_curves.profile(run) if guaranteed and run.mechanism != "masked_feature_sums" else None,
        measured=measured,
        settings=[(name, run_differences.shown_setting(name, value)) for name, value in flat(run.config)],
        not_protected=NOT_PROTECTED,
        outcomes=OUTCOMES,
        by_trust=mechanisms_by_trust(plainly),
        most_rows=MOST_ROWS,
        flips=flips,
        feature_effects=feature_effects,
        column_roles=column_roles,
        figures=figures,
        shares=shares,
        summary=summary,
        explanations=explanations,
    )


def flips(clusters: Sequence[ClusterResult]) -> str:
    """Formats the flip probability as a percentage, or as a range if it differs between the clusters."""
    probabilities = [cluster.flip_probability for cluster in clusters if cluster.flip_probability is not None]
    if not probabilities:
        return "differs by cluster"
    low, high = (f"{100 * flip:.3g}{NBSP}%" for flip in (min(probabilities), max(probabilities)))
    return low if low == high else f"{low} to {high}, depending on the cluster"


def _custody(run: SavedRun) -> tuple[str, str]:
    """Says who held the true labels, as far as the saved run shows it: a claim, and what follows from it."""
    if summary.is_simulated(run.result):
        return explanations.SIMULATED
    if any(view.view == SITE for view in run.result.views):
        return "Each site held the true labels of its own rows.", "The guarantee protects them from the other parties."
    return explanations.REAL_PEERS


def _about_smaller_delta(run: SavedRun) -> str:
    """States epsilon at delta = 1/n; empty if the run has no such number."""
    tolerated_loss = float(run.config["mechanism"]["tolerated_loss"])
    planned = {
        cluster.id: holding_minimum(cluster.size, tolerated_loss) for cluster in run.result.clusters if cluster.delta
    }
    epsilon = worst_cluster.epsilon_at_one_in_n(run.result, {**planned, **run.happened.holding})
    return "" if epsilon is None else privacy_answer.at_one_in_n(epsilon, run.result.peers)


def _accuracies(result: Result) -> list[ChartRow]:
    """Returns the chart entries of the model's accuracy and of its baselines."""
    accuracy = result.accuracy
    verdict = result.verdict
    majority = accuracy.majority if verdict is None else verdict.constant_accuracy
    shares = {
        "this model": (accuracy.private, accuracy.interval),
        "without privacy": (accuracy.non_private, None),
        "most frequent label": (majority, None if verdict is None else verdict.constant_interval),
    }
    return [
        figures.dot(name, share, accuracy.held_out, interval)
        for name, (share, interval) in shares.items()
        if share is not None
    ]
