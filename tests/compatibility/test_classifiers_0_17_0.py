"""Models around the classifier that 0.17.0 has pickled still predict, and its saved classes keep their meaning.

That version has written ``stored-0.17.0/classifiers.zip`` from invented rows. Never regenerate it.

    NAME.pickle                 a fitted search or wrapper around a ``LabelDPClassifier`` without a seed
    predictions.json            some rows, and what each of these models gave for them
    halves/                     a run of t.csv with the classes 0, 0.5, 1 and 2, whose ``noisy.csv`` has their indices
    texts/, codes/, digits/     private updates whose classes were the texts "2" and "10", "01" and "02", "0" and "1"
"""

import json
import pickle
import zipfile
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.rounds.stored_rounds import json_output, verified_statuses

from p2p_labeldp import FederatedModel, load_model
from p2p_labeldp.cli import main

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::sklearn.exceptions.InconsistentVersionWarning")]


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    with zipfile.ZipFile(Path(__file__).with_name("stored-0.17.0") / "classifiers.zip") as archive:
        archive.extractall(tmp_path)
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("name", ["search", "search-of-pipeline", "threshold", "two-columns", "frozen"])
def test_a_model_around_the_classifier_predicts_the_same(name):
    stored = json.loads(Path("predictions.json").read_bytes())
    rows, expected = np.array(stored["rows"]), stored["models"][name]
    model = pickle.loads(Path(f"{name}.pickle").read_bytes())
    assert "LabelDPClassifier" in repr(model)
    assert model.predict(rows).tolist() == expected["predicted"]
    np.testing.assert_allclose(model.predict_proba(rows), expected["scores"])


@pytest.mark.slow
def test_indices_beside_a_fraction_are_verified_and_a_repeat_writes_the_classes(capsys):
    assert verified_statuses(capsys, "verify halves")["noisy.csv"] == "ok"
    assert main(["view", "halves", "--as", "learner"]) == 0
    classes = load_model("halves").classes_
    assert classes.tolist() == [0, 0.5, 1, 2]
    capsys.readouterr()
    json_output(capsys, "run ./halves --out again")
    assert (
        pd.read_csv("again/noisy.csv")["label"].tolist() == classes[pd.read_csv("halves/noisy.csv")["label"]].tolist()
    )


@pytest.mark.parametrize(
    ("run", "of_classifier", "of_result"),
    [("texts", ["10", "2"], ["10", "2"]), ("codes", [1, 2], ["01", "02"]), ("digits", [0, 1], [0, 1])],
)
def test_private_updates_are_loaded_with_the_classes_that_they_were_loaded_with_then(run, of_classifier, of_result):
    assert load_model(run).classes_.tolist() == of_classifier
    assert FederatedModel.load(run).classes_.tolist() == of_result
