"""A column of groups gives the clusters on every simulated route, and is public on each."""

import json
import warnings
from pathlib import Path

import numpy as np
import pytest

from p2p_labeldp import ConfigurationError, compare, simulate, sweep
from p2p_labeldp.cli import main
from p2p_labeldp.errors import PrivacyError

pd = pytest.importorskip("pandas")
pytestmark = [pytest.mark.usefixtures("own_state", "own_directory", "without_figure_files"), pytest.mark.medium]

RANDOM = np.random.default_rng(0)
ROWS = 300
TABLE = pd.DataFrame(
    {
        "age": RANDOM.normal(50, 10, ROWS).round(2),
        "marker": RANDOM.normal(size=ROWS).round(3),
        "village": RANDOM.permutation([f"v{row % 25}" for row in range(ROWS)]),  # too many values for a feature
        "site": RANDOM.permutation(np.repeat([2, 10, 33], [150, 100, 50])),
        "ill": RANDOM.choice(["no", "yes"], ROWS),
    }
)
REVEALING = np.where(TABLE.ill == "yes", "east", "west")
RUN = ["run", "t.csv", "--label", "ill", "--engine", "population"]
ONE_POINT = {"label": "ill", "vary": {"epsilon": [1]}, "trials": 2}


@pytest.fixture(autouse=True)
def _table(own_directory):
    TABLE.to_csv("t.csv", index=False)
    with warnings.catch_warnings(action="ignore"):
        yield


def said(capsys, *words, status=0):
    assert main(list(words)) == status
    out, err = capsys.readouterr()
    assert status != 2 or err.splitlines()[-1].startswith("p2p-labeldp: ")
    return out + err


def saved(directory):
    return json.loads(Path(directory, "result.json").read_text())


def test_a_run_publishes_the_column_without_making_it_a_feature(capsys):
    assert "public columns: village, age, marker, site; label: ill\n" in said(
        capsys, *RUN, "--groups", "village", "--set", "clusters.minimum_size=3", "--out", "a"
    )
    assert len(saved("a")["clusters"]) == 25
    assert saved("a")["columns"]["public"][0] == "village"
    assert "village" not in Path("a/noisy.csv").read_text()
    said(capsys, "verify", "a")
    said(capsys, "report", "a")
    TABLE.drop(columns=["village", "ill"]).to_csv("new.csv", index=False)
    said(capsys, "predict", "a", "new.csv")


def test_a_private_run_takes_small_groups_only_with_the_minimum_that_it_names(capsys):
    refusal = said(capsys, *RUN, "--groups", "village", "--out", "a", status=2)
    assert not Path("a/noisy.csv").exists()
    said(capsys, *RUN, "--groups", "village", *refusal.split()[-2:], "--out", "a")
    said(capsys, "run", "a", "--out", "b")


def test_neither_a_trial_nor_an_earlier_run_is_consent_to_small_groups(capsys):
    said(capsys, *RUN, "--groups", "village", "--seed", "3", "--out", "trial")
    assert "a group needs 20" in said(capsys, "run", "trial", "--csv", "t.csv", "--label", "ill", status=2)
    said(capsys, *RUN, "--groups", "site", "--out", "a")
    assert json.loads(Path("a/config.json").read_text())["clusters"]["minimum_size"] == 20
    assert "a group needs 20" in said(capsys, "run", "a", "--groups", "village", status=2)


def test_a_run_says_which_spellings_are_one_group(capsys):
    TABLE.assign(ward=np.resize(["North", "North", "north", "A", "a"], ROWS)).to_csv("t.csv", index=False)
    notes = said(capsys, *RUN, "--groups", "ward", "--seed", "0")
    assert "'north' is read as 'North'" in notes
    assert "'a' and 'A' are two groups; --read ward:a=A makes them one" in notes


def test_a_saved_run_repeats_and_other_clusters_get_the_usual_minimum(capsys):
    said(capsys, *RUN, "--groups", "village", "--seed", "3", "--out", "a")
    said(capsys, "run", "a", "--out", "b")
    assert Path("a/noisy.csv").read_bytes() == Path("b/noisy.csv").read_bytes()
    assert saved("a")["config_hash"] == saved("b")["config_hash"]
    said(capsys, "run", "a", "--clusters", "8", "--out", "c")
    assert json.loads(Path("c/config.json").read_text())["clusters"]["minimum_size"] == 20
    assert "village" in saved("c")["columns"]["left_out"]
    said(capsys, "run", "c", "--groups", "village", "--out", "d")
    assert Path("a/noisy.csv").read_bytes() == Path("d/noisy.csv").read_bytes()


def test_a_name_and_values_give_the_same_reports_for_a_file_and_a_frame():
    TABLE.drop(columns="site").to_csv("without.csv", index=False)
    forms = [("t.csv", "site"), (TABLE, "site"), ("without.csv", TABLE.site), (TABLE.drop(columns="site"), TABLE.site)]
    reports = [simulate(data, label="ill", groups=groups, seed=1).noisy for data, groups in forms]
    assert len({(one.clusters.tobytes(), one.labels.tobytes(), one.features.tobytes()) for one in reports}) == 1
    site_of = dict(zip(zip(TABLE.age, TABLE.marker, strict=True), TABLE.site, strict=True))
    assert [site_of[tuple(row)] for row in reports[0].features] == np.array([2, 10, 33])[reports[0].clusters].tolist()


