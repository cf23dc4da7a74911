"""The learner's data after a round: rosters, reports, signatures."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec

from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.events import Adversary, Counted, Name
from p2p_labeldp.protocol.learner.rosters.roster_replies import RosterReplies
from p2p_labeldp.protocol.report import AcceptedReport

if TYPE_CHECKING:
    from p2p_labeldp.protocol.learner.collector import Collector


class CollectedRoster(msgspec.Struct, frozen=True, array_like=True):
    """The parameters that the learner signed for one cluster, without the members."""

    cluster: int
    size: int
    flip_probability: float
    delta: float
    holding_minimum: int
    adversary: Adversary | None = None

    @classmethod
    def of(cls, cluster: int, plan: RosterPlan, adversary: Adversary | None = None) -> CollectedRoster:
        """Copies a cluster's size and privacy parameters from ``plan``."""
        return cls(cluster, plan.size, plan.flip_probability, plan.delta, plan.holding_minimum, adversary)


class Evidence(msgspec.Struct, frozen=True, kw_only=True):
    """Everything a learner signed in a round. It proves the rosters and reports without trust in the run's files."""

    manifest: bytes
    rosters: tuple[tuple[int, bytes], ...]
    """Pairs of a cluster and its signed roster."""
    receipts: tuple[tuple[Name, bytes], ...]
    """Pairs of a reporting peer and its signed receipt, in the order of the reports."""


class Collected(msgspec.Struct, frozen=True, kw_only=True):
    """The learner's data after a round. Reports are ordered by peer, so that training does not depend on timing."""

    rosters: tuple[CollectedRoster, ...]
    reports: tuple[AcceptedReport, ...]
    complete: bool = True
    """Whether the round ran to its end. False if the learner was stopped earlier."""
    evidence: Evidence | None = None
    """None on the in-memory network, where signatures prove nothing."""
    identity: bytes = b""
    """Secret from which the keys of a learner process derive. The process returns it when it exits, so that its
    launcher can sign the run's guarantee. Empty if the learner has a key file."""
    counted: tuple[Counted, ...] = ()
    """Noisy counts of a round of masked counts, ordered by cluster."""
    replies: RosterReplies | None = None
    """What the members without a report have answered to their rosters. A local run asks its peers instead."""


def _sorted_reports(collector: Collector) -> tuple[AcceptedReport, ...]:
    return tuple(sorted(collector.reports.values(), key=lambda report: (report.ordinal, report.reporter)))


def evidence_of(collector: Collector) -> Evidence:
    """Returns the manifest, rosters and receipts that the learner signed. With simulated keys they prove nothing."""
    return Evidence(
        manifest=collector.envelope,
        rosters=tuple((cluster, roster.envelope) for cluster, roster in sorted(collector.rosters.items())),
        receipts=tuple((report.peer, collector.receipt_of(report.reporter)) for report in _sorted_reports(collector)),
    )


def collected(collector: Collector) -> Collected:
    """Returns the rosters, reports and noisy counts that the learner's state machine holds."""
    rosters = [
        CollectedRoster.of(cluster, roster.plan, roster.adversary)
        for cluster, roster in sorted(collector.rosters.items())
    ]
    counted = tuple(counts for _, counts in sorted(collector.counted.items()))
    return Collected(
        rosters=tuple(rosters),
        reports=_sorted_reports(collector),
        complete=collector.whole,
        counted=counted,
        replies=None if collector.opened.manifest.is_local else collector.summarize_replies(),
    )
