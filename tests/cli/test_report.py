"""``report`` writes one page about saved runs."""

import html
import json
import shutil

import pytest

from p2p_labeldp.cli import main

FEW = ["--set", "data.peers=60"]


@pytest.fixture(scope="module")
def kept(tmp_path_factory):
    """Saves a round on the in-memory network, and one on arrays."""
    runs = tmp_path_factory.mktemp("runs")
    assert main(["run", "breast-cancer", *FEW, "--engine", "virtual", "--quiet", "--out", str(runs / "one")]) == 0
    assert main(["run", "digits", *FEW, "--engine", "population", "--quiet", "--out", str(runs / "two")]) == 0
    return runs


@pytest.fixture
def one(kept, tmp_path):
    return shutil.copytree(kept / "one", tmp_path / "one")


def asked(capsys, *arguments):
    capsys.readouterr()
    status = main(["report", *map(str, arguments)])
    return status, *capsys.readouterr()


@pytest.mark.slow
def test_report_is_written_to_the_run(one, capsys):
    status, out, err = asked(capsys, one)
    assert (status, err) == (0, "")
    assert out.splitlines()[0] == str(one / "report.html")
    text = (one / "report.html").read_text()
    for figure in ("timeline", "by-size", "profile", "accuracy"):
        assert f'id="r1-{figure}"' in text
    assert "Measured and exact epsilon" not in text
    assert "Each cluster has" in text
    assert "114 held-out rows" in text
    assert not list(one.glob(".*"))


@pytest.mark.medium
def test_json_has_path_and_warnings(one, capsys):
    status, out, _ = asked(capsys, one, "--json", "--out", one / "page.html")
    answer = json.loads(out)
    assert status == 0
    assert answer["page"] == str(one / "page.html")
    assert [(warning["run"], warning["code"]) for warning in answer["warnings"]] == [
        ("one", "study"),
        ("one", "coalitions"),
        ("one", "large-local"),
    ]
    assert not (one / "report.html").exists()


@pytest.mark.slow
def test_several_runs_are_compared(kept, tmp_path, capsys):
    status, _, _ = asked(capsys, kept / "one", kept / "two", "--out", tmp_path / "both.html")
    text = (tmp_path / "both.html").read_text()
    assert status == 0
    assert "The runs side by side" in text
    assert "<h2>Run one</h2>" in text
    assert "<h2>Run two</h2>" in text
    assert "There is no timeline" in text  # the run on arrays


@pytest.mark.slow
def test_long_values_that_differ_only_at_their_end_are_told_apart(one, capsys, monkeypatch):
    question = "Which of these have you used in the last year? "
    row = "data.label", question + "[Bicycle]", question + "[Tram]"
    monkeypatch.setattr("p2p_labeldp.reports.run_differences.rows", lambda _runs: [row])
    _, out, _ = asked(capsys, one, shutil.copytree(one, one.with_name("other")), "--out", one / "both.html")
    assert "[Bicycle]" in out
    assert "[Tram]" in out


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_bounds_measured_for_the_same_configuration_are_shown(one, capsys):
    measure = ["measure", "breast-cancer", *FEW, "--sizes", "8", "--trials", "2000", "--steps", "0", "--out", str(one)]
    assert main(measure) == 0
    asked(capsys, one)
    assert "Measured and exact epsilon" in (one / "report.html").read_text()
    rows = (one / "measure.jsonl").read_text()
    hashed = json.loads((one / "result.json").read_text())["config_hash"]
    (one / "measure.jsonl").write_text(rows.replace(hashed, "0" * 64))
    asked(capsys, one)
    assert "Measured and exact epsilon" not in (one / "report.html").read_text()


@pytest.mark.parametrize(
    ("file", "change", "complaint"),
    [
        ("result.json", None, "is not the directory of a saved run: No such file"),
        ("facts.jsonl", None, "is not the directory of a saved run: No such file"),
        ("config.json", None, "is not the directory of a saved run: No such file"),
        ("result.json", lambda text: text[:-9], "is not a complete run: result.json: not the result of a run"),
        ("facts.jsonl", lambda text: text[:-9], "is not a complete run: facts.jsonl: a line is not a valid event"),
        ("config.json", lambda text: text[:-9], "is not the directory of a saved run"),
        ("config.json", lambda text: text.replace("15", "16"), "has the config.json of another run"),
    ],
)
def test_directory_without_a_run_is_refused_in_one_line(one, capsys, file, change, complaint):
    if change is None:
        (one / file).unlink()
    else:
        (one / file).write_text(change((one / file).read_text()))
    status, out, err = asked(capsys, one)
    assert (status, out) == (2, "")
    assert complaint in err
    assert err.count("\n") == 1
    assert not (one / "report.html").exists()


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["nowhere"], "DIR: 'nowhere' is not the directory of a saved run: No such file"),
        ([], "Missing argument 'DIR...'"),
        (["a\0b"], "is not the directory of a saved run"),
    ],
)
def test_bad_input_is_one_line(arguments, complaint, capsys):
    status, _, err = asked(capsys, *arguments)
    assert status == 2
    assert complaint in err
    assert err.count("\n") == 1


@pytest.mark.parametrize("out", ["", "nowhere/page.html", "a\0b"])
def test_report_that_cannot_be_written_is_one_line(one, out, capsys):
    status, _, err = asked(capsys, one, "--out", out)
    assert status == 2
    assert ("can't be written to" if out else "exists already") in err
    assert err.count("\n") == 1


@pytest.mark.slow
def test_the_page_of_an_earlier_run_compares_with_the_best_constant(one, capsys):
    result = json.loads((one / "result.json").read_text())
    result["verdict"] |= {
        "usefulness": "useful",
        "sentence": "useful at this epsilon: 64 of 114 held-out rows are right; always predicting 'malignant' gets 39",
        "commonest": "malignant",
        "classes": [{"label": "malignant", "rows": 39, "found": 39}, {"label": "benign", "rows": 75, "found": 25}],
    }
    (one / "result.json").write_text(json.dumps(result))
    assert asked(capsys, one)[0] == 0
    page = html.unescape((one / "report.html").read_text())
    assert "The model is hardly useful at this epsilon" in page
    assert "always predicting 'benign' gets 75" in page


@pytest.mark.slow
def test_the_page_has_the_duration_even_if_the_result_was_saved_without_it(one, capsys):
    result = json.loads((one / "result.json").read_text())
    duration = f"{result.pop('round_seconds'):.1f} simulated seconds"
    (one / "result.json").write_text(json.dumps(result))
    asked(capsys, one)
    text = (one / "report.html").read_text()
    assert f"<td>{duration}</td>" in text
    assert f"which took {duration}" in text
    assert f"{result['messages'] / 60:.1f} messages per peer" in text
