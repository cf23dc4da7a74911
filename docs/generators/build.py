"""Builds the API reference from the docstrings: one page with the names in ``interface.py``. It needs no network.

    python docs/generators/build.py DIR

Internal modules are left out, because a name that the reference documents is public. Commands are left out too, because
``--help`` describes them.
"""

from __future__ import annotations

import inspect
import re
import runpy
import sys
import warnings
from pathlib import Path
from types import ModuleType
from typing import Any

import pdoc.doc
import pdoc.render

import p2p_labeldp

HERE = Path(__file__).parent
INTERFACE = runpy.run_path(str(HERE / "interface.py"))


def collected() -> pdoc.doc.Module:
    """Returns pdoc's description of a module that has all public names, so that they link to each other."""
    module = ModuleType("p2p_labeldp", p2p_labeldp.__doc__)
    vars(module).update({entry.name: entry.value for entry in INTERFACE["ENTRIES"]})
    vars(module)["__all__"] = [entry.name for entry in INTERFACE["ENTRIES"]]
    described = pdoc.doc.Module(module)
    for entry in INTERFACE["ENTRIES"]:
        found = described.members[entry.name]
        if isinstance(found, pdoc.doc.Class):
            keep_public(found, entry)
        for one in found.members.values() if isinstance(found, pdoc.doc.Class) else [found]:
            if isinstance(one, pdoc.doc.Function):
                keep_written_types(one)
    return described


def keep_public(described: pdoc.doc.Class, entry: Any) -> None:
    """Removes from the description of a class what is not public, and the fields that its own docstring explains."""
    members = described.members
    described.members = {name: members[name] for name in entry.members() if members[name].docstring}
    if entry.returned:  # its arguments are of interest only as attributes
        text = re.sub(r"^Args:", "Attributes:", described.docstring, flags=re.MULTILINE)
        hidden = "|".join([r"_\w+", *entry.internal])
        text = re.sub(rf"^    ({hidden}): .*\n(        .*\n)*", "", text, flags=re.MULTILINE)
        for name, written in inspect.get_annotations(entry.value).items():
            if isinstance(written, str):  # pdoc links a name in backticks if it is on the page
                text = text.replace(f"\n    {name}: ", f"\n    {name} (`{written.replace(' | None', '` or `None')}`): ")
        described.docstring = text
    elif "__init__" in vars(entry.value):
        members["__init__"].docstring = ""  # the class explains the arguments
        described.members = {"__init__": members["__init__"], **described.members}


class Written(str):
    """An annotation as the source has it. pdoc would spell out an alias such as ``ArrayLike`` over several lines."""

    __slots__ = ()
    __repr__ = str.__str__


def keep_written_types(described: pdoc.doc.Function) -> None:
    """Gives the description of a function the annotations of its source."""
    source = {
        name: Written(text)
        for name, text in inspect.get_annotations(inspect.unwrap(described.obj)).items()
        if isinstance(text, str)
    }
    signature = described.signature
    described.signature = signature.replace(
        parameters=[
            one.replace(annotation=source.get(one.name, one.annotation)) for one in signature.parameters.values()
        ],
        return_annotation=signature.empty
        if described.name == "__init__"
        else source.get("return", signature.return_annotation),
    )


def with_links(html: str) -> str:
    """Shortens the types in a signature to their names, and links those that are public."""
    html = re.sub(r"numpy\.ndarray\[tuple\[[^]]*\], numpy\.dtype\[(?:numpy\.)?([\w.]+)\]\]", r"NDArray[\1]", html)
    html = re.sub(r"\b(?:p2p_labeldp|typing|builtins)\.(?:[a-z_]+\.)*(?=[A-Z])", "", html)
    classes = "|".join(entry.name for entry in INTERFACE["ENTRIES"] if entry.name[0].isupper())
    return re.sub(rf'<span class="n">({classes})</span>', r'<a href="#\1">\1</a>', html)


def build(directory: Path) -> None:
    """Writes the page ``index.html``. Warnings are errors."""
    pdoc.render.configure(
        docformat="google",
        footer_text=f"p2p_labeldp {p2p_labeldp.__version__}",
        search=False,
        show_source=False,
        template_directory=HERE,
    )
    pdoc.render.env.globals["topics"] = INTERFACE["TOPICS"]
    pdoc.render.env.filters["with_links"] = with_links
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        module = collected()
        page = pdoc.render.html_module(module, {"p2p_labeldp": module})
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "index.html").write_text(page, encoding="utf-8")


if __name__ == "__main__":
    build(Path(sys.argv[1]))
