"""Risks stay calibrated in a large table, and the verdict says so if they are not."""

import numpy as np
import pytest
from scipy.special import expit

from p2p_labeldp import simulate
from p2p_labeldp.cli.app import main
from p2p_labeldp.results.risk_figures import Estimate
from tests.support.exact_counts import exact_figures


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.* alone reveals ")  # the markers do
def test_sharp_markers_in_a_large_table_give_a_slope_near_one():
    """The seed is fixed. The slope has a standard deviation of about 0.05, so 1 seed in 20 could fail."""
    random = np.random.default_rng(0)
    ill = random.random(60_000) < 0.08
    columns = [
        random.normal(np.where(ill, 60, 42), np.where(ill, 12, 18)),
        random.normal(np.where(ill, 31, 27), 5),
        random.uniform(np.where(ill, 5.6, 3.5), np.where(ill, 9, 6.7)),
        random.uniform(np.where(ill, 125, 80), np.where(ill, 300, 200)),
        np.eye(4)[random.integers(4, size=len(ill))],
    ]
    verdict = simulate(X=np.column_stack(columns), y=ill, seed=0).result.verdict
    assert 0.8 <= verdict.risk.slope.value <= 1.25
    assert "Its risks" not in str(verdict)


@pytest.mark.parametrize(("factor", "words"), [(2.0, "too extreme"), (0.5, "too cautious"), (1.0, "")])
def test_a_slope_that_is_clearly_off_is_put_into_words(factor, words):
    random = np.random.default_rng(0)
    odds = random.normal(scale=2, size=4000)
    found = exact_figures(
        expit(factor * odds), random.random(4000) < expit(odds), case="a", threshold=0.5, calibrated=True
    )
    assert words in found.caution if words else not found.caution


def test_risks_in_the_reverse_order_are_not_advised_for_ranking():
    odds = np.linspace(-4, 4, 400)
    cases = np.random.default_rng(0).random(400) < expit(odds)
    found = exact_figures(expit(-odds), cases, case="a", threshold=0.5, calibrated=True)
    assert found.slope.high < 0
    assert not found.caution


@pytest.mark.medium
def test_run_and_predict_both_say_it(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("p2p_labeldp.results.risk_figures._slope", lambda *_: Estimate(0.6, 0.55, 0.65))
    rows = np.random.default_rng(0).normal(size=(200, 2))
    (tmp_path / "t.csv").write_text("x,ill\n" + "".join(f"{x:.3f},{x + noise > 0}\n" for x, noise in rows))
    assert main(["run", "t.csv", "--label", "ill", "--engine", "population", "--seed", "1", "--out", "model"]) == 0
    assert "risks are too extreme" in " ".join(capsys.readouterr().out.split())
    assert main(["predict", "model", "t.csv"]) == 0
    assert "risks are too extreme" in capsys.readouterr().err
