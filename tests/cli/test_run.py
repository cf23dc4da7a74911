"""``run`` prints one result, as a table or as JSON, and saves it on request."""

import gzip
import json
import re
import sys

import numpy as np
import pytest
from support.commands.printed_output import next_commands, replacing
from support.features import WINDOWS
from support.inputs import tiny_images
from support.inputs.damaged_bytes import altered

from p2p_labeldp.cli import main
from p2p_labeldp.events import decode, transcript

SMALL = ["--set", "data.peers=60", "--set", "clusters.count=4", "--set", "clusters.minimum_size=8"]
ONE_CLUSTER = ["--set", "data.peers=20", "--set", "clusters.count=1"]
SEEDED = "seeded run: these labels are not private (anyone who knows seed 5 can compute every flip)"


def told(capsys, *arguments, engine="population"):
    """Returns stdout and stderr of a successful run."""
    assert main(replacing(["run", "--engine", engine, "--seed", "5", *SMALL], arguments)) == 0
    return capsys.readouterr()


def result(capsys, *arguments, engine="population"):
    return json.loads(told(capsys, "--json", "--quiet", *arguments, engine=engine).out)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["population", "virtual"])
def test_stdout_has_only_the_json_object(capsys, engine):
    out, err = told(capsys, "--json", "--quiet", engine=engine)
    assert out.count("\n") == 1
    assert err == SEEDED + "\n"
    said = json.loads(out)
    assert ("conditions" in said) == (engine == "virtual")
    assert set(said) - {"conditions"} == {
        "peers", "outcomes", "clusters", "views", "accuracy", "seconds", "messages", "bytes", "config_hash",
        "seed", "versions", "verdict", "rule", "learner", "mechanism", "shares", "pools", "effects",
        *["gossip", "round_seconds"] * (engine != "population"),
    }  # fmt: skip
    assert (said["peers"], said["outcomes"], said["seed"]) == (60, {"reported": 60}, 5)
    assert sum(cluster["size"] for cluster in said["clusters"]) == 60
    assert set(said["clusters"][0]) == {
        "id",
        "size",
        "flip_probability",
        "epsilon",
        "delta",
        "local_epsilon",
        "adversary",
    }
    keys_of_views = {"view", "epsilon", "delta", "method", "method_code", "epsilon_at_learner_delta"}
    assert [set(view) for view in said["views"]] == [keys_of_views] * 4
    assert [view["view"] for view in said["views"]] == ["learner", "learner+1", "learner+all", "mates"]
    assert all(0.99 < cluster["epsilon"] <= 1 < cluster["local_epsilon"] for cluster in said["clusters"])
    assert set(said["accuracy"]) == {"private", "non_private", "majority", "held_out"}
    assert "total" in said["seconds"]
    assert (said["messages"] is None) == (engine == "population")
    assert said["bytes"] is None


@pytest.mark.medium
def test_all_engines_give_the_same_reports(capsys):
    by_engine = [result(capsys, "--set", "output.reports=true", engine=engine) for engine in ("population", "virtual")]
    for key in ("reports", "accuracy", "clusters", "views", "outcomes", "config_hash"):
        assert by_engine[0][key] == by_engine[1][key]
    assert [report["peer"] for report in by_engine[0]["reports"]] == list(range(60))
    assert set(by_engine[0]["reports"][0]) == {"peer", "cluster", "label"}


def test_epsilon_without_flips_is_infinite_in_words(capsys):
    said = result(capsys, "--set", "mechanism.flip_probability=0")
    assert {cluster["epsilon"] for cluster in said["clusters"]} == {"inf"}
    assert {cluster["local_epsilon"] for cluster in said["clusters"]} == {"inf"}
    assert (
        "\nPrivacy  None: the learner can learn the labels."
        in told(capsys, "--set", "mechanism.flip_probability=0").out
    )


@pytest.mark.medium
def test_a_typed_flip_probability_replaces_the_epsilon_of_a_bundled_configuration(capsys):
    flip = ("--set", "mechanism.flip_probability=0.25")
    assert {c["flip_probability"] for c in result(capsys, *ONE_CLUSTER, *flip)["clusters"]} == {0.25}


def test_the_demo_ends_with_the_other_two_commands_of_the_readme(capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main(["run", "--engine", "population"]) == 0
    assert list(map(" ".join, next_commands(capsys.readouterr().out))) == [
        "measure cluster-sizes --out sizes",
        "deploy compose breast-cancer --out round",
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "helped"),
    [
        ("mechanism.kind=resampling", ["1 member that follows the protocol", "one or more malicious members"]),
        ("exchange.kind=permute", ["1 member that follows the protocol", "the shuffler, or all members"]),
        ("mechanism.kind=masked_counts", ["3 malicious members", "any number of malicious members"]),
        ("mechanism.kind=masked_feature_sums", ["3 malicious members", "any number of malicious members"]),
        ("mechanism.kind=uniform_rr", ["all other peers"]),
        ("mechanism.kind=cluster_rr", ["all other peers"]),
    ],
)
def test_each_row_names_the_adversary_that_its_mechanism_allows_for(capsys, setting, helped):
    rows = [re.split("  +", line.strip()) for line in told(capsys, "--set", setting, "--verbose").out.splitlines()]
    rows = [row for row in rows if row[0].startswith("learner and ")]
    assert [row[0].removeprefix("learner and ") for row in rows] == helped
    assert (rows[-1][2] == "0") == ("feature_sums" not in setting)  # only Gaussian noise needs a delta


