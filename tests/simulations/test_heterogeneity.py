"""The script prints the heterogeneity that its docstring expects, and marks it as not private."""

import sys

import pytest

import heterogeneity as script
from heterogeneity import NOT_PRIVATE


@pytest.mark.medium
def test_every_printed_number_is_marked_as_not_private(monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["heterogeneity.py", "--data", "digits-10", "--clusters", "1", "10", "100"])
    assert script.main() == 0
    first, *numbers = capsys.readouterr().out.splitlines()
    assert first == NOT_PRIVATE
    assert len(numbers) == 3
    assert all("NOT PRIVATE" in line for line in numbers)
    phis = [float(line.split("phi = ")[1].split()[0]) for line in numbers]
    assert phis == pytest.approx([1.7479, 0.8478, 0.1967], abs=0.02)


@pytest.mark.medium
def test_quick_run_leaves_out_the_many_clusters(monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["heterogeneity.py", "--quick"])
    assert script.main() == 0
    assert capsys.readouterr().out.count("phi = ") == 2
