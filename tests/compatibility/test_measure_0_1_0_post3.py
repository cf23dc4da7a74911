"""Rows that version 0.1.0.post3 saved have no estimate. They open, stay in the file, and are measured again."""

import shutil
from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp.measuring.row import from_line

STORED = Path(__file__).parent / "stored-0.1.0.post3" / "measure" / "measure.jsonl"


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_old_rows_open_and_the_same_seed_gives_the_same_lower_bound(tmp_path):
    old = from_line(STORED.read_bytes())
    assert (old.epsilon_measured, old.steps, old.no_interval) == (None, None, None)
    shutil.copy(STORED, tmp_path)
    asked = {"sizes": [8], "flip_probability": 0.1, "trials": 400, "steps": 20_000, "settings": {"data.peers": 100}}
    (new,) = p2p_labeldp.measure(**asked, out=tmp_path).rows
    assert new.epsilon_lower == pytest.approx(old.epsilon_lower)
    assert new.epsilon_measured > new.epsilon_lower
    assert p2p_labeldp.measure(**asked, out=tmp_path).rows == (new,)
    assert [from_line(line) for line in (tmp_path / STORED.name).read_bytes().splitlines()] == [old, new]
