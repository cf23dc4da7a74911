"""Misspells each key and field that the output of measure, compare and sweep reads, and counts what mypy refuses.

    python benchmarks/misspelt_keys.py [--verbose]

It changes a temporary copy of the package. It misspells three ways to read a value by its name: ``x["key"]``,
``x.get("key")`` and ``getattr(x, "key")``. It also misspells ``x.field``, if a class of the three commands has a field
of that name. Each read becomes ``(misspelt, right)[1]``, so that one error hides no other.

The claim is that mypy refuses at least nine in ten for each command. The exit status is 1 if it does not.
"""

import argparse
import ast
import copy
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).parents[1]
FOLDERS = ("measuring", "comparing", "sweeping")
LEAST_SHARE = 0.9


def fields_in(folder: Path) -> set[str]:
    """Returns the names of the fields and properties of all classes in a folder."""
    names = set()
    for file in folder.rglob("*.py"):
        classes = [node for node in ast.parse(file.read_text(encoding="utf-8")).body if isinstance(node, ast.ClassDef)]
        for member in (member for one in classes for member in one.body):
            if isinstance(member, ast.AnnAssign):
                names.add(ast.unparse(member.target))
            elif isinstance(member, ast.FunctionDef) and "property" in "".join(map(ast.unparse, member.decorator_list)):
                names.add(member.name)
    return names


class Misspeller(ast.NodeTransformer):
    """Rewrites the reads of a module. Each is appended to ``reads``, and its misspelling has its place there."""

    def __init__(self, fields: set[str], modules: set[str], reads: list[str]) -> None:
        self._fields = fields
        self._modules = modules
        self._reads = reads

    def visit(self, node: ast.AST) -> ast.AST:
        misspelt = self._misspelt(node)
        self.generic_visit(node)
        if misspelt is None:
            return node
        return ast.Subscript(ast.Tuple([misspelt, node]), ast.Constant(1))

    def _misspelt(self, node: ast.AST) -> ast.expr | None:
        """Returns a misspelt copy of a read; None for any other node."""
        suffix = f"_misspelt{len(self._reads)}_"
        is_read = isinstance(getattr(node, "ctx", ast.Load()), ast.Load)
        match wrong := copy.deepcopy(node) if isinstance(node, ast.expr) and is_read else None:
            case (
                ast.Subscript(slice=ast.Constant(value=str()) as key)
                | ast.Call(func=ast.Attribute(attr="get"), args=[ast.Constant(value=str()) as key, *_])
                | ast.Call(func=ast.Name(id="getattr"), args=[_, ast.Constant(value=str()) as key, *_])
            ):
                key.value += suffix
            case ast.Attribute() if wrong.attr in self._fields and ast.unparse(wrong.value) not in self._modules:
                wrong.attr += suffix
            case _:
                return None
        self._reads.append(ast.unparse(node))
        return wrong


def misspell(folder: Path, reads: list[str]) -> range:
    """Rewrites the output of one command, and returns the numbers of its misspellings."""
    first = len(reads)
    modules = {file.stem for file in (folder / "output").glob("*.py")}  # a function of these is no field
    misspeller = Misspeller(fields_in(folder), modules, reads)
    for file in sorted((folder / "output").glob("*.py")):
        module = misspeller.visit(ast.parse(file.read_text(encoding="utf-8")))
        file.write_text(ast.unparse(module), encoding="utf-8")
    return range(first, len(reads))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--verbose", action="store_true", help="list the reads whose misspelling mypy accepts")
    arguments = parser.parse_args()
    reads: list[str] = []
    with tempfile.TemporaryDirectory() as directory:
        package = Path(directory, "p2p_labeldp")
        shutil.copytree(ROOT / "p2p_labeldp", package, ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copy(ROOT / "pyproject.toml", directory)
        numbers = {name: misspell(package / name, reads) for name in FOLDERS}
        checked = subprocess.run(
            [sys.executable, "-m", "mypy"], cwd=directory, capture_output=True, text=True, check=False
        )
    refused = set(map(int, re.findall(r'has no (?:attribute|key) "\w+_misspelt(\d+)_"', checked.stdout)))
    holds = True
    for name, own in numbers.items():
        accepted = [reads[number] for number in own if number not in refused]
        count = len(own) - len(accepted)
        print(f"{name}: mypy refuses {count} of {len(own)} misspellings")
        if arguments.verbose:
            print(*(f"  accepted: {read}" for read in accepted), sep="\n")
        holds = holds and count >= LEAST_SHARE * len(own)
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
