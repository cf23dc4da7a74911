"""Every command and function that takes a number of clusters also takes their size, and says if it was missed."""

import json
import re
import shlex
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support import depth
from support.commands.printed_output import words_of

from p2p_labeldp import ConfigurationError, LabelDPClassifier, compare, load, release_labels, run, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.cli.output import planned_effort
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.experiment.real_round import public_round

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

RUN = ["run", "--set", "data.peers=100", "--engine", "population"]
X = np.random.default_rng(0).standard_normal((100, 6)).round(3)
Y = np.random.default_rng(1).integers(2, size=100)
THREE_ANSWERS = np.arange(100)[:, None] % 3  # each has about 27 training rows, too few for two clusters of 16


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_table(features):
    pd.DataFrame(features).add_prefix("x").assign(ill=np.arange(len(features)) % 2).to_csv("t.csv", index=False)
    return ["t.csv", "--label", "ill"]


@pytest.mark.parametrize("engine", depth.cases(["virtual", "processes"], usual=["virtual"]))
def test_real_peers_find_five_clusters_of_20_and_report_as_the_arrays_do(engine):
    config = load("breast-cancer", ["data.peers=100", "clusters.size=20"])
    arrays, peers = (run(config, engine=one, seed=0) for one in ("population", engine))
    assert [cluster.size for cluster in peers.result.clusters] == [20] * 5
    assert peers.noisy.clusters.tolist() == arrays.noisy.clusters.tolist()
    assert peers.noisy.labels.tolist() == arrays.noisy.labels.tolist()


def test_a_run_with_a_size_is_saved_and_verified(capsys):
    assert main([*RUN, "--cluster-size", "20", "--out", "saved"]) == 0
    assert "The 5 clusters have 20 peers.\n         Peers' share" in capsys.readouterr().out
    assert json.loads(Path("saved/config.json").read_text())["clusters"] == {"minimum_size": 20, "size": 20}
    assert main(["verify", "saved"]) == 0


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("run --cluster-size 20 --clusters 5", "--cluster-size: 20 given together with --clusters"),
        ("compare --cluster-size 20 --set clusters.count=5", "--cluster-size: 20 given together with clusters.count"),
        ("learner --cluster-size 20", "size: 20 given, but there are only 3 peers"),
        ("run --cluster-size 456 --engine population", "--cluster-size: 456 given, but there are only 455 peers"),
        ("run --cluster-size 2 --engine population", "--cluster-size: 2 given, but peers refuse a cluster below"),
        ("run --cluster-size 0", "--cluster-size: 0 given; it must be a whole number from 2"),
        ("learner updates --cluster-size 20", "--cluster-size: given, but private updates have no clusters"),
        ("learner a.public.json --cluster-size 20", "--cluster-size: given, but 'a.public.json' is not a table"),
        ("measure --cluster-size 20 --sizes 30 --out m", "give all sizes in --sizes"),
    ],
)
def test_a_size_that_cannot_be_had_gets_one_line(capsys, command, message):
    assert main(command.split()) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert message in line


def test_the_answer_names_the_size_if_merging_has_left_half_of_the_given_clusters(capsys):
    assert main([*RUN, "--clusters", "5"]) == 0
    assert "has left 2 of 5; for clusters of equal size, use --cluster-size 20 instead." in capsys.readouterr().out
    for without_remark in ([], ["--clusters", "2"]):  # the 15 of the bundled configuration are not the user's
        assert main([*RUN, *without_remark]) == 0
        assert "--cluster-size" not in capsys.readouterr().out
    assert "has left 2 of 5; for clusters of equal size, use cluster_size=20" in words_of(
        repr(simulate(data="breast-cancer", settings={"data.peers": 100}, clusters=5, seed=0))
    )


def test_the_answer_says_if_equal_rows_force_larger_clusters(capsys):
    table = write_table(THREE_ANSWERS)
    assert main(["run", *table, "--cluster-size", "18", "--engine", "population"]) == 0
    assert "instead of 18, because equal rows are divided only if they fill two clusters" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
@pytest.mark.parametrize(
    ("command", "words"),
    [
        ("compare --cluster-size 18 --trials 2", "on average instead of 18, because equal rows are divided only"),
        ("measure --sizes 16 --trials 100 --steps 0 --out m --verbose", "size 16: the rows could not be divided"),
    ],
)
def test_a_comparison_and_a_measurement_say_so_too(capsys, command, words):
    assert main([*command.split(), *write_table(THREE_ANSWERS)]) == 0
    assert words in "".join(capsys.readouterr())


def test_a_single_cluster_gets_a_size_that_gives_two(capsys):
    assert main([*RUN, "--cluster-size", "60"]) == 0
    assert "a larger delta: --cluster-size 50" in capsys.readouterr().out


