"""``federate`` on a user's table, and ``predict``, ``verify`` and ``report`` on what it saves."""

import csv
import hashlib
import io
import json
import re
from pathlib import Path

import numpy as np
import pytest
from support.commands.printed_output import replacing
from support.features import FORKS
from support.inputs import patient_table

from p2p_labeldp import config, randomness
from p2p_labeldp.cli import main
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import conclusion, experiment, preparation, saved_run
from p2p_labeldp.optional.updates.engines.interface import standardised
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.statement import content

pytestmark = pytest.mark.usefixtures("coarse_accountant")

FILES = {"config.json", "origins.json", "columns.json", "model.npz", "guarantee.json", "result.json"}
CLEAR = ["--epsilon=20", "--set=updates.epsilon_direction=20", "--set=updates.epsilon_magnitude=10", "--seed=1"]


@pytest.fixture(autouse=True)
def _table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_text(patient_table.text(patient_table.rows(300)), encoding="utf-8")


def federate(capsys, *options, engine="population"):
    usual = ["federate", "t.csv", "--label=outcome", f"--engine={engine}", *patient_table.QUICK]
    assert main(replacing(usual, options)) == 0
    return capsys.readouterr()


def result(capsys, *options, **engine):
    return json.loads(federate(capsys, "--json", *options, **engine).out)


def checks(capsys, *arguments):
    status = main(["verify", "--json", *arguments])
    found = json.loads(capsys.readouterr().out)
    assert status == (0 if found["holds"] else 1)
    return {one["check"]: one["status"] for one in found["checks"]} | {"private": found["private"]}


@pytest.mark.slow
def test_from_a_table_to_predictions(capsys):
    out, err = federate(capsys, "--out=run", *CLEAR)
    assert "\nModel    Useful at this epsilon" in out
    assert "note: The 60 held-out rows are not protected. Classes, categories, column types" in err
    assert "features are public" not in err
    assert {path.name for path in Path("run").iterdir()} == FILES
    Path("new.csv").write_text("dose,ward,sex,weight,age\n2,north,male,70,90\n,west,,70,20\n2,north,male,70,old\n")
    assert main(["predict", "run", "new.csv"]) == 0
    out, err = capsys.readouterr()
    assert [row["predicted outcome"] for row in csv.DictReader(io.StringIO(out))] == ["ill", "well", ""]
    assert "note: 'ward' has none of the known categories in line 3" in err
    assert main(["report", "run"]) == 0
    assert "run: warning: not private" in capsys.readouterr().out
    page = Path("run/report.html").read_text(encoding="utf-8")
    for text in (
        "The model is useful",
        "anyone who sees the models",
        "against the learner",
        "60 held-out rows are not",
    ):
        assert text in page


@pytest.mark.slow
@pytest.mark.parametrize("label", ["outcome", "ward"])
def test_the_saved_model_scores_rows_as_the_rounds_did(label):
    quick = [option.removeprefix("--set=") for option in patient_table.QUICK]
    loaded = config.from_mapping({"data": {"csv": "t.csv", "label": label}}, quick)
    prepared = preparation.prepare(loaded, engine="population", seed=1)
    played = experiment.play(prepared)
    saved, rows = conclusion.finish(prepared, played).model, prepared.study.features * np.arange(1, 241)[:, None] ** 0.2
    weights = np.array(played.model.parameters).reshape(-1, rows.shape[1] + 1)
    logits = standardised(rows, prepared.study.terms) @ weights[:, :-1].T + weights[:, -1]
    found = np.log(saved.scores(rows))
    if label == "outcome":
        assert found[:, 1] - found[:, 0] == pytest.approx(
            saved.calibration.intercept + saved.calibration.slope * logits[:, 0]
        )
    else:
        assert found - found[:, :1] == pytest.approx(logits - logits[:, :1])
    assert saved.arrays["version"] > saved_model.VERSION  # so that earlier programs, which do not clip, refuse it


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["population", "virtual"])
def test_a_table_has_no_seed_unless_one_is_given(capsys, engine):
    first, second = (result(capsys, "--set=data.peers=20", engine=engine) for _ in range(2))
    assert first["seed"] is None
    assert first["parameters_digest"] != second["parameters_digest"]
    assert result(capsys, "--seed=0", "--set=data.peers=20", engine=engine)["seed"] == 0


