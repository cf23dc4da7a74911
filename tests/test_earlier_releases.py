"""The manual and the help describe today's product, so only the places listed here may name an earlier release.

A fact about an earlier release belongs into ``docs/reference/older-versions.md``, and other pages link to it.
"""

import re
from pathlib import Path

import pytest

from generators import commands
from p2p_labeldp import __version__

ROOT = Path(__file__).parents[1]
PAGES_ON_UPGRADING = [
    "CHANGELOG.md",
    "docs/reference/advisories.md",
    "docs/reference/older-protocols.md",
    "docs/reference/older-versions.md",
]
SECTIONS_ON_COMPATIBILITY = {
    "CONTRIBUTING.md": ["Compatibility with earlier releases"],
    "docs/architecture.md": ["Public names", "Code for earlier versions"],
}
PAGES = sorted(
    path.relative_to(ROOT).as_posix()
    for pattern in ("*.md", "[!.]*/README.md", "docs/**/*.md")
    for path in ROOT.glob(pattern)
)
RELEASES = re.findall(r"^## (\d+\.\d+\.\d+)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), re.MULTILINE)
EARLIER_RELEASES = [release for release in RELEASES if release != __version__]
RULE_AS_A_VALUE = re.compile(r'(?:older rule |[`"])0\.[12]\.0')
"""Two values of ``Rule`` are named after a release, and today's commands and functions take them."""


def lines_with_a_release(text, allowed_sections=()):
    """Returns the lines that name an earlier release, as in "0.2.0" or "version 0.2", outside these sections."""
    in_full = "|".join(re.escape(release) for release in EARLIER_RELEASES)
    shortened = "|".join(re.escape(release.rpartition(".")[0]) for release in EARLIER_RELEASES)
    release = re.compile(
        rf"(?:(?<![\d.])(?<!dp-accounting==)(?:{in_full})|(?:[Vv]ersion|[Rr]elease)s? (?:{shortened}))(?!\.?\d)"
    )
    found = []
    section = ""
    for line in text.splitlines():
        if heading := re.match(r"#+ (.*)", line):
            section = heading[1]
        if section not in allowed_sections and release.search(RULE_AS_A_VALUE.sub("", line)):
            found.append(line)
    return found


def test_releases_are_told_from_addresses_numbers_and_rules():
    named = ["It was slow in 0.8.0.", "Version 0.2 had none.", "the rule of 0.2.0"]
    harmless = ["10.9.0.0/24", "a share of 0.2", '`rule="0.2.0"`', "the older rule 0.2.0", f"version {__version__}"]
    page = ["## Old", "0.3.0", "## New", *named, *harmless]
    assert lines_with_a_release("\n".join(page), allowed_sections=["Old"]) == named


@pytest.mark.parametrize("name", [name for name in PAGES if name not in PAGES_ON_UPGRADING])
def test_a_page_names_no_earlier_release(name):
    text = (ROOT / name).read_text(encoding="utf-8")
    assert lines_with_a_release(text, SECTIONS_ON_COMPATIBILITY.get(name, ())) == []


@pytest.mark.medium
def test_no_help_names_an_earlier_release():
    assert lines_with_a_release(commands.in_full("")) == []
