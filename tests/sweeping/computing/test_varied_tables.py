"""If a sweep varies its table or its label, each gets its notes, and notes and errors say which one they mean."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import ConfigurationError, sweep
from p2p_labeldp.cli import main

pytestmark = [pytest.mark.usefixtures("coarse_accountant"), pytest.mark.medium]

OPTIONS = ["--cluster-size", "20", "--trials", "1"]


@pytest.fixture(autouse=True)
def _tables(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    a, b, noise = np.random.default_rng(0).normal(size=(3, 100)).round(2)
    table = pd.DataFrame({"a": a, "old": np.where(b > 0, "u", "v"), "ill": np.where(a + noise > 0, "yes", "no")})
    table.to_csv("fair.csv", index=False)
    table.assign(medicine=table["ill"].map({"yes": "pill", "no": "tea"})).to_csv("telling.csv", index=False)
    table.drop(columns="ill").to_csv("unlabelled.csv", index=False)
    table.head(20).to_csv("short.csv", index=False)
    Path("mine.toml").write_text('data = {csv = "fair.csv", label = "ill"}\nclusters.size = 20')


@pytest.mark.parametrize(
    ("options", "prefix"),
    [
        ("--label ill --vary data.csv=fair.csv,telling.csv", "with table 'telling.csv': "),
        ("telling.csv --vary data.label=old,ill", "with label 'ill': "),
    ],
)
def test_a_later_table_gets_its_warning_once(capsys, options, prefix):
    assert main(["sweep", *options.split(), "--vary", "peers=60,80", "--quiet", *OPTIONS]) == 0
    [warning] = [line for line in capsys.readouterr().err.splitlines() if "'medicine'" in line]
    assert prefix in warning


def test_python_warns_of_a_later_table():
    with pytest.warns(UserWarning, match="^with table 'telling.csv': 'medicine'"):
        sweep("mine.toml", vary={"data.csv": ["fair.csv", "telling.csv"]}, trials=1)


@pytest.mark.parametrize(("table", "status"), [("unlabelled.csv", 2), ("short.csv", 1)])
def test_an_error_names_its_table(capsys, table, status):
    assert main(["sweep", "--label", "ill", "--vary", f"data.csv=fair.csv,{table}", *OPTIONS]) == status
    assert f"with table '{table}': " in capsys.readouterr().err.splitlines()[-1]


def test_an_error_in_python_names_its_table():
    with pytest.raises(ConfigurationError, match=r"^[\w.]+: with table 'unlabelled\.csv': "):
        sweep("mine.toml", vary={"data.csv": ["fair.csv", "unlabelled.csv"]}, trials=1)
