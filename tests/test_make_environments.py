"""``make.py`` makes its own environment again if that no longer fits, and never changes one of the user for that.

The environments and their Pythons are real. Only pip is imitated, by writing the files of an editable installation.
"""

import importlib.util
import os
import re
import shutil
import sys
import sysconfig
import venv
from pathlib import Path

import pytest
from support.features import needs
from support.inputs.pinned_versions import ROOT

pytestmark = pytest.mark.medium

PROJECT = "Requires-Dist: numpy>=1.26\nRequires-Dist: dask[array]; extra == 'test'\n"
DASK = 'Requires-Dist: toolz ; extra == "array"\n'


def site_packages():
    return Path(sysconfig.get_path("purelib", "venv", {"base": ".venv"}))


def add_package(name, metadata="", *, files=None, is_requested=False):
    folder = site_packages() / f"{name}-1.0.dist-info"
    folder.mkdir(exist_ok=True)
    files = {**(files or {}), folder / "METADATA": metadata, **({folder / "REQUESTED": ""} if is_requested else {})}
    files[folder / "RECORD"] = ""
    files[folder / "RECORD"] = "".join(f"{os.path.relpath(file, site_packages())},,\n" for file in files)
    for file, text in files.items():
        file.write_text(text)


def load_make():
    specification = importlib.util.spec_from_file_location("make", ROOT / "make.py")
    make = importlib.util.module_from_spec(specification)
    specification.loader.exec_module(make)
    make.steps = []

    def run(python, _option, module, *arguments):
        make.steps.append((module, str(python)))
        if module == "venv":
            venv.create(arguments[0], symlinks=os.name != "nt", scm_ignore_files={"git"})
            settings = Path(arguments[0], "pyvenv.cfg")
            settings.write_text(settings.read_text().replace(" --without-pip", ""))
        add_package("pip", files={site_packages() / "pip.py": ""}, is_requested=True)

    def install_project(wanted):
        make.steps.append(("install", wanted))
        files = {
            site_packages() / "project.pth": str(Path.cwd()),
            make.program("p2p-labeldp"): f"#!{make.program('python').absolute()}\n",
        }
        add_package("p2p_labeldp", PROJECT, files=files, is_requested=True)
        add_package("numpy")
        if wanted == ".[test]":
            add_package("dask", DASK)
            add_package("toolz")

    make.run = run
    make.install_project = install_project
    return make


@pytest.fixture
def make(tmp_path, monkeypatch):
    """Returns the module, in a checkout without an environment. Its ``steps`` say what it has run and installed."""
    for name in ("make.py", "pyproject.toml", "tests/versions.txt", "p2p_labeldp/__init__.py"):
        file = tmp_path / "first" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch()
    monkeypatch.chdir(tmp_path / "first")
    monkeypatch.delenv("VENV", raising=False)
    monkeypatch.setattr("os.sync", lambda: None, raising=False)
    return load_make()


def move():
    os.chdir("..")
    os.rename("first", "second")
    os.chdir("second")


def copy():
    shutil.copytree(".", "../second", symlinks=True)
    os.chdir("../second")


def lose_python():
    for file in Path(".venv").glob("*/python*"):
        if not file.is_dir():
            file.unlink()


def replace_setting(old, new):
    settings = Path(".venv/pyvenv.cfg")
    settings.write_text(settings.read_text().replace(old, new))


def upgrade_python():
    """A new minor version of Python looks for its packages in another folder."""
    (site_packages() / "project.pth").unlink()
    replace_setting(f"version = {sysconfig.get_python_version()}", "version = 3.10")


def content(folder=".venv"):
    files = (file for file in Path(folder).rglob("*") if file.is_file() and "__pycache__" not in file.parts)
    return {file: file.lstat().st_mtime_ns for file in files}


def test_an_environment_that_fits_costs_one_question(make):
    make.package()
    make.steps.clear()
    questions = []
    ask = make.ask_environment
    make.ask_environment = lambda code: questions.append(code) or ask(code)
    make.package()
    assert (make.steps, len(questions)) == ([], 1)


@pytest.mark.parametrize("accident", [move, copy, lose_python, upgrade_python])
def test_its_own_environment_is_made_again_with_all_that_it_had(make, accident):
    make.set_up(".tests")
    accident()
    make.steps.clear()
    make.package()
    assert [step for step, _ in make.steps] == ["venv", "install"]
    assert make.steps[-1] == ("install", ".[test]")
    assert Path("p2p_labeldp/__init__.py").samefile(make.about_python()["package"])
    assert list(Path().glob(".venv*")) == [Path(".venv")]


def test_the_old_environment_returns_if_the_installation_fails(make):
    make.package()
    move()
    before = content()
    make.install_project = lambda _wanted: sys.exit("pip cannot reach its package index.")
    with pytest.raises(SystemExit, match="cannot reach"):
        make.package()
    assert content() == before


def link_from_elsewhere():
    os.rename(".venv", "../shared")
    os.symlink("../shared", ".venv")


