"""A type checker accepts each documented import of a release. It cannot follow the import hook, so it needs stubs."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import p2p_labeldp

PACKAGE = Path(p2p_labeldp.__file__).parent
LINES = Path(__file__).with_name("documented-imports.txt").read_text().splitlines()
IMPORTS = [(words[1], words[3]) for words in map(str.split, LINES) if words[0] == "from"]


def test_each_documented_module_has_a_file_for_type_checkers():
    for module in {module for module, _ in IMPORTS}:
        path = PACKAGE.joinpath(*module.split(".")[1:])
        assert any(file.exists() for file in (path / "__init__.py", *map(path.with_suffix, (".py", ".pyi")))), module


@pytest.mark.slow
@pytest.mark.full_depth
def test_mypy_knows_the_type_of_each_documented_name_in_an_installed_package(tmp_path):
    pytest.importorskip("mypy")
    shutil.copytree(PACKAGE, tmp_path / "installed" / "p2p_labeldp", ignore=shutil.ignore_patterns("__pycache__"))
    program = [
        f"from {module} import {name} as name_{number}\nreveal_type(name_{number})"
        for number, (module, name) in enumerate(IMPORTS)
    ]
    (tmp_path / "program.py").write_text("\n".join(program))
    done = subprocess.run(
        [sys.executable, "-m", "mypy", "--strict", "program.py"],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(tmp_path / "installed")},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stdout
    assert done.stdout.count("Revealed type") == len(IMPORTS)
    assert 'Revealed type is "Any"' not in done.stdout
