"""Finds the messages that a command or a function can print, by following names through the package's source.

A *definition* is a function, a class or a constant at the top of a module. It *reaches* the definitions that it names,
and all that those reach. No condition is evaluated, so a command can reach a message that it never prints. A call of
``round_kinds.load`` names the classes of its task, for every kind of round.
"""

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import p2p_labeldp
from p2p_labeldp.api import round_kinds
from p2p_labeldp.user_io.remedies import for_python, with_options

PACKAGE = Path(p2p_labeldp.__file__).parent


class Source:
    """The definitions of some modules, by names such as ``cli.run.command``. ``modules`` has the code of each."""

    def __init__(self, modules: dict[str, str]) -> None:
        self.definitions: dict[str, ast.stmt] = {}
        self._imports: dict[str, str] = {}
        self._named_by: dict[str, set[str]] = {}
        self._texts_of: dict[tuple[str, bool], tuple[str, ...]] = {}
        for module, code in modules.items():
            tree = ast.parse(code)
            self._imports |= {f"{module}.{name}": origin for name, origin in _imports(tree)}
            self.definitions |= {f"{module}.{name}": node for node in tree.body for name in _defined_names(node)}

    def reached_from(self, start: str) -> set[str]:
        """Returns the definitions that ``start`` reaches, itself among them."""
        reached = set()
        pending = {start}
        while pending:
            name = pending.pop()
            reached.add(name)
            pending |= self._named(name) - reached
        return reached

    def texts(self, name: str, *, python: bool = False) -> tuple[str, ...]:
        """Returns the texts of a definition, in the words for a command or for Python. Values become ``{}``."""
        if (name, python) not in self._texts_of:
            self._texts_of[name, python] = tuple(_texts(self.definitions[name], python))
        return self._texts_of[name, python]

    def _named(self, name: str) -> set[str]:
        if name not in self._named_by:
            module = name.rpartition(".")[0]
            resolved = set()
            for node in _executed(self.definitions[name]):
                resolved.add(self._resolved(module, node))
                if isinstance(node, ast.Call) and self._resolved(module, node.func) == "api.round_kinds.load":
                    task = ast.literal_eval(node.args[1])
                    resolved |= {classes[task] for classes in round_kinds.CLASSES.values() if task in classes}
            self._named_by[name] = {other for other in resolved if other in self.definitions}
        return self._named_by[name]

    def _resolved(self, module: str, node: ast.AST) -> str:
        if isinstance(node, ast.Name):
            name = f"{module}.{node.id}"
        elif isinstance(node, ast.Attribute):
            name = f"{self._resolved(module, node.value)}.{node.attr}"
        else:
            return ""
        while name not in self.definitions and self._imports.get(name, name) != name:
            name = self._imports[name]
        return name


@cache
def of_package() -> Source:
    modules = {}
    for path in PACKAGE.rglob("*.py"):
        name = ".".join(path.relative_to(PACKAGE).with_suffix("").parts).removesuffix(".__init__")
        modules[name] = path.read_text(encoding="utf-8")
    return Source(modules)


def _imports(tree: ast.Module) -> Iterator[tuple[str, str]]:
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and str(node.module).startswith("p2p_labeldp"):
            for alias in node.names:
                yield alias.asname or alias.name, f"{node.module}.{alias.name}".removeprefix("p2p_labeldp.")


def _defined_names(node: ast.stmt) -> list[str]:
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return [node.name]
    if isinstance(node, ast.Assign | ast.AnnAssign):
        return [one.id for one in ast.walk(node) if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store)]
    return []


def _children(node: ast.AST) -> Iterator[ast.AST]:
    """Yields the parts of a node, apart from annotations and docstrings."""
    if isinstance(node, ast.Name | ast.Constant):  # these are half of all nodes, and have no parts that matter
        return
    annotations = getattr(node, "annotation", None), getattr(node, "returns", None)
    for child in ast.iter_child_nodes(node):
        is_docstring = isinstance(child, ast.Expr) and isinstance(child.value, ast.Constant)
        if child not in annotations and not is_docstring:
            yield child


def _executed(node: ast.AST) -> Iterator[ast.AST]:
    yield node
    for child in _children(node):
        yield from _executed(child)


def _texts(node: ast.AST, python: bool) -> Iterator[str]:
    match node:
        case ast.Constant(value=str(text)):
            yield text
        case ast.JoinedStr(values=parts):
            yield "".join(part.value if isinstance(part, ast.Constant) else "{}" for part in parts)
            for part in parts:
                if isinstance(part, ast.FormattedValue):
                    yield from _texts(part.value, python)
        case ast.List(elts=[ast.Constant(value=str(option)), _, *_]) if option.startswith("--") and not python:
            yield f"{option} {{}}"  # the words of an answer, such as ["--read", entry]
        case ast.Call(func=ast.Name(id="with_options"), args=arguments):
            template, *options = (next(_texts(argument, python), "") for argument in arguments)
            # With a value, an argument can be told from an ordinary word.
            text = with_options(template, *(option if " " in option else f"{option} X" for option in options))
            yield for_python(text) if python else text
        case ast.Call(func=ast.Name(id="Wording" | "remedy" as marker) | ast.Attribute(attr="remedy" as marker)):
            words = {keyword.arg: keyword.value for keyword in node.keywords}
            if python and "python" in words:
                yield from _texts(words["python"], python)
            elif not python or marker == "Wording" or "with_options" in ast.unparse(node):
                yield from _texts(node.args[0], python)
        case _:
            for child in _children(node):
                yield from _texts(child, python)
