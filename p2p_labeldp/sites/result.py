"""Trains on the reports of a study, and states its guarantee. The learner has no true labels to measure accuracy."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from p2p_labeldp import config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Event, Outcome
from p2p_labeldp.experiment.preparation import PUBLIC_SEED
from p2p_labeldp.experiment.running import Run, versions
from p2p_labeldp.labels import LabelSpace
from p2p_labeldp.learning import erm
from p2p_labeldp.network.http.client import TrafficCount
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.results import round_guarantees, site_views
from p2p_labeldp.results.result import Accuracy, Noisy, Result
from p2p_labeldp.results.statement import Basis, Engine
from p2p_labeldp.sites import guarantee, table
from p2p_labeldp.sites.invitation import Invitation


def run_of(invitation: Invitation, collected: Collected, facts: Sequence[Event], keys: Keys, sent: TrafficCount) -> Run:
    """Returns the run of a round with at least one report. ``sent`` counts from the learner's last start."""
    study, reports, rosters = invitation.study, collected.reports, collected.rosters
    settings = config.from_mapping(
        {
            "data": {"csv": "the tables of the sites", "label": study.label, "classes": list(study.classes)},
            "clusters": {"count": invitation.clustering.count, "minimum_size": study.minimum_size},
            "mechanism": {"target_epsilon": study.epsilon, "tolerated_loss": study.tolerated_loss},
            "learner": {"model": study.model},
        }
    )
    noisy = Noisy(
        peers=[report.peer for report in reports],
        clusters=np.array([report.cluster for report in reports], dtype=np.int64),
        features=np.array([report.features for report in reports], dtype=np.float64),
        labels=np.array([report.label for report in reports], dtype=np.int64),
        names=tuple(study.features),
    )
    classes, members = LabelSpace(classes=study.classes), sum(roster.size for roster in rosters)
    clusters = round_guarantees.of_clusters(rosters, settings, len(classes))
    views = round_guarantees.of_views(rosters, clusters, settings, len(classes))
    counts = {Outcome.REPORTED.value: len(reports), Outcome.UNREACHABLE.value: members - len(reports)}
    result = Result(
        peers=members,
        outcomes={name: count for name, count in counts.items() if count},
        clusters=clusters,
        views=site_views.among_sites(views, relay=bool(study.relays)),
        accuracy=Accuracy(private=None, non_private=None, majority=None),
        seconds={"total": max(event.at for event in facts)},
        messages=sent.messages_sent,
        bytes=sent.bytes_sent,
        config_hash=config.config_hash(settings),
        seed=None,
        versions=versions(),
        notes=guarantee.sentences(invitation),
    )
    return Run(
        result=result,
        facts=facts,
        noisy=noisy,
        config=settings,
        basis=Basis(
            engine=Engine.DEPLOYMENT, num_classes=len(classes), rosters=rosters, evidence=collected.evidence, keys=keys
        ),
        model=erm.fit(study.model, noisy.features, noisy.labels, label_space=classes, seed=PUBLIC_SEED),
        reading=table.reading_of(study, fill_gaps=True),
    )
