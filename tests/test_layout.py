"""Rules for the tests themselves: shared code is in ``support``, and no test depends on another."""

import ast
from pathlib import Path

TESTS = Path(__file__).parent
OWN_NAMES = {path.stem for path in TESTS.iterdir() if path.is_dir() or path.suffix == ".py"} - {"support"}


def imports_of_tests(source):
    """Returns the modules among the tests, apart from ``support``, that a source text imports."""
    found = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            found += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            found.append("." * node.level + (node.module or ""))
    return [name for name in found if name.startswith(".") or name.partition(".")[0] in OWN_NAMES]


def test_every_way_to_import_another_test_is_found():
    source = "import numpy, conftest\nfrom support import rounds\nfrom . import a\ndef f(): from cli.test_run import b"
    assert imports_of_tests(source) == ["conftest", ".", "cli.test_run"]


def test_tests_import_shared_code_only_from_support():
    found = {str(path): imports_of_tests(path.read_text(encoding="utf-8")) for path in TESTS.rglob("*.py")}
    assert {path: names for path, names in found.items() if names} == {}
