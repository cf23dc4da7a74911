"""``examples`` takes a table and ``--peers`` as ``run`` does."""

from pathlib import Path

import pytest

from p2p_labeldp.cli.app import main


@pytest.fixture(autouse=True)
def table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rows = [f"{row % 37 + 0.5},{'ab'[row % 2]}" for row in range(100)]
    Path("table.csv").write_text("\n".join(["weight,ill", *rows]))


def written(words, out):
    assert main(["examples", *words.split(), "--label", "ill", "--out", out]) == 0
    return {file.name: file.read_text() for file in Path(out).iterdir()}


def test_all_spellings_write_the_same_files():
    released = written("--csv table.csv --count 5", "released")
    assert len(released) == 5
    assert written("table.csv --peers 5", "new") == written("table.csv --peers 5 --count 5", "both") == released


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ("--peers 5 --count 3", "--peers: 5 given, but also --count 3, which is the same setting; give only one"),
        ("--peers 1", "--peers: 1 given; at least 2"),
        ("--count 1", "--count: 1 given; at least 2"),
        ("table.csv --label ill --peers 500", "--peers: 500 given"),
        ("table.csv", "--label: missing; name the column whose values are to be protected; the table"),
        ("iris --label ill", "--label: given without a table"),
        ("absent.csv --label ill", "TABLE: 'absent.csv'"),
        ("table.csv --csv table.csv --label ill", "--csv: given together with 'table.csv'"),
    ],
)
def test_an_error_names_what_was_typed(capsys, words, complaint):
    assert main(["examples", *words.split()]) == 2
    assert capsys.readouterr().err.startswith(f"p2p-labeldp: {complaint}")
    assert not Path("people").exists()
