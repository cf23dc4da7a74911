"""``load_model`` gives the classes and scores of the command ``predict``, in the form that scikit-learn expects."""

import pickle
import shutil
from pathlib import Path

import numpy as np
import pytest
from support.results.scikit_learn_tools import check_tools

from p2p_labeldp import ConfigurationError, load_model
from p2p_labeldp.cli import main
from p2p_labeldp.data.user_tables.columns.column_readings import ListColumn, NumberColumn
from p2p_labeldp.learning.erm import MODELS

pd = pytest.importorskip("pandas")

STORED = Path(__file__).parents[1] / "compatibility"
STORED_RUNS = sorted(file.parent.relative_to(STORED).as_posix() for file in STORED.rglob("model.npz"))
WITH_CATEGORIES = STORED / "stored-0.7.0" / "run"
OF_AN_ARRAY = STORED / "stored-0.6.0" / "signed"


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save_run(classes, *options, wards=("east", "west", None), **csv_format):
    """Writes ``table.csv``, which has strings and gaps, and saves a run on it as ``run``."""
    random = np.random.default_rng(0)
    age, marker, noise = random.normal(size=(3, 300))
    ranks = (age + marker + noise / 2).argsort().argsort()
    table = {
        "age": (50 + 10 * age).round(1),
        "marker": np.where(random.random(300) < 0.1, np.nan, marker.round(3)),
        "ward": random.choice(wards, 300, p=[0.5, 0.4, 0.1]),
        "outcome": np.array(classes.split(","))[ranks * len(classes.split(",")) // 300],
    }
    pd.DataFrame(table).to_csv("table.csv", index=False, **csv_format)
    command = f"run table.csv --label outcome --classes {classes} --engine population --epsilon 8 --seed 0 --out run"
    assert main([*command.split(), *options]) == 0


def rows_for(model):
    """Returns a frame with some values for each column of a model."""
    random = np.random.default_rng(0)
    return pd.DataFrame({
        column.name: random.uniform(*column.extremes or (-2, 2), size=20)
        if isinstance(column, NumberColumn)
        else random.choice(column.choices if isinstance(column, ListColumn) else column.categories, size=20)
        for column in model.saved.reading.columns
    })  # fmt: skip


def check_like_the_command(directory, frame, **csv_format):
    assert main(["predict", str(directory), "table.csv", "--out", "scored.csv"]) == 0
    scored = pd.read_csv("scored.csv", **csv_format).rename(columns=str.lower)
    model = pickle.loads(pickle.dumps(load_model(directory)))
    assert model.predict(frame).tolist() == scored.filter(like="predicted ").squeeze().tolist()
    scores = scored[[f"score {label}".lower() for label in model.classes_]].to_numpy()
    assert model.predict_proba(frame) == pytest.approx(scores, abs=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize("run", STORED_RUNS)
def test_the_runs_of_all_releases_are_scored_as_by_the_command(run):
    frame = rows_for(load_model(STORED / run))
    frame.assign(other=1).to_csv("table.csv", index=False)
    check_like_the_command(STORED / run, frame.iloc[:, ::-1])


@pytest.mark.slow
@pytest.mark.parametrize("classes", ["well,ill", "1,0", "TRUE,FALSE", "10,2,-1", "low,medium,high"])
def test_the_classes_are_those_of_pandas_and_the_tools_are_right(classes):
    save_run(classes)
    frame = pd.read_csv("table.csv")
    model = load_model("run")
    assert repr(model.classes_.tolist()) == repr(sorted(set(frame["outcome"])))
    check_like_the_command("run", frame.convert_dtypes())
    check_tools(model, frame, frame["outcome"], model.classes_.tolist())


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_every_kind_of_model_fills_gaps_that_the_training_did_not_have(name):
    save_run("well,ill", "--set", f"learner.model={name}")
    frame = pd.read_csv("table.csv")
    frame.loc[::7, "age"] = np.nan
    frame.to_csv("table.csv", index=False)
    with pytest.warns(UserWarning, match="a value is missing in 'age'"):
        check_like_the_command("run", frame)


@pytest.mark.slow
@pytest.mark.parametrize("decimal", [",", "."], ids=["as numbers", "as strings"])
def test_decimal_commas_are_understood(decimal):
    save_run("well,ill", sep=";", decimal=",")
    check_like_the_command("run", pd.read_csv("table.csv", sep=";", decimal=decimal), sep=";", decimal=",")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
def test_a_category_that_pandas_drops_is_refused_and_both_remedies_work():
    save_run("well,ill", wards=("east", "None", None))
    frame = pd.read_csv("table.csv")
    with pytest.raises(ConfigurationError, match="keep_default_na=False, or write ''"):
        load_model("run").predict(frame)
    assert len(load_model("run").predict(frame.fillna({"ward": ""}))) == len(frame)
    check_like_the_command("run", pd.read_csv("table.csv", keep_default_na=False))


@pytest.mark.slow
def test_the_names_are_those_of_pandas_and_a_kept_category_is_missed():
    random = np.random.default_rng(0)
    first, second, third, fourth = random.normal(size=(4, 100)).round(2)
    regions = random.choice(["NA", "EU", ""], 100, p=[0.45, 0.45, 0.1])
    rows = zip(range(100), first, second, third, fourth, regions, np.where(first > second, "a", "b"), strict=True)
    lines = ["id,dose ,dose, body  mass\t,dose,region,outcome", *(",".join(map(str, row)) for row in rows)]
    Path("table.csv").write_text("\n".join(lines))
    command = "run table.csv --label outcome --read region:NA=NA --engine population --seed 0 --out run"
    assert main(command.split()) == 0
    model = load_model("run")
    frame = pd.read_csv("table.csv", keep_default_na=False)
    assert model.feature_names_in_.tolist() == frame.columns[1:-1].tolist()
    check_like_the_command("run", frame[model.feature_names_in_])
    assert model.predict_proba(frame.iloc[:, :-1].to_numpy()) == pytest.approx(model.predict_proba(frame))
    with pytest.raises(ConfigurationError, match=r"its category 'NA'.*keep_default_na=False"):
        model.predict(pd.read_csv("table.csv"))


@pytest.mark.parametrize("run", [WITH_CATEGORIES, OF_AN_ARRAY], ids=["categories", "numbers"])
def test_arrays_and_lists_have_the_columns_in_their_saved_order(run):
    model = load_model(run)
    frame = rows_for(model)[model.feature_names_in_]
    for rows in (frame.to_numpy(), frame.to_numpy().tolist()):
        assert model.predict_proba(rows) == pytest.approx(model.predict_proba(frame))


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda frame: frame.drop(columns="age"), "X: the table has no column 'age'"),
        (lambda frame: frame.assign(age="old"), "X: age 'old' is not a number: index 0"),
        (lambda frame: frame["age"], r"X: shape \(20,\) given; give a data frame"),
    ],
)
def test_rows_that_cannot_be_scored_are_refused(change, message):
    model = load_model(WITH_CATEGORIES)
    with pytest.raises(ConfigurationError, match=message):
        model.predict(change(rows_for(model)))


@pytest.mark.parametrize("directory", [".", "absent", STORED / "stored-0.6.0" / "run", None])
def test_what_has_no_model_gets_one_line(directory):
    with pytest.raises(ConfigurationError, match=r"^directory: .*(has no model|path of a saved run).*$"):
        load_model(directory)


def test_a_pickled_array_is_not_loaded():
    shutil.copytree(WITH_CATEGORIES, "run")
    with np.load("run/model.npz") as archive:
        arrays = dict(archive)
    np.savez("run/model.npz", **arrays, extra=np.array([{}], dtype=object))
    with pytest.raises(ConfigurationError, match="cannot be read"):
        load_model("run")


@pytest.mark.slow
def test_the_encoded_rows_of_the_reports_get_the_scores_of_the_table():
    save_run("a,b,c", "--set", "data.test_share=0")
    model = load_model("run")
    of_reports = model.predict_proba(pd.read_csv("run/noisy.csv"))
    of_table = model.predict_proba(pd.read_csv("table.csv"))
    assert np.sort(of_reports, axis=0) == pytest.approx(np.sort(of_table, axis=0))
