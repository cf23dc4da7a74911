"""``make.py`` installs only wheels, and says what it does if one is missing. pip's answers are from real runs."""

import importlib.util
import os
import re
import shutil
import subprocess
import sys
from unittest.mock import Mock

import pytest
from support.inputs.pinned_versions import PYTHONS, ROOT

DONE = (0, "Successfully installed p2p-labeldp")
CONFLICT = "The conflict is caused by:\n    p2p-labeldp 0.13.0 depends on numpy>=1.26\n"
NO_WHEEL = {
    "in any release": "ERROR: No matching distribution found for numpy>=1.26",
    "pip 24": CONFLICT,
    "pip 24, with a constraint": f"{CONFLICT}    The user requested (constraint) numpy==1.26.4\n",
    "pip 26": "Additionally, some packages in these conflicts have no matching distributions available for your"
    " environment:\n    numpy\n",
}
OFFLINE = (
    "WARNING: Retrying (Retry(total=0, connect=None, read=None, redirect=None, status=None)) after connection broken\n"
    "ERROR: No matching distribution found for hatchling"
)


@pytest.fixture
def make(tmp_path, monkeypatch):
    """Returns the module, for an environment of Python 3.99 whose pip does nothing."""
    monkeypatch.chdir(ROOT)
    monkeypatch.setenv("VENV", str(tmp_path))
    monkeypatch.setattr("sys.argv", ["make.py", "demo"])
    specification = importlib.util.spec_from_file_location("make", ROOT / "make.py")
    module = importlib.util.module_from_spec(specification)
    specification.loader.exec_module(module)
    module.BIN.mkdir()
    (tmp_path / "pyvenv.cfg").touch()
    module.about_python = lambda: {"version": [3, 99], "package": str(ROOT / "p2p_labeldp" / "__init__.py")}
    module.ask_environment = lambda _code: "3.99"
    module.has_module = lambda _name: True
    module.run_pip = Mock(return_value=DONE)
    monkeypatch.setattr("os.sync", lambda: None, raising=False)
    return module


def calls_of_pip(make):
    calls = [" ".join(map(str, call.args)) for call in make.run_pip.call_args_list]
    assert all(call.startswith("install --only-binary :all: ") for call in calls)
    return calls


def test_the_tested_versions_are_installed_once(make):
    make.package()
    make.package()
    [call] = calls_of_pip(make)
    assert "--constraint" in call


@pytest.mark.parametrize("answer", NO_WHEEL)
def test_the_newest_releases_replace_tested_ones_without_a_wheel(make, capsys, answer):
    make.run_pip.side_effect = [(1, NO_WHEEL[answer]), DONE]
    make.package()
    assert ["--constraint" in call for call in calls_of_pip(make)] == [True, False]
    assert "The tested version of numpy has no wheel for Python 3.99" in capsys.readouterr().out


@pytest.mark.parametrize("answer", NO_WHEEL)
def test_a_package_without_any_wheel_is_named_with_the_pythons_that_work(make, answer):
    make.run_pip.return_value = (1, NO_WHEEL[answer])
    with pytest.raises(SystemExit) as stopped:
        make.package()
    message = " ".join(str(stopped.value).split())
    assert "wheel of numpy for Python 3.99" in message
    assert f"Python {' and '.join(PYTHONS)} work" in message
    assert message.endswith(f"{PYTHONS[-1]} make.py demo")
    assert list(make.BIN.iterdir()) == []


@pytest.mark.parametrize(
    ("output", "message"), [(OFFLINE, "cannot reach"), ("ERROR: Operation cancelled by user", "did not finish")]
)
def test_another_failure_is_not_taken_for_a_missing_wheel(make, capsys, output, message):
    make.run_pip.return_value = (1, output)
    with pytest.raises(SystemExit, match=message):
        make.package()
    assert len(calls_of_pip(make)) == 1
    assert output in capsys.readouterr().err


def test_dp_accounting_is_added_where_pip_has_left_it_out(make):
    make.has_module = lambda name: name != "dp_accounting"
    make.package()
    assert re.search(r"--no-deps absl-py==[\d.]+ dp-accounting==[\d.]+$", calls_of_pip(make)[-1])


def test_a_long_installation_says_what_it_is_doing(make, tmp_path, capsys):
    log = tmp_path / "pip.log"
    log.write_text("Collecting aiohttp<4,>=3.14.4\nCollecting numpy>=1.26\n")
    pip = Mock(poll=Mock(side_effect=[None, 0]), wait=Mock(side_effect=subprocess.TimeoutExpired("pip", 1)))
    make.show_progress(pip, log)
    assert re.fullmatch(r"  \d+ s: fetching package 2, numpy\n", capsys.readouterr().out)


def test_the_same_pythons_are_promised_everywhere(make):
    assert list(make.PYTHONS) == PYTHONS
    for page in ("README.md", "docs/guide/tutorial.md"):
        assert f"Python {' or '.join(PYTHONS)}" in (ROOT / page).read_text(encoding="utf-8")


# Like pyenv's, this python3 starts the version of .python-version unless another is chosen. If that is not installed,
# it starts the old Python of the system.
SHIM = """\
version=${PYENV_VERSION:-$(cat .python-version)}
case " $INSTALLED " in *" $version "*) ;; *) version=3.11 ;; esac
[ "$1" != -c ] || exec "$REAL" -S -c "import sys; sys.version_info = (3, ${version#3.}); $2"
echo "$version $*"
"""


@pytest.mark.skipif(sys.platform == "win32" or not shutil.which("make"), reason="needs make and a shell")
@pytest.mark.parametrize(
    ("installed", "started"), [("3.14 3.15", "3.14"), ("3.14", "3.14"), ("3.15 3.16", "3.15"), ("3.16", "3.16")]
)
def test_make_finds_a_python_whichever_pyenv_has(tmp_path, installed, started):
    for name, text in {"python3": SHIM, "pyenv": "echo 3.16"}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}")
        (tmp_path / name).chmod(0o755)
    settings = {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}", "INSTALLED": installed, "REAL": sys.executable}
    said = subprocess.check_output(["make", "demo"], cwd=ROOT, env=settings, text=True)
    assert said == f"{started} make.py demo\n"