@pytest.mark.slow
def test_a_built_in_data_set_keeps_seed_0_and_can_be_saved(capsys):
    assert main(["federate", "--engine=population", "--json", "--out=run", *patient_table.QUICK]) == 0
    printed = json.loads(capsys.readouterr().out)
    assert (printed["seed"], "cohorts" in printed) == (0, True)
    assert json.loads(Path("run/result.json").read_text())["parameters_digest"] == printed["parameters_digest"]
    assert checks(capsys, "run")["private"] is False


@pytest.mark.medium
def test_without_a_seed_no_number_comes_from_a_seeded_generator(capsys, monkeypatch):
    """A seed that is drawn at random would have 64 bits, and the state of Philox shows in its output."""
    monkeypatch.setattr(randomness.streams, "philox", lambda *_: pytest.fail("a seeded generator was used"))
    assert result(capsys)["seed"] is None


@pytest.mark.medium
def test_shared_files_have_nothing_that_only_the_learner_may_know(capsys):
    options = ["--set=updates.rounds=2", "--set=updates.sampling_rate=1", "--set=updates.budget=30", "--out=run"]
    out, _ = federate(capsys, *options)
    for text in (
        out,
        *(Path("run", name).read_text() for name in FILES - {"model.npz", "config.json", "origins.json"}),
    ):
        assert not re.search("cohort|participations|non_private|without privacy|majority|reconstruction|seconds", text)
    statement = json.loads(Path("run/guarantee.json").read_text())["statement"]
    assert statement["local"] == {
        "adversary": "the learner, which sees each report and its sender",
        "epsilon": 12,
        "delta": 0,
    }
    assert statement["central"]["adversary"] == "anyone who sees the models but does not know which peers took part"
    assert 1.99 < statement["central"]["epsilon"] <= 2


@pytest.mark.medium
def test_the_local_epsilon_is_the_limit_whatever_the_peers_sent():
    quick = ["updates.rounds=5", "updates.sampling_rate=1", "updates.budget=20", "data.peers=5"]
    loaded = config.from_mapping({"data": {"csv": "t.csv", "label": "outcome"}}, quick)
    prepared = preparation.prepare(loaded, engine="population", seed=None)
    played = experiment.play(prepared)
    assert played.model.cohorts == (5, 5, 5, 0, 0)
    played.model.participations.clear()
    assert conclusion.finish(prepared, played).result.local.epsilon == 18
    with pytest.raises(ConfigurationError, match="would reveal protected rows"):
        conclusion.conclude(prepared, played)


@pytest.mark.slow
def test_a_model_of_no_use_says_how_many_rows_or_which_epsilon_it_would_take(capsys):
    weak = ["--epsilon=0.25", "--seed=2", "--set=data.peers=60"]
    verdict = result(capsys, *weak, "--out=run")["verdict"]
    assert verdict["usefulness"] != "useful"
    rows = int(re.search(r"about ([\d,]+) protected rows", verdict["advice"][0])[1].replace(",", ""))
    assert rows > 60
    assert "with the present rows" in verdict["advice"][1]
    assert main(["predict", "run", "t.csv", "--out=scored.csv"]) == 0
    assert "warning: this model is " in capsys.readouterr().err
    Path("t.csv").write_text(patient_table.text(patient_table.rows(1000, strength=0)), encoding="utf-8")
    assert "the columns say little about the label" in result(capsys, "--seed=2")["verdict"]["advice"][0]


@pytest.mark.slow
def test_a_good_auc_on_few_rows_says_how_many_would_confirm_it(capsys):
    verdict = result(capsys, *CLEAR, "--set=data.test_share=0.04")["verdict"]
    assert verdict["risk"]["auc"]["value"] >= 0.7
    assert int(re.search(r"about (\d+) unprotected rows would show", verdict["advice"][0])[1]) > 12


def test_a_large_table_is_not_started_as_processes(capsys, monkeypatch):
    monkeypatch.setattr(experiment, "play", lambda *_, **__: pytest.fail("the rounds began"))
    Path("t.csv").write_text(patient_table.text(patient_table.rows(2000)), encoding="utf-8")
    assert main(["federate", "t.csv", "--label=outcome", "--engine=processes", *patient_table.QUICK]) == 2
    too_many = "1600 processes" if FORKS else "1600 peers"
    assert capsys.readouterr().err.startswith(f"p2p-labeldp: --engine: 1600 rows for training would be {too_many}")


