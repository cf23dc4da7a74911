"""A given size is the size that a table of equal rows gets. Without one, only a refused round is divided."""

import re
import warnings
from collections import Counter
from functools import partial

import numpy as np
import pytest
from sklearn.utils import shuffle
from support import depth

from p2p_labeldp import release_labels, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.config import from_mapping
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.deployment import shard
from p2p_labeldp.deployment.plan import id_of
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import prepare
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.protocol import letters, roster

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

BANDS = np.arange(4.0)[:, None]
ALL_ROWS = {"data.test_share": 0}
RELAYING = "exchange.mail=60"
YES_OR_NO = LabelSpace(classes=("no", "yes"))


def survey(people):
    """Returns the age bands and the labels of a table that is sorted by its label."""
    rng = np.random.default_rng(0)
    bands = np.arange(people) % 4
    labels = (rng.random(people) < 0.1 + 0.2 * bands).astype(int)
    order = np.argsort(labels, kind="stable")
    return BANDS[bands[order]], labels[order]


def write_survey(file, people):
    rows, labels = survey(people)
    file.write_text("band,ill\n" + "".join(f"b{row[0]:.0f},{label}\n" for row, label in zip(rows, labels, strict=True)))
    return str(file)


def learner_for(*settings, rows=BANDS, signed=None):
    """Prepares the round of a learner that has only these rows."""
    config = from_mapping({"data": {"name": "iris"}, "mechanism": {"target_epsilon": 1.0}}, settings, deployed=True)
    reading = public_round.numbers(rows.shape[1], YES_OR_NO)
    suggest = not any(setting.startswith(("clusters.size", "clusters.count")) for setting in settings)
    return public_round.of_features(config, rows, reading, suggest=suggest, signed=signed).prepared()


def clustering_of(prepared):
    return Clustering.from_payload(prepared.parameters.clustering)


# -- one party has the whole table ------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("adversary", depth.cases(["curious", "malicious"], usual=["curious"]))
def test_one_seed_gives_the_same_divided_clusters_and_reports_on_all_engines(adversary):
    rows, labels = survey(48)
    settings = ALL_ROWS | {"exchange.adversary": adversary}
    runs = [
        simulate(X=rows, y=labels, cluster_size=4, epsilon=2.0, seed=3, engine=engine, settings=settings).noisy
        for engine in ("population", "virtual", "processes")
    ]
    assert np.bincount(runs[0].clusters).tolist() == [4] * 12
    for run in runs[1:]:
        assert np.array_equal(run.clusters, runs[0].clusters)
        assert np.array_equal(run.labels, runs[0].labels)


@pytest.mark.medium
def test_shares_by_answer_separation_and_risks_survive_the_division():
    rows, labels = survey(2000)
    done = simulate(X=rows, y=labels, cluster_size=50, epsilon=1.0, seed=0, settings=ALL_ROWS)
    result = done.result
    assert {(cluster.size, cluster.delta) for cluster in result.clusters} == {(50, 1 / 2500)}
    assert result.separation == {"x0": 1.0}
    assert [part.members for part in result.shares_by_value] == [500] * 4
    true_shares = [labels[rows[:, 0] == band].mean() for band in range(4)]
    assert [part.shares[1].share for part in result.shares_by_value] == pytest.approx(true_shares, abs=0.1)
    assert result.learner.method == "risk"
    assert done.predict_proba(BANDS)[:, 1] == pytest.approx(true_shares, abs=0.1)


@pytest.mark.medium
def test_copies_of_a_single_cluster_get_the_verdict_of_a_single_cluster():
    _, labels = survey(250)
    result = simulate(X=np.ones((250, 1)), y=labels, cluster_size=50, epsilon=1.0, seed=0).result
    assert len(result.clusters) == 4
    assert "with a single cluster" in result.verdict.sentence


def test_release_labels_divides_equal_rows_too():
    rows, labels = shuffle(*survey(400), random_state=0)
    released = release_labels(rows, labels, cluster_size=25, epsilon=1.0)
    assert np.bincount(released.cluster).tolist() == [25] * 16


