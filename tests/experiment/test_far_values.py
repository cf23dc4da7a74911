"""A far value spoils neither the effects nor the model. Only age matters, and pressure is related to it.

A fixed seed's interval misses with a chance of 5 %, so the tests allow twice its width.
"""

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import load_model, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data import far_values
from p2p_labeldp.results.log_odds_ratios import Obstacle

_RNG = np.random.default_rng(0)
_SCORE = _RNG.normal(size=3000)
X = pd.DataFrame(
    {
        "age": 50 + 10 * _SCORE,
        "pressure": 120 + 7 * _SCORE + 7 * _RNG.normal(size=3000),
        "smoker": (_RNG.random(3000) < 0.4).astype(int),
    }
).round()
Y = (0.15 * (X.age - 50) + _RNG.logistic(size=3000) > 0).astype(int)


def with_ages(ages):
    return X.assign(age=np.r_[ages, X.age[len(ages) :]])


def is_near(effect, truth):
    low, high = np.log(effect.interval)
    return abs(np.log(effect.odds_ratio) - truth) < high - low


@pytest.mark.slow
@pytest.mark.parametrize("far", [[19750312], [-1e149], [1e4, -1e9, 1e30]])
@pytest.mark.parametrize(
    "arguments", [{}, {"cluster_size": 30}, {"mechanism": "uniform_rr"}, {"mechanism": "masked_counts"}], ids=str
)
def test_the_effects_stay_right_and_the_result_says_what_it_did(far, arguments):
    done = simulate(with_ages(far), Y, test_size=0, seed=0, **arguments)
    age, pressure, _ = done.result.effects.features
    assert is_near(age, 1.5)
    assert is_near(pressure, 0.0)
    assert done.result.far_values == {"age": len(far)}
    assert done.result.notes[-1].startswith(f"'age' has {len(far)} value")
    assert set(far) <= set(done.noisy.features[:, 0])


@pytest.mark.medium
def test_an_ordinary_table_gets_no_such_note():
    result = simulate(X, Y, seed=0).result
    assert not result.far_values
    assert not any("far from" in note for note in result.notes)


@pytest.mark.slow
def test_no_effect_is_stated_beside_a_related_column_that_cannot_be_bounded(monkeypatch):
    def effects():
        dates = 19_400_000 + 1000 * np.arange(600)
        return simulate(with_ages(dates), Y, test_size=0, seed=0).result.effects.features

    age, pressure, smoker = effects()
    assert age.reason == pressure.reason == Obstacle.FAR
    assert is_near(smoker, 0.0)
    monkeypatch.setattr(far_values, "is_squeezed", lambda _: False)
    assert not is_near(effects()[1], 0.0)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [{}, {"learner.method": "plain"}, {"learner.method": "means"}, {"learner.model": "naive_bayes"}],
    ids=str,
)
def test_the_model_learns_the_column_and_bounds_new_rows_also_when_saved(tmp_path, settings):
    done = simulate(with_ages(19750312 + 10_000 * np.arange(10)), Y, test_size=0, seed=0, settings=settings)
    table = tmp_path / "table.csv"
    with_ages(19750312 + 10_000 * np.arange(10)).assign(ill=Y).to_csv(table, index=False)
    options = ["--label", "ill", "--engine", "population", "--seed", "0", "--out", str(tmp_path / "run")]
    assert main(["run", str(table), *options, *(f"--set={key}={value}" for key, value in settings.items())]) == 0
    new = pd.DataFrame({"age": [35, 65, 100, 19750312], "pressure": 120, "smoker": 0})
    for model in (done, load_model(tmp_path / "run")):
        for rows in (new, new.to_numpy(float)):
            young, old, beyond, far = model.predict_proba(rows)[:, 1]
            assert old - young > 0.3
            assert far == pytest.approx(beyond)
