"""``compare`` prints a table that says which party each mechanism trusts, and that accuracies depend on true labels."""

import json

import pytest
from support.inputs.table_mistakes import NAMED, write_all

from p2p_labeldp.api.comparing import READS
from p2p_labeldp.cli import main
from p2p_labeldp.reports.terminal.comparison_table import name_of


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
    status, out, err = asked(capsys, *NAMED, "--epsilon", "2", "--trials", "2")
    assert status == 0
    assert READS in out
    heads = [line for line in out.splitlines() if line.startswith("mechanism")]
    assert heads[0].split("  ")[-1] == "local epsilon"
    assert "epsilon holds against" in heads[1]
    adversaries = {"resampling": "the learner alone", "flipping alone": "everybody ", "ClusterRR": "but the curator"}
    for name, adversary in adversaries.items():
        _, trust = [line for line in out.splitlines() if line.startswith(name)]
        assert adversary in trust
    assert out.count("false positives") == 1
    assert "UniformRR" not in out
    assert len(out.split()) < 420
    assert "2 trials, each with 30 other rows held out and 120 to train on, 2 classes" in out
    assert [line for line in err.splitlines() if line.startswith("trial")] == ["trial 1 of 2", "trial 2 of 2"]
    assert "note: suggestion, made without looking at labels" in err


@pytest.mark.slow
def test_json_has_the_same_numbers(people, capsys):
    arguments = ("iris", "--trials", "2", "--seed", "5")
    _, out, _ = asked(capsys, *arguments)
    status, said, err = asked(capsys, *arguments, "--json", "--quiet")
    record = json.loads(said)
    assert (status, err) == (0, "")
    assert record["warning"] == READS
    assert record["classes"] == ["setosa", "versicolor", "virginica"]
    assert (record["trials"], record["seed"], record["epsilon"]) == (2, 5, 1.0)
    table = out.splitlines()
    for row in record["rows"]:
        name = name_of(row)
        numbers, *trust = [line for line in table if line.startswith(name)]
        assert f"{row['accuracy']:.3f}" in numbers
        assert f"{row['low']:.3f} to {row['high']:.3f}" in numbers
        if row["epsilon"] != "inf":
            assert row["against"] in trust[0]
            assert trust[0].removeprefix(name).split()[0] == ("yes" if row["deployable"] else "no")
    assert out.startswith(record["against_flipping"]["summary"])
    assert {row["local_epsilon"] for row in record["rows"] if row["trusted"] != "nobody"} == {"inf"}


@pytest.mark.slow
def test_number_of_clusters_can_be_given(people, capsys):
    _, said, err = asked(capsys, *NAMED, "--clusters", "1", "--trials", "2", "--json")
    assert json.loads(said)["cluster_sizes"] == [120, 120]
    _, suggested, notes = asked(capsys, *NAMED, "--trials", "2", "--json")
    assert json.loads(suggested)["cluster_sizes"] != [120, 120]
    assert ("--clusters" in err, "--clusters" in notes) == (False, True)
