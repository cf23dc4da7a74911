"""Reads the files of a user's mechanism, and runs exactly the texts that were read.

An ordinary import would not do. Python keeps a module after its file has been edited, so a notebook would audit old
code. And a worker on another computer does not have the files. So the mechanism's file, and all of the user's files
that it imports, are read once. These texts give the digest, travel to workers, and run as a private package with a name
of its own. Installed libraries are imported as usual.
"""

import ast
import builtins
import hashlib
import importlib
import importlib.util
import sys
import sysconfig
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

from p2p_labeldp.user_io import user_paths

_SCRIPT = "__mechanism__"  # name of the module for a file that was given by its path
_PACKAGE = Path(__file__).resolve().parents[1]


class ModuleSource(NamedTuple):
    """A module of the user. A package has ``folders``, and needs no ``file``."""

    name: str
    file: str
    text: bytes
    folders: tuple[str, ...] | None = None


@cache
def is_own(file: str) -> bool:
    """Returns whether a file is the user's, and not part of Python, of an installed library or of this package."""
    path = Path(file).resolve()
    libraries = (_PACKAGE, Path(sysconfig.get_path("stdlib")).resolve())
    is_installed = "site-packages" in path.parts or "dist-packages" in path.parts
    return not is_installed and not any(map(path.is_relative_to, libraries))


def read(place: str) -> tuple[ModuleSource, ...]:
    """Reads a file or module, followed by the user's modules that it imports. An installed module gives nothing."""
    sources: dict[str, ModuleSource] = {}
    folders = [*sys.path, str(Path.cwd())]  # the working directory counts, as with python -m
    importlib.invalidate_caches()
    if place.endswith(".py"):
        path = Path(user_paths.resolved(place, field="mechanism"))
        file = path.resolve()
        sources[_SCRIPT] = ModuleSource(_SCRIPT, str(file), path.read_bytes())
        folders.insert(0, str(file.parent))
    waiting = list(_imports(sources[_SCRIPT])) if sources else [place]
    while waiting:
        name = ""
        within = folders
        for part in waiting.pop().split("."):
            name = f"{name}.{part}" if name else part
            if name not in sources:
                if (source := _source(name, within)) is None:
                    break
                sources[name] = source
                waiting += _imports(source)
            within = list(sources[name].folders or ())
    first = sources.pop(_SCRIPT if place.endswith(".py") else place, None)
    return () if first is None else (first, *sorted(sources.values()))


def digest(sources: Sequence[ModuleSource]) -> str:
    """Returns the SHA-256 of the texts, which for a single file is that of the file."""
    others = (f"\0{source.name}\0".encode() + source.text for source in sources[1:])
    return hashlib.sha256(b"".join([sources[0].text, *others])).hexdigest()


def data_digest(sources: Sequence[ModuleSource]) -> str:
    """Returns a digest of the files whose names are in the texts, which the mechanism may read; empty if none."""
    digests = []
    for source in sources:
        constants = (node.value for node in _nodes(source) if isinstance(node, ast.Constant))
        texts = {value for value in constants if isinstance(value, str)}
        for path in (folder / text for text in sorted(texts) for folder in (Path(), Path(source.file).parent)):
            with suppress(OSError, ValueError):  # a long sentence is not a file name
                if path.is_file():
                    with path.open("rb") as file:
                        digests.append(hashlib.file_digest(file, "sha256").digest())
    return hashlib.sha256(b"".join(digests)).hexdigest()[:12] if digests else ""


def run(sources: Sequence[ModuleSource]) -> ModuleType:
    """Runs the first of the ``sources``, and returns its module."""
    package = make_importable(sources)
    for name in [name for name in sys.modules if name.partition(".")[0] == package]:
        del sys.modules[name]
    return importlib.import_module(f"{package}.{sources[0].name}")


def make_importable(sources: Sequence[ModuleSource]) -> str:
    """Returns the name of the private package of these ``sources``, which is the same in every process."""
    package = "_own_mechanism_" + hashlib.sha256(repr(tuple(sources)).encode()).hexdigest()[:12]
    if not any(getattr(finder, "package", None) == package for finder in sys.meta_path):
        sys.meta_path.insert(0, _Importer(package, sources))
    return package


def in_use() -> list[tuple[ModuleSource, ...]]:
    """Returns the sources of each private package. Another process needs them to unpickle a class from there."""
    return [finder.sources for finder in sys.meta_path if isinstance(finder, _Importer)]


class _Importer:
    """Provides the ``sources`` as modules of ``package``, and directs their imports of each other there."""

    def __init__(self, package: str, sources: Sequence[ModuleSource]) -> None:
        self.package = package
        self.sources = tuple(sources)
        self._sources = {f"{package}.{source.name}": source for source in sources}
        self._sources[package] = ModuleSource("", "", b"", ())

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        if (source := self._sources.get(name)) is None:
            return None
        spec = ModuleSpec(name, self, origin=source.file)  # type: ignore[arg-type]  # it has a loader's methods
        spec.submodule_search_locations = None if source.folders is None else list(source.folders)
        spec.has_location = bool(source.file)
        return spec

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        source = self._sources[module.__name__]
        vars(module)["__builtins__"] = {**vars(builtins), "__import__": self._import}
        exec(compile(source.text, source.file, "exec", dont_inherit=True), vars(module))  # noqa: S102  the user named it

    def _import(
        self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
    ) -> ModuleType:
        top = f"{self.package}.{name.partition('.')[0]}"
        if level or top not in self._sources:
            return builtins.__import__(name, globals, locals, fromlist, level)
        module = builtins.__import__(f"{self.package}.{name}", globals, locals, fromlist)
        return module if fromlist else sys.modules[top]


def _source(name: str, folders: Sequence[str]) -> ModuleSource | None:
    """Reads a module if it is the user's. ``folders`` are those of its package, or else the search path."""
    if name in sys.stdlib_module_names or name in ("", "__main__"):
        return None
    spec = PathFinder.find_spec(name.rpartition(".")[2], folders)
    if "." not in name and (spec is None or spec.origin is None):
        with suppress(ImportError, ValueError):
            spec = importlib.util.find_spec(name) or spec  # an editable installation has a finder of its own
    if spec is None:
        return None
    inside = None if spec.submodule_search_locations is None else tuple(spec.submodule_search_locations)
    if spec.origin is None:  # a folder without __init__.py
        return ModuleSource(name, "", b"", inside) if inside and all(map(is_own, inside)) else None
    if not spec.origin.endswith(".py") or not is_own(spec.origin):
        return None
    return ModuleSource(name, spec.origin, Path(spec.origin).read_bytes(), inside)


def _imports(source: ModuleSource) -> Iterator[str]:
    """Yields the full name of all that a module imports, also inside functions. Some names are not modules."""
    package = source.name if source.folders is not None else source.name.rpartition(".")[0]
    for node in _nodes(source):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            with suppress(ImportError):  # running the module reports it
                base = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
                yield from (f"{base}.{alias.name}" for alias in node.names)


def _nodes(source: ModuleSource) -> Iterator[ast.AST]:
    try:
        return ast.walk(ast.parse(source.text))
    except SyntaxError, ValueError:  # running the module reports it, with its line
        return iter(())
