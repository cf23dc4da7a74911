"""A Sphinx extension that adds to the Markdown pages what only the site has: navigation, help texts and docstrings."""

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
        "docs/glossary",
    ],
    "Optional parts": [
        "docs/optional/mechanisms",
        "docs/optional/masked-sums",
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
        "docs/reference/older-versions",
        "docs/reference/advisories",
    ],
    "Project": ["SECURITY", "CHANGELOG", "CONTRIBUTING", "docs/architecture"],
}
"""The pages in the order of the sidebar. A page that is missing here fails the build."""


def setup(app: Sphinx) -> None:
    app.connect("source-read", _complete)
    app.connect("autodoc-process-docstring", api.adapt_docstring, priority=100)  # before Napoleon reads the sections
    app.connect("build-finished", _add_index)


def _complete(app: Sphinx, name: str, source: list[str]) -> None:
    """Replaces the text of a page, which is the only item of ``source``."""
    text = source[0]
    if name == app.config.root_doc:
        for part, pages in NAVIGATION.items():
            text += "\n".join(["", "```{toctree}", ":hidden:", f":caption: {part}", *pages, "```", ""])
    elif name == "docs/reference/api":
        text = api.in_full()
    elif name == "docs/reference/commands":
        text = commands.in_full(text)
    source[0] = re.sub(r"^<!--.*-->$", "", text, flags=re.MULTILINE)  # instructions for tests and editors


def _add_index(app: Sphinx, error: Exception | None) -> None:
    """Lets the first page also be found under the name that browsers and servers expect."""
    if error is None:
        shutil.copy(Path(app.outdir, f"{app.config.root_doc}.html"), Path(app.outdir, "index.html"))
