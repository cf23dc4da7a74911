"""The tables, quotations and generated pages of the manual agree with their sources."""

import csv
import re

import msgspec
import pytest
from support.manual.pages import DOCUMENTS, ROOT, read_blocks, read_page

from generators.__main__ import FILES as GENERATED
from p2p_labeldp import config


def table_rows(name, heading):
    """Returns the cells of the first table after a heading, without the table's header."""
    section = read_page(name).partition(f"# {heading}\n")[2]
    table = re.search(r"(^\|.*\n)+", section, re.MULTILINE)[0]
    return [line.strip("| ").split(" | ") for line in table.splitlines()[2:]]


def test_the_comparison_in_benchmarks_has_the_saved_means():
    """The guide's figure is drawn from the same files."""
    saved = {}
    for path in ROOT.glob("benchmarks/results/against_flipping_*.csv"):
        for row in csv.DictReader(path.read_text(encoding="utf-8").splitlines()):
            saved[row["data"], float(row["epsilon"])] = row
    rows = table_rows("docs/reference/benchmarks.md", "Resampling or flipping alone")
    assert {row[0] for row in rows} == {data for data, _epsilon in saved}
    for data, _classes, *cells in rows:
        expected = [f"{float(saved[data, 1][column]):.3f}" for column in ("resampling", "flipping", "no_privacy")]
        for epsilon in (0.5, 1, 2):
            row = saved.get((data, epsilon))
            expected.append(f"{float(row['lead']):+.3f} ± {float(row['lead_error']):.3f}" if row else "—")
        assert [cell.replace("−", "-") for cell in cells] == expected


def test_the_table_of_conversions_has_the_saved_means():
    saved = {}
    for path in ROOT.glob("benchmarks/results/conversions_*.csv"):
        for row in csv.DictReader(path.read_text(encoding="utf-8").splitlines()):
            saved[f"{int(row['peers']):,}", row["columns"], row["loss"], float(row["epsilon"])] = row
    rows = table_rows("docs/reference/benchmarks.md", "A rare label in a large table")
    assert {tuple(row[:3]) for row in rows} == {key[:3] for key in saved}
    for row in rows:
        at = [saved[*row[:3], epsilon] for epsilon in (0.5, 1, 2)]
        expected = [f"{float(at[1][column]):.3f}" for column in ("resampling", "flipping", "no_privacy")]
        expected += [f"{float(one['lead']):+.3f} ± {float(one['lead_error']):.3f}" for one in at]
        assert [cell.replace("−", "-") for cell in row[3:]] == expected


def test_the_list_of_benchmarks_is_complete():
    listed = re.findall(r"`(\w+\.py)`", str(table_rows("benchmarks/README.md", "The scripts")))
    assert sorted(listed) == sorted(path.name for path in ROOT.glob("benchmarks/*.py"))


def test_no_peer_of_the_tutorial_needs_a_limit():
    lines = [line for block in read_blocks("docs/guide/tutorial.md") for line in block.lines]
    peer_commands = [line for line in lines if "p2p-labeldp peer " in line]
    assert peer_commands
    for command in peer_commands:
        assert "--max-" not in command


@pytest.mark.parametrize("name", DOCUMENTS)
def test_quoted_lines_stand_in_their_file(name):
    for block in read_blocks(name):
        if block.directive == "quoted":
            source = block.comment.removeprefix("quoted: from ")
            assert block.is_part_of(read_page(source)), f"{source} does not have these lines:\n{block.code}"


@pytest.mark.parametrize("name", GENERATED)
def test_generated_pages_and_pictures_are_current(name):
    generate = GENERATED[name]
    assert read_page(f"docs/{name}") == generate(), "run `make generated`"


def test_the_page_of_configuration_keys_has_every_key():
    def dotted_keys(section, prefix=""):
        for name, value in section.items():
            if isinstance(value, dict):
                yield from dotted_keys(value, f"{prefix}{name}.")
            else:
                yield prefix + name

    page = read_page("docs/reference/configuration.md")
    documented_keys = re.findall(r"^\| `([\w.]+)` \|", page, re.MULTILINE)
    settings = msgspec.to_builtins(config.load("iris"))
    assert sorted(documented_keys) == sorted(dotted_keys(settings))
