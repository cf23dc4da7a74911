"""``run``, ``sweep``, ``measure`` and ``compare`` lead with the same score, in their answers and in their figures."""

import re

import numpy as np
import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.reports import plots

COMMANDS = {
    "run": "--engine population",
    "sweep": "--engine population --vary epsilon=1,2 --trials 2",
    "measure": "--sizes 20 --trials 100 --steps 0",
    "compare": "--epsilons 1 --trials 2",
}
SCORE = re.compile("AUC|accuracy")


def write_table(shares, rows=200):
    """Writes a table whose classes have these shares, and returns the words that name it in a command."""
    rng = np.random.default_rng(0)
    labels = rng.permutation(np.repeat(np.arange(len(shares)), np.round(rows * np.array(shares)).astype(int)))
    features = rng.normal(size=(rows, 2)) + np.outer(labels, [3, 0])
    np.savetxt("t.csv", np.column_stack([features, labels]), delimiter=",", header="a,b,kind", comments="", fmt="%g")
    return "t.csv --label kind"


def scores_in(figure):
    """Returns the scores that name the panels of a figure, in their order."""
    names = (f"{axes.get_ylabel()} {axes.get_title()}" for axes in figure.axes)
    return [found[0] for name in names if (found := SCORE.search(name))]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shares", "leading", "draws_accuracy"),
    [
        pytest.param([0.9, 0.1], "AUC", False, id="a rare class"),
        pytest.param([0.5, 0.5], "AUC", True, id="two even classes"),
        pytest.param([0.4, 0.3, 0.3], "accuracy", True, id="three classes"),
        pytest.param(None, "accuracy", True, id="built-in data"),
    ],
)
def test_all_commands_lead_with_the_same_score(tmp_path, monkeypatch, capsys, shares, leading, draws_accuracy):
    monkeypatch.chdir(tmp_path)
    data = write_table(shares) if shares else "breast-cancer --set data.peers=120"
    figures = []
    monkeypatch.setattr(plots, "save", lambda figure, path, **_: figures.append(figure) or [path])
    for command, options in COMMANDS.items():
        figures.clear()
        assert main(f"{command} {data} {options} --seed 0 --out {command}".split()) == 0
        assert SCORE.search(capsys.readouterr().out)[0] == leading, command
        assert bool(figures) == (command != "run")
        for panels in map(scores_in, figures):
            assert panels[0] == leading, command
            assert draws_accuracy or "accuracy" not in panels, command
