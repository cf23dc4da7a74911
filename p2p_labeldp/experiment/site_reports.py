"""Trains on the reports of a study among sites, and states its guarantee."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from p2p_labeldp import config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.events import Event, Outcome
from p2p_labeldp.experiment import training
from p2p_labeldp.experiment.run_experiment import Run, versions
from p2p_labeldp.network.http.client import TrafficCount
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.results import round_guarantees, site_views
from p2p_labeldp.results.result import Accuracy, NoisyReports, Result
from p2p_labeldp.results.statement import Engine, StatementInputs


def learn_from_sites(
    settings: config.Config,
    reading: TableReading,
    collected: Collected,
    events: Sequence[Event],
    *,
    keys: Keys,
    sent: TrafficCount,
    relay: bool,
    notes: list[str],
) -> Run:
    """Trains a model on the reports of a study's last round, and returns it in a ``Run`` with the guarantees. Accuracy
    is not measured, because the learner has no true labels."""
    reports, rosters = collected.reports, collected.rosters
    noisy = NoisyReports(
        peers=[report.peer for report in reports],
        clusters=np.array([report.cluster for report in reports], dtype=np.int64),
        features=np.array([report.features for report in reports], dtype=np.float64),
        labels=np.array([report.label for report in reports], dtype=np.int64),
        names=reading.features,
        flips={roster.cluster: roster.flip_probability for roster in rosters},
    )
    classes, members = reading.label_space, sum(roster.size for roster in rosters)
    clusters = round_guarantees.of_clusters(rosters, settings, len(classes))
    views = round_guarantees.of_views(rosters, clusters, settings, len(classes))
    counts = {Outcome.REPORTED.value: len(reports), Outcome.UNREACHABLE.value: members - len(reports)}
    result = Result(
        peers=members,
        outcomes={name: count for name, count in counts.items() if count},
        clusters=clusters,
        views=site_views.among_sites(views, relay=relay),
        accuracy=Accuracy(private=None, non_private=None, majority=None),
        seconds={"total": max(event.at for event in events)},
        messages=sent.messages_sent,
        bytes=sent.bytes_sent,
        config_hash=config.config_hash(settings),
        seed=None,
        versions=versions(),
        notes=notes,
    )
    return Run(
        result=result,
        facts=events,
        noisy=noisy,
        config=settings,
        basis=StatementInputs(
            engine=Engine.DEPLOYMENT, num_classes=len(classes), rosters=rosters, evidence=collected.evidence, keys=keys
        ),
        model=training.fit_reports(noisy, settings.learner.model, label_space=classes),
        reading=reading,
    )
