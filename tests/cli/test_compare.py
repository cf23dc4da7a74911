"""``compare`` prints a table that says which party each mechanism trusts, and that accuracies depend on true labels."""

import json
from dataclasses import asdict, replace

import numpy as np
import pytest
from sklearn.datasets import load_iris
from support.commands.printed_output import next_commands
from support.inputs.table_mistakes import NAMED, write_all

from p2p_labeldp import comparing, config
from p2p_labeldp.cli import main
from p2p_labeldp.comparing import READS
from p2p_labeldp.comparing.output import verdict
from p2p_labeldp.comparing.row import name_of


@pytest.fixture
def people(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_all(tmp_path)


def asked(capsys, *arguments):
    capsys.readouterr()
    status = main(["compare", *arguments])
    return status, *capsys.readouterr()


@pytest.mark.slow
def test_users_table_is_compared_and_trusted_parties_are_named(people, capsys):
    status, out, err = asked(capsys, *NAMED, "--epsilon", "2", "--trials", "2", "--verbose")
    assert status == 0
    assert READS in out
    heads = [line for line in out.splitlines() if line.lstrip().startswith("mechanism")]
    assert heads[0].split("  ")[-1] == "local epsilon"
    assert "epsilon holds against" in heads[1]
    adversaries = {"resampling": "the learner alone", "flipping alone": "everybody ", "ClusterRR": "but the curator"}
    for name, adversary in adversaries.items():
        _, trust = [line for line in out.splitlines() if line.startswith(f"{'':9}{name}  ")]
        assert adversary in trust
    assert out.count("false positives") == 1
    assert "UniformRR" not in out
    assert "2 trials, each with 30 other rows held out and 120 to train on, 2 classes" in out
    assert "note: suggestion, made without looking at labels" in err


@pytest.mark.slow
def test_json_has_the_same_numbers(people, capsys):
    arguments = ("iris", "--trials", "2", "--seed", "5")
    _, out, _ = asked(capsys, *arguments, "--verbose")
    status, said, err = asked(capsys, *arguments, "--json", "--quiet")
    record = json.loads(said)
    assert (status, err) == (0, "")
    assert record["warning"] == READS
    assert record["classes"] == ["setosa", "versicolor", "virginica"]
    assert (record["trials"], record["seed"], record["epsilon"]) == (2, 5, 1.0)
    table = [line.strip() for line in out.splitlines()]
    for row in record["rows"]:
        name = "best constant" if row["key"] == "majority" else name_of(comparing.Compared(**row))
        numbers, *trust = [line for line in table if line.startswith(f"{name}  ")]
        assert f"{row['accuracy']:.3f}" in numbers
        assert f"{row['low']:.3f} to {row['high']:.3f}" in numbers
        if row["epsilon"] != "inf":
            assert row["against"] in trust[0]
            assert trust[0].removeprefix(name).split()[0] == ("yes" if row["deployable"] else "no")
    assert record["against_flipping"]["summary"].replace("\n", " ") in out
    assert {row["local_epsilon"] for row in record["rows"] if row["trusted"] != "nobody"} == {"inf"}


@pytest.mark.slow
def test_number_of_clusters_can_be_given(people, capsys):
    _, said, err = asked(capsys, *NAMED, "--clusters", "1", "--trials", "2", "--json", "--verbose")
    assert json.loads(said)["cluster_sizes"] == [120, 120]
    _, suggested, notes = asked(capsys, *NAMED, "--trials", "2", "--json", "--verbose")
    assert json.loads(suggested)["cluster_sizes"] != [120, 120]
    assert ("--clusters" in err, "--clusters" in notes) == (False, True)


@pytest.fixture(scope="module")
def compare_once():
    """Stands in for ``comparing.compare`` in the cases of the next test, which all ask for the same comparison."""
    compare, found = comparing.compare, []

    def first_comparison(*arguments, **options):
        if not found:
            found.append(compare(*arguments, **options))
        return found[0]

    return first_comparison


@pytest.mark.slow
@pytest.mark.parametrize("key", ["resampling", "masked_counts", "uniform_rr", "cluster_rr", "masked_feature_sums"])
def test_the_last_command_trains_what_was_scored(capsys, tmp_path, monkeypatch, compare_once, key):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(comparing, "compare", compare_once)
    iris = load_iris()
    table = np.column_stack([iris.data, iris.target])
    np.savetxt("t.csv", table, delimiter=",", header="a,b,c,d,species", comments="", fmt="%g")
    chosen = {}

    def recommend(comparison):
        row = next(row for row in comparison.rows if row.key == key)
        chosen.update(asdict(row))
        return row

    monkeypatch.setattr(verdict, "recommended", recommend)
    options = ["--leave-out", "b", "--epsilon", "2", "--set", "mechanism.floor=0.1", "--seed", "4", "--trials", "2"]
    _, out, _ = asked(capsys, "t.csv", "--label", "species", *options)
    (words,) = next_commands(out)
    assert "--seed" not in words  # it would take the privacy away
    assert main([*words, "--seed", "4", "--json"]) == 0
    out, err = capsys.readouterr()
    result = json.loads(out)
    assert (result["learner"]["method"], result["accuracy"]["private"]) == (chosen["method"], chosen["accuracies"][0])
    assert "has no effect" not in err


@pytest.mark.slow
@pytest.mark.parametrize(("without_privacy", "advice"), [(0.9, "--epsilons 1,2,4,8"), (0.5, "try other features")])
def test_no_training_is_suggested_if_it_would_not_beat_a_constant(capsys, monkeypatch, without_privacy, advice):
    found = comparing.compare(config.load("iris"), seed=0, trials=2)
    scores = {"none": without_privacy, "dp_sgd": without_privacy}  # `run` cannot train DP-SGD
    rows = tuple(replace(row, accuracy=scores.get(row.key, 0.5)) for row in found.rows)
    monkeypatch.setattr(comparing, "compare", lambda *_, **__: replace(found, rows=rows))
    _, out, _ = asked(capsys, "iris")
    assert advice in out
    assert "--mechanism" not in out