@pytest.mark.slow
def test_without_an_engine_a_large_table_is_computed_with_arrays(capsys):
    Path("t.csv").write_text(patient_table.text(patient_table.rows(2000)), encoding="utf-8")
    assert main(["federate", "t.csv", "--label=outcome", *patient_table.QUICK]) == 0
    assert "1,600 peers are too many for a process each, so they run on the population" in capsys.readouterr().err


def restate(change, keys=None):
    statement = json.loads(Path("run/guarantee.json").read_text())["statement"]
    change(statement)
    Path("run/guarantee.json").write_text(content.signed_text(statement, keys))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "failing"),
    [
        (lambda one: one["central"].update(epsilon=1.0), "central"),
        (lambda one: one["central"].update(adversary="the learner"), "central"),
        (lambda one: one["central"].update(delta=0.0), "central"),
        (lambda one: one.update(sigma=one["sigma"] / 2), "central"),
        (lambda one: one.update(sigma=0.0), "central"),
        (lambda one: one["local"].update(epsilon=6.0), "local"),
        (lambda one: one.update(epsilon_direction=5.0), "local"),
        (lambda one: one.update(seed=3), "result.json"),
        (lambda one: one.update(engine="deployment"), "signature"),
        (lambda one: one.update(learner="no hex"), "signature"),
        (lambda one: one["files"].pop("model.npz"), "model.npz"),
    ],
)
def test_verify_finds_a_changed_statement(capsys, change, failing):
    federate(capsys, "--out=run")
    assert checks(capsys, "run")["private"] is True
    restate(change)
    found = checks(capsys, "run")
    assert (found[failing], found["private"]) == ("failed", False)


@pytest.mark.medium
def test_verify_finds_changed_files(capsys):
    federate(capsys, "--out=run")
    for name in FILES - {"guarantee.json", "origins.json"}:
        file, data = Path("run", name), Path("run", name).read_bytes()
        file.write_bytes(data + b" ")
        assert checks(capsys, "run")[name] == "failed"
        file.write_bytes(data)
    assert checks(capsys, "run/guarantee.json")["files"] == "not checked"
    better = Path("run/result.json").read_text().replace('"epsilon": 18.0', '"epsilon": 1.0')
    Path("run/result.json").write_text(better)
    restate(lambda one: one["files"].update({"result.json": hashlib.sha256(better.encode()).hexdigest()}))
    assert checks(capsys, "run")["result.json"] == "failed"


@pytest.mark.slow
@pytest.mark.processes
def test_one_seed_gives_one_model_on_all_engines_and_a_learner_process_signs(capsys, monkeypatch):
    signers, save = [], saved_run.save
    monkeypatch.setattr(saved_run, "save", lambda *given, **more: (signers.append(more["keys"]), save(*given, **more)))
    options = ["--seed=4", "--set=data.peers=12"]
    real = result(capsys, *options, "--out=run", engine="processes")
    for engine in ("population", "virtual"):
        assert result(capsys, *options, engine=engine) == real | {"engine": engine}
    [keys] = signers
    found = checks(capsys, "run", "--learner-key", keys.peer_id.hex())
    assert (found["signature"], found["manifest"]) == ("ok", "ok")
    assert saved_run.is_signed_by("run", keys.peer_id)
    assert not saved_run.is_signed_by("run", Keys(bytes(32)).peer_id)
    restate(lambda one: one.update(epsilon_direction=3.0, epsilon_magnitude=3.0), keys)
    found = checks(capsys, "run")
    assert (found["signature"], found["local"], found["manifest"]) == ("ok", "ok", "failed")
    restate(lambda one: one.update(epsilon_direction=4.0, epsilon_magnitude=2.0, engine="deployment"), keys)
    assert checks(capsys, "run")["manifest"] == "failed"  # it does not announce the stated budget


