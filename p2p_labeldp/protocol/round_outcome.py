"""The learner's data after a round: rosters, reports, signatures."""

from __future__ import annotations

import msgspec

from p2p_labeldp.events import Counted, Name
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.summing.collector import SumCollector


class CollectedReport(msgspec.Struct, frozen=True, array_like=True):
    """An accepted report: the reporting peer, its cluster and features, and the flipped label of a random member."""

    peer: int | str
    ordinal: int
    cluster: int
    features: tuple[float, ...]
    label: int


class CollectedRoster(msgspec.Struct, frozen=True, array_like=True):
    """A roster as the learner signed it."""

    cluster: int
    size: int
    flip_probability: float
    delta: float
    holding_minimum: int


class Evidence(msgspec.Struct, frozen=True, kw_only=True):
    """Everything a learner signed in a round. It proves the rosters and reports without trust in the run's files."""

    manifest: bytes
    rosters: tuple[tuple[int, bytes], ...]
    """By cluster."""
    receipts: tuple[tuple[Name, bytes], ...]
    """By reporter, in the order of the reports."""


class Collected(msgspec.Struct, frozen=True, kw_only=True):
    """The learner's data after a round. Reports are ordered by peer, so that training does not depend on timing."""

    rosters: tuple[CollectedRoster, ...]
    reports: tuple[CollectedReport, ...]
    complete: bool = True
    """Whether the round ran to its end. False if the learner was stopped earlier."""
    evidence: Evidence | None = None
    """None on the in-memory network, where signatures prove nothing."""
    identity: bytes = b""
    """Secret from which the keys of a learner process derive. The process returns it when it exits, so that its
    launcher can sign the run's guarantee. Empty if the learner has a key file."""
    counted: tuple[Counted, ...] = ()
    """Noisy counts of a round of masked counts, ordered by cluster."""


def evidence_of(collector: Collector) -> Evidence:
    """Returns everything that a collector with real keys has signed."""
    reports = sorted(collector.reports.items(), key=lambda item: (item[1].ordinal, item[0]))
    return Evidence(
        manifest=collector.envelope,
        rosters=tuple((cluster, roster.envelope) for cluster, roster in sorted(collector.rosters.items())),
        receipts=tuple((collector.name_of(reporter), collector.receipt_of(reporter)) for reporter, _ in reports),
    )


def collected(collector: Collector) -> Collected:
    """Returns the rosters and reports of a collector."""
    reports = [
        CollectedReport(
            collector.name_of(report.reporter),
            report.ordinal,
            report.cluster,
            report.features,
            report.label,
        )
        for _, report in sorted(collector.reports.items(), key=lambda item: (item[1].ordinal, item[0]))
    ]
    rosters = [
        CollectedRoster(
            cluster, len(roster.members), roster.plan.flip_probability, roster.plan.delta, roster.plan.holding_minimum
        )
        for cluster, roster in sorted(collector.rosters.items())
    ]
    counted = tuple(one for _, one in sorted(collector.counted.items())) if isinstance(collector, SumCollector) else ()
    return Collected(rosters=tuple(rosters), reports=tuple(reports), complete=collector.whole, counted=counted)