def without_lib64():
    """Removes what venv has made at that path, which depends on the system, and returns the path."""
    lib64 = Path(".venv/lib64")
    if lib64.is_symlink():
        lib64.unlink()
    shutil.rmtree(lib64, ignore_errors=True)
    return lib64


def move_to_lib64(package):
    """Moves a package to where Python 3.15 has the compiled ones on Fedora, and returns that folder."""
    compiled = without_lib64() / "python3.15/site-packages"
    compiled.mkdir(parents=True)
    (site_packages() / f"{package}-1.0.dist-info").rename(compiled / f"{package}-1.0.dist-info")
    return compiled


def add_compiled_package():
    add_package("torch", is_requested=True)
    move_to_lib64("torch")


def add_folder_named_lib64():
    Path(".venv/data/lib64").mkdir(parents=True)
    Path(".venv/data/lib64/mine.so").touch()


def link_lib64_elsewhere():
    without_lib64().symlink_to(Path("tests").resolve(), target_is_directory=True)


def copy_lib_to_lib64():
    """A copy that follows links makes a folder of the link lib64."""
    shutil.copytree(".venv/lib", without_lib64())


@pytest.mark.skipif(os.name == "nt", reason="Windows has no lib64")
@pytest.mark.parametrize("layout", [lambda: move_to_lib64("dask"), copy_lib_to_lib64], ids=["Fedora", "a copy"])
def test_its_own_environment_is_made_again_if_lib64_is_a_folder(make, layout):
    make.set_up(".tests")
    layout()
    move()
    make.steps.clear()
    make.package()
    assert [step for step, _ in make.steps] == ["venv", "install"]


SIGNS_OF_A_USER = [
    pytest.param(lambda: add_package("torch", is_requested=True), "the package torch", id="a package"),
    pytest.param(lambda: add_package("numpy", is_requested=True), "the package numpy", id="a chosen version"),
    pytest.param(lambda: add_package("dask", DASK), "the package dask", id="an extra"),
    pytest.param(lambda: (site_packages() / "mine.py").touch(), "mine.py", id="a file"),
    pytest.param(add_compiled_package, "the package torch", id="a package in lib64"),
    pytest.param(lambda: (move_to_lib64("numpy") / "mine.py").touch(), "mine.py", id="a file in lib64"),
    pytest.param(add_folder_named_lib64, "mine.so", id="another lib64"),
    pytest.param(link_lib64_elsewhere, "lib64, which", id="lib64 as another link", marks=needs("symbolic links")),
    pytest.param(lambda: replace_setting("command =", "uv ="), "make.py has not made it", id="uv"),
    pytest.param(lambda: replace_setting("-m venv", "-m venv --without-pip"), "has not made it", id="without pip"),
    pytest.param(lambda: next(Path(".venv").glob("*/.package")).unlink(), "has not made it", id="installed by hand"),
    pytest.param(link_from_elsewhere, "other projects may use it", id="a link", marks=needs("symbolic links")),
]


@pytest.mark.parametrize(("sign", "reason"), SIGNS_OF_A_USER)
def test_an_environment_of_the_user_is_left_as_it_is(make, sign, reason):
    make.package()
    sign()
    copy()
    before = content()
    make.steps.clear()
    with pytest.raises(SystemExit) as stopped:
        make.package()
    message = " ".join(str(stopped.value).split())
    assert reason in message
    assert "Rename or delete .venv" in message
    assert (make.steps, content()) == ([], before)


def test_an_environment_without_pip_gets_it_from_its_own_python(make):
    venv.create(".venv", symlinks=os.name != "nt", scm_ignore_files={"git"})
    make.package()
    assert make.steps == [("ensurepip", str(make.program("python"))), ("install", ".")]


def test_a_python_that_is_too_old_is_named_before_anything_is_installed(make):
    venv.create(".venv", symlinks=os.name != "nt", scm_ignore_files={"git"})
    make.about_python = lambda: {"version": [3, 9], "base": "python3.9", "package": None}
    with pytest.raises(SystemExit, match=r"it has Python 3\.9, and p2p_labeldp needs 3\.14"):
        make.package()
    assert make.steps == []


@pytest.mark.parametrize(
    ("command", "folder"),
    [
        (b"#!/home/a/.venv/bin/python3.11\nimport sys", b"/home/a/.venv/bin"),
        (b'#!/bin/sh\n\'\'\'exec\' "/my work/.venv/bin/python" "$0" "$@"\n', b"/my work/.venv/bin"),
        (b"#!/bin/sh\n'''exec' '/my work/.venv/bin/python' \"$0\" \"$@\"\n", b"/my work/.venv/bin"),
        (b'MZ\x90\0#!"C:\\my work\\.venv\\Scripts\\python.exe"\nPK', b"C:\\my work\\.venv\\Scripts"),
        (b'#!/bin/sh\n\'\'\'exec\' "$(dirname -- "$(realpath -- "$0")")"/\'python\' "$0" "$@"\n', None),
    ],
    ids=["plain", "pip with a space", "uv with a space", "Windows", "relocatable"],
)
def test_the_python_of_an_installed_command_is_found(make, command, folder):
    found = re.search(make.FOLDER_OF_PYTHON, command)
    assert (found and found[1]) == folder
