"""A table has each cell under its name, and replaces the old one completely or not at all."""

import errno
from pathlib import Path

import pytest

from p2p_labeldp.results import output_files


def test_a_cell_stands_under_its_name_and_text_stays_text(tmp_path):
    records = [{"a": -1.5, "=b": "=1+1"}, {"c": "血", "a": None}, {"=b": "-2", "a": True}]
    output_files.write_csv(tmp_path / "t.csv", records)
    assert (tmp_path / "t.csv").read_bytes().decode() == "a,'=b,c\n-1.5,'=1+1,\n,,血\nTrue,-2,\n"


@pytest.mark.parametrize(
    ("step", "code", "remedy"),
    [("replace", errno.EACCES, "close it"), ("write_bytes", errno.ENOSPC, "free some space")],
)
def test_a_failure_keeps_the_old_file_and_names_the_remedy(tmp_path, monkeypatch, step, code, remedy):
    def fail(path, _):
        path.touch()
        raise OSError(code, "the cause")

    file = tmp_path / "t.csv"
    file.write_text("old")
    monkeypatch.setattr(Path, step, fail)
    with pytest.raises(type(OSError(code, "")), match=rf"t\.csv' can't be written: the cause; {remedy}") as raised:
        output_files.write_csv(file, [{"a": 1}])
    assert (raised.value.errno, file.read_text(), list(tmp_path.iterdir())) == (code, "old", [file])