def copies_of_a_release(seed):
    rows, labels = shuffle(*survey(400), random_state=0)
    return release_labels(rows, labels, cluster_size=25, epsilon=1.0, seed=seed).cluster


def copies_of_a_run(seed, settings):
    """The rows are given as a split, because a table's rows get a secret order of their own."""
    rows, labels = survey(400)
    config = from_mapping({"data": {"name": "iris"}, "mechanism": {"target_epsilon": 1.0}}, settings)
    no_rows = {"test_features": rows[:0], "test_labels": labels[:0]}
    split = Split(train_features=rows, train_labels=labels, label_space=YES_OR_NO, name="survey", **no_rows)
    return prepare(config, engine="virtual", seed=seed, split=split).clusters


@pytest.mark.medium
@pytest.mark.parametrize(
    "deal",
    [
        copies_of_a_release,
        partial(copies_of_a_run, settings=["clusters.size=25"]),
        partial(copies_of_a_run, settings=["clusters.count=1", RELAYING]),
    ],
    ids=["release_labels", "a run with a size", "a run above the limit"],
)
def test_without_a_seed_each_call_deals_other_copies(deal, monkeypatch):
    """Two secret orders give 400 rows the same copies with a probability below 1e-100."""
    monkeypatch.setattr(letters, "MAX_MEMBERS", 200)
    assert np.array_equal(deal(1), deal(1))
    assert not np.array_equal(deal(None), deal(None))


@pytest.mark.medium
@pytest.mark.parametrize(("people", "clusters"), [(400, 4), (800, 32)])
def test_masked_counts_are_divided_only_if_each_cluster_is_a_group(people, clusters):
    rows, labels = survey(people)
    options = {"cluster_size": 25, "epsilon": 1.0, "seed": 0, "mechanism": "masked_counts"}
    assert len(simulate(X=rows, y=labels, settings=ALL_ROWS, **options).result.clusters) == clusters
    assert released_count(release_labels(rows, labels, **options)) == clusters


def released_count(released):
    return len(set(released.cluster.tolist()))


@pytest.mark.medium
def test_real_peers_keep_given_groups_whose_centres_are_equal():
    rows = np.array([[-1.0], [1.0]] * 3 + [[0.0]] * 6)
    groups = [0] * 6 + [1] * 6
    done = simulate(X=rows, y=[0, 1] * 6, groups=groups, epsilon=3.0, seed=0, engine="virtual", settings=ALL_ROWS)
    assert np.array_equal(done.noisy.clusters, done.noisy.features[:, 0] == 0)


@pytest.mark.medium
def test_a_simulation_without_a_size_is_divided_only_where_it_would_be_refused(monkeypatch, caplog):
    monkeypatch.setattr(roster, "MAX_CERTIFIABLE_SIZE", 150)
    rows, labels = survey(800)
    options = {"X": rows, "y": labels, "epsilon": 1.0, "seed": 0}
    assert len(simulate(settings=ALL_ROWS, **options).result.clusters) == 4
    assert not caplog.messages
    assert len(simulate(settings=ALL_ROWS | {"exchange.adversary": "malicious"}, **options).result.clusters) == 16
    [note] = caplog.messages
    assert "divided into ones of about 50, with a delta of about 1/2,500; clusters.size chooses" in note


@pytest.mark.slow
def test_deploy_gives_each_peer_a_key_that_names_an_even_copy(tmp_path, capsys):
    table = write_survey(tmp_path / "survey.csv", 250)
    options = ["--label", "ill", "--cluster-size", "10", "--shards", "2", "--set", "data.test_share=0", "--out"]
    assert main(["deploy", "compose", table, *options, str(tmp_path / "round")]) == 0
    [file] = (tmp_path / "round").rglob("*.public.json")
    clustering = clustering_of(public_round.read(str(file)).prepared())
    members = [member for path in tmp_path.rglob("shard-*.json") for member in shard.read(str(path)).peers]
    taken = Counter(copies.for_peer(copies.of_row(clustering, one.example.features), id_of(one.key)) for one in members)
    assert len(taken) == 24
    assert set(taken.values()) == {10, 11}
    assert f"{sum(size * (size - 1) for size in taken.values()):,} calls" in capsys.readouterr().out


