"""A column that any route has hidden, as a left-out column or as a label, stays out of a private release."""

import os
import sys
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.settings.entries import Call
from support.settings.stopped_calls import outcome_of

from p2p_labeldp import federate, load, run, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.experiment.real_round import public_round

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore:the (saved run|suggestion)")]

NUMBERS = ["age", "height", "income"]


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    table = pd.DataFrame(rng.normal(size=(60, 3)).round(3), columns=NUMBERS)
    for outcome in ("ill", "smoker"):
        table[outcome] = rng.choice(["no", "yes"], size=60)
    table.to_csv("t.csv", index=False)
    table.drop(columns=["ill", "income"]).to_csv("fewer.csv", index=False)
    text = '[data]\ncsv = "t.csv"\nlabel = "ill"\nleave_out = ["income"]\n[clusters]\ncount = 2\n'
    Path("mine.toml").write_text(text)


def published(line, out="out"):
    """Returns the columns of the table that a run has saved as features."""
    assert main(f"run {line} --engine population --out {out}".split()) == 0
    return [name.partition("=")[0] for name in pd.read_csv(f"{out}/noisy.csv").columns[:-2]]


@pytest.mark.parametrize(
    ("typed", "features"),
    [
        ("--label smoker", "age height"),
        ("--set data.label=smoker", "age height"),
        ("--label smoker --keep ill", "age height ill"),
        ("--label smoker --set data.keep=ill", "age height ill"),
        ("--label ILL", "age height smoker"),
        ("--set data.leave_out=height", "age smoker"),
        ("--set data.leave_out=[]", "age height smoker"),
        ("--set data.leave_out=none", "age height smoker"),
        ("--set data.leave_out=height --keep income", "age income smoker"),
        ("--set data.keep=income", "age height smoker"),
        ("--csv fewer.csv --label smoker --set data.leave_out=[]", "age height"),
    ],
)
def test_hidden_columns_of_a_file_add_up(typed, features):
    assert published(f"mine.toml {typed}") == features.split()


def test_labels_of_saved_runs_stay_hidden_in_every_repeat(capsys):
    published("t.csv --label ill", "first")
    capsys.readouterr()
    assert published("first --label smoker", "second") == NUMBERS
    assert "note: 'ill' is left out, because it is the label of the saved run; --keep ill" in capsys.readouterr().err
    assert published("second", "third") == NUMBERS
    assert published("second --label ill", "fourth") == NUMBERS
    assert published("second --keep ill", "fifth") == [*NUMBERS, "ill"]


@pytest.mark.parametrize(
    "line",
    [
        "run t.csv --label ill --set data.label=smoker",
        "run t.csv --label ill --leave-out height --set data.leave_out=[]",
        "run t.csv --label ill --set data.leave_out=height --set data.leave_out=none",
        "look t.csv --label ill --label smoker",
        "compare t.csv --label ill --label smoker",
        "examples t.csv --label ill --label smoker --out people",
        "learner fewer.csv --classes no,yes --label smoker --label ill",
    ],
)
def test_no_typed_value_brings_back_a_column_that_another_one_hides(line, capsys):
    assert main(line.split()) == 2
    assert "give only one" in capsys.readouterr().err


def test_a_seeded_run_gets_only_warnings(capsys):
    assert published("mine.toml --label smoker --set data.leave_out=[] --seed 1") == [*NUMBERS, "ill"]
    said = capsys.readouterr().err
    assert all(f"warning: {name!r} is no longer hidden" in said for name in ("ill", "income"))


def test_a_private_repeat_leaves_out_what_was_hidden_before_its_seeded_trial(capsys):
    assert published("mine.toml --label smoker --seed 1", "trial") == ["age", "height", "ill"]
    capsys.readouterr()
    assert published("trial --csv t.csv") == ["age", "height"]  # naming the table drops the saved seed
    assert "'ill' is left out, because you had hidden it before the saved trial" in capsys.readouterr().err


SETTINGS = {"data.label": "smoker", "data.leave_out": ["height"]}
OVERRIDES = ["data.label=smoker", "data.leave_out=height"]


@pytest.mark.parametrize(
    "release",
    [
        lambda: simulate("mine.toml", settings=SETTINGS).reading.features,
        lambda: (
            federate(
                "mine.toml", settings={**SETTINGS, "updates.rounds": 1, "data.test_share": 0.2}
            ).run.model.reading.features
        ),
        lambda: run(load("mine.toml", OVERRIDES), engine="population", seed=None).reading.features,
    ],
)
def test_python_keeps_them_hidden_too(release):
    with warnings.catch_warnings(record=True, action="always") as caught:
        assert list(release()) == ["age"]
    said = " ".join(str(one.message) for one in caught)
    assert all(f"{name!r} is left out" in said for name in ("ill", "income"))


