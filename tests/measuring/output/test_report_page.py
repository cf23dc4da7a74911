"""``report`` takes the directory of a measurement, and its page says what the terminal has said."""

import html
import json
import re
import shutil
from pathlib import Path

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.measuring.output import saved_measurement

STORED = sorted((Path(__file__).parents[2] / "compatibility").glob("stored-*/**/measure.jsonl"))
MEASURE = ["measure", "breast-cancer", "--set", "data.peers=100", "--trials", "2000", "--steps", "20000"]


def words_of(directory):
    assert main(["report", str(directory)]) == 0
    page = (directory / "report.html").read_text(encoding="utf-8").partition("<main>")[2]
    assert not re.search(r'="(nan|inf|-inf)|[" ,]nan\b', page)
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", page)).split())


@pytest.fixture
def stored(tmp_path):
    newest = next(file for file in STORED if file.parents[1].name == "stored-0.17.0")
    return shutil.copytree(newest.parent, tmp_path / "sizes")


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_the_page_has_the_lines_and_the_confidence_of_the_latest_measurement(tmp_path, capsys):
    def measured(*options):
        capsys.readouterr()
        assert main([*MEASURE, *options, "--out", str(tmp_path)]) == 0
        lines = re.findall(r"^ +(\d+ +\d\.\d\de-\d.*)$", capsys.readouterr().out, re.MULTILINE)
        return [" ".join(line.split()) for line in lines]

    first = measured("--sizes", "8,16", "--confidence", "0.9")
    second = measured("--sizes", "8", "--seed", "3")
    assert (len(first), len(second)) == (2, 1)
    words = words_of(tmp_path)
    assert [line in words for line in first + second] == [False, False, True]
    assert "have 99 % confidence" in words
    assert "not shown (2 in all)" in words
    assert measured("--sizes", "8,16", "--confidence", "0.9") == first  # from the saved rows, which are not the last
    words = words_of(tmp_path)
    assert [line in words for line in first + second] == [True, True, False]
    assert "have 90 % confidence" in words
    assert "On breast-cancer" in words
    (tmp_path / "measure.csv").write_text("as;a;spreadsheet\n1;2;3\n")
    assert second[0] in words_of(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("file", STORED, ids=lambda file: "/".join(file.parts[-3:-1]))
def test_the_measurement_of_every_release_has_a_page(file, tmp_path):
    directory = shutil.copytree(file.parent, tmp_path / "sizes")
    words = words_of(directory)
    assert "Verdict" in words
    for row in saved_measurement.read(directory).rows:
        assert f"have {100 * row.confidence:g} % confidence" in words
        assert re.search(rf" {row.cluster_size} (\d+ )?\d", words)


@pytest.mark.medium
def test_a_failed_check_comes_first_and_is_a_warning_and_names_stay_text(stored, capsys):
    row = json.loads((stored / "measure.jsonl").read_text().splitlines()[-1])
    row |= {"epsilon_lower": row["epsilon"] + 1, "verdict": "fail", "failed": "epsilon", "mechanism": "<b>mine"}
    (stored / "measure.jsonl").write_text(json.dumps(row) + "\n")
    words = words_of(stored)
    assert words.index("Failed") < words.index("Privacy")
    assert "<b>mine" in words
    capsys.readouterr()
    assert main(["report", str(stored), "--json"]) == 0
    assert [one["code"] for one in json.loads(capsys.readouterr().out)["warnings"]] == ["failed-check"]


@pytest.mark.medium
def test_several_measurements_share_a_page_but_not_with_a_run(stored, tmp_path, capsys):
    assert main(["report", str(stored), str(shutil.copytree(stored, tmp_path / "other"))]) == 0
    assert re.findall("<h2>(.*?)</h2>", (stored / "report.html").read_text(encoding="utf-8")) == [
        "Measurement sizes",
        "Measurement other",
    ]
    (tmp_path / "result.json").write_text("{}")
    assert main(["report", str(stored), str(tmp_path)]) == 2
    assert "holds a run of labels; write a page for each" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("content", "complaint"),
    [(None, "the page is made from it"), ("", "has no finished size"), ("{}\n", "not a row of a measurement")],
)
def test_a_directory_without_its_rows_is_refused(tmp_path, capsys, content, complaint):
    (tmp_path / "measure.csv").write_text("cluster_size\n8\n")
    if content is not None:
        (tmp_path / "measure.jsonl").write_text(content)
    assert main(["report", str(tmp_path)]) == 2
    assert complaint in " ".join(capsys.readouterr().err.split())
