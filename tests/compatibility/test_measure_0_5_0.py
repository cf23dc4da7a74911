"""Version 0.5.0 had a weaker bound and attack for three classes. Its rows open and stay, and are measured again."""

import shutil
from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp.auditing.many_classes import ATTACK
from p2p_labeldp.measuring.row import from_line

STORED = Path(__file__).parent / "stored-0.5.0" / "measure" / "measure.jsonl"


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_a_resumed_measurement_has_no_row_of_the_old_attack(tmp_path):
    old = from_line(STORED.read_bytes())
    shutil.copy(STORED, tmp_path)
    (new,) = p2p_labeldp.measure(data="iris", sizes=[8], trials=200, steps=0, out=tmp_path).rows
    assert (new.config_hash, new.seed, new.trials, new.steps) == (old.config_hash, old.seed, old.trials, old.steps)
    assert (old.attack, new.attack) == (None, ATTACK)
    assert [from_line(line) for line in (tmp_path / STORED.name).read_bytes().splitlines()] == [old, new]