def test_python_brings_a_column_back_as_its_warning_says():
    with pytest.warns(UserWarning, match=r"also set data\.leave_out to \[\]"):
        assert "income" not in simulate("mine.toml", settings={"data.keep": ["income"]}).reading.features
    assert "income" in simulate("mine.toml", settings={"data.keep": ["income"], "data.leave_out": []}).reading.features


@pytest.mark.parametrize("label", ["smoker", None])
def test_a_label_in_settings_that_agrees_with_the_argument_changes_nothing(label):
    done = simulate(pd.read_csv("fewer.csv"), label="smoker", settings={"data.label": label})
    assert done.result.columns.public == ["age", "height"]


@pytest.mark.parametrize(
    "function", ["simulate(", "federate(", "compare(", "measure(", "sweep(vary={'epsilon': [1, 2]}, "]
)
@pytest.mark.parametrize("data", ["'t.csv'", "frame.assign(smoker=frame.ill[::-1].to_numpy())"])
def test_another_label_in_settings_is_refused(function, data):
    error = outcome_of(Call(f"{function}data={data}, label='smoker', settings={{'data.label': 'ill'}})")).error
    assert "data.label" in error


def test_overrides_of_load_add_up():
    assert load("mine.toml", ["data.leave_out=income", "data.leave_out=age"]).data.leave_out == ("income", "age")


def test_a_deployment_gives_its_peers_no_hidden_column():
    assert main(["deploy", "compose", "mine.toml", "--label", "smoker", "--out", "round"]) == 0
    assert list(public_round.read("round/round.public.json").reading.features) == ["age", "height"]


def test_an_exact_repeat_keeps_its_settings_although_the_program_left_a_column_out(capsys):
    pd.read_csv("t.csv").assign(id=range(60)).to_csv("numbered.csv", index=False)
    published("numbered.csv --label ill --seed 1", "first")
    published("first", "second")
    assert Path("first/config.json").read_text() == Path("second/config.json").read_text()
    said = capsys.readouterr().err
    assert said.count("left out") == said.count("label: ill; left out: id; `look` says why") == 2


def test_a_repeat_uses_a_column_that_its_source_never_had():
    published("fewer.csv --label smoker", "first")
    assert published("first --csv t.csv") == [*NUMBERS, "ill"]


def test_an_edited_configuration_does_not_publish_the_saved_label(capsys):
    published("t.csv --label ill", "first")
    file = Path("first/config.json")
    file.write_text(file.read_text().replace('"ill"', '"smoker"'))
    assert published("first") == NUMBERS
    assert "'ill' is left out, because the saved run did not publish it; --keep ill" in capsys.readouterr().err


@pytest.mark.skipif(sys.platform == "win32", reason="a pipe has no path there")
@pytest.mark.parametrize("table", ["t.csv", "fewer.csv"])
def test_a_piped_table_may_have_a_hidden_column_or_lack_it(table):
    reading, writing = os.pipe()
    with open(writing, "wb") as pipe:
        pipe.write(Path(table).read_bytes())
    with open(reading):
        line = f"mine.toml --csv /dev/fd/{reading} --label smoker --set data.leave_out=[]"
        assert published(line) == ["age", "height"]


@pytest.mark.parametrize("trial", ["compare", "measure", "sweep --vary epsilon=1,2"])
def test_a_trial_says_that_a_private_run_would_lack_one_of_its_features(trial):
    Path("mine.toml").rename("study.toml")
    messages = outcome_of(Call(f"{trial} study.toml --label smoker")).messages
    assert sum(message.startswith("warning: 'ill' is no longer hidden") for message in messages) == 1


def test_the_page_and_a_result_in_python_name_the_columns():
    line = "Public columns: age, height, smoker; label: ill; left out: income."
    assert line in repr(simulate(pd.read_csv("t.csv"), label="ill", settings={"data.leave_out": ["inc*"]}))
    published("mine.toml")
    assert main(["report", "out", "--out", "page.html"]) == 0
    assert line in Path("page.html").read_text(encoding="utf-8")


@pytest.mark.skipif(sys.platform == "win32", reason="it has no such permissions")
@pytest.mark.parametrize("mode", [0o600, 0o640, 0o400])
def test_a_scored_table_is_open_to_no_more_people_than_its_input(mode):
    published("mine.toml")
    Path("t.csv").chmod(mode)
    assert main(["predict", "out", "t.csv", "--out", "scored.csv"]) == 0
    assert Path("scored.csv").stat().st_mode & 0o777 & ~mode == 0


def test_keep_brings_back_one_column_of_a_saved_pattern():
    assert published("t.csv --label smoker --leave-out i*", "first") == ["age", "height"]
    assert published("first --keep income") == NUMBERS
