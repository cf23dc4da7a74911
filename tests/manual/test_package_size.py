"""The table of the package's size in the architecture is about right. The test takes its folders from that table.

The tolerance is some thousand lines, so that an ordinary commit need not change the page.
"""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.manual.pages import ROOT, read_page

import p2p_labeldp

PACKAGE = Path(p2p_labeldp.__file__).parent
SECTION = read_page("docs/architecture.md").partition("## The size of the package\n")[2].partition("\n## ")[0]
ROWS = [[cell.strip() for cell in line.split("|")[1:-1]] for line in re.findall(r"^\|.*", SECTION, re.MULTILINE)[2:]]
TOLERATED_POINTS = 2
USUAL_ROUND = "from p2p_labeldp.cli import main; assert not main('run iris --engine virtual --out run'.split())"
SMALL_PEER = f"import sys; sys.path.insert(0, {str(ROOT / 'examples' / 'small_round')!r}); import peer"


@pytest.fixture(scope="module")
def lines():
    """The number of lines of each file of the package."""
    return {path: path.read_bytes().count(b"\n") for path in PACKAGE.rglob("*.py")}


def files_loaded_by(program, folder):
    listing = "import sys; print(*(getattr(module, '__file__', '') for module in sys.modules.values()), sep='\\n')"
    command = [sys.executable, "-X", "utf8", "-c", f"{program}\n{listing}"]
    done = subprocess.run(command, cwd=folder, check=True, capture_output=True, encoding="utf-8")
    return set(map(Path, done.stdout.splitlines()))


def part_of(path):
    """Returns the part whose row names the innermost folder of a file."""
    parts = {PACKAGE / folder: part for part, folders, *_ in ROWS for folder in re.findall(r"`(.*?)`", folders)}
    return next((parts[folder] for folder in path.parents if folder in parts), "the rest")


def test_the_number_of_lines_is_about_right(lines):
    stated = int(re.search(r"about (\d[\d,]*\d)", SECTION)[1].replace(",", ""))
    total = sum(lines.values())
    assert stated == pytest.approx(total, rel=0.1), f"write {round(total, -4):,} into docs/architecture.md"


@pytest.mark.slow
def test_the_shares_are_about_right(lines, tmp_path):
    columns = [lines.keys(), files_loaded_by(USUAL_ROUND, tmp_path), files_loaded_by(SMALL_PEER, tmp_path)]
    total = sum(lines.values())
    errors = []
    new_rows = []
    for part, folders, *cells in ROWS:
        files = {path for path in lines if part in (part_of(path), "**together**")}
        shares = [100 * sum(lines[path] for path in files & column) / total for column in columns]
        errors += [abs(share - int(cell.removesuffix(" %"))) for share, cell in zip(shares, cells, strict=True)]
        new_rows.append(f"| {part} | {folders} | {' | '.join(f'{share:.0f} %' for share in shares)} |")
    if max(errors) > TOLERATED_POINTS:
        pytest.fail("\n".join(["write these rows into docs/architecture.md:", *new_rows]), pytrace=False)
