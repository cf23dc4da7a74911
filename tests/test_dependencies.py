"""The package imports only libraries that ``pyproject.toml`` declares, and none of their private names."""

import ast
import re
import sys
import tomllib
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow
ROOT = Path(__file__).parents[1]
MODULE_OF = {"pynacl": "nacl", "pyyaml": "yaml", "scikit-learn": "sklearn"}
EXTRAS_OF_CONTRIBUTORS = {"test", "lint", "docs", "all"}


@pytest.fixture(scope="module")
def imported_names():
    names = set()
    for path in (ROOT / "p2p_labeldp").rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(node, ast.Import):
                names.update(alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                names.update(f"{node.module}.{alias.name}" for alias in node.names)
    built_in = {"p2p_labeldp", *sys.stdlib_module_names}
    return {name for name in names if name.partition(".")[0] not in built_in}


def test_every_imported_library_is_declared(imported_names):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    requirements = project["dependencies"]
    for extra, further in project["optional-dependencies"].items():
        if extra not in EXTRAS_OF_CONTRIBUTORS:
            requirements += further
    libraries = [re.match(r"[\w-]+", requirement)[0] for requirement in requirements]
    declared = {MODULE_OF.get(library, library.replace("-", "_")) for library in libraries}
    declared.add("distributed")  # from the requirement dask[distributed]
    assert {name.partition(".")[0] for name in imported_names} <= declared


def test_no_private_name_of_a_library_is_imported(imported_names):
    assert [name for name in imported_names if re.search(r"\._[^_]", name)] == []


def test_every_file_that_reads_the_stack_or_imports_a_private_module_is_listed_among_the_tricks():
    table = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8").partition("## Remaining tricks")[2]
    trick = re.compile(
        r"_getframe|currentframe|inspect\.stack|(walk|extract)_stack|\.f_(back|globals)|^ *import _", re.M
    )
    package = ROOT / "p2p_labeldp"
    found = [path for path in package.rglob("*.py") if trick.search(path.read_text(encoding="utf-8"))]
    assert found
    assert [path for path in found if f"`{path.relative_to(package).as_posix()}`" not in table] == []
