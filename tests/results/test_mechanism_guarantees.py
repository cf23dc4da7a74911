"""The mechanisms other than resampling release labels, state their guarantees, and refuse impossible settings."""

import gzip
import math

import numpy as np
import pytest
from support.commands.printed_output import last_of_each
from support.inputs import tiny_images
from support.inputs.damaged_bytes import altered

from p2p_labeldp import config, experiment
from p2p_labeldp.accounting.planning import plan_roster
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted, Asked, Ended
from p2p_labeldp.experiment import central_release, run
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.results import mechanism_guarantees

SMALL = {"data": {"name": "breast-cancer", "peers": 80}, "clusters": {"count": 6, "minimum_size": 8}}
KINDS = ("masked_counts", "uniform_rr", "cluster_rr", "none")


def small(kind, *overrides, base=SMALL):
    return config.from_mapping(base, last_of_each([f"mechanism.kind={kind}", *overrides]))


def images(kind, *overrides, name="mnist"):
    base = {"data": {"name": name}, "clusters": {"count": 8, "minimum_size": 4}}
    return small(kind, *overrides, base=base)


@pytest.mark.parametrize("kind", KINDS)
def test_a_central_mechanism_releases_every_label_and_states_its_guarantee(kind):
    done = run(small(kind, "mechanism.target_epsilon=2"), engine="population", seed=1, warn=kind != "none")
    result = done.result
    assert result.outcomes == {"reported": 80}
    assert sum(cluster.size for cluster in result.clusters) == 80
    wanted = math.inf if kind == "none" else pytest.approx(2.0, rel=1e-9)
    assert all(cluster.epsilon == wanted and cluster.delta == 0 for cluster in result.clusters)
    assert kind == "none" or all(cluster.epsilon <= 2 for cluster in result.clusters)
    views = {view.view: view.epsilon for view in result.views}
    assert views["learner"] == wanted
    if kind == "masked_counts":  # the only kind whose noise comes from all members together
        assert views["learner+4"] == wanted
        assert 2 < views["learner+all"] == result.clusters[0].local_epsilon
        assert done.noisy.counts.sum(axis=1).tolist() == [cluster.size for cluster in result.clusters]
    else:
        assert views["learner+all"] == wanted
    assert ("curator" in views) == (kind == "cluster_rr")
    assert views.get("curator", math.inf) == math.inf
    recorded = list(done.facts)
    assert (
        sum(isinstance(event, Accepted) for event in recorded)
        == sum(isinstance(event, Ended) for event in recorded)
        == 80
    )
    assert not any(isinstance(event, Asked) for event in recorded)
    assert result.unverified is False


def test_the_mechanism_none_gives_the_non_private_model():
    result = run(small("none"), engine="population", seed=1).result
    assert result.accuracy.private == result.accuracy.non_private


@pytest.mark.medium
@pytest.mark.parametrize("kind", ["masked_counts", "uniform_rr", "cluster_rr"])
def test_only_the_same_seed_gives_the_same_release(kind):
    first, again, other = (run(small(kind), engine="population", seed=seed).noisy for seed in (3, 3, 4))
    assert (first.labels == again.labels).all()
    assert first.labels.tolist() != other.labels.tolist()


@pytest.mark.parametrize("engine", ["processes", "virtual"])
@pytest.mark.parametrize("kind", KINDS[1:])
def test_peers_run_no_central_mechanism(kind, engine):
    with pytest.raises(ConfigurationError) as caught:
        experiment.prepare(small(kind), engine=engine, seed=0)
    assert str(caught.value) == (
        f"mechanism.kind: {kind!r} given; peers run only 'resampling' and 'masked_counts'; for other kinds use --engine"
        " population"
    )
    experiment.prepare(small("resampling"), engine=engine, seed=0)


@pytest.mark.parametrize(
    ("overrides", "line"),
    [
        (["mechanism.flip_probability=0.1"], "mechanism.flip_probability: given with mechanism.kind 'cluster_rr'"),
        (["exchange.kind=permute"], "exchange.kind: 'permute' given with mechanism.kind 'cluster_rr'"),
        (
            ["mechanism.target_epsilon=701"],
            "mechanism.target_epsilon: 701.0 given; it must be at least 1e-06 and at most 700",
        ),
        (["mechanism.floor=0.6"], "mechanism.floor: 0.6 given"),
        (["mechanism.noise_share=1"], "mechanism.noise_share: 1 given"),
        (["mechanism.kind=rr"], "mechanism.kind: 'rr' given; it must be one of resampling, masked_counts, "),
    ],
)
def test_an_impossible_mechanism_is_refused_in_one_line(overrides, line):
    with pytest.raises(ConfigurationError) as caught:
        run(small("cluster_rr", *overrides), engine="population", seed=0)
    assert str(caught.value).startswith(line)


