"""CPU time of reading a table of 100,000 rows, and the share of it that goes into the search for people's codes.

Claim: that search takes at most a tenth of the time, also if every column has many whole numbers that repeat.

    python benchmarks/reading_tables.py [--rows 100000] [--repeats 3]

Each time is the least of the repeats.
"""

import argparse
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables.disclosure import person_codes


def tables(rows: int) -> dict[str, dict[str, Any]]:
    """Returns the columns of each table, without the label."""
    random = np.random.default_rng(0)
    person = random.integers(rows // 4, size=rows)

    def measurements(count: int) -> dict[str, Any]:
        return {f"m{i}": random.normal(50, 10, rows).round(i % 3) for i in range(count)}

    def amounts(count: int) -> dict[str, Any]:
        return {f"a{i}": random.integers(rows // 8, size=rows) for i in range(count)}

    traits = {name: random.integers(20, 80, rows)[person] for name in ("age", "weight")}
    return {
        "10 measurements": measurements(10),
        "codes of people, and 10 measurements": {"code": [f"P{one}" for one in person], **traits, **measurements(8)},
        "10 amounts that repeat": amounts(10),
        "100 measurements and 20 amounts": measurements(100) | amounts(20),
    }


def least_seconds(work: Callable[[], object], repeats: int) -> float:
    """Returns the least CPU time of some calls."""
    seconds = []
    for _ in range(repeats):
        began = time.process_time()
        work()
        seconds.append(time.process_time() - began)
    return min(seconds)


def timed_searches() -> list[float]:
    """Returns a list that gets the CPU time of each search from now on."""
    seconds: list[float] = []
    find = person_codes.find

    def timed(*arguments: object) -> object:
        began = time.process_time()
        found = find(*arguments)
        seconds.append(time.process_time() - began)
        return found

    person_codes.find = timed
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--repeats", type=int, default=3)
    given = parser.parse_args()
    searches = timed_searches()
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "table.csv")
        for name, columns in tables(given.rows).items():
            pd.DataFrame(columns | {"ill": np.arange(given.rows) % 2}).to_csv(file, index=False)
            searches.clear()
            reading = least_seconds(partial(user_tables.look, file, label="ill"), given.repeats)
            share = f", of which the search takes {min(searches) / reading:.1%}" if searches else ""
            print(f"{name}: {reading:.3f} s{share}")


if __name__ == "__main__":
    main()
