"""Builds the API reference from the docstrings, with one page for each module. The pages need no network.

    python docs/reference/build.py DIR

Commands are left out, because ``--help`` describes them.
"""

from __future__ import annotations

import functools
import pkgutil
import sys
import warnings
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

import pdoc
import pdoc.render

import p2p_labeldp

LEFT_OUT = ("p2p_labeldp.cli", "p2p_labeldp.__main__")


@functools.cache
def modules() -> list[str]:
    """Returns the names of all modules that get a page."""
    found = (one.name for one in pkgutil.walk_packages(p2p_labeldp.__path__, "p2p_labeldp."))
    return ["p2p_labeldp", *(name for name in found if not name.startswith(LEFT_OUT))]


def wanted() -> Iterator[str]:
    """Yields the modules to pass to pdoc, which only finds submodules that are in ``__all__`` if there is one."""
    yield "p2p_labeldp"
    for module in modules()[1:]:
        package, _, name = module.rpartition(".")
        curated = getattr(import_module(package), "__all__", None)
        if curated is not None and name not in curated:
            yield module


def parts(module: str) -> list[str]:
    """Returns the direct submodules of a module."""
    return [name for name in modules() if name.rpartition(".")[0] == module]


def build(directory: Path) -> None:
    """Writes the pages. Warnings are errors."""
    for name in p2p_labeldp.__all__:  # pdoc does not trigger the import at first use
        setattr(p2p_labeldp, name, getattr(p2p_labeldp, name))
    pdoc.render.configure(
        docformat="google",
        footer_text=f"p2p_labeldp {p2p_labeldp.__version__}",
        show_source=False,
        template_directory=Path(__file__).parent,
    )
    pdoc.render.env.globals["parts"] = parts
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        pdoc.pdoc(*wanted(), output_directory=directory)


if __name__ == "__main__":
    build(Path(sys.argv[1]))
