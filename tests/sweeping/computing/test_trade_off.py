"""A sweep has the heterogeneity and the excess risk of each run, and shows them where the clusters are varied."""

import numpy as np
import pytest
from sklearn.metrics import brier_score_loss

from p2p_labeldp import experiment, load, sweep
from p2p_labeldp.experiment import training
from p2p_labeldp.sweeping.computing import heterogeneity

pytestmark = pytest.mark.medium


def test_few_clusters_are_heterogeneous_and_cost_risk_and_one_estimate_serves_a_seed(monkeypatch):
    calls = []
    estimate = heterogeneity.estimated_distributions
    monkeypatch.setattr(heterogeneity, "estimated_distributions", lambda *rows: calls.append(1) or estimate(*rows))
    done = sweep("breast-cancer", vary={"clusters": [1, 10]}, trials=2)
    one, ten = done.means
    assert len(calls) == 2
    assert one["heterogeneity"] > 0.7 > 0.4 > ten["heterogeneity"]
    assert one["excess_risk"] > 0.1 > ten["excess_risk"]
    assert "heterogeneity  excess risk" in repr(done)
    panel = done.figure().axes[-1]
    assert "φ" in panel.get_xlabel()
    assert panel.lines[1].get_xydata().tolist() == [[at["heterogeneity"], at["excess_risk"]] for at in (one, ten)]
    assert [text.get_text() for text in panel.texts] == ["1", "10"]


def test_the_excess_risk_is_half_the_brier_score_minus_that_without_privacy():
    done = sweep("wine", vary={"epsilon": [1]}, trials=1, seed=3)
    prepared = experiment.prepare(load("wine"), engine="population", seed=3)
    split = prepared.split
    models = experiment.run(load("wine"), engine="population", seed=3).model, training.non_private_model(prepared)
    private, best = (brier_score_loss(split.test_labels, model.predict_proba(split.test_features)) for model in models)
    assert done.rows[0]["excess_risk"] == pytest.approx((private - best) / 2)
    assert "heterogeneity" not in repr(done)


def test_a_model_without_scores_has_the_excess_of_its_errors():
    (row,) = sweep("iris", vary={"model": ["linear_svm"]}, trials=1).rows
    assert row["excess_risk"] == pytest.approx(row["accuracy_non_private"] - row["accuracy"])


def test_a_class_without_reports_gets_no_weight():
    prepared = experiment.prepare(load("iris"), engine="population", seed=0)
    model = training.fit(prepared, prepared.reported(np.full(len(prepared.clusters), 2)))
    assert training.held_out_loss(prepared.split, model) == pytest.approx(np.mean(prepared.split.test_labels != 2))


def test_without_held_out_rows_there_is_only_the_heterogeneity():
    done = sweep("iris", vary={"clusters": [1, 3]}, trials=1, settings={"data.test_share": 0})
    assert [(row["heterogeneity"] > 0, row["excess_risk"]) for row in done.rows] == [(True, None)] * 2
    assert all("φ" not in axes.get_xlabel() for axes in done.figure().axes)
