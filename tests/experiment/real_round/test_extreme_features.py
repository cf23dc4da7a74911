"""No finite number in a report keeps a learner from its result: it refuses the report, or concludes the round with it.

Each case draws its reports from its own seed. Warnings are errors, so an overflow fails a case too.
"""

import functools
import itertools
import time
from contextlib import suppress

import numpy as np
import pytest
from support import depth
from support.rounds.round_setup import LEARNER

from p2p_labeldp import config
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Counted
from p2p_labeldp.experiment import save_run
from p2p_labeldp.experiment.real_round import deployed_result, public_round
from p2p_labeldp.learning.erm import MODELS
from p2p_labeldp.protocol.report import LARGEST_FEATURE, AcceptedReport, check_features
from p2p_labeldp.protocol.roster import plan_for
from p2p_labeldp.protocol.round_outcome import Collected, CollectedRoster
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.run_directory import RunDirectory

LARGEST = float(np.nextafter(LARGEST_FEATURE, 0))
SIZES = [0.0, 5e-324, 1e-310, 2.3e-308, 1e-200, 1e-161, 1e-155, 1e-100, 1e-40, 1e-17, 1.0, 1e17, 1e40, 1e100, LARGEST]
TOO_LARGE = [LARGEST_FEATURE, 1e308, -1e308]
METHODS = ["plain", "risk", "means"]
ROUNDS = {
    "two classes": (2, []),
    "three classes": (3, []),
    "masked counts": (2, ["mechanism.kind=masked_counts"]),
    "held-out rows": ("breast-cancer", []),
    "held-out rows of three classes": ("iris", []),
}
CLUSTER_SIZE = 8


@functools.cache
def prepared_round(name, model, method):
    data, settings = ROUNDS[name]
    settings = [*settings, f"learner.model={model}", f"learner.method={method}", "clusters.count=3"]
    if isinstance(data, str):
        return public_round.prepare_deployed(config.load(data, settings))
    rows = np.random.default_rng(0).standard_normal((90, 3))
    reading = public_round.numbers(3, LabelSpace(classes=tuple("abc"[:data])))
    chosen = config.from_mapping({"data": {"name": "public features"}}, settings, deployed=True)
    return public_round.of_features(chosen, rows, reading, suggest=False).prepared()


def draw_column(rng, rows):
    size, other = rng.choice(SIZES, 2) * rng.choice([-1, 1], 2)
    columns = [
        np.full(rows, size),
        np.where(rng.random(rows) < 0.5, size, np.nextafter(size, 0)),
        size * rng.uniform(-1, 1, rows),
        size * rng.integers(0, 4, rows) / 3,
        np.where(rng.random(rows) < 0.2, size * rng.random(rows), other * rng.integers(0, 2, rows)),
        rng.choice(SIZES, rows) * rng.choice([-1, 1], rows),
    ]
    return columns[rng.integers(len(columns))]


def draw_reports(rng, prepared):
    """Returns what a learner collects from three clusters, of whose members some or all report."""
    width, classes = len(public_round.reading_of(prepared).features), len(prepared.split.label_space)
    rows = int(rng.choice([1, 2, 3, 8, 3 * CLUSTER_SIZE], p=[0.05, 0.1, 0.1, 0.25, 0.5]))
    features = np.column_stack([draw_column(rng, rows) for _ in range(rng.choice([1, width]))])
    features = np.tile(features, width // features.shape[1])
    if rows > 1:
        features[0, 0] = rng.choice([features[0, 0], *TOO_LARGE])
    reports = []
    for number, row in enumerate(features.tolist()):
        with suppress(MalformedMessage):
            check_features(tuple(row), width)
            label = int(rng.integers(classes))
            reports.append(AcceptedReport(peer=f"{number:x}", cluster=number % 3, features=tuple(row), label=label))
    parameters = prepared.deployed_parameters
    if parameters.masking is None:
        plan = plan_for(CLUSTER_SIZE, parameters)
        rosters = [CollectedRoster.of(cluster, plan, "malicious") for cluster in range(3)]
        return Collected(rosters=tuple(rosters), reports=tuple(reports))
    counted = []
    for cluster in sorted({report.cluster for report in reports}):
        labels = [report.label for report in reports if report.cluster == cluster]
        counts = tuple(np.bincount(labels, minlength=classes).tolist())
        counted.append(Counted(peer="learner", cluster=cluster, members=len(labels), counts=counts))
    rosters = [CollectedRoster(cluster, CLUSTER_SIZE, 0.0, 0.0, 6) for cluster in range(3)]
    return Collected(rosters=tuple(rosters), reports=tuple(reports), counted=tuple(counted))


@pytest.mark.slow
@pytest.mark.parametrize(("name", "model", "method"), list(itertools.product(ROUNDS, MODELS, METHODS)))
def test_every_accepted_report_gives_a_saved_model_with_finite_scores(name, model, method, tmp_path):
    prepared = prepared_round(name, model, method)
    case = list(itertools.product(ROUNDS, MODELS, METHODS)).index((name, model, method))
    for seed in range(depth.choose(usual=1 if model == "random_forest" else 4, full=40)):
        collected = draw_reports(np.random.default_rng([case, seed]), prepared)
        done = deployed_result.trained(prepared, collected, [], LEARNER, time.monotonic())
        save_run(done, RunDirectory(tmp_path))
        scores = saved_model.load(tmp_path).scores(done.noisy.features)
        assert np.allclose(scores.sum(axis=1), 1), seed
