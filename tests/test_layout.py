"""Rules for the tests themselves: no test depends on another, and each folder, module and premise has a quick one."""

import ast
import re
from pathlib import Path

import pytest
from support.quick_tests import has_a_quick_test, quick_tests_of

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


@pytest.mark.slow
def test_tests_import_shared_code_only_from_support():
    found = {str(path): imports_of_tests(path.read_text(encoding="utf-8")) for path in TESTS.rglob("*.py")}
    assert {path: names for path, names in found.items() if names} == {}


def test_both_ways_to_mark_a_test_as_slow_are_found():
    test = "def test_one(): ..."
    assert has_a_quick_test(test)
    assert not has_a_quick_test(f"@pytest.mark.slow\n{test}")
    assert not has_a_quick_test(f"pytestmark = [pytest.mark.processes, pytest.mark.slow]\n{test}")


@pytest.mark.medium
def test_every_folder_has_a_quick_test():
    for folder in {path.parent for path in TESTS.rglob("test_*.py")}:
        assert any(has_a_quick_test(path.read_text(encoding="utf-8")) for path in folder.glob("test_*.py")), folder


def marks_of(name, function):
    body = ast.parse((TESTS / name).read_text(encoding="utf-8")).body
    [test] = [node for node in body if getattr(node, "name", None) == function]
    of_the_file = [node for node in body if ast.unparse(node).startswith("pytestmark =")]
    return set(re.findall(r"mark\.(\w+)", " ".join(map(ast.unparse, [*test.decorator_list, *of_the_file]))))


@pytest.mark.parametrize(
    ("name", "function"),
    [
        ("engines/test_peer_source.py", "test_real_processes_show_the_rounds_of_the_virtual_ones"),
        ("cli/test_shard.py", "test_three_peers_in_one_process_complete_a_round"),
    ],
)
def test_make_test_runs_a_round_of_processes_and_a_deployed_round(name, function):
    assert not marks_of(name, function) & {"medium", "slow", "full_depth"}


def table_of_premises():
    page = (TESTS / "README.md").read_text(encoding="utf-8")
    return page.partition("| step of the proof")[2].partition("\n\n")[0]


def test_each_premise_names_code_that_exists():
    for row in table_of_premises().splitlines()[2:]:
        _step, premise, code, _tests = row.strip("| ").split(" | ")
        for place in code.split("; "):
            file, *names = re.findall(r"`(.*?)`", place)
            source = (TESTS.parent / "p2p_labeldp" / file).read_text(encoding="utf-8")
            defined = set(re.findall(r"^ *(?:def|class) (\w+)", source, re.MULTILINE))
            assert names, premise
            assert set(names) <= defined, premise


def test_make_test_leaves_out_only_the_slow_tests_of_the_premises():
    paths = [TESTS.parent / name for name in set(re.findall(r"`(tests/[^`]+)`", table_of_premises()))]
    files = [file for path in paths for file in (path.glob("test_*.py") if path.is_dir() else [path])]
    assert len(files) > 20
    assert [file for file in files if "mark.medium" in file.read_text(encoding="utf-8")] == []


def test_the_files_that_start_first_exist_and_have_slow_tests():
    listed = re.search(r"^FIRST = (\(.*?\))", (TESTS / "conftest.py").read_text(encoding="utf-8"), re.M | re.S)
    for name in ast.literal_eval(listed[1]):
        assert "mark.slow" in (TESTS / name).read_text(encoding="utf-8"), name


@pytest.mark.slow
def test_make_check_finds_quick_tests_for_every_module():
    modules = [path.relative_to(TESTS.parent) for path in (TESTS.parent / "p2p_labeldp").rglob("*.py")]
    assert modules
    assert [module for module in modules if not quick_tests_of(module)] == []


@pytest.mark.medium
@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        ("p2p_labeldp/data/clustering.py", "data/test_clustering.py"),
        ("p2p_labeldp/engines/processes/launcher.py", "engines/processes"),  # its own tests are all slow
        ("p2p_labeldp/accounting/ledger/history.py", "accounting/test_ledger.py"),  # its folder has no mirror
        ("p2p_labeldp/data/new_folder/new_module.py", "data"),
        ("tests/support/quick_tests.py", "test_layout.py"),
        ("tests/test_layout.py", "test_layout.py"),
    ],
)
def test_make_check_selects_the_nearest_quick_tests(changed, expected):
    assert Path("tests", expected) in quick_tests_of(Path(changed))