def test_the_next_commands_name_the_program_by_its_path_if_the_shell_would_not_find_it(capsys, monkeypatch):
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(sys, "argv", ["my env/bin/p2p-labeldp"])
    program = r'& ".\my env\bin\p2p-labeldp"' if WINDOWS else "'my env/bin/p2p-labeldp'"
    assert f" {program} deploy " in told(capsys).out


def test_progress_goes_to_stderr_unless_it_is_turned_off(capsys):
    out, err = told(capsys)
    assert out.startswith("Round    60 of 60 peers reported")
    assert "60 peers in" in err
    assert told(capsys, "--quiet").err == ""


@pytest.mark.medium
def test_directory_has_the_whole_run(capsys, tmp_path):
    said = result(capsys, "--out", str(tmp_path / "run"), engine="virtual")
    assert json.loads((tmp_path / "run" / "result.json").read_text()) == said
    events = [decode(line) for line in (tmp_path / "run" / "facts.jsonl").read_bytes().splitlines()]
    assert len(transcript(events)) == 4 * 60
    table = np.loadtxt(tmp_path / "run" / "noisy.csv", delimiter=",", skiprows=1)
    assert table.shape == (60, 32)
    assert set(table[:, -1]) == {0, 1}
    assert sorted(path.name for path in (tmp_path / "run").iterdir()) == [
        "README.txt", "config.json", "facts.jsonl", "guarantee.json", "noisy.csv", "origins.json", "peers.csv",
        "result.json",
    ]  # fmt: skip


@pytest.mark.medium
def test_other_models_can_be_trained_on_saved_reports(capsys, tmp_path):
    from sklearn.ensemble import RandomForestClassifier
    from sklearn.naive_bayes import GaussianNB

    said = result(capsys, "--out", str(tmp_path / "run"))
    table = np.loadtxt(tmp_path / "run" / "noisy.csv", delimiter=",", skiprows=1)
    for model in (GaussianNB(), RandomForestClassifier(random_state=0)):
        assert model.fit(table[:, :-2], table[:, -1]).score(table[:, :-2], table[:, -1]) > said["accuracy"]["majority"]


@pytest.mark.medium
def test_name_and_path_work_in_another_directory(capsys, tmp_path, monkeypatch):
    (tmp_path / "mine.toml").write_text('[data]\nname = "digits"\npeers = 50\n[clusters]\ncount = 2\n')
    monkeypatch.chdir(tmp_path)
    for configuration, peers in (("iris", 120), ("./mine.toml", 50)):
        assert main(["run", configuration, "--engine", "population", "--json", "--quiet"]) == 0
        assert json.loads(capsys.readouterr().out)["peers"] == peers


@pytest.mark.medium
def test_central_mechanisms_run_from_the_command_line(capsys):
    said = result(capsys, "--set", "mechanism.kind=cluster_rr")
    assert [view["view"] for view in said["views"]] == ["learner", "learner+all", "curator"]
    assert said["clusters"][0]["flip_probability"] is None
    assert "unverified" not in said
    assert "a trusted curator sees the true labels" in told(capsys, "--set", "mechanism.kind=cluster_rr").out
    assert {c["epsilon"] for c in result(capsys, "--set", "mechanism.kind=none")["clusters"]} == {"inf"}
    arguments = ["run", "--engine", "virtual", *SMALL, "--set", "mechanism.kind=uniform_rr"]
    assert main(arguments) == 2
    err = capsys.readouterr().err
    assert err.startswith("p2p-labeldp: mechanism.kind: 'uniform_rr' given; peers run only 'resampling'")
    assert err.count("\n") == 1


def test_result_says_that_data_are_unverified(capsys, tiny):
    path = tiny / "mnist" / "train-labels-idx1-ubyte.gz"
    labels = tiny_images.CONTENTS["mnist"]["train-labels-idx1-ubyte"]
    path.write_bytes(gzip.compress(altered(labels)))
    config = tiny / "mnist.toml"
    config.write_text('[data]\nname = "mnist"\n[clusters]\ncount = 4\n[mechanism]\nkind = "cluster_rr"\n')
    arguments = ["run", str(config), "--engine", "population", "--quiet", "--data-dir", str(tiny)]
    assert main(arguments) == 2
    assert "is altered" in capsys.readouterr().err
    assert main([*arguments, "--set", "data.verify=false", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["unverified"] is True
    assert main([*arguments, "--set", "data.verify=false"]) == 0
    assert "Warning: the data set differs from the published one" in capsys.readouterr().out
