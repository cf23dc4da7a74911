"""Most simulations and benchmarks are too slow for a test. These tests find those that a renamed name has broken."""

import ast
import importlib
import inspect
import re
import runpy
import sys
from pathlib import Path

import pytest
from support.features import needs

ROOT = Path(__file__).parents[2]
SCRIPTS = sorted([*ROOT.glob("simulations/*.py"), *ROOT.glob("benchmarks/*.py")])
MEASURING = [one.stem for one in SCRIPTS if "\nimport resource\n" in one.read_text(encoding="utf-8")]
SHARED = sorted([*ROOT.glob("simulations/lib/*.py"), *ROOT.glob("benchmarks/speed_parts/*.py")])


def missing_names(source):
    """Returns what the source takes from the package in vain: in any import, or as attribute of an imported module."""
    nodes = list(ast.walk(ast.parse(source)))
    imported, missing = {}, []
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module.startswith("p2p_labeldp"):
            module = importlib.__import__(node.module, fromlist=[alias.name for alias in node.names])
            for alias in node.names:
                if hasattr(module, alias.name):
                    imported[alias.asname or alias.name] = getattr(module, alias.name)
                else:
                    missing.append(alias.name)
    for node in nodes:
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            owner = imported.get(node.value.id)
            if inspect.ismodule(owner) and not hasattr(owner, node.attr):
                missing.append(ast.unparse(node))
    return missing


def needs_of(script):
    """Some benchmarks measure their CPU time or memory with the module ``resource``, or import one that does."""
    imports = set(re.findall(r"(?m)^(?:from|import) (\w+)", script.read_text(encoding="utf-8")))
    return [needs("the module resource")] if imports & {"resource", *MEASURING} else []


@pytest.mark.medium
@pytest.mark.parametrize("script", [pytest.param(one, marks=needs_of(one), id=one.name) for one in SCRIPTS])
def test_script_imports_and_prints_its_help(script, monkeypatch, capsys):
    monkeypatch.syspath_prepend(script.parent)
    monkeypatch.setattr(sys, "argv", [script.name, "--help"])
    with pytest.raises(SystemExit) as ended:
        runpy.run_path(str(script), run_name="__main__")
    assert ended.value.code == 0
    assert capsys.readouterr().out.startswith("usage:")


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    ["mnist_cnn.py --quick", "cifar_cnn.py --quick", "figure1.py --jobs 1", "heterogeneity.py --data mnist"],
)
def test_a_script_without_its_data_says_so_in_one_line(command, tmp_path, monkeypatch, capsys):
    name, *options = command.split()
    (script,) = [path for path in SCRIPTS if path.name == name]
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("P2P_LABELDP_DATA", str(tmp_path))
    monkeypatch.setattr(sys, "argv", [name, *options])
    with pytest.raises(SystemExit) as ended:
        runpy.run_path(str(script), run_name="__main__")
    assert ended.value.code == 2
    assert capsys.readouterr().err.splitlines()[-1].startswith(f"{name}: ")


@pytest.mark.medium
def test_scripts_use_only_names_that_the_package_has():
    missing = {path.name: missing_names(path.read_text(encoding="utf-8")) for path in SCRIPTS + SHARED}
    assert {name: names for name, names in missing.items() if names} == {}


def test_missing_names_are_found():
    source = "def late():\n    from p2p_labeldp import config, gone\n    config.load, config.lost"
    assert missing_names(source) == ["gone", "config.lost"]