def test_the_python_functions_take_the_size():
    assert [cluster.size for cluster in simulate(X=X, y=Y, cluster_size=10).result.clusters] == [10] * 8
    assert np.bincount(release_labels(X, Y, cluster_size=25).cluster).tolist() == [25] * 4
    assert np.bincount(LabelDPClassifier(cluster_size=10).fit(X, Y).clusters_).tolist() == [10] * 10


@pytest.mark.parametrize("function", [simulate, compare, release_labels])
def test_the_python_functions_refuse_conflicts_by_the_names_of_their_arguments(function):
    with pytest.raises(ConfigurationError, match=r"^cluster_size: 10 given together with clusters, "):
        function(X=X, y=Y, cluster_size=10, clusters=3)
    with pytest.raises(ConfigurationError, match=r"^minimum_size: 20 given, but the clusters are to have 10"):
        function(X=X, y=Y, cluster_size=10, minimum_size=20)
    with pytest.raises(ConfigurationError, match=r"^cluster_size: 101 given"):
        function(X=X, y=Y, cluster_size=101)


def test_a_learner_plans_the_size_for_the_peers_that_it_expects():
    pd.DataFrame(X).add_prefix("x").to_csv("t.csv", index=False)
    Path("c.toml").write_text('data = {csv = "t.csv", label = "ill", classes = ["no", "yes"]}')

    def planned(*settings):
        notes = []
        public = public_round.of_table(load("c.toml", settings, deployed=True), suggest=False, say=notes.append)
        return public.sizes, " ".join(notes)

    sizes, notes = planned("clusters.size=50", "exchange.quorum=500")
    assert sizes == [50] * 10
    assert "each will have about 50 members" in notes
    for size in (10, 20):
        [advice] = re.findall("cannot report.* --cluster-size (.*) avoids that", planned(f"clusters.size={size}")[1])
        assert "cannot report" not in planned(*f"clusters.size={advice}".split(" --set "))[1]


def test_deploy_fits_the_size_to_the_given_examples():
    Path("examples").mkdir()
    for number, row in enumerate(np.random.default_rng(0).lognormal(size=(60, 30)).tolist()):
        Path(f"examples/{number}.json").write_text(json.dumps({"features": row, "label": "benign"}))
    options = ["--peers", "60", "--shards", "2", "--examples", "examples", "--cluster-size", "20"]
    assert main(["deploy", "compose", "breast-cancer", *options, "--out", "d"]) == 0
    [file] = Path("d").rglob("*.public.json")
    signed = Clustering.from_payload(public_round.read(str(file)).prepared().deployed_parameters.clustering)
    rows = [json.loads(example.read_text())["features"] for example in Path("examples").iterdir()]
    assert np.bincount(signed.assign(rows)).tolist() == [20] * 3


def test_deploy_names_a_size_that_saves_calls_only_if_that_is_worth_it(capsys, monkeypatch):
    def calls_and_notes(out, *options):
        assert main(["deploy", "compose", "breast-cancer", "--shards", "4", *options, "--out", out]) == 0
        answer, notes = capsys.readouterr()
        return int(re.findall(r"for ([\d,]+) calls", answer)[0].replace(",", "")), notes

    assert "--cluster-size" not in calls_and_notes("short")[1]
    monkeypatch.setattr(planned_effort, "_WORTH_SAVING_SECONDS", 1)
    calls, notes = calls_and_notes("long")
    [advice] = re.findall(r"(--cluster-size \d+) .*would save", notes)
    fewer_calls, notes = calls_and_notes("advised", *advice.split())
    assert fewer_calls < 0.8 * calls
    assert "--cluster-size" not in notes


def test_deploy_names_a_size_with_which_the_clusters_can_do_without_a_shard(capsys):
    command = ["deploy", "compose", "breast-cancer", "--peers", "100", "--shards", "8", "--cluster-size"]
    assert main([*command, "20", "--out", "tight"]) == 0
    [size] = re.findall(r"if a shard never starts.* --cluster-size (\d+) avoids that", capsys.readouterr().err)
    assert main([*command, size, "--out", "roomy"]) == 0
    assert "never starts" not in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_measure_trains_in_clusters_of_the_size_and_ends_with_their_run(capsys):
    assert main(["measure", "breast-cancer", "--sizes", "128", "--trials", "100", "--steps", "0", "--out", "m"]) == 0
    row = json.loads(Path("m/measure.jsonl").read_text())
    assert row["accuracy"] >= 0.9
    assert 128 <= row["accuracy_cluster_size"] < 160
    last_line = shlex.split(capsys.readouterr().out.splitlines()[-1])
    assert main(last_line[last_line.index("run") :]) == 0
    assert "The 3 clusters have 1" in capsys.readouterr().out
