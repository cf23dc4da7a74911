"""Runs that share their work give the results of separate runs, and nothing of theirs stays afterwards."""

import gc
import itertools
from collections import Counter
from contextlib import nullcontext
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import compare, experiment, load, sweep
from p2p_labeldp.config import from_mapping
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.experiment import configured_data, fitted_clusters, shared_work, training
from p2p_labeldp.learning import convergence
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.sweeping.computing import one_run, order

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")  # of settings that some points do not use

SIZE = {"clusters.size": 20}
SPOILER = """
class Mine:
    def __init__(self, *, num_classes, epsilon):
        self.num_classes, self.epsilon = num_classes, epsilon

    def release(self, labels, clusters, *, count, rng):
        labels[::3] = 0
        clusters[:] = 0
        return labels
"""


@pytest.fixture(autouse=True)
def _tables(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for seed, name in enumerate(("t.csv", "u.csv")):
        a, b, noise = np.random.default_rng(seed).normal(size=(3, 400)).round(2)
        labels = {"ill": np.where(a * b + a + noise > 0, "yes", "no"), "old": np.where(b + noise > 1, "yes", "no")}
        pd.DataFrame({"a": a, "b": 30 * b, **labels}).to_csv(name, index=False)


@pytest.fixture
def calls(monkeypatch):
    """Counts how often each part of the work is done."""
    counts = Counter()

    def count(module, name):
        function = getattr(module, name)
        monkeypatch.setattr(module, name, lambda *args, **kwargs: counts.update([name]) or function(*args, **kwargs))

    count(configured_data, "_load_split")
    count(fitted_clusters, "fit")
    count(training, "non_private_model")
    return counts


def without_sharing(monkeypatch):
    """Lets every run of a sweep do all the work of the command ``run``."""
    whole_run = experiment.run
    monkeypatch.setattr(shared_work, "sharing", nullcontext)
    monkeypatch.setattr(
        experiment, "run", lambda request, **named: whole_run(replace(request, is_in_series=False), **named)
    )


@pytest.mark.parametrize(
    ("data", "vary", "settings"),
    [
        ("t.csv", {"data.peers": [100, 200]}, SIZE),
        ("t.csv", {"data.test_share": [0.2, 0.4]}, SIZE | {"data.peers": 100}),
        ("mine.toml", {"data.label": ["ill", "old"]}, SIZE),
        ("mine.toml", {"data.csv": ["t.csv", "u.csv"]}, SIZE),
        ("iris", {"data.name": ["iris", "breast-cancer"]}, {"data.peers": 100}),
        ("t.csv", {"clusters.size": [20, 110]}, {}),
        ("t.csv", {"clusters.count": [2, 6], "clusters.minimum_size": [5, 15]}, {"data.peers": 100}),
        ("t.csv", {"learner.model": ["logistic_regression", "naive_bayes"]}, SIZE),
        ("t.csv", {"learner.method": ["plain", "risk", "means"]}, SIZE),
        ("t.csv", {"mechanism.kind": ["resampling", "uniform_rr", "masked_counts", "none"]}, {}),
        ("t.csv", {"epsilon": [0.2, 4], "adversary": ["curious", "malicious"]}, {}),
        ("t.csv", {"flip": [0, 0.1], "mechanism.tolerated_loss": [0, 0.3]}, SIZE),
        ("iris", {"exchange.kind": ["resample", "permute"]}, {}),
    ],
)
@pytest.mark.usefixtures("coarse_accountant")
@pytest.mark.slow
def test_a_sweep_has_the_rows_of_separate_runs(monkeypatch, tmp_path, data, vary, settings):
    (tmp_path / "mine.toml").write_text('data = {csv = "t.csv", label = "ill"}')
    label = "ill" if data == "t.csv" else None
    arguments = {"label": label, "vary": vary, "settings": settings, "trials": 2}
    shared = sweep(data, **arguments).rows
    without_sharing(monkeypatch)
    assert shared == sweep(data, **arguments).rows
    assert {row["error"] for row in shared} == {None}


@pytest.mark.medium
def test_the_default_method_of_three_classes_follows_the_mechanism(calls):
    table = pd.read_csv("t.csv")
    table["grade"] = pd.qcut(table.pop("a"), 3, labels=list("xyz"))
    vary = {"mechanism.kind": ["resampling", "uniform_rr"]}
    sweep(table, label="grade", vary=vary, settings=SIZE, trials=1)
    assert calls["non_private_model"] == 2


@pytest.mark.medium
def test_an_own_mechanism_cannot_spoil_the_next_run(tmp_path):
    (tmp_path / "mine.py").write_text(SPOILER)
    kind = own_mechanism.kind_of("mine.py:Mine")
    config = load("iris")
    separate = experiment.accuracy(config, seed=0)
    with shared_work.sharing():
        experiment.accuracy(config, seed=0, kind=kind)
        assert experiment.accuracy(config, seed=0) == separate


def test_rows_without_a_seed_are_not_those_of_the_public_seed():
    config = from_mapping({"data": {"csv": "t.csv", "label": "ill"}})
    with shared_work.sharing():
        seeded, private = (experiment.split_of(config, seed=seed) for seed in (experiment.PUBLIC_SEED, None))
    assert seeded.train_features.tolist() != private.train_features.tolist()


def test_rows_from_elsewhere_share_nothing(calls):
    config = load("iris")
    given = [experiment.split_of(config, seed=seed) for seed in (1, 2)]
    with shared_work.sharing():
        for split in (None, *given):
            experiment.baseline_accuracies(experiment.prepare(config, engine="population", seed=0, split=split))
    assert (calls["fit"], calls["non_private_model"]) == (3, 3)


def test_each_run_hears_of_a_shared_fit_that_did_not_converge(monkeypatch):
    fit = training.non_private_model
    monkeypatch.setattr(training, "non_private_model", lambda prepared: convergence.report() or fit(prepared))
    with shared_work.sharing():
        prepared = experiment.prepare(load("iris"), engine="population", seed=0)
        for _ in range(2):
            with convergence.watched() as fits:
                experiment.baseline_accuracies(prepared)
            assert not fits.converged


@pytest.mark.parametrize("names", list(itertools.permutations(["epsilon", "cluster_size", "peers"]))[::2])
@pytest.mark.slow
def test_each_part_is_computed_once_in_any_order_of_the_settings(calls, names):
    values = {"epsilon": [1, 2], "cluster_size": [20, 40], "peers": [100, 200]}
    done = sweep("t.csv", label="ill", vary={name: values[name] for name in names}, trials=2)
    assert calls == {"_load_split": 1 + 4, "non_private_model": 4, "fit": 8}  # the plan reads the rows too
    points = [tuple(row.values())[:3] for row in done.rows[::2]]
    assert points == list(itertools.product(*(values[name] for name in names)))


@pytest.mark.medium
def test_a_worker_shares_the_work_of_its_batch(monkeypatch, calls):
    seen = []
    divide = order.batches
    monkeypatch.setattr(order, "batches", lambda plan, missing, **_: seen.append((plan, missing)) or [])
    with pytest.raises(KeyError):  # nothing has run
        sweep("iris", vary={"epsilon": [1, 2, 3], "cluster_size": [20, 40]}, trials=1)
    [(plan, missing)] = seen
    first, second = divide(plan, missing, jobs=2, dask=None)
    assert ([task.point for task in first], len(second)) == ([(1, 20), (2, 20), (3, 20)], 3)
    assert [len(batch) for batch in divide(plan, missing, jobs=6, dask=None)] == [1] * 6
    one_run.run_batch(plan, first)
    assert (calls["fit"], calls["non_private_model"]) == (1, 1)


@pytest.mark.parametrize(
    "call",
    [
        lambda: sweep("t.csv", label="ill", vary={"epsilon": [1, 2]}, trials=1),
        lambda: compare("t.csv", label="ill", epsilons=[1, 2], trials=2, seed=0),
    ],
)
@pytest.mark.slow
def test_no_labels_stay_in_the_process(call):
    def with_labels():
        gc.collect()
        return [one for one in gc.get_objects() if type(one) in (Split, UserTable)]

    before = with_labels()
    call()
    assert [one for one in with_labels() if one not in before] == []
