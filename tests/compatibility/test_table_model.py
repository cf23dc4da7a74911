"""A model of version 0.1.0 gives the scores that it gave, although its table would be read otherwise now.

``stored-0.1.0.post3/table-model/`` was trained on a workbook with percent cells, units, points between thousands, the
code 999, and a minus among test results. ``predicted.csv`` is what that version made of ``new.xlsx``. Never regenerate
it.
"""

import csv
from pathlib import Path

from p2p_labeldp.cli import main

STORED = Path(__file__).with_name("stored-0.1.0.post3") / "table-model"


def test_the_scores_are_those_of_the_release(capsys):
    assert main(["predict", str(STORED), str(STORED / "new.xlsx")]) == 0
    now, then = capsys.readouterr().out, (STORED / "predicted.csv").read_text(encoding="utf-8")
    scores = [[row[5:8] for row in csv.reader(text.splitlines()[1:])] for text in (now, then)]
    assert scores[0] == scores[1]
    assert all(map(all, scores[0]))
