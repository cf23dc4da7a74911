"""Without dp-accounting, rounds of labels work. Whatever needs it says so in one line, before anything is released."""

import shlex
import sys
from pathlib import Path

import numpy as np
import pytest
from support.inputs.pinned_versions import ROOT, pinned_versions

from p2p_labeldp import Accountant, LabelDPClassifier, release_labels
from p2p_labeldp.accounting import library
from p2p_labeldp.accounting.library import require
from p2p_labeldp.cli import main
from p2p_labeldp.optional.updates.accounting import epsilon

X = np.random.default_rng(0).random((60, 2))
Y = np.random.default_rng(1).integers(2, size=60)
TABLE = ROOT / "tests/compatibility/stored-0.11.0/ward.csv"


@pytest.fixture(autouse=True)
def _without_the_library(monkeypatch, tmp_path):
    for name in {library.MODULE, *(name for name in sys.modules if name.startswith(library.MODULE))}:
        monkeypatch.setitem(sys.modules, name, None)
    monkeypatch.setattr(library, "require", require)  # conftest.py would skip the test
    for name, function in vars(epsilon).items():
        if hasattr(function, "cache_clear"):  # it can have the results of other tests
            monkeypatch.setattr(epsilon, name, function.__wrapped__)
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "command",
    [
        ["federate", "--engine", "population", "--out", "out"],
        [
            "deploy",
            "compose",
            TABLE,
            "--label",
            "outcome",
            "--set=updates.central_epsilon=2",
            "--set=data.test_share=0.2",
            "--out",
            "out",
        ],
        ["verify", TABLE.with_name("updates")],
    ],
    ids=lambda command: command[0],
)
def test_a_command_names_the_remedy_and_writes_nothing(capsys, command):
    assert main(command) == 2
    out, err = capsys.readouterr()
    assert (out, err.splitlines()[-1]) == ("", f"p2p-labeldp: {library.about_missing()}")
    assert not Path("out").exists()


@pytest.mark.parametrize("budget", [None, (50.0, 1e-5)])
def test_a_users_accountant_refuses_a_release_that_it_could_not_add_up(monkeypatch, budget):
    spent = Accountant(budget=budget)
    release_labels(X, Y, mechanism="uniform_rr", accountant=spent)
    monkeypatch.setattr("p2p_labeldp.experiment.central_release.play", lambda *_, **__: pytest.fail("released"))
    with pytest.raises(ModuleNotFoundError, match="--no-deps absl-py dp-accounting"):
        release_labels(X, Y, mechanism="uniform_rr", accountant=spent)
    assert spent.epsilon(1e-5) == pytest.approx(1.0)


def test_a_classifier_is_fitted_twice_and_only_its_total_is_refused():
    classifier = LabelDPClassifier(mechanism="uniform_rr", epsilon=1.234).fit(X, Y).fit(X, Y)
    assert len(classifier.accountant_.parts) == 2
    with pytest.raises(ModuleNotFoundError, match="--no-deps absl-py dp-accounting"):
        classifier.accountant_.epsilon(1e-5)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["resampling", "uniform_rr", "masked_counts", "masked_feature_sums"])
def test_a_private_round_of_labels_is_run_verified_and_reported(kind):
    data = [TABLE, "--label", "outcome", "--set", f"mechanism.kind={kind}"]
    assert main(["run", *data, "--engine", "population", "--verbose", "--out", "out"]) == 0
    assert main(["verify", "out"]) == 0
    assert main(["report", "out"]) == 0


@pytest.mark.parametrize(
    ("pip", "start"), [(object(), "{} -m pip install"), (None, "uv pip install --python {}")], ids=["pip", "uv"]
)
def test_the_remedy_installs_the_tested_version_for_this_python_and_stands_in_the_manual(monkeypatch, pip, start):
    monkeypatch.setattr(library, "find_spec", lambda _name: pip)
    monkeypatch.setattr(sys, "executable", "/my work/python")
    tested = pinned_versions("tests/versions.txt", python_full_version="3.14.0")["dp-accounting"]
    packages = f"--no-deps absl-py dp-accounting=={tested}"
    command = library.about_missing().split("`")[1]
    assert shlex.split(command) == shlex.split(f"{start.format(repr(sys.executable))} {packages}")
    assert packages in (ROOT / "docs/reference/platforms.md").read_text(encoding="utf-8")
