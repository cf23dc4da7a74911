"""Counts what ``[conditions]`` did to a simulated round."""

from collections import Counter, defaultdict

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.accounting.remaining_pool import least_tolerated_loss
from p2p_labeldp.config import Conditions
from p2p_labeldp.engines import table
from p2p_labeldp.engines.interface import EngineResult
from p2p_labeldp.engines.population_pools import PooledRound
from p2p_labeldp.events import Ended, Left, Listed, Name
from p2p_labeldp.experiment import loss_remedy
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.results import turnout
from p2p_labeldp.results.result import ConditionsResult


def effects(prepared: PreparedRun, played: EngineResult) -> ConditionsResult | None:
    """Returns the round's conditions and their effects; None for a round of processes without any conditions."""
    conditions = prepared.config.conditions
    if table.named(prepared.engine).has_processes and conditions == Conditions():
        return None
    reports = played.collected.reports
    ends = {event.peer: event.reason or event.outcome for event in played.events if isinstance(event, Ended)}
    left = {event.peer for event in played.events if isinstance(event, Left)}
    without_report = set(range(len(prepared.local_round))).difference(report.peer for report in reports)

    def count_by_reason(peers: set[int]) -> dict[str, int]:
        reasons = Counter(str(ends.get(peer, "failed")) for peer in sorted(peers))
        return dict(reasons.most_common())

    lost = _lost_clusters(prepared, [report.cluster for report in reports])
    found = ConditionsResult(
        **msgspec.structs.asdict(conditions),
        left=len(left),
        reports=len(reports),
        missing=count_by_reason(without_report - left),
        spent_without_report=count_by_reason(without_report & played.spent),
        lost_clusters=lost,
        tolerated_loss_needed=_tolerated_loss_needed(prepared, played, lost, left) if lost else None,
        outside_proof=conditions.affect_messages
        and any(roster.adversary == "curious" for roster in played.collected.rosters),
        tolerated_loss=prepared.parameters.tolerated_loss,
    )
    return msgspec.structs.replace(found, remedy=loss_remedy.settings_for(prepared, found, left))


def effects_on_arrays(prepared: PreparedRun, pooled: PooledRound) -> ConditionsResult | None:
    """Does the same for the engine ``population``, where peers can only leave; None if none was meant to."""
    conditions = prepared.config.conditions
    if not conditions.leaving:
        return None
    reporters = pooled.reporters
    lost = _lost_clusters(prepared, pooled.played.clusters[reporters])
    needed = None
    if lost and not any(pooled.has_pool[cluster] for cluster in lost):  # no lower minimum helps a cluster with a pool
        best_pools = {(int(prepared.sizes[cluster]), pooled.best_pools[cluster]) for cluster in lost}
        needed = turnout.enough_for_all([turnout.tolerated_loss_for_pool(*sizes) for sizes in best_pools])
    return ConditionsResult(
        **msgspec.structs.asdict(conditions),
        left=int(pooled.left.sum()),
        reports=len(reporters),
        missing=pooled.count_abstentions(),
        spent_without_report=pooled.count_abstentions(only_spent=True),
        lost_clusters=lost,
        tolerated_loss_needed=needed,
        tolerated_loss=prepared.parameters.tolerated_loss,
    )


def _lost_clusters(prepared: PreparedRun, clusters_of_reports: npt.ArrayLike) -> list[int]:
    """Returns the clusters that are large enough to take part, but have no report."""
    is_lost = prepared.sizes >= prepared.parameters.minimum_size
    is_lost[np.asarray(clusters_of_reports, dtype=np.intp)] = False
    lost: list[int] = np.flatnonzero(is_lost).tolist()
    return lost


def _tolerated_loss_needed(
    prepared: PreparedRun, played: EngineResult, lost: list[int], left: set[Name]
) -> float | None:
    """Returns the smallest tolerated loss that would have saved all ``lost`` clusters, or None if there is none."""
    if any(roster.adversary is not None for roster in played.collected.rosters):
        causes = {cluster.id: cluster for cluster in turnout.of_events(played.events).lost_clusters}
        if not causes.keys() >= set(lost):
            return None
        return turnout.tolerated_loss_for_all(causes[cluster_id] for cluster_id in lost)
    if not played.collected.rosters or not isinstance(prepared.mechanism, MaskedCounts):
        return None
    members: dict[int, set[Name]] = defaultdict(set)
    for event in played.events:
        if isinstance(event, Listed):
            members[event.cluster].add(event.peer)
    masking = prepared.parameters.masking
    rosters = [members[group] for group in ([0] if masking and masking.one_group else lost)]
    if any(len(roster) < prepared.parameters.minimum_size for roster in rosters):  # it was lost for another reason
        return None
    return _needed_for_sums(prepared.mechanism, prepared.parameters.tolerated_loss, rosters, left)


def _needed_for_sums(
    mechanism: MaskedCounts, tolerated_loss: float, rosters: list[set[Name]], left: set[Name]
) -> float | None:
    """Does the same for masked sums. A larger tolerated loss helps only if the members that left are why one failed."""

    def is_saved(roster: set[Name], loss: float) -> bool:
        size = len(roster)
        remaining = len(roster - left)
        too_few_remained = remaining < holding_minimum(size, tolerated_loss)
        return too_few_remained and mechanism.group(size).quorum <= holding_minimum(size, loss) <= remaining

    return least_tolerated_loss(lambda loss: float(all(is_saved(roster, loss) for roster in rosters)))