def test_the_kind_none_must_be_chosen():
    """For other keys, ``none`` means that there is no value. Here it is a name."""
    assert small("none").mechanism.kind == "none"
    assert small("cluster_rr", "mechanism.kind=none").mechanism.kind == "none"
    assert small("uniform_rr", "mechanism.target_epsilon=none").mechanism.target_epsilon == 1.0


@pytest.mark.parametrize("kind", ["uniform_rr", "cluster_rr"])
def test_absent_classes_do_not_change_the_classes(tiny, kind):
    prepared = experiment.prepare(images(kind), engine="population", seed=0, data_directory=str(tiny))
    assert set(prepared.split.train_labels) == set(range(8))
    assert isinstance(prepared.mechanism, LabelMechanism)
    assert prepared.mechanism.num_classes == 10
    played = central_release.play(prepared.mechanism, prepared.study.labels, prepared.clusters, seed=0)
    assert played.labels.max() < 10
    assert (played.targets is not None) == (kind == "uniform_rr")
    if played.targets is not None:
        assert played.targets.shape == (tiny_images.TRAIN, 10)
        assert played.targets.sum(axis=1) == pytest.approx(1)
    whole = np.arange(tiny_images.TRAIN) % 10
    full = mechanism_guarantees.of_labels(kinds.named(kind), images(kind).mechanism, 10)
    assert full == prepared.mechanism  # depends only on the configuration and the number of classes
    assert central_release.play(full, whole, prepared.clusters, seed=0).labels.shape == played.labels.shape
    done = run(images(kind, "mechanism.target_epsilon=8"), engine="population", seed=0, data_directory=str(tiny))
    assert done.result.accuracy.private > 0.5  # eight classes


@pytest.mark.medium
def test_ten_classes_are_planned_by_their_certified_bound(tiny):
    chosen = images("resampling", "mechanism.target_epsilon=8")
    done = run(chosen, engine="population", seed=0, data_directory=str(tiny))
    assert done.result.views[0].method.startswith("certified bound: resampling, 10 classes")
    for cluster in done.result.clusters:
        plan = plan_roster(cluster.size, 8.0, 0.05, num_classes=10, rule="curious")
        assert (cluster.flip_probability, cluster.epsilon) == (plan.flip_probability, 8.0)


@pytest.fixture
def own(tmp_path):
    rng = np.random.default_rng(0)
    rows = [(rng.integers(20, 80), round(rng.uniform(18, 35), 1), ("low", "middle", "high")[i % 3]) for i in range(90)]
    path = tmp_path / "own.csv"
    path.write_text("age,bmi,outcome\n" + "".join(f"{age},{bmi},{outcome}\n" for age, bmi, outcome in rows))
    return {"data": {"csv": str(path), "label": "outcome"}, "clusters": {"count": 3, "minimum_size": 8}}


@pytest.mark.parametrize("kind", ["uniform_rr", "cluster_rr"])
def test_central_mechanisms_accept_a_users_table_without_a_seed(own, kind):
    first, second = (run(small(kind, base=own), engine="population", seed=None) for _ in range(2))
    assert [(cluster.epsilon <= 1, cluster.delta) for cluster in first.result.clusters] == [(True, 0.0)] * 3
    assert (first.result.seed, first.result.accuracy.non_private) == (None, None)
    assert first.noisy.names == ("age", "bmi")
    # 72 labels of three classes, at most three quarters of each certain, agree with probability below 1e-6
    assert first.noisy.labels.tolist() != second.noisy.labels.tolist()


def test_labels_of_a_users_table_are_released_unchanged_only_with_a_seed(own):
    with pytest.raises(ConfigurationError, match=r"mechanism\.kind: 'none' given, which releases the labels of your"):
        experiment.prepare(small("none", base=own), engine="population", seed=None)
    done = run(small("none", base=own), engine="population", seed=1)
    assert done.result.study
    assert done.result.accuracy.private == done.result.accuracy.non_private


def test_the_result_marks_unverified_data(tiny):
    path = tiny / "mnist" / "train-images-idx3-ubyte.gz"
    content = tiny_images.CONTENTS["mnist"]["train-images-idx3-ubyte"]
    path.write_bytes(gzip.compress(altered(content)))
    with pytest.raises(ConfigurationError, match="is altered"):
        run(images("none"), engine="population", seed=0, data_directory=str(tiny))
    done = run(images("none", "data.verify=false"), engine="population", seed=0, data_directory=str(tiny))
    assert done.result.unverified


def test_the_corrected_loss_is_used_if_the_mechanism_has_a_correction(monkeypatch):
    from p2p_labeldp.learning import erm

    seen = []
    monkeypatch.setattr(erm, "fit_targets", lambda features, targets: seen.append(targets) or _constant())
    run(small("cluster_rr"), engine="population", seed=0)
    assert seen == []
    run(small("uniform_rr", "learner.model=naive_bayes"), engine="population", seed=0)
    assert seen == []
    run(small("uniform_rr"), engine="population", seed=0)
    assert len(seen) == 1


def _constant():
    class Constant:
        def predict(self, features):
            return np.zeros(len(features))

    return Constant()
