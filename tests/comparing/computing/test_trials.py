"""The guarantees of a comparison hold for any labels. Only its accuracies depend on the labels."""

import dataclasses
import math
import re

import msgspec
import numpy as np
import pytest

from p2p_labeldp import comparing, config, experiment
from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import SubsampledGaussian
from p2p_labeldp.comparing.computing import methods
from p2p_labeldp.comparing.computing.one_trial import _trainer_rng
from p2p_labeldp.comparing.output import printed_answer
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.staged_rr import ONE_STAGE, TWO_STAGE, TwoStageRR
from p2p_labeldp.reports.terminal import layout

IRIS = config.load("iris")
BREAST_CANCER = config.load("breast-cancer", ["data.peers=120", "clusters.count=4"])


@pytest.fixture(scope="module", params=[IRIS, BREAST_CANCER], ids=["three classes", "two classes"])
def found(request):
    return comparing.compare(request.param, seed=3, trials=2)


def by_key(found):
    return {row.key: row for row in found.rows}


@pytest.mark.slow
def test_every_guarantee_meets_the_target(found):
    for key, row in by_key(found).items():
        if key in ("none", "majority"):
            assert math.isinf(row.epsilon)
            assert row.guarantee.startswith("none")
        else:
            assert 0.99 < row.epsilon <= 1.0
            assert f"for tables that {row.neighbours}, against {row.against}" in row.guarantee


@pytest.mark.slow
def test_the_paired_difference_is_at_most_that_of_two_rows_and_a_notebook_shows_it(found):
    rows, difference = by_key(found), found.against_flipping
    assert difference.metric == "accuracy"  # as in `run`, for built-in data
    resampled, flipped = (getattr(rows[key], difference.metric) for key in ("resampling", "uniform_rr"))
    assert difference.mean <= resampled - flipped + 1e-12
    assert repr(found).startswith(difference.summary)
    assert all(line in found._repr_html_() for line in difference.summary.splitlines())


@pytest.mark.slow
def test_flipping_alone_gets_a_stronger_fit_than_its_row():
    found = comparing.compare(config.load("breast-cancer"), seed=0, trials=3)
    rows = by_key(found)
    flipped = rows["resampling"].accuracy - found.against_flipping.mean
    assert flipped > rows["uniform_rr"].accuracy
    assert f"its best fit, and reached {flipped:.3f}" in found.against_flipping.summary
    record = comparing.plain(found)
    assert [row["key"] for row in record["rows"]] == list(rows)
    for verbose in (False, True):
        text = layout.as_text(printed_answer.sections(found, title="", verbose=verbose), width=200)
        assert re.search(rf"flipping alone,? +best fit +{flipped:.3f} ", text)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["learner.method=plain", "learner.model=naive_bayes"])
def test_a_demanded_fit_holds_for_both_sides_and_the_verdict_says_so(setting):
    found = comparing.compare(config.load("iris", [setting]), seed=0, trials=2)
    rows = by_key(found)
    assert found.against_flipping.mean == pytest.approx(rows["resampling"].accuracy - rows["uniform_rr"].accuracy)
    assert "Flipping alone may do better" in found.against_flipping.summary
    assert "best fit" not in found._repr_html_()


@pytest.mark.medium
def test_python_says_against_whom_the_best_mechanism_protects(found):
    winner = dataclasses.replace(found.rows[0], accuracy=1.0, auc=None, local_epsilon=3.5)
    text = repr(dataclasses.replace(found, rows=(winner, *found.rows[1:]), against_flipping=None))
    assert "resampling.\nIts epsilon holds against the learner alone, and its local epsilon is 3.500." in text
    assert "nobody" not in text


def test_a_notebook_shows_the_main_columns_as_text(found):
    named = dataclasses.replace(found.rows[1], key="own", name="<b>mine")
    page = dataclasses.replace(found, rows=(*found.rows, named))._repr_html_()
    assert page.count("</th>") == 5
    assert "they are not private" in page
    assert "&lt;b&gt;mine (claimed)</td>" in page


def test_only_the_mechanisms_of_real_peers_are_deployable(found):
    assert [row.key for row in found.rows if row.deployable] == ["resampling", "masked_counts"]


def test_deltas_of_the_mechanisms_are_consistent(found):
    rows = by_key(found)
    assert rows["resampling"].delta == 1 / found.cluster_sizes[0] ** 2
    assert rows["dp_sgd"].delta == min(rows["resampling"].delta, 1 / found.trained_on)
    with_delta = {"resampling", "masked_feature_sums", "dp_sgd"}
    assert {key for key, row in rows.items() if row.delta == 0} == set(rows) - with_delta


def test_local_epsilon_is_infinite_if_a_trusted_party_sees_true_labels(found):
    rows = by_key(found)
    for row in rows.values():
        assert math.isinf(row.local_epsilon) == (row.trusted != "nobody")
    assert rows["uniform_rr"].local_epsilon == rows["uniform_rr"].epsilon
    assert rows["two_stage_rr"].local_epsilon == 1.0
    assert rows["resampling"].local_epsilon > 1.5


