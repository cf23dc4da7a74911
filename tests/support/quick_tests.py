"""Finds the quick tests that belong to a file of the project, for ``make check``.

``tests/`` mirrors the package: the test of ``p2p_labeldp/data/clustering.py`` is ``tests/data/test_clustering.py``. A
module without such a file, or with only slow tests in it, has the tests of its folder. If that folder has no mirror
either, it has the tests that import from the folder. All paths are relative to the top of the project.
"""

import ast
import functools
import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
TESTS = Path("tests")
PACKAGE = "p2p_labeldp"
OF_THE_WHOLE_PACKAGE = (TESTS / "test_imports.py", TESTS / "cli" / "test_app.py")
"""The tests of ``__init__.py``, ``__main__.py`` and ``_version.py``, which nearly every test would import."""


def has_a_quick_test(source):
    """Returns whether a source text has a test that is not marked as slow."""
    body = ast.parse(source).body
    if any(isinstance(node, ast.Assign) and re.match(r"pytestmark .*mark\.slow", ast.unparse(node)) for node in body):
        return False
    tests = [node for node in body if getattr(node, "name", "").startswith("test_")]
    return any("pytest.mark.slow" not in map(ast.unparse, test.decorator_list) for test in tests)


def quick_tests_of(path):
    """Returns the files and folders with the quick tests of a Python file. A test file is its own."""
    if path.parts[0] == TESTS.name and path.name.startswith("test_"):
        return [path] if _is_quick(path) else []
    if path.parent == Path(PACKAGE) and path.name.startswith("_"):
        return list(OF_THE_WHOLE_PACKAGE)
    folder = TESTS.joinpath(*path.parent.parts[path.parts[0] in (PACKAGE, TESTS.name) :])
    if _is_quick(mirror := folder / f"test_{path.stem}.py"):
        return [mirror]
    if _has_tests(folder):
        return [folder]
    if path.parts[0] != PACKAGE:
        return _importing(path.with_suffix("").parts[1:])  # the other top folders are on the search path
    imported = path.with_suffix("") if path.parent == Path(PACKAGE) else path.parent
    return _importing(imported.parts) or [parent for parent in folder.parents if _has_tests(parent)][:1]


@functools.cache
def _source(path):
    return (ROOT / path).read_text(encoding="utf-8")


@functools.cache
def _is_quick(path):
    return (ROOT / path).exists() and has_a_quick_test(_source(path))


def _has_tests(folder):
    """``test_layout.py`` checks that such a folder also has a quick test. The top folder would select all tests."""
    return TESTS in folder.parents and any((ROOT / folder).glob("test_*.py"))


@functools.cache
def _importing(module):
    """Returns the files with quick tests that import a module, which is given as the parts of its name."""
    if not module:
        return []
    *package, name = module
    whole, above = re.escape(".".join(module)), re.escape(".".join(package))
    imports = re.compile(rf"(?:from|import) {whole}\b|from {above} import (?:\([^)]*|.*)\b{name}\b")
    files = (path.relative_to(ROOT) for path in sorted((ROOT / TESTS).rglob("test_*.py")))
    return [path for path in files if imports.search(_source(path)) and _is_quick(path)]
