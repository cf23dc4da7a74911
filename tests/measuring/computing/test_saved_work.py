"""A measurement runs fewer plain rounds in large clusters, and fits only once what its sizes or runs share."""

from unittest.mock import Mock

import pytest
from sklearn.exceptions import ConvergenceWarning
from support.bugs import planted_faults

from p2p_labeldp import config, measure
from p2p_labeldp.experiment import fitted_clusters, training
from p2p_labeldp.learning import convergence
from p2p_labeldp.measuring.computing import one_size
from p2p_labeldp.measuring.computing.settings import MeasureSettings

pytestmark = pytest.mark.usefixtures("two_accuracy_runs")


def settings(data="breast-cancer", **rest):
    configured = config.from_mapping({"data": {"name": data}, "mechanism": {"flip_probability": 0.1}})
    return MeasureSettings(config=configured, steps=0, **rest)


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, [1_000_000, 250_000, 31_250, 20_000]),
        ({"trials": 1_000_000}, [1_000_000] * 4),
        ({"mechanism": planted_faults.SometimesTrue}, [1_000_000, 1_000_000, 125_000, 31_250]),
    ],
)
def test_only_the_default_trials_fall_with_the_size(given, expected):
    assert list(map(settings(**given).trials_at, (64, 128, 1024, 4096))) == expected


@pytest.mark.slow
def test_all_sizes_share_the_models_on_true_labels_and_their_convergence(monkeypatch):
    fit = training.non_private_model
    unconverged = Mock(side_effect=lambda prepared: convergence.report() or fit(prepared))
    monkeypatch.setattr(training, "non_private_model", unconverged)
    arguments = {"flip": 0.1, "trials": 20, "steps": 0}
    with pytest.warns(ConvergenceWarning):
        _, row = measure(sizes=[100, 200], **arguments).rows
    assert unconverged.call_count == 2
    assert row.converged is False
    with pytest.warns(ConvergenceWarning):
        assert measure(sizes=[200], **arguments).rows == (row,)
    assert unconverged.call_count == 4


@pytest.mark.slow
def test_the_runs_of_an_image_set_share_their_clusters_and_are_counted(tiny, monkeypatch):
    monkeypatch.setenv("P2P_LABELDP_DATA", str(tiny))
    monkeypatch.setattr(fitted_clusters, "fit", fit := Mock(wraps=fitted_clusters.fit))
    shown = []
    row = one_size.measure(settings("mnist", trials=20), 8, progress=shown.append)
    assert fit.call_count == 1
    assert shown[-2:] == [f"size 8: training, run {number} of 2" for number in (1, 2)]

    monkeypatch.setattr(one_size, "IMAGE_SETS", ())
    assert one_size.measure(settings("mnist", trials=20), 8) == row
    assert fit.call_count == 3
