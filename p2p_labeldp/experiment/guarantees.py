"""The guarantees in a run's result, for any mechanism and engine."""

from collections.abc import Sequence
from typing import TypedDict

from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.engines import table
from p2p_labeldp.events import Counted
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results import adversaries, masked_rounds, mechanism_guarantees, round_guarantees
from p2p_labeldp.results.result import ClusterResult, ViewResult


class Guarantees(TypedDict):
    """The fields of ``Result`` that hold a round's privacy guarantees and noisy counts."""

    clusters: list[ClusterResult]
    views: list[ViewResult]
    groups: list[ClusterResult]
    sums: list[list[int]]
    rule: str


def guarantees_of(
    prepared: PreparedRun,
    rosters: Sequence[CollectedRoster],
    counted: Sequence[Counted],
    *,
    open_to_all: bool = False,
    needs_all_views: bool = True,
) -> Guarantees:
    """Returns the guarantees of a round with these rosters, and its noisy counts if it has any.

    ``open_to_all`` says that the learner of a real round could let anyone join. Without ``needs_all_views``, the
    views may have only the learner alone, which saves the slow search for the epsilon of a coalition.
    """
    mechanism = prepared.mechanism
    config = prepared.config
    classes = len(prepared.split.label_space)
    groups: list[ClusterResult] = []
    if mechanism is None:
        clusters = round_guarantees.of_clusters(rosters, config, classes)
        if needs_all_views or config.exchange.kind == PERMUTE:
            views = round_guarantees.of_views(rosters, clusters, config, classes)
        else:
            views = round_guarantees.against_learner_alone(rosters, clusters, classes)
    elif isinstance(mechanism, MaskedCounts) and table.named(prepared.engine).has_peers:
        groups, views = masked_rounds.of_rosters(mechanism, {roster.cluster: roster.size for roster in rosters})
        clusters = masked_rounds.of_clusters(groups, counted)
    else:
        clusters, views = mechanism_guarantees.guarantees(prepared.kind, mechanism, prepared.sizes.tolist())
    views = adversaries.with_epsilons_at_learner_delta(views)
    sums = [list(event.counts) for event in counted]
    rule = adversaries.stated_rule(clusters, config, open_to_all=open_to_all)
    return Guarantees(clusters=clusters, views=views, groups=groups, sums=sums, rule=rule)
