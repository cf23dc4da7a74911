"""``verify`` fits the effects again."""

import json
import shutil

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.results.statement import CheckStatus, effects_check, verify

pytestmark = pytest.mark.medium
_RNG = np.random.default_rng(0)
X = pd.DataFrame(
    {"=age": _RNG.normal(55, 12, 900), "label": _RNG.choice([*"abc"], 900), "noise": _RNG.normal(size=900)}
)
Y = np.where(0.08 * (X["=age"] - 55) + _RNG.logistic(size=900) > 0, "ill", "well")


def run(directory, options=""):
    table = directory.with_suffix(".csv")
    X.assign(health=Y).to_csv(table, index=False)
    command = ["run", str(table), "--label", "health", "--engine", "population", "--seed", "0", "--quiet"]
    assert main([*command, "--out", str(directory), *options.split()]) == 0


def status_of(directory):
    return {check.name: check.status for check in verify(directory).checks}.get("effects")


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    directory = tmp_path_factory.mktemp("effects") / "run"
    run(directory)
    return directory


@pytest.fixture
def saved(original, tmp_path):
    return shutil.copytree(original, tmp_path / "run")


def change_result(directory, change):
    result = json.loads((directory / "result.json").read_text())
    change(result)
    (directory / "result.json").write_text(json.dumps(result))


def change_first_feature(directory, change):
    header, *lines = (directory / "noisy.csv").read_text().splitlines()
    cells = (line.split(",", 1) for line in lines)
    (directory / "noisy.csv").write_text("\n".join([header, *(f"{change(float(one))},{rest}" for one, rest in cells)]))


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        "",
        "--set conditions.leaving=0.2 --set mechanism.tolerated_loss=0.35",
        "--set exchange.kind=permute",
        *(f"--mechanism {kind}" for kind in ("uniform_rr", "masked_counts", "masked_feature_sums", "none")),
    ],
)
def test_the_effects_of_each_mechanism_pass(tmp_path, options):
    run(tmp_path / "run", options)
    assert status_of(tmp_path / "run") is CheckStatus.OK


@pytest.mark.parametrize(
    "fields",
    [
        {"odds_ratio": 9},
        {"odds_ratio": -1},
        {"odds_ratio": "nan"},
        {"interval": [0.4, 0.41]},
        {"unit": 1},
        {"feature": "smoker"},
        {"reason": "proved"},
        {"odds_ratio": None, "interval": None, "reason": "too uncertain"},
    ],
    ids=str,
)
def test_a_changed_effect_is_a_fault(saved, fields):
    change_result(saved, lambda result: result["effects"]["features"][0].update(fields))
    assert status_of(saved) is CheckStatus.FAILED


@pytest.mark.parametrize(
    "change",
    [
        lambda result: result.pop("effects"),
        lambda result: result["effects"].update(label="ill"),
        lambda result: result["effects"]["features"].pop(),
        lambda result: result.update(pools=[]),
        lambda result: result.update(pools=[10**30] * len(result["pools"])),
        lambda result: result.update(pools=[0] * len(result["pools"])),
    ],
)
def test_other_changes_of_the_result_are_faults(saved, change):
    change_result(saved, change)
    assert status_of(saved) is CheckStatus.FAILED


@pytest.mark.parametrize(
    "change", [lambda one: -one, lambda _: "nan", lambda _: "x", lambda one: f"{one},1", lambda one: 1e306 * one]
)
def test_other_features_are_a_fault_and_no_crash(saved, change):
    change_first_feature(saved, change)
    assert status_of(saved) is CheckStatus.FAILED


def test_another_rounding_is_no_fault(saved):
    change_first_feature(saved, lambda one: f"{one:.6g}")
    assert status_of(saved) is CheckStatus.OK


def test_they_are_not_checked_without_the_columns(saved):
    (saved / "columns.json").unlink()
    assert status_of(saved) is CheckStatus.UNCHECKED


def test_those_of_another_version_are_not_checked(saved, monkeypatch):
    monkeypatch.setattr(effects_check, "_FIRST_VERSION", (99, 0))
    assert status_of(saved) is CheckStatus.UNCHECKED
