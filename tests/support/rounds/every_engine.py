"""Runs a local round on each engine and returns results that can be compared."""

import numpy as np

from p2p_labeldp import events
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.engines import population, virtual
from p2p_labeldp.learning import erm
from p2p_labeldp.protocol.roster import plan_for


def population_result(run):
    """Returns the transcript of the population engine, and its reports as (peer, cluster, label), sorted by peer."""
    parameters = run.terms
    clusters = Clustering.from_payload(parameters.clustering).assign(run.features)
    plans = [plan_for(int(size), parameters) for size in np.bincount(clusters)]
    flips = [plan.flip_probability for plan in plans]
    played = population.play(run.labels, clusters, flips, seed=run.seed, num_classes=len(parameters.classes))
    reports = list(zip(range(len(run)), clusters.tolist(), played.reports.tolist(), strict=True))
    return events.transcript(played.facts()), reports


def virtual_result(run):
    """Returns transcript and reports of the virtual engine, and the features that the learner received."""
    played = virtual.play(run)
    reports = [(report.peer, report.cluster, report.label) for report in played.collected.reports]
    return events.transcript(played.facts), reports, np.array([report.features for report in played.collected.reports])


def accuracy(study, features, reports):
    labels = np.array([label for _, _, label in reports])
    label_space = LabelSpace(classes=study.terms.classes)
    model = erm.fit("logistic_regression", features, labels, label_space=label_space, seed=study.seed)
    return erm.accuracy(model, study.features, study.labels)
