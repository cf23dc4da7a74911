"""A claim that only a lower bound has tested does not pass, on any route."""

import csv
import json
import pickle
from dataclasses import replace

import msgspec
import pytest
from support.bugs import leaky_variants as variants
from support.commands.printed_output import words_of

from p2p_labeldp import audit, measure
from p2p_labeldp.auditing import caveats
from p2p_labeldp.cli import main
from p2p_labeldp.measuring.computing import one_size
from p2p_labeldp.measuring.row import to_line
from p2p_labeldp.results.rounding import places_down

FALSE_CLAIM = f"{variants.__file__}:Halves"
NO_MODELS = {"settings": {"data.peers": 6}}


def with_attributes(variant, **attributes):
    return type(variant.__name__, (variant,), attributes)()


def assert_not_refuted(shown, bound):
    text = words_of(shown)
    assert "not refuted:" in text.lower()
    assert f"shows only that epsilon is at least {places_down(bound)}." in text
    assert not {"Passed:", "Agrees:", "pass"} & set(text.split())


@pytest.mark.slow
def test_an_audit_does_not_pass_a_false_claim(capsys):
    command = ["audit", "--mechanism", FALSE_CLAIM, "--trials=4000"]
    assert main([*command, "--json"]) == 0
    record = json.loads(capsys.readouterr().out)
    found = audit(mechanism=FALSE_CLAIM, trials=4000)
    assert record["verdict"] == found.verdict == "not refuted"
    assert 0.3 < record["epsilon_lower"] == found.epsilon_lower < 1
    assert main(command) == 0
    for shown in capsys.readouterr().out, repr(found), found._repr_html_():
        assert_not_refuted(shown, found.epsilon_lower)


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_a_measurement_does_not_pass_a_false_claim(capsys, tmp_path):
    command = ["measure", "--mechanism", FALSE_CLAIM, "--sizes=64", "--trials=4000", "--set=data.peers=6"]
    command += [f"--out={tmp_path}"]
    assert main([*command, "--json"]) == 0
    (in_json,) = json.loads(capsys.readouterr().out)["rows"]
    with (tmp_path / "measure.csv").open(encoding="utf-8-sig") as file:
        (in_csv,) = csv.DictReader(file)
    found = measure(mechanism=FALSE_CLAIM, sizes=[64], trials=4000, **NO_MODELS)
    (row,) = found.rows
    for record in in_json, in_csv, json.loads((tmp_path / "measure.jsonl").read_text()), found.frame().iloc[0]:
        assert record["verdict"] == row.verdict == "not refuted"
        assert float(record["epsilon_lower"]) == row.epsilon_lower
        assert float(record["resampling_epsilon_lower"]) == row.resampling_epsilon_lower
    assert main(command) == 0
    for shown in capsys.readouterr().out, repr(found), found._repr_html_().replace("</strong>", ""):
        assert_not_refuted(shown, row.epsilon_lower)
    assert found.figure().get_suptitle().startswith("Not refuted: ")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:steps has no effect")  # they have one only if the class is taken for resampling
@pytest.mark.parametrize(("epsilon", "verdict"), [(1.0, "not refuted"), (None, "fail")])
def test_a_flip_probability_does_not_get_a_false_claim_passed(epsilon, verdict):
    """Its numbers of reports, and so the estimate, are like those of resampling. Only their order differs."""
    own = with_attributes(variants.Halves, epsilon=epsilon, flip_probability=variants.Halves.flip)
    found = audit(mechanism=own, trials=4000, steps=20_000)
    assert (found.verdict, found.epsilon_measured) == (verdict, None)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:no check failed")
@pytest.mark.parametrize(
    ("claim", "steps", "verdict", "caveat"),
    [
        ({}, 20_000, "pass", None),
        ({}, 0, "not refuted", None),
        ({"epsilon": 0.9, "delta": 1 / 64}, 20_000, "pass", None),
        ({"epsilon": 0.87, "delta": 1 / 64}, 20_000, "unclear", caveats.BELOW_RESAMPLING),  # the true one is 0.8712
    ],
)
def test_a_class_passes_only_as_resampling_with_an_estimate_and_a_true_claim(claim, steps, verdict, caveat):
    asked = {"mechanism": with_attributes(variants.Resampling, flip_probability=0.1, **claim), "steps": steps}
    found = audit(cluster_size=8, trials=4000, **asked)
    (row,) = measure(sizes=[8], trials=4000, flip=0.1, **asked, **NO_MODELS).rows
    assert (found.verdict, found.caveat) == (row.verdict, row.caveat) == (verdict, caveat)


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_a_pass_that_an_earlier_version_has_stored_is_judged_again(tmp_path, monkeypatch):
    asked = {"mechanism": "uniform_rr", "cluster_size": 4, "trials": 300}
    measured = measure(**asked, **NO_MODELS, out=tmp_path)
    earlier = msgspec.structs.replace(measured.rows[0], verdict="pass", version="0.16.0")
    (tmp_path / "measure.jsonl").write_text(to_line(earlier))
    monkeypatch.setattr(one_size, "_cluster_audit", lambda *_: pytest.fail("audited again"))
    assert measure(**asked, **NO_MODELS, out=tmp_path).rows[0].verdict == "not refuted"
    audited = audit(**asked)
    assert repr(pickle.loads(pickle.dumps(replace(audited, verdict="pass")))) == repr(audited)
    assert repr(pickle.loads(pickle.dumps(replace(measured, rows=(earlier,))))) == repr(measured)
