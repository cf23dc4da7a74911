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

from p2p_labeldp import ConfigurationError, federate, load, run, simulate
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
        ("--set data.leave_out=height --set data.leave_out=none", "age smoker"),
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


def test_a_typed_label_stays_hidden_if_another_replaces_it():
    assert published("t.csv --label ill --set data.label=smoker") == NUMBERS


def test_a_seeded_run_gets_only_warnings(capsys):
    assert published("mine.toml --label smoker --set data.leave_out=[] --seed 1") == [*NUMBERS, "ill"]
    said = capsys.readouterr().err
    assert all(f"warning: {name!r} is no longer hidden" in said for name in ("ill", "income"))


def test_a_private_repeat_leaves_out_what_was_hidden_before_its_seeded_trial(capsys):
    assert published("t.csv --label ill --label smoker --seed 1", "trial") == [*NUMBERS, "ill"]
    capsys.readouterr()
    assert published("trial --csv t.csv") == NUMBERS  # naming the table drops the saved seed
    assert "'ill' is left out, because you had hidden it before the saved trial" in capsys.readouterr().err


@pytest.mark.parametrize("first", ["--leave-out height", "--set data.leave_out=height"])
def test_an_empty_list_is_not_ignored_in_silence(first, capsys):
    assert "height" not in published(f"t.csv --label ill {first} --set data.leave_out=[]")
    assert "data.leave_out=[] has no effect" in capsys.readouterr().err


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


@pytest.mark.parametrize("label", ["smoker", "absent", None])
def test_a_label_in_settings_that_is_no_feature_of_a_frame_changes_nothing(label):
    with pytest.warns(UserWarning, match=r"data\.label has no effect beside data"):
        done = simulate(pd.read_csv("fewer.csv"), label="smoker", settings={"data.label": label})
    assert done.result.columns.public == ["age", "height"]


def test_private_updates_refuse_a_label_in_settings_beside_a_frame():
    with pytest.raises(ConfigurationError, match=r"data\.label applies to files"):
        federate(pd.read_csv("t.csv"), label="smoker", settings={"data.label": "ill"})


@pytest.mark.parametrize("trial", ["compare(", "measure(", "sweep(vary={'epsilon': [1, 2]}, "])
@pytest.mark.parametrize("data", ["'t.csv'", "frame.assign(smoker=frame.ill[::-1].to_numpy())"])
def test_a_trial_in_python_says_that_the_label_in_its_settings_is_a_feature(trial, data):
    messages = outcome_of(Call(f"{trial}data={data}, label='smoker', settings={{'data.label': 'ill'}})")).messages
    assert sum("'ill' is no longer hidden" in message for message in messages) == 1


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
@pytest.mark.parametrize("data", ["study.toml", "t.csv --label ill"])
def test_a_trial_says_that_a_private_run_would_lack_one_of_its_features(trial, data):
    Path("mine.toml").rename("study.toml")
    messages = outcome_of(Call(f"{trial} {data} --label smoker")).messages
    assert sum(message.startswith("warning: 'ill' is no longer hidden") for message in messages) == 1


@pytest.mark.parametrize("command", ["look", "compare --trials 2"])
def test_a_suggested_run_leaves_out_the_first_of_two_labels(command, capsys):
    assert main(f"{command} t.csv --label ill --label smoker".split()) == 0
    assert "run t.csv --label smoker --leave-out ill" in capsys.readouterr().out


def test_a_learner_refuses_a_table_with_the_first_of_two_labels():
    outcome = outcome_of(Call("learner fewer.csv --classes no,yes --label smoker --label ill"))
    assert "the table has the column 'smoker'" in outcome.error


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
