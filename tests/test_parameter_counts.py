"""Many settings travel as one object. Only commands and the functions of the manual take them one by one."""

import ast
from pathlib import Path

import pytest

TESTS = Path(__file__).parent
PACKAGE = TESTS.parent / "p2p_labeldp"
TOO_MANY = 10


def long_signatures(node, prefix=""):
    """Yields the name of each function with too many parameters. A constructor has the name of its class."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef):
            parameters = [*child.args.posonlyargs, *child.args.args, *child.args.kwonlyargs]
            if sum(parameter.arg not in ("self", "cls") for parameter in parameters) >= TOO_MANY:
                yield (prefix + child.name).removesuffix(".__init__")
        yield from long_signatures(child, f"{prefix}{child.name}." if isinstance(child, ast.ClassDef) else prefix)


def test_ten_parameters_are_found_in_functions_and_constructors():
    nine = "a, b, /, c, d, e, f, *, g, h, i"
    source = f"async def ten({nine}, j): ...\nclass A:\n def __init__(self, {nine}, j): ...\n def m(self, {nine}): ..."
    assert list(long_signatures(ast.parse(source))) == ["ten", "A"]


@pytest.mark.medium
def test_no_internal_function_takes_ten_parameters():
    lines = (TESTS / "compatibility" / "public.txt").read_text(encoding="utf-8").splitlines()
    exported = {line[1:].partition("(")[0] for line in lines if line.startswith(":")}
    found = []
    for path in sorted(PACKAGE.rglob("*.py")):
        module = path.relative_to(PACKAGE)
        if module.parts[0] != "cli":
            allowed = exported if module.parts[0] == "api" else set()
            names = long_signatures(ast.parse(path.read_bytes()))
            found += [f"{module.as_posix()}: {name}" for name in names if name not in allowed]
    assert found == [], "give the parameters that belong together a frozen class"
