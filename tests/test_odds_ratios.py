"""``examples/odds_ratios.py`` gets a run's effects from its saved files, without the package."""

import runpy
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.results.result import from_json

pytestmark = pytest.mark.slow

PROGRAM = str(Path(__file__).parents[1] / "examples" / "odds_ratios.py")
odds_ratios = runpy.run_path(PROGRAM)["odds_ratios"]


def save_run(folder, *options, classes=("no", "yes"), rows=6000, age="age"):
    """Ten years multiply the odds of the second class by 1.65, smoking by 2.7, and the ward 'south' by 0.5."""
    rng = np.random.default_rng(0)
    years, smokes = rng.normal(55, 12, rows).round(), rng.choice(["no", "yes"], rows)
    ward = rng.choice(["north", "south", "east"], rows, p=[0.5, 0.3, 0.2])
    odds = np.exp(-1.2 + 0.05 * (years - 55) + (smokes == "yes") - 0.7 * (ward == "south"))
    ill = np.where(rng.random(rows) < odds / (1 + odds), classes[1], classes[0])
    pd.DataFrame({age: years, "smokes": smokes, "ward": ward, "ill": ill}).to_csv(folder / "t.csv", index=False)
    command = ["run", str(folder / "t.csv"), "--label", "ill", "--engine", "population", "--seed", "1", *options]
    assert main([*command, "--out", str(folder / "run")]) == 0
    return folder / "run"


@pytest.mark.parametrize(
    ("classes", "options"),
    [
        (("no", "yes"), []),
        (("no", "yes"), ["--cluster-size", "30", "--classes", "yes,no"]),
        ((0, 1), ["--classes", "1,0"]),
        ((0.5, 1), []),
        (("no", "1"), []),
        (("0", "some"), ["--classes", "some,0"]),
        ((1, 2), ["--mechanism", "uniform_rr"]),
    ],
)
def test_the_program_gets_the_effects_of_the_result(classes, options, tmp_path):
    run = save_run(tmp_path, *options, classes=classes)
    effects = from_json((run / "result.json").read_bytes()).effects.frame().set_index("feature")
    found = odds_ratios(run)
    assert list(found.index) == list(effects.index) == ["age", "smokes=yes", "ward=east", "ward=south"]
    np.testing.assert_allclose(found["odds_ratio"], effects["odds_ratio"], rtol=0.01)
    np.testing.assert_allclose(found[["low", "high"]], effects[["low", "high"]], rtol=0.03)
    assert found.loc["smokes=yes", "low"] > 1 > found.loc["ward=south", "high"]


def test_the_program_runs_without_the_package_and_scipy(tmp_path):
    run = save_run(tmp_path)
    code = "import runpy, sys; sys.modules.update(p2p_labeldp=None, scipy=None, sklearn=None); del sys.argv[0]"
    command = [sys.executable, "-c", f"{code}; runpy.run_path(sys.argv[0], run_name='__main__')", PROGRAM, run]
    printed = subprocess.run(command, capture_output=True, encoding="utf-8", check=True).stdout
    assert f" {odds_ratios(run).loc['smokes=yes', 'odds_ratio']:.3g} " in printed


@pytest.mark.parametrize(
    ("options", "age", "problem"),
    [
        (["--mechanism", "masked_counts"], "age", "no effects from flipped labels"),
        (["--classes", "no,yes,perhaps"], "age", "no effects from flipped labels"),
        (["--adversary", "malicious", "--set", "conditions.leaving=0.1"], "age", "people without a row"),
        ([], "label", "another name for 'label'"),
    ],
)
def test_the_program_refuses_a_run_that_it_would_get_wrong(options, age, problem, tmp_path):
    with pytest.raises(SystemExit, match=problem):
        odds_ratios(save_run(tmp_path, *options, rows=600, age=age))
