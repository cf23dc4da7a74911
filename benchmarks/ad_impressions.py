"""Invents a table of ad impressions, of which 2 % convert. ``conversions.py`` and ``own_probabilities.py`` use it.

    python benchmarks/ad_impressions.py [--rows N] [--seed N] > impressions.csv

Its 14 columns are eight categories with 10 to 50,000 values, and six counters with gaps. All but three affect the
label. The narrow table has only the campaign and the device, so that a cluster can have equal rows.
"""

import argparse
import sys
from functools import cache
from typing import Any, NamedTuple

import numpy as np
from scipy import sparse
from scipy.optimize import brentq
from scipy.special import expit

from p2p_labeldp.learning.label_sums import Integers
from p2p_labeldp.learning.terms import Floats

CATEGORIES = {
    "campaign": (2000, 0.9),
    "device": (10, 0.35),
    "publisher": (50_000, 0.6),
    "creative": (10_000, 0.3),
    "placement": (5000, 0.3),
    "country": (60, 0.25),
    "segment": (40, 0.25),
    "city": (3000, 0.0),
}
"""The number of values of each column, and the standard deviation of their effects on the log odds."""
COUNTERS = (0.45, -0.3, 0.2, 0.15, 0.0, 0.0)  # their effects on the log odds
WIDE = len(CATEGORIES) + len(COUNTERS)
NARROW = 2
CONVERTING = 0.02
GAPS = 0.15
GROUP_SIZE = 100


class Impressions(NamedTuple):
    """Rows with the same columns in two forms, and their labels."""

    features: Any
    """A sparse matrix: the counters, and a feature for each value of a category."""
    columns: Floats
    """The categories as codes, with 0 for the most frequent value, and then the counters."""
    labels: Integers


def invent(rows: int, seed: int, *, columns: int = WIDE) -> Impressions:
    """Returns new rows. The labels depend on the rows in the same way for every seed."""
    effects = np.random.default_rng(0)
    draws = np.random.default_rng(seed + 1)
    log_odds = draws.normal(0, 0.4, rows)  # what no column shows
    codes = []
    features = []
    for values, spread in list(CATEGORIES.values())[:columns]:
        weights = 1 / np.arange(1, values + 1) ** 1.05
        drawn = draws.choice(values, rows, p=weights / weights.sum())
        log_odds += effects.normal(0, spread, values)[drawn]
        codes.append(drawn)
        features.append(sparse.csr_matrix((np.ones(rows), drawn, np.arange(rows + 1)), (rows, values)))
    counters = draws.normal(size=(rows, columns - len(codes)))
    log_odds += counters @ COUNTERS[: counters.shape[1]]
    counters[draws.random(counters.shape) < GAPS] = 0  # filled with the median
    log_odds += brentq(lambda shift: expit(log_odds + shift).mean() - CONVERTING, -20, 20)
    return Impressions(
        features=sparse.hstack([sparse.csr_matrix(counters), *features], format="csr"),
        columns=np.column_stack([*codes, counters]),
        labels=(draws.random(rows) < expit(log_odds)).astype(np.int64),
    )


@cache
def new_rows(columns: int = WIDE) -> Impressions:
    """Returns the rows that test a model. They are the same in all trials."""
    return invent(200_000, seed=1_000_000, columns=columns)


def sorted_groups(table: Impressions, size: int = GROUP_SIZE) -> Integers:
    """Sorts the rows by their columns, the campaign first, and cuts them into equal groups."""
    places = np.lexsort(table.columns.T[2::-1]).argsort()
    return places * (len(places) // size) // len(places)


def main() -> None:
    """Prints the wide table as CSV, so that other models can be tried on it."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--seed", type=int, default=0)
    given = parser.parse_args()
    table = invent(given.rows, given.seed)
    names = [*CATEGORIES, *(f"counter_{number}" for number in range(len(COUNTERS))), "converted"]
    cells = np.column_stack([table.columns, table.labels])
    np.savetxt(sys.stdout, cells, fmt="%g", delimiter=",", header=",".join(names), comments="")


if __name__ == "__main__":
    main()
