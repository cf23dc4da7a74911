"""Keeps the old import paths and names of ``old_names`` working. Importing the package installs this hook.

For example, ``from p2p_labeldp.facts import Fact`` still works, although the module is now ``events`` and the class
``Event``. An old path gives the same module object as the new one, and an old name the same class. So ``isinstance``,
pickles and patched attributes keep their meaning, and ``python -m`` with an old path starts the module.

The hook answers only for the modules that the tables name, and leaves every other module to Python's own loader. It
imports the new home of a moved definition only when a program asks for that definition.
"""

from __future__ import annotations

import importlib
import sys
from importlib.machinery import ModuleSpec, PathFinder

from p2p_labeldp.legacy.old_names import ATTRIBUTES, DEFINITIONS, METHODS, MODULES, RENAMED, REPLACED, STARTED

TYPE_CHECKING = False  # every import of the package runs this module, and these imports would take 30 ms
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.abc import Loader
    from types import CodeType, ModuleType
    from typing import Any
else:
    Loader = object

PACKAGE = "p2p_labeldp"

_moves: dict[str, str] = {}  # `MODULES` under today's packages, as `from package import module` asks for them


def _in_current_package(short: str) -> str:
    package, _, last = short.rpartition(".")
    return f"{_current(package)}.{last}" if package else short


def _current(short: str) -> str:
    """Returns today's path of a module, for an old path or a new one."""
    path = _in_current_package(short)
    return _moves.get(path, path)


for _old, _new in MODULES.items():  # a package comes before its modules
    _moves[_in_current_package(_old)] = _new
_definitions = {_current(module): moved for module, moved in DEFINITIONS.items()}
_replaced = {_current(package): module for package, module in REPLACED.items()}
_with_old_names = {
    *(old.rpartition(".")[0] for old in _moves if "." in old),  # packages that a module has left
    *_definitions,
    *_replaced,
    *METHODS,
    *ATTRIBUTES,
    *(module for _, *modules in RENAMED.values() for module in modules),
} - {"legacy"}  # this package is loaded before its hook


def _short(name: str) -> str:
    return name.removeprefix(f"{PACKAGE}.")


def _spec_of(short: str) -> ModuleSpec | None:
    from importlib.util import find_spec

    return find_spec(f"{PACKAGE}.{short}")


class _Finder:
    """Finds old paths, and the modules that have old names."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        short = _short(name)
        if short == name:  # of another package
            return None
        if (current := _current(short)) != short:
            moved = _spec_of(current)
            return ModuleSpec(name, _OldPath(), origin=moved.origin) if moved else None  # `python -m` needs the origin
        if short not in _with_old_names:
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec is not None:
            spec.loader = _WithOldNames(spec.loader)
        return spec


class _OldPath(Loader):
    """Returns the module that is at the new path."""

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = importlib.import_module(f"{PACKAGE}.{_current(_short(spec.name))}")
        spec.loader_state = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        old_spec = module.__spec__  # the import system has just replaced the module's own
        assert old_spec is not None
        module.__spec__ = old_spec.loader_state
        # Importing a module sets its package's attribute. If the package has a function of that name, `sweep` for
        # example, a first import by the old path would replace it. So modules that are loaded get their old path now.
        for name in [*sys.modules, *(f"{PACKAGE}.{old}" for old in _moves)]:
            package, _, last = name.rpartition(".")
            if package == module.__name__ and (loaded := sys.modules.get(f"{PACKAGE}.{_current(_short(name))}")):
                vars(module).setdefault(last, loaded)
                if not hasattr(loaded, "__path__"):  # a package does the same for its modules when it is imported
                    sys.modules[f"{old_spec.name}.{last}"] = loaded

    def get_code(self, name: str) -> CodeType | None:
        """Returns what ``python -m`` runs."""
        spec = _spec_of(STARTED.get(_short(name)) or _current(_short(name)))
        return spec.loader.get_code(spec.name) if spec else None  # type: ignore[union-attr]  # a source file has it


class _OldMethod:
    """Stands in a class for a function of another module, which is imported when the method is first used."""

    def __init__(self, name: str) -> None:
        self._module, _, self._name = name.rpartition(".")

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        module = importlib.import_module(f"{PACKAGE}.{self._module or 'legacy.unused_methods'}")
        return getattr(module, self._name).__get__(instance, owner)


def _old_attribute(path: str) -> property:
    """Returns a property that reads and writes the attribute at ``path``."""
    *owners, name = path.split(".")

    def owner_of(instance: object) -> object:
        for owner in owners:
            instance = getattr(instance, owner)
        return instance

    return property(lambda self: getattr(owner_of(self), name), lambda self, new: setattr(owner_of(self), name, new))


class _WithOldNames(Loader):
    """Loads a module, and keeps its renamed and moved definitions available there under their old names."""

    def __init__(self, loader: Any) -> None:
        self._loader = loader

    def __getattr__(self, name: str) -> Any:
        return getattr(self._loader, name)

    def exec_module(self, module: ModuleType) -> None:
        short = _short(module.__name__)

        def find(name: str) -> Any:
            if name == "__all__" and short in _definitions:  # `import *` asks for it, if the module has no such list
                return [one for one in {**vars(module), **_definitions[short]} if not one.startswith("_")]
            home = _definitions.get(short, {}).get(name)
            if home is None and f"{short}.{name}" in _moves:  # it was an attribute as soon as anything had imported it
                return importlib.import_module(f"{module.__name__}.{name}")
            # A module of the package is imported by its own name. Asking another module for it can be circular.
            if home is None and short in _replaced and not name.startswith("__"):
                in_package = PathFinder.find_spec(f"{module.__name__}.{name}", module.__path__)
                home = None if in_package else _replaced[short]
            if home is not None:
                home, _, new_name = home.partition(":")
                found = importlib.import_module(f"{PACKAGE}.{home}")
                if hasattr(found, new_name or name):
                    return getattr(found, new_name or name)
            if find_lazy_name is not None:
                return find_lazy_name(name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        self._loader.exec_module(module)
        names = vars(module)
        # The first import of a moved module by its old path would replace a function of that name, such as `sweep`.
        for old in [f"{short}.{name}" for name in names]:
            if old in _moves and (loaded := sys.modules.get(f"{PACKAGE}.{_moves[old]}")):
                sys.modules[f"{PACKAGE}.{old}"] = loaded
        find_lazy_name = names.get("__getattr__")
        names["__getattr__"] = find
        if "__all__" in names:  # `import *` gives only what this list has
            names["__all__"] = list(dict.fromkeys([*names["__all__"], *_definitions.get(short, ())]))
        for new, (old, *modules) in RENAMED.items():  # set now, because `import *` sees only what is there
            if short in modules:
                names[old] = names[new]
                if new in names.get("__all__", ()):
                    names["__all__"] = [*names["__all__"], old]
        for method in METHODS.get(short, ()):
            method, _, function = method.partition(":")
            owner, name = method.split(".")
            setattr(names[owner], name, _OldMethod(function or name))
        for attribute, path in ATTRIBUTES.get(short, {}).items():
            owner, name = attribute.split(".")
            renamed = getattr(names[owner], path, None)
            setattr(names[owner], name, renamed if callable(renamed) else _old_attribute(path))


sys.meta_path.insert(0, _Finder())  # before the usual finder, which would load a moved package's modules twice