@pytest.mark.slow
def test_the_size_that_deploy_names_for_a_slow_survey_makes_it_quick(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.cli.output.planned_effort.LONG_SECONDS", 300.0)
    monkeypatch.setattr("p2p_labeldp.cli.output.planned_effort._WORTH_SAVING_SECONDS", 30.0)
    table = write_survey(tmp_path / "survey.csv", 1200)
    command = ["deploy", "k8s", table, "--label", "ill", "--shards", "1", "--set", "data.peers=800"]
    assert main([*command, "--out", str(tmp_path / "slow")]) == 0
    said = "".join(capsys.readouterr())
    assert "but raises their delta to 1/2,500" in said
    [size] = re.findall(r"this round takes roughly .*; use --cluster-size (\d+)", said)
    assert main([*command, "--cluster-size", size, "--out", str(tmp_path / "quick")]) == 0
    assert "this round takes roughly" not in "".join(capsys.readouterr())


# -- a learner expects independent peers ------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("settings", "sizes"),
    [
        (["clusters.size=40"], [40] * 500),
        (["clusters.size=20"], [30] * 584 + [31] * 80),  # with a margin above the minimum size
        ([RELAYING], [50] * 400),
        ([RELAYING, "clusters.count=1"], [50] * 400),
        ([RELAYING, "clusters.minimum_size=200"], [312] * 32 + [313] * 32),
        ([RELAYING, "mechanism.target_epsilon=0.25"], [100] * 200),
    ],
)
def test_four_invented_rows_are_enough_for_20000_peers(settings, sizes):
    prepared = learner_for("exchange.quorum=20000", *settings)
    assert sorted(prepared.sizes.tolist()) == sizes
    assert bool(prepared.division_note) == (RELAYING in settings)


@pytest.mark.parametrize(
    ("settings", "limit"), [([RELAYING], letters.MAX_MEMBERS), ([], 4095), (["mechanism.kind=masked_counts"], 512)]
)
def test_without_a_size_the_clusters_stay_up_to_the_limit(settings, limit):
    assert learner_for(f"exchange.quorum={4 * limit}", *settings).sizes.tolist() == [limit] * 4
    assert learner_for(f"exchange.quorum={4 * limit + 4}", *settings).sizes.max() < limit


@pytest.mark.parametrize("settings", [[RELAYING, "clusters.size=1000"], ["clusters.size=5000"]])
def test_the_refusal_of_a_large_size_names_one_that_works(settings):
    with pytest.raises(ConfigurationError, match=r"use --cluster-size (\d+) as the only") as refusal:
        learner_for("exchange.quorum=20000", *settings)
    [size] = re.findall(r"--cluster-size (\d+)", str(refusal.value))
    assert learner_for("exchange.quorum=20000", *settings[:-1], f"clusters.size={size}").sizes.max() == int(size)


@pytest.mark.medium
def test_copies_that_do_not_fit_into_the_manifest_get_another_remedy():
    with pytest.raises(ConfigurationError, match="use fewer features or fewer peers"):
        learner_for("exchange.quorum=200000", RELAYING, rows=np.eye(4, 500))


@pytest.mark.parametrize("settings", [["clusters.size=50"], [RELAYING]])
def test_a_resumed_learner_keeps_its_copies(settings):
    signed = clustering_of(learner_for("exchange.quorum=5000", *settings))
    with warnings.catch_warnings(action="error"):
        resumed = learner_for("exchange.quorum=5400", *settings, signed=signed)
    assert resumed.parameters.clustering == signed.to_payload()


def test_a_resumed_learner_does_not_keep_copies_below_a_new_size():
    signed = clustering_of(learner_for("exchange.quorum=5000", "clusters.size=50"))
    assert learner_for("exchange.quorum=5000", "clusters.size=100", signed=signed).sizes.min() >= 100
