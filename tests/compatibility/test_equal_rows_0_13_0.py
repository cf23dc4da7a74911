"""What version 0.13.0 wrote for a survey can be used, although that version did not divide equal rows.

``stored-0.13.0/survey/`` was written by commit 4cc65644. Its keys protect no data. Never regenerate it.

    survey.csv           200 invented people, who gave one of three answers
    run/                 a seeded run on them with a cluster size of 20, which got one cluster for each answer
    measure/             the rows of ``MEASURE``
    answers.csv          one row for each answer, without a label
    round.toml           a configuration of ``survey.csv`` with that size
    round.public.json    what ``deploy compose`` wrote for the learner of ``survey.csv`` with that size
    NAME.key*            key and state of each of the ``LEARNERS``, which SIGTERM interrupted before any peer came
"""

import json
import time
from pathlib import Path

import pandas as pd
import pytest
from support.rounds.stored_rounds import (
    INTERRUPTED,
    json_output,
    run_interrupted_learner,
    signed_round,
    verified_statuses,
    work_in_copy_of,
)

from p2p_labeldp import __version__
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import configured_data

ANSWERS = 3
MEASURE = "measure survey.csv --label late --sizes 16,64 --trials 2000 --seed 1 --jobs 1 --out measure"
AUDIT = ["flip_probability", "epsilon", "epsilon_lower", "epsilon_measured", "least_p_value", "trials", "verdict"]
LEARNERS = {
    "answers": "answers.csv --classes no,yes --cluster-size 20 --peers 180",
    "labelled": "round.toml",
    "deployed": "round.public.json --peers 160",
}
NOT_DIVIDED = "because its version did not divide equal rows"


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.13.0") / "survey", tmp_path, monkeypatch)
    configured_data._read_table_cached.cache_clear()


def messages(capsys):
    return " ".join(capsys.readouterr().err.split())


def cluster_sizes(run):
    return sorted(cluster["size"] for cluster in json.loads(Path(run, "result.json").read_bytes())["clusters"])


@pytest.mark.slow
def test_a_run_with_undivided_clusters_is_verified(capsys):
    assert cluster_sizes("run") == [34, 34, 92]
    assert "ok" in verified_statuses(capsys, "verify run").values()


@pytest.mark.slow
def test_a_repeat_gets_the_asked_size_and_blames_the_version(capsys):
    assert main(["run", "run", "--out", "again"]) == 0
    said = messages(capsys)
    assert NOT_DIVIDED in said
    assert "the table has changed" not in said
    assert cluster_sizes("again") == [23, 23, 23, 23, 34, 34]


@pytest.mark.medium
def test_a_repeat_on_as_many_rows_with_other_answers_is_refused_the_saved_seed(capsys):
    table = pd.read_csv("survey.csv")
    table.loc[table.index[table["travel"] == "bike"][:10], "travel"] = "bus"
    table.to_csv("survey.csv", index=False)
    assert main(["run", "run", "--out", "again"]) == 2
    said = messages(capsys)
    assert "the clusters differ from those of the saved run, so the table has changed" in said
    assert NOT_DIVIDED not in said
    assert not Path("again/noisy.csv").exists()


@pytest.mark.medium
def test_a_repeat_on_the_same_answers_with_other_labels_is_refused_the_saved_seed(capsys):
    table = pd.read_csv("survey.csv")
    table["late"] = table["late"].to_numpy()[::-1]
    table.to_csv("survey.csv", index=False)
    assert main(["run", "run", "--out", "again"]) == 2
    assert "without privacy, so the table has changed" in messages(capsys)
    assert not Path("again/noisy.csv").exists()


@pytest.mark.slow
@pytest.mark.parametrize("name", LEARNERS)
def test_an_interrupted_learner_resumes_with_its_undivided_clusters(name, monkeypatch, capsys):
    signed = signed_round(name)
    assert signed.clustering.count == ANSWERS
    monkeypatch.setattr(time, "time", lambda: signed.manifest.opened + 5)
    assert run_interrupted_learner(LEARNERS[name], key=f"{name}.key") == INTERRUPTED
    assert f"the round keeps the {ANSWERS} clusters" in messages(capsys)
    assert signed_round(name).manifest == signed.manifest


@pytest.mark.slow
@pytest.mark.parametrize("name", ["answers", "labelled"])
def test_a_new_round_of_the_same_table_is_divided(name):
    assert main(["keygen", "new.key"]) == 0
    assert run_interrupted_learner(LEARNERS[name], key="new.key") == INTERRUPTED
    assert signed_round("new").clustering.count > ANSWERS


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_a_measured_size_that_is_now_divided_keeps_its_audit_and_gets_a_new_accuracy_once(capsys, monkeypatch):
    saved_small, saved_large = map(json.loads, Path("measure/measure.jsonl").read_bytes().splitlines())
    monkeypatch.setattr(
        "p2p_labeldp.measuring.computing.one_size._cluster_audit", lambda *_: pytest.fail("measured again")
    )
    small, large = json_output(capsys, MEASURE)["rows"]
    assert (saved_small["version"], small["version"]) == ("0.13.0", __version__)
    assert small["accuracy_cluster_size"] <= 1.5 * 16 < saved_small["accuracy_cluster_size"]
    assert [small[key] for key in AUDIT] == [saved_small[key] for key in AUDIT]
    kept = [*AUDIT, "version", "accuracy", "auc"]  # no answer fills two clusters of 64
    assert [large[key] for key in kept] == [saved_large[key] for key in kept]

    monkeypatch.setattr("p2p_labeldp.measuring.computing.one_size._of_models", lambda *_: pytest.fail("trained again"))
    assert json_output(capsys, MEASURE)["rows"] == [small, large]
