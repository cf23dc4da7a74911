"""The pages of the manual, by their paths from the top of the repository."""

from pathlib import Path

from support.manual.markdown import parse_blocks

ROOT = Path(__file__).parents[3]
PAGES = sorted(path.relative_to(ROOT).as_posix() for path in ROOT.glob("docs/**/*.md"))
DOCUMENTS = ("README.md", "CONTRIBUTING.md", *PAGES)
FOLDER_READMES = sorted(path.relative_to(ROOT).as_posix() for path in ROOT.glob("[!.]*/README.md"))
"""Their links and paths are checked with the manual. Their commands are left to the tests of each folder."""


def read_page(name):
    return (ROOT / name).read_text(encoding="utf-8")


def read_blocks(name):
    return parse_blocks(read_page(name))
