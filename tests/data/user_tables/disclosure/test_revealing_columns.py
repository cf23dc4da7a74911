"""Columns that were derived from the outcome get a warning, and ordinary risk factors get none.

The seeds are fixed. With other seeds, a column without effect gets a warning in fewer than 1 of 10,000 tables.
"""

import numpy as np
import pandas as pd
import pytest
from sklearn import datasets
from support.inputs.table_formats import revealed

from p2p_labeldp import simulate
from p2p_labeldp.cli.app import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import PrivacyError

ROWS = 600
RANDOM = np.random.default_rng(0)
DRAW, OTHER, NORMAL = RANDOM.random(ROWS), RANDOM.random(ROWS), RANDOM.normal(size=ROWS)
ILL, RARE = DRAW < 0.3, DRAW < 0.08
BOX = RANDOM.integers(12, size=ROWS)
DAYS = np.where(ILL, 60 * -np.log(OTHER), 20 + 260 * OTHER)  # people are lost at all times


def named(labels, **columns):
    lines = revealed(np.column_stack([*columns.values()]).astype(float), tuple(columns), labels.astype(int))
    return [name for name in columns if any(repr(name) in line for line in lines)]


@pytest.mark.parametrize(
    ("labels", "columns"),
    [
        pytest.param(ILL, {"severe": ILL & (OTHER < 0.2)}, id="a value that only cases have"),
        pytest.param(DRAW < 0.55, {"grade": (DRAW < 0.55) * (BOX // 8)}, id="the same if most rows are cases"),
        pytest.param(ILL, {"dose": ILL * (OTHER < 0.4) * (9 + NORMAL)}, id="a number that only cases have"),
        pytest.param(ILL, {"ever": DRAW < 0.34}, id="the outcome over a longer time"),
        pytest.param(RARE, {"ever": DRAW < 0.3}, id="the outcome over a much longer time"),
        pytest.param(ILL, {"second_opinion": ILL ^ (OTHER < 0.04)}, id="a copy with errors"),
        pytest.param(BOX == 0, {f"cause___{i}": i == BOX for i in range(1, 12)}, id="boxes of REDCap"),
        pytest.param(BOX == 0, {f"q{i * i}": i == BOX for i in range(1, 12)}, id="boxes under any names"),
        pytest.param(ILL, {"time": DAYS}, id="a follow-up time"),
        pytest.param(ILL, {"monthsInCare": DAYS}, id="a time with another name"),
        pytest.param(ILL, {"referral": ILL * (OTHER < 0.5) * (1 + BOX % 8)}, id="a few numbers that only cases have"),
        pytest.param(RARE, {"sugar": np.where(RARE, 5.5, 3.5) + 3 * OTHER}, id="a limit that defines the diagnosis"),
    ],
)
def test_a_column_that_gives_some_labels_away_is_named(labels, columns):
    assert named(labels, weight=NORMAL, **columns) == list(columns)
    assert named(np.random.default_rng(1).permutation(labels), **columns) == []


@pytest.mark.parametrize(
    ("labels", "columns"),
    [
        (ILL, {"smokes": np.where(ILL, 0.7, 0.15) > OTHER, "marker": NORMAL + 1.7 * ILL}),
        (RARE, {"child": ~RARE & (OTHER < 0.3)}),
        (ILL, {"years_smoking": NORMAL + 2 * ILL, "age_years": NORMAL - 2 * ILL}),
        (ILL, {f"history___{i}": np.roll(OTHER, i) < np.where(ILL, 0.4, 0.2) for i in range(10)}),
    ],
)
def test_risk_factors_get_no_warning(labels, columns):
    assert named(labels, **columns) == []


@pytest.mark.medium
@pytest.mark.parametrize("name", ["iris", "wine", "breast_cancer", "digits"])
def test_measurements_that_separate_the_classes_well_get_no_warning(name):
    data = getattr(datasets, f"load_{name}")()
    assert revealed(data.data, tuple(map(str, data.feature_names)), data.target) == []


def lines_about(column, labels, *, name="icd", as_categories=True):
    cells = [f"code {value}" for value in column] if as_categories else column
    frame = pd.DataFrame({name: cells, "weight": NORMAL[: len(labels)]})
    table = user_tables.from_arrays(frame, labels.astype(int), keep=("*",))
    return [one.text for one in release_questions.of_table(table) if one.reads_labels and one.stops_release]


CODES = RANDOM.integers(18, size=120)


@pytest.mark.parametrize("as_categories", [True, False])
@pytest.mark.parametrize("labels", [CODES % 3 == 0, CODES % 3, CODES % 9 == 0])
def test_the_values_of_a_column_are_judged_together(labels, as_categories):
    [line] = lines_about(CODES, labels, as_categories=as_categories)
    assert line.startswith("'icd' alone reveals almost every label")


@pytest.mark.parametrize("as_categories", [True, False])
def test_small_categories_that_only_cases_have_are_added_up(as_categories):
    is_marked = ILL & (OTHER < 0.4)
    codes = np.where(is_marked, 8 + BOX, BOX % 8)
    [line] = lines_about(codes, ILL, as_categories=as_categories)
    assert "'icd' alone reveals labels of one class" in line


@pytest.mark.parametrize("as_categories", [True, False])
@pytest.mark.filterwarnings("ignore:keeping 'number' has no effect")
def test_ids_rare_values_and_risk_factors_are_no_codes_of_the_label(as_categories):
    rare = np.random.default_rng(2).integers(100, size=120)
    for name, column, labels in [
        ("number", np.random.default_rng(3).permutation(120), ILL[:120]),
        ("town", rare, ILL[:120]),
        ("town", rare, RARE[:120]),
        ("icd", CODES, DRAW[:120] < np.where(CODES % 3 == 0, 0.7, 0.15)),
    ]:
        assert lines_about(column, labels, name=name, as_categories=as_categories) == []


def standing_out(labels, **columns):
    lines = revealed(np.column_stack([*columns.values()]), tuple(columns), labels.astype(int))
    assert all("far more" in line for line in lines)
    return [line.split("'")[1] for line in lines]


def test_a_time_stands_out_under_any_name_and_beside_its_twins():
    random = np.random.default_rng(0)
    relapse = random.random(4000) < 0.3
    days = np.where(relapse, random.exponential(300, 4000), random.uniform(0, 6000, 4000))
    noise = {f"x{i}": random.normal(size=4000) for i in range(3)}
    assert standing_out(relapse, t2=days, weight=noise["x0"]) == ["t2"]
    assert sorted(standing_out(relapse, a=days, b=days / 30, c=days / 365, weight=noise["x0"])) == ["a", "b", "c"]
    assert sorted(standing_out(relapse, a=days, b=days + random.normal(0, 450, 4000), **noise)) == ["a", "b"]
    parts = {name: values + 1.2 * relapse for name, values in noise.items()}  # together, they are almost as strong
    assert standing_out(relapse, t2=days, **parts) == []


def test_the_columns_of_an_invented_problem_do_not_stand_out():
    for seed in range(10):
        X, y = datasets.make_classification(1000, random_state=seed)
        assert revealed(X, list(map(str, range(20))), y) == []


def test_many_such_columns_share_a_line():
    columns = np.column_stack([ILL & (np.roll(OTHER, i) < 0.3) for i in range(9)]).astype(float)
    table = user_tables.from_arrays(pd.DataFrame(columns, columns=list("abcdefghi")), ILL)
    *single, rest = (one for one in release_questions.of_table(table) if one.stops_release)
    assert len(single) == 5
    assert rest.answer[1::2] == tuple("fghi")


@pytest.mark.slow
def test_commands_and_functions_warn_and_no_file_has_the_warning(tmp_path, capsys):
    frame = pd.DataFrame({"weight": NORMAL, "severe": 1 * (ILL & (OTHER < 0.4))})
    with pytest.raises(PrivacyError, match="'severe' alone reveals"):
        simulate(X=frame, y=ILL)
    frame.assign(ill=ILL).to_csv(tmp_path / "t.csv", index=False)
    table, out = [str(tmp_path / "t.csv"), "--label", "ill"], tmp_path / "out"
    assert main(["look", *table, "--page", str(tmp_path / "look.html")]) == 0
    assert main(["look", *table]) == 0
    assert "'severe' alone reveals" in capsys.readouterr().out
    assert main(["run", *table, "--keep", "severe", "--engine", "population", "--out", str(out)]) == 0
    assert "'severe' alone reveals" in capsys.readouterr().err
    assert not any(b"alone reveals" in file.read_bytes() for file in [*out.iterdir(), tmp_path / "look.html"])