@pytest.mark.medium
@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("federate t.csv", "--label: missing"),
        ("federate t.csv --label outcome --epsilon 0", "--epsilon: 0.0 given"),
        ("federate t.csv --label outcome --public-table no.csv", "--public-table: 'no.csv' can't be read"),
        ("federate t.csv --label outcome --set mechanism.target_epsilon=1", "mechanism.target_epsilon: 1.0 given"),
        ("federate t.csv --label outcome --seed 1 --set updates.masked=true", "updates.masked: is only simulated"),
        ("federate t.csv --label outcome --seed 1 --set data.peers=241", "data.peers: 241 given; 2 to 240"),
        ("federate t.csv --label outcome --out .", "--out: '.' is not empty"),
        ("federate masked-updates --out run", "updates.masked: is only simulated"),
        ("federate --public-table t.csv", "--public-table: 't.csv' given, but it has no effect"),
        ("federate --label outcome", "--label: given without --csv"),
    ],
)
def test_bad_input_is_one_line(capsys, line, complaint):
    assert main([*line.split(), "--engine=population"]) == 2
    [said] = capsys.readouterr().err.splitlines()
    assert said.startswith(f"p2p-labeldp: {complaint}")
    assert not Path("run").exists()


@pytest.mark.medium
def test_options_for_rounds_of_labels_are_refused(capsys):
    federate(capsys, "--out=run")
    for line, complaint in (("verify run --receipt a.state", "have no receipts"), ("report run .", "a page for each")):
        assert main(line.split()) == 2
        assert complaint in capsys.readouterr().err


@pytest.mark.slow
def test_the_central_epsilon_names_what_it_compares_with_the_figure_for_a_changed_row_beside_it(capsys):
    table = ["t.csv", "--label=outcome", "--set=data.test_share=0.2"]
    assert main(["federate", *table, "--engine=population", "--out=run"]) == 0
    assert main(["verify", "run"]) == main(["report", "run"]) == 0
    assert main(["deploy", "compose", *table, "--set=updates.rounds=20", "--out=deployed"]) == 0
    said = "".join(capsys.readouterr())
    for text, count in ((said, 3), (Path("run/report.html").read_text(encoding="utf-8"), 1)):
        assert len(re.findall(r"(?s)1\.998.{0,400}?missing row.*?changed row.*? 2\.94\d", text)) == count
    stated = json.loads(Path("run/guarantee.json").read_text())["statement"]
    assert "sends no report" in stated["central"]["compares"]
    assert stated["changed_row"]["epsilon"] == pytest.approx(2.948, abs=0.002)
    restate(lambda one: one["changed_row"].update(epsilon=2.0))
    assert checks(capsys, "run")["central"] == "failed"


@pytest.mark.medium
def test_without_sampling_a_changed_row_costs_as_much_as_a_missing_one_with_half_the_noise(capsys):
    central = result(capsys)["central"]
    halved = result(capsys, f"--set=updates.sigma={central['sigma'] / 2!r}")["central"]
    assert central["epsilon_changed_row"] == pytest.approx(halved["epsilon"])


@pytest.mark.slow
@pytest.mark.parametrize("damage", ["epsilon", "epsilon_changed_row", "no statement"])
def test_report_warns_of_a_result_that_verify_rejects(capsys, damage):
    federate(capsys, "--out=run")
    assert main(["report", "run"]) == 0
    assert "verify" not in capsys.readouterr().out
    saved = json.loads(Path("run/result.json").read_text())
    if damage == "no statement":
        Path("run/guarantee.json").unlink()
    else:
        Path("run/result.json").write_text(json.dumps(saved | {"central": saved["central"] | {damage: 0.1}}))
    assert main(["report", "run"]) == 0
    assert "run: warning: do not rely on the stated epsilons" in capsys.readouterr().out
    page = Path("run/report.html").read_text(encoding="utf-8")
    assert "Do not rely on the stated epsilons" in page
    assert "0.100" not in page


@pytest.mark.medium
def test_a_delta_of_one_over_the_number_of_peers_or_more_gets_a_warning(capsys):
    assert "delta" not in federate(capsys).err
    out, err = federate(capsys, "--set=updates.delta=0.01")
    assert "warning: a delta of 0.01 is 2.4 times 1/n for n = 240 peers" in err
    assert "Warning: a delta of 0.01" in out


@pytest.mark.slow
def test_a_run_says_why_its_epsilon_stays_below_a_huge_target(capsys):
    assert "less noise than the accountant" in federate(capsys, "--epsilon=1000").err
    assert "less noise than the accountant" not in federate(capsys, "--epsilon=20").err
