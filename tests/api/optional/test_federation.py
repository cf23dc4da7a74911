"""``federate(X=, y=)`` returns a model that predicts."""

from pathlib import Path

import numpy as np
import pytest
from support.inputs import patient_table

from p2p_labeldp import FederatedModel, federate, load
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError

QUICK = {"updates.rounds": 3, "updates.sampling_rate": 1, "data.test_share": 0.2}
CLEAR = QUICK | {"updates.central_epsilon": 20, "updates.epsilon_direction": 20, "updates.epsilon_magnitude": 10}
X = np.random.default_rng(0).normal(size=(600, 3)) * [1, 100, 0.01] + [0, 1000, 0]
Y = np.where(X[:, 1] > 1000, 7, 3)


@pytest.mark.slow
@pytest.mark.parametrize(
    "y",
    [
        pytest.param(Y, marks=pytest.mark.full_depth),
        np.where(Y == 7, "ill", "well"),
        pytest.param(Y == 7, marks=pytest.mark.full_depth),
        np.digitize(X[:, 1], [950, 1050]),
    ],
)
def test_the_model_predicts_the_values_of_y(y):
    model = federate(X=X, y=y, settings=CLEAR, seed=1)
    assert model.classes_.tolist() == np.unique(y).tolist()
    assert model.predict_proba(X).sum(axis=1) == pytest.approx(np.ones(600))
    assert model.score(X, y) == np.mean(model.predict(X) == y) > (0.9 if len(model.classes_) == 2 else 0.6)
    assert "None in this run, because its seed (1) is known" in repr(model)


@pytest.mark.slow
def test_own_rows_have_no_seed_and_a_built_in_data_set_keeps_seed_0():
    settings = QUICK | {"updates.rounds": 1}
    model = federate(X=X, y=Y, settings=settings)
    assert model.result.seed is None
    assert model.notes[0].startswith("The 120 held-out rows are not protected")
    assert federate(X=X, y=Y, settings=settings, seed=0).result.seed == federate(settings=settings).result.seed == 0


@pytest.mark.medium
def test_with_public_rows_every_row_is_protected():
    settings = {key: value for key, value in QUICK.items() if key != "data.test_share"}
    model = federate(X=X[50:], y=Y[50:], public=(X[:50], Y[:50]), classes=[7, 3], settings=settings)
    assert (model.result.peers, model.result.unprotected, model.classes_.tolist()) == (550, 50, [7, 3])
    assert model.run.parameters.shift == pytest.approx(X[:50].mean(axis=0))


@pytest.mark.slow
def test_a_frame_is_read_by_name_and_the_commands_read_the_saved_model(tmp_path, capsys):
    pandas = pytest.importorskip("pandas")
    (tmp_path / "t.csv").write_text(patient_table.text(patient_table.rows(300)), encoding="utf-8")
    frame = pandas.read_csv(tmp_path / "t.csv")
    model = federate(X=frame.drop(columns="outcome"), y=frame["outcome"], settings=CLEAR, seed=1)
    assert model.score(frame[frame.columns[::-1]], frame["outcome"]) > 0.75
    assert model.frame()["view"].tolist() == ["models", "learner"]
    model.save(tmp_path / "run")
    assert main(["verify", str(tmp_path / "run")]) == 0
    assert main(["predict", str(tmp_path / "run"), str(tmp_path / "t.csv"), "--out", str(tmp_path / "new.csv")]) == 0
    assert pandas.read_csv(tmp_path / "new.csv")["predicted y"].tolist() == model.predict(frame).tolist()


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ({"X": X}, "y: missing"),
        ({"y": Y}, "y: given without X"),
        ({"X": X, "y": Y[1:]}, "X: 600 rows and 599 labels given"),
        ({"X": X[:, 0], "y": Y}, r"X: shape \(600,\) given"),
        ({"X": [["a"]] * 600, "y": Y}, "X: numbers are needed"),
        ({"X": X, "y": Y, "data": "digits"}, "data: given together with X"),
        ({"X": X, "y": Y, "public": X}, "public: a pair"),
        ({"X": X, "y": Y, "public": (X[:, :2], Y), "settings": {}}, "X: 3 features given; 2 are needed"),
        ({"X": X, "y": Y, "settings": {"data.leave_out": ["a"]}}, "data.leave_out: 'a' given, but an array"),
        ({"X": X, "y": Y, "settings": {"data.sheet": "a"}}, "settings: data.sheet applies to files"),
        ({"X": X, "y": Y, "settings": {"clusters.count": 3}}, "has no effect on private updates"),
        ({"X": X, "y": Y, "seed": -1}, "seed: -1 given"),
    ],
)
def test_bad_input(arguments, complaint):
    with pytest.raises(ConfigurationError, match=complaint):
        federate(**{"settings": QUICK, **arguments})


@pytest.mark.medium
def test_epsilon_is_the_central_one():
    assert federate(X=X, y=Y, epsilon=np.float64(1), settings=QUICK).result.central.target_epsilon == 1
    with pytest.raises(ConfigurationError, match=r"^epsilon: -1"):
        federate(X=X, y=Y, epsilon=-1)
    with pytest.raises(ConfigurationError, match=r"^epsilon: 1 given, but settings\['updates.central_epsilon'\] is 2"):
        federate(X=X, y=Y, epsilon=1, settings={"updates.central_epsilon": 2})


@pytest.mark.slow
@pytest.mark.parametrize("y", [Y, Y / 2, Y == 7, np.where(Y == 7, "ill", "well")], ids=["int", "float", "bool", "text"])
def test_a_saved_model_is_loaded_with_its_guarantees(tmp_path, y):
    model = federate(X=X, y=y, settings=CLEAR)
    model.save(tmp_path / "first")
    loaded = FederatedModel.load(tmp_path / "first")
    assert loaded.predict(X).tolist() == model.predict(X).tolist()
    assert np.array_equal(loaded.predict_proba(X), model.predict_proba(X))
    assert (str(loaded), loaded.run.parameters) == (str(model), model.run.parameters)
    assert loaded.accountant.parts == model.accountant.parts
    loaded.save(tmp_path / "second")
    for file in (tmp_path / "first").iterdir():
        assert (tmp_path / "second" / file.name).read_bytes() == file.read_bytes()


@pytest.mark.medium
def test_what_is_no_whole_model_is_refused_and_load_gives_the_configuration(tmp_path):
    with pytest.raises(ConfigurationError, match=r"^directory: .* holds no run of private updates"):
        FederatedModel.load(tmp_path)
    federate(X=X, y=Y, settings=QUICK).save(tmp_path / "run")
    assert FederatedModel.load(tmp_path / "run", classes=["3", "7"]).classes_.tolist() == ["3", "7"]
    with pytest.raises(ConfigurationError, match=r"^classes: .*3, 7"):
        FederatedModel.load(tmp_path / "run", classes=[7, 3])
    assert load(tmp_path / "run").updates.rounds == QUICK["updates.rounds"]
    (tmp_path / "run" / "result.json").write_text((tmp_path / "run" / "result.json").read_text() + " ")
    with pytest.raises(ConfigurationError, match=r"^directory: .*result\.json: differs"):
        FederatedModel.load(tmp_path / "run")


@pytest.mark.slow
def test_a_model_of_the_last_release_is_loaded():
    model = FederatedModel.load(Path(__file__).parents[2] / "compatibility" / "stored-0.3.0" / "updates")
    assert model.result.central.epsilon_changed_row is None
    assert "for a missing row" in str(model)
