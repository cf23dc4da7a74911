"""A Sphinx extension that adds to the Markdown pages what only the site has: navigation, help texts, docstrings and
the text of the example programs.
"""

import re
import shutil
from pathlib import Path

from sphinx.application import Sphinx

from generators import api, commands

NAVIGATION = {
    "Guide": [
        "docs/guide/tutorial",
        "docs/guide/guarantees",
        "docs/guide/simulate",
        "docs/guide/measure",
        "docs/guide/deploy",
        "docs/guide/people",
        "docs/guide/tables",
        "docs/guide/python",
        "examples/README",
        "docs/glossary",
    ],
    "Optional parts": [
        "docs/optional/mechanisms",
        "docs/optional/variants",
        "docs/optional/masked-sums",
        "docs/optional/come-and-go",
        "docs/optional/repeated-questions",
        "docs/optional/sites",
        "docs/optional/updates",
        "docs/optional/updates-in-depth",
        "docs/optional/audits",
        "docs/optional/fault-search",
        "docs/optional/nodes",
    ],
    "Reference": [
        "docs/reference/commands",
        "docs/reference/configuration",
        "docs/reference/api",
        "docs/reference/python-details",
        "docs/reference/simulation-details",
        "docs/reference/reading-tables",
        "docs/reference/files",
        "docs/reference/result-keys",
        "docs/reference/study-keys",
        "docs/reference/operations",
        "docs/reference/containers",
        "docs/reference/platforms",
        "docs/reference/protocol",
        "docs/reference/proof",
        "docs/reference/benchmarks",
    ],
    "Upgrading": ["CHANGELOG", "docs/reference/advisories", "docs/reference/older-versions"],
    "Project": [
        "SECURITY",
        "CONTRIBUTING",
        "docs/architecture",
        "tests/README",
        "benchmarks/README",
        "simulations/README",
    ],
}
"""The pages in the order of the sidebar. A page that is missing here fails the build."""
_LANGUAGES = {".py": "python", ".sh": "sh"}
_RELATIVE_LINK = re.compile(r"\[(?P<words>[^]]+)\]\((?P<path>[\w./-]+)\)")


def setup(app: Sphinx) -> None:
    app.connect("source-read", _complete)
    app.connect("autodoc-process-docstring", api.adapt_docstring, priority=100)  # before Napoleon reads the sections
    app.connect("build-finished", _add_index)


def _complete(app: Sphinx, name: str, source: list[str]) -> None:
    """Replaces the text of a page, which is the only item of ``source``."""
    root = Path(app.srcdir).resolve()
    text = _RELATIVE_LINK.sub(lambda link: _link_in_site(link, root / name, root), source[0])
    if name == app.config.root_doc:
        for part, pages in NAVIGATION.items():
            text += "\n".join(["", "```{toctree}", ":hidden:", f":caption: {part}", *pages, "```", ""])
    elif name == "docs/reference/api":
        text = api.in_full()
    elif name == "docs/reference/commands":
        text = commands.in_full(text)
    elif name == "examples/README":
        text += _programs_in_full(root)
    source[0] = re.sub(r"^<!--.*-->$", "", text, flags=re.MULTILINE)  # instructions for tests and editors


def _link_in_site(link: re.Match[str], page: Path, root: Path) -> str:
    """Leads a link to a folder or an example to what the site has in its place. Other files become downloads."""
    words = link["words"]
    target = (page.parent / link["path"]).resolve()
    if _is_example(target, root):
        return f"[{words}](#{target.relative_to(root).as_posix()})"
    if (target / "README.md").exists():
        return f"[{words}]({link['path'].rstrip('/')}/README.md)"
    if target.is_dir():
        return words  # the site has no lists of files
    return link[0]


def _is_example(path: Path, root: Path) -> bool:
    return path.is_relative_to(root / "examples") and path.suffix in _LANGUAGES and path.exists()


def _programs_in_full(root: Path) -> str:
    """Returns a section with the text of every example, whose path is the target of its heading."""
    programs = [path for path in (root / "examples").rglob("*") if _is_example(path, root)]
    lines = ["", "## The programs in full"]
    for program in sorted(programs, key=lambda path: (path.parent, path.name)):
        path = program.relative_to(root).as_posix()
        lines += ["", f"({path})=", f"### `{path.removeprefix('examples/')}`", ""]
        options = [f":language: {_LANGUAGES[program.suffix]}", ":class: program"]
        lines += [f"```{{literalinclude}} /{path}", *options, "```", ""]
    return "\n".join(lines)


def _add_index(app: Sphinx, error: Exception | None) -> None:
    """Lets the first page also be found under the name that browsers and servers expect."""
    if error is None:
        shutil.copy(Path(app.outdir, f"{app.config.root_doc}.html"), Path(app.outdir, "index.html"))
