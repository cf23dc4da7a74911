"""Private updates make no row of a user's table public, unless the user has named it as public."""

import json
import re
import shlex
import shutil
from pathlib import Path

import pandas as pd
import pytest
from support.inputs import patient_table
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, federate
from p2p_labeldp.cli import main
from p2p_labeldp.data import row_order
from p2p_labeldp.optional.updates import consent

QUICK = "--set updates.rounds=1 --set updates.sampling_rate=1"
SETTINGS = {"updates.rounds": 1, "updates.sampling_rate": 1}
SHARE = "--set data.test_share=0.2"
FEDERATE = f"federate t.csv --label outcome --engine population {QUICK}"
FILE = '[data]\ncsv = "t.csv"\nlabel = "outcome"\n'
UPDATES = "[updates]\nrounds = 1\nsampling_rate = 1\n"

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore:.*epsilon adds up")]


@pytest.fixture(autouse=True)
def _tables(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    rows = patient_table.rows(600)
    for name, part in (("t.csv", rows[:200]), ("public.csv", rows[200:400]), ("other.csv", rows[400:])):
        Path(name).write_text(patient_table.text(part).replace("ü", "u"))
    Path("mine.toml").write_text(FILE + UPDATES)


@pytest.fixture
def refusal(capsys):
    """Runs a command that must be refused before it writes a file, and returns its error."""

    def run(command):
        capsys.readouterr()
        assert main([*shlex.split(command), "--out", "out"]) == 2
        assert not list(Path("out").glob("*"))
        printed = capsys.readouterr()
        line = printed.err.splitlines()[-1]
        assert not printed.out
        assert line.startswith("p2p-labeldp: data.test_share: ")
        return line

    return run


def saved(command, out="run"):
    assert main([*shlex.split(command), "--out", out]) == 0
    return json.loads(Path(out, "result.json").read_text())


@pytest.mark.parametrize(
    "command",
    [
        FEDERATE,
        "federate mine.toml --engine population",
        f"{FEDERATE} --set data.test_share=none",
        f"deploy compose t.csv --label outcome {QUICK}",
        f"deploy k8s t.csv --label outcome {QUICK}",
    ],
)
def test_a_command_is_refused_and_both_ways_out_work(refusal, command):
    public_table, share = re.findall(r"with (--\S+ [^\s,]+)", refusal(command))
    command = command.replace("--set data.test_share=none", "")
    assert main([*shlex.split(f"{command} {public_table.replace('FILE', 'public.csv')}"), "--out", "one"]) == 0
    assert main([*shlex.split(f"{command} {share}"), "--out", "two"]) == 0


def test_a_learner_with_a_labelled_table_is_refused(refusal):
    assert "--set updates.public_table=FILE" in refusal(f"learner mine.toml --listen 127.0.0.1:{free_ports(1)[0]}")


def test_without_the_refusal_a_fifth_of_the_rows_is_public(monkeypatch):
    monkeypatch.setattr(consent, "require", lambda resolved: None)
    assert saved(FEDERATE)["unprotected"] == 40


def test_a_result_says_which_rows_were_public():
    results = saved(f"{FEDERATE} --public-table public.csv", "one"), saved(f"{FEDERATE} --set data.test_share=0.25")
    assert [(one["source"], one["unprotected"], one["peers"]) for one in results] == [
        ("public rows", 200, 200),
        ("held-out rows", 50, 150),
    ]


def test_a_seeded_run_holds_out_a_fifth_by_default():
    assert saved(f"{FEDERATE} --seed 1")["unprotected"] == 40


def test_no_cell_is_read_before_the_refusal(refusal):
    usual = refusal(FEDERATE)
    Path("t.csv").write_text(patient_table.text([["1", "999", "x", "", "", "", "ill"]] * 200), encoding="utf-8")
    assert refusal(FEDERATE) == usual


@pytest.mark.parametrize("form", ["array", "frame", "frame with label", "file", "configuration"])
def test_python_is_refused_and_both_ways_out_work(form):
    frame, public = (pd.read_csv(name)[["age", "weight", "outcome"]] for name in ("t.csv", "public.csv"))
    X, public_X = (one.drop(columns="outcome") for one in (frame, public))
    of_rows = "public=(X, y)", {"public": (public_X, public.outcome)}
    of_file = "settings={'updates.public_table': FILE}", {"settings": SETTINGS | {"updates.public_table": "public.csv"}}
    data, (words, way_out) = {
        "array": ({"X": X.to_numpy(), "y": frame.outcome}, of_rows),
        "frame": ({"X": X, "y": frame.outcome}, of_rows),
        "frame with label": ({"data": frame, "label": "outcome"}, of_rows),
        "file": ({"data": "t.csv", "label": "outcome"}, of_file),
        "configuration": ({"data": "mine.toml"}, of_file),
    }[form]
    with pytest.raises(ConfigurationError, match=rf"{re.escape(words)}, .* settings=\{{'data.test_share': 0.2\}}$"):
        federate(**data, settings=SETTINGS)
    assert federate(**data, **{"settings": SETTINGS, **way_out}).result.source == "public rows"
    assert federate(**data, settings=SETTINGS | {"data.test_share": 0.2}).result.unprotected == 40


def test_a_share_in_a_file_counts_only_if_the_file_is_for_private_updates(refusal):
    Path("labels.toml").write_text(f"{FILE}test_share = 0.3\n")
    assert "without the section [updates]" in refusal(f"federate labels.toml {QUICK}")
    Path("mine.toml").write_text(f"{FILE}test_share = 0.3\n{UPDATES}")
    assert saved("federate mine.toml --engine population")["unprotected"] == 60


def test_the_share_of_a_round_of_labels_or_of_a_seeded_trial_does_not_count(refusal):
    saved(f"run t.csv --label outcome --engine population {SHARE}", "labels")
    refusal(f"federate labels {QUICK}")
    saved(f"{FEDERATE} {SHARE} --seed 1", "trial")
    refusal("federate trial --csv t.csv --label outcome")
    assert saved("federate trial")["seed"] == 1


def test_a_saved_share_counts_only_for_its_own_table(refusal):
    saved(f"{FEDERATE} {SHARE}")
    assert saved("federate run", "again")["unprotected"] == 40
    assert "has not made these rows public" in refusal("federate run --csv other.csv --label outcome")


@pytest.mark.parametrize("has_origins", [True, False])
def test_an_earlier_run_with_the_default_share_is_repeated_only_on_the_rows_that_it_made_public(refusal, has_origins):
    with pytest.MonkeyPatch.context() as earlier_version:
        earlier_version.setattr(consent, "require", lambda resolved: None)
        saved(FEDERATE)
    if not has_origins:
        Path("run/origins.json").unlink()
    saved("federate run", "again")
    saved("federate again", "third")
    assert Path("third/columns.json").read_bytes() == Path("run/columns.json").read_bytes()
    [secret] = Path("state").rglob(row_order.SECRET_FILE)
    shutil.rmtree(secret.parent)  # as on another computer
    refusal("federate run")


def test_a_typed_share_beside_public_rows_is_not_ignored(refusal):
    assert "a public table replaces held-out rows" in refusal(f"{FEDERATE} --public-table public.csv {SHARE}")
    rows = ([[float(row)] for row in range(40)], ["no", "yes"] * 20)
    with pytest.raises(ConfigurationError, match="a public table replaces held-out rows"):
        federate(*rows, public=rows, settings={**SETTINGS, "data.test_share": 0.2})
