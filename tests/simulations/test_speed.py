"""``benchmarks/speed.py`` prints the rows that are asked for, and refuses bad input. No time is checked."""

import subprocess
import sys
from pathlib import Path

import pytest
from support.features import needs

SCRIPT = Path(__file__).parents[2] / "benchmarks" / "speed.py"
pytestmark = [pytest.mark.slow, needs("forked peers")]


def speed(*words):
    return subprocess.run([sys.executable, SCRIPT, *words], capture_output=True, encoding="utf-8", check=False)


def test_words_select_a_command_and_a_function():
    done = speed("`--help`", "run_nodes")
    rows = [line.strip("|").split("|") for line in done.stdout.splitlines()]
    names = [row[0].strip() for row in rows[2:]]
    assert (done.returncode, names) == (0, ["**Commands**", "`--help`", "**Functions**", "`run_nodes`, a request each"])
    assert {len(row) for row in rows} == {7}


def test_a_table_without_enough_rows_is_refused_with_the_remedy(tmp_path):
    table = tmp_path / "small.csv"
    table.write_text("age,ill\n" + "50,no\n" * 300)
    done = speed("--table", table, "--label", "ill")
    assert done.returncode == 2
    assert done.stderr.endswith("--table: it has 300 rows; give a larger one, or --rows 30\n")