@pytest.mark.slow
def test_trials_are_the_runs_of_the_same_seeds(found):
    """Computes the same numbers independently, with ``run`` for each seed."""
    chosen = IRIS if len(found.classes) == 3 else BREAST_CANCER
    runs = [experiment.run(chosen, engine="population", seed=seed).result for seed in (3, 4)]
    rows = by_key(found)
    assert rows["resampling"].accuracies == tuple(run.accuracy.private for run in runs)
    assert rows["none"].accuracies == tuple(run.accuracy.non_private for run in runs)
    assert rows["majority"].accuracies == tuple(run.accuracy.majority for run in runs)
    for kind in ("uniform_rr", "cluster_rr"):
        other = msgspec.structs.replace(chosen, mechanism=config.Mechanism(kind=kind))
        said = [experiment.run(other, engine="population", seed=seed).result for seed in (3, 4)]
        assert rows[kind].accuracies == tuple(run.accuracy.private for run in said)
        assert rows[kind].epsilon == said[0].views[0].epsilon


@pytest.mark.slow
def test_the_second_seed_gives_other_trials(found):
    chosen = IRIS if len(found.classes) == 3 else BREAST_CANCER
    other = comparing.compare(chosen, seed=4, trials=2)
    for row, moved in zip(found.rows, other.rows, strict=True):
        assert row.accuracies[1] == moved.accuracies[0]  # and the same seeds the same ones
    assert any(row.accuracies[0] != row.accuracies[1] for row in found.rows)


def write(path, labels):
    features = np.random.default_rng(0).normal(size=(len(labels), 3))
    lines = [",".join([*map(str, row), label]) for row, label in zip(features.round(4), labels, strict=True)]
    path.write_text("\n".join(["a,b,c,outcome", *lines]) + "\n")
    return str(path)


@pytest.mark.slow
def test_only_accuracies_depend_on_the_labels(tmp_path):
    labels = ["ill", "well", "well"] * 40
    said = []
    for number, given in enumerate((labels, labels[::-1])):
        csv = write(tmp_path / f"{number}.csv", given)
        chosen = config.from_mapping({"data": {"csv": csv, "label": "outcome"}, "clusters": {"count": 3}})
        record = comparing.plain(comparing.compare(chosen, seed=0, trials=2))
        measured = "accuracy", "auc", "low", "high", "accuracies"
        accuracies = [[row.pop(name) for name in measured] for row in record["rows"]]
        del record["against_flipping"]  # a difference of two measured values
        said.append((record, accuracies))
    assert said[0][0] == said[1][0]
    assert said[0][1] != said[1][1]


@pytest.mark.slow
def test_a_users_table_has_public_splits_and_secret_randomness(tmp_path):
    csv = write(tmp_path / "t.csv", ["ill", "well", "well"] * 40)
    chosen = config.from_mapping({"data": {"csv": csv, "label": "outcome"}, "clusters": {"count": 3}})
    first, second = (by_key(comparing.compare(chosen, seed=None, trials=2)) for _ in range(2))
    assert first["none"].accuracies == second["none"].accuracies
    assert len(set(first["none"].accuracies)) > 1  # other rows are held out
    draws = [_trainer_rng(seed).random(4).tolist() for seed in (None, None, 1, 1, 2)]
    assert draws[0] != draws[1]
    assert draws[2] == draws[3] != draws[4]


def test_epsilon_of_dp_sgd_is_the_composition_of_its_steps():
    chosen = methods.trainer(epsilon=1.0, delta=1e-3)
    spent = methods.trainers_epsilon(chosen, 1e-3)
    composed = SubsampledGaussian(noise_multiplier=chosen.noise_multiplier, sampling_probability=1.0, steps=20)
    assert spent <= 1.0
    assert composed.pld_epsilon(1e-3) == pytest.approx(spent, rel=2e-3)
    assert methods.trainers_epsilon(methods.trainer(epsilon=1e-5, delta=1e-3), 1e-3) <= 1e-5


def test_in_dp_sgd_a_row_changes_only_its_own_gradient(monkeypatch):
    """The guarantee assumes that tables which differ in one row still differ in only one row after preprocessing."""
    seen = []

    def kept(self, features, labels, *, num_classes, rng):
        seen.append(features)
        return np.zeros((num_classes, features.shape[1] + 1))

    monkeypatch.setattr(methods.DPSGD, "fit", kept)
    split = experiment.split_of(IRIS, seed=3, data_directory=None)
    neighbour = split.train_features.copy()
    neighbour[7] *= 1000.0
    for features in (split.train_features, neighbour):
        methods.logits(
            methods.trainer(epsilon=1.0, delta=1e-3),
            dataclasses.replace(split, train_features=features),
            np.random.default_rng(0),
        )
    assert np.flatnonzero((seen[0] != seen[1]).any(axis=1)).tolist() == [7]


def test_two_stages_say_what_their_mechanism_is_built_for():
    assert TWO_STAGE.create(num_classes=3, epsilon=0.7) == TwoStageRR(num_classes=3, epsilon=0.7)
    one_stage = ONE_STAGE.create(num_classes=3, epsilon=0.7)
    assert one_stage.needs_curator
    assert 0.69 < one_stage.epsilon <= 0.7


@pytest.mark.parametrize(
    ("changes", "trials", "seed", "field"),
    [
        (["mechanism.kind=uniform_rr"], 3, 0, "mechanism.kind"),
        (["exchange.kind=permute"], 3, 0, "exchange.kind"),
        (["mechanism.flip_probability=0.1"], 3, 0, "mechanism.flip_probability"),
        ([], 1, 0, "trials"),
        ([], 1001, 0, "trials"),
        ([], 3, -1, "seed"),
        ([], 3, 2**64 - 2, "seed"),
        (["policy.minimum_size=100"], 2, 0, "policy.minimum_size"),
    ],
)
def test_impossible_comparisons_are_refused(changes, trials, seed, field):
    with pytest.raises(ConfigurationError) as caught:
        comparing.compare(config.load("iris", changes), seed=seed, trials=trials)
    assert caught.value.field == field