@pytest.mark.slow
def test_the_series_have_the_clusters_of_a_run_with_each_seed(capsys):
    runs = [simulate("t.csv", label="ill", groups="site", seed=seed).result for seed in (0, 1)]
    sizes = [[cluster.size for cluster in run.clusters] for run in runs]
    rows = sweep(TABLE, groups="site", jobs=2, **ONE_POINT).rows
    assert [(row["smallest_cluster"], row["accuracy"]) for row in rows] == [
        (min(size), run.accuracy.private) for size, run in zip(sizes, runs, strict=True)
    ]
    compared = compare("t.csv", label="ill", groups=TABLE.site, trials=2, seed=0)
    assert compared.cluster_sizes == (min(map(min, sizes)), max(map(max, sizes)))
    said(capsys, "sweep", *RUN[1:], "--vary", "data.groups=site,village", "--trials", "1", "--out", "out")
    assert pd.read_csv("out/runs.csv").clusters.tolist() == [3, 25]


def test_a_sweep_continues_only_with_the_same_groups():
    def count_saved_runs(groups):
        sweep(TABLE, groups=groups, out="out", **ONE_POINT)
        return len(Path("out/sweep.jsonl").read_text().splitlines())

    assert [count_saved_runs(groups) for groups in (TABLE.site, TABLE.site, TABLE.site > 2)] == [2, 2, 4]


def test_a_sweep_cannot_vary_the_groups_of_a_frame():
    with pytest.raises(ConfigurationError, match=r"^vary: data\.groups given"):
        sweep(TABLE, label="ill", vary={"data.groups": ["site", "village"]})


def test_revealing_groups_stop_a_private_run(capsys):
    TABLE.assign(ward=REVEALING).to_csv("t.csv", index=False)
    assert "the groups alone reveal" in said(capsys, *RUN, "--groups", "ward", "--out", "a", status=2)
    assert not Path("a/noisy.csv").exists()
    with pytest.raises(PrivacyError, match=r"^groups: the groups alone reveal"):
        simulate("t.csv", label="ill", groups="ward")


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [["run", "--seed", "0"], ["sweep", "--vary", "epsilon=1", "--trials", "1"], ["compare", "--trials", "2"]],
    ids=lambda words: words[0],
)
def test_revealing_groups_get_a_warning_where_nothing_is_private(capsys, words):
    TABLE.assign(ward=REVEALING).to_csv("t.csv", index=False)
    engine = ["--engine", "population"] * (words[0] == "run")
    assert "the groups alone reveal" in said(capsys, *words, "t.csv", "--label", "ill", "--groups", "ward", *engine)


def test_a_function_warns_of_revealing_groups():
    with pytest.warns(UserWarning, match="the groups alone reveal"):
        sweep(TABLE, groups=REVEALING, **ONE_POINT)


@pytest.mark.parametrize(
    ("words", "line"),
    [
        ("--groups vilage", "--groups: no column 'vilage'; did you mean 'village'?"),
        ("--groups ill", "--groups: 'ill' given, but it is the label"),
        ("--groups site --leave-out s*", "--groups: 'site' given, but it is left out"),
        ("--groups site --read site:33=", "--groups: column 'site' has no value in 50 rows, first line"),
        ("--groups age", "--groups: a group needs 20 rows for training"),
        ("--groups site --clusters 3", "--clusters: 3 given together with --groups"),
        ("--groups site --cluster-size 30", "--cluster-size: 30 given together with --groups"),
        ("--groups site --set clusters.minimum_size=60", "--groups: a group needs 60 rows for training"),
        ("--groups site --suggest", "--suggest: given, but --groups decides"),
    ],
)
@pytest.mark.usefixtures("on_screen")
def test_wrong_groups_get_one_line(capsys, words, line):
    assert line in said(capsys, *RUN, *words.split(), status=2)


@pytest.mark.parametrize(("column", "reason"), [("ill", "the label"), ("site", "left out")])
def test_the_hidden_columns_of_a_frame_are_no_groups(column, reason):
    with pytest.raises(ConfigurationError, match=f"^groups: '{column}' given, but it is {reason}"):
        simulate(TABLE, label="ill", groups=column, settings={"data.leave_out": ["site"]})


def test_a_private_run_does_not_displace_the_clusters_of_a_file(capsys):
    Path("own.toml").write_text('[data]\ncsv = "t.csv"\nlabel = "ill"\n[clusters]\nsize = 60\n')
    assert "clusters.size=60" in said(capsys, "run", "own.toml", "--groups", "site", status=2)


@pytest.mark.parametrize(
    "words",
    [["measure", "--out", "m"], ["learner", "--classes", "no,yes"], ["deploy", "compose", "--out", "d"]],
    ids=lambda words: words[0],
)
def test_other_commands_refuse_the_key(capsys, words):
    assert "data.groups: 'site' given, but it has no effect" in said(
        capsys, *words, "t.csv", "--label", "ill", "--set", "data.groups=site", status=2
    )


@pytest.mark.slow
def test_a_run_falls_back_to_arrays_if_peers_cannot_find_their_groups(capsys):
    TABLE.assign(old=TABLE.age > 50)[["old", "site", "ill"]].to_csv("t.csv", index=False)
    assert "rows with equal features" in said(capsys, *RUN[:4], "--groups", "site")


@pytest.mark.slow
def test_real_peers_give_the_same_reports(capsys):
    for engine in ("population", "virtual"):
        said(capsys, *RUN[:5], engine, "--groups", "site", "--peers", "30", "--seed", "1", "--out", engine)
    arrays, peers = (
        pd.read_csv(f"{engine}/noisy.csv")[["cluster", "age", "marker", "label"]]
        for engine in ("population", "virtual")
    )
    assert sorted(arrays.to_numpy().tolist()) == sorted(peers.to_numpy().tolist())
