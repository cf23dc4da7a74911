"""The comparison behind the guide's figure saves what the figure draws."""

import runpy
import sys
from pathlib import Path

import pandas as pd
import pytest
from matplotlib.figure import Figure

from generators import accuracy_picture

SCRIPT = Path(__file__).parents[2] / "benchmarks" / "against_flipping.py"


def run_script(monkeypatch, *arguments):
    monkeypatch.syspath_prepend(SCRIPT.parent)
    monkeypatch.setattr(sys, "argv", [SCRIPT.name, *map(str, arguments)])
    runpy.run_path(str(SCRIPT), run_name="__main__")


@pytest.mark.slow
def test_saved_means_can_be_drawn(monkeypatch, tmp_path):
    run_script(monkeypatch, "wine", "--epsilons", 0.5, 30, "--seeds", 2, "--csv", tmp_path / "means.csv")
    means = pd.read_csv(tmp_path / "means.csv")
    assert list(means["lead"]) == pytest.approx(list(means["resampling"] - means["flipping"]), abs=1e-4)
    # At this epsilon no label is flipped, and both models have the same fit.
    assert means["flipping"].iloc[-1] == means["no_privacy"].iloc[-1]

    monkeypatch.setitem(accuracy_picture.SUBJECTS, "wine", "wines")
    axes = Figure().subplots()
    accuracy_picture.draw_panel(axes, means)
    drawn = {line.get_label(): list(line.get_ydata()) for line in axes.lines}
    assert drawn["resampling"] == list(means["resampling"])
    assert drawn["randomized response"] == list(means["flipping"])


@pytest.mark.medium
def test_a_missing_table_is_refused_before_any_work(monkeypatch, tmp_path, capsys):
    with pytest.raises(SystemExit):
        run_script(monkeypatch, "digits", tmp_path / "vehicle.csv.gz")
    printed = capsys.readouterr()
    assert printed.out == ""
    assert "vehicle.csv.gz does not exist" in printed.err
