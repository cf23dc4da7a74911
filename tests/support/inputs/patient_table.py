"""A small table with every kind of column, for tests of private updates on a user's table."""

import csv
import io

import numpy as np

FEW_ROUNDS = ["--set=updates.rounds=3", "--set=updates.sampling_rate=1"]
QUICK = [*FEW_ROUNDS, "--set=data.test_share=0.2"]  # for a run without a public table
"""Without sampling, the accountant needs no search. A fifth of the rows is named as public."""
NAMES = ["no.", "age", "weight", "sex", "ward", "dose", "outcome"]
_DOSE = NAMES.index("dose")
_MOST_GAPS = 12
"""A table is refused if a column is empty in more than 30 % of the held-out rows, and without a seed a secret chooses
these. So even all gaps together must not exceed that share of the 40 rows that are held out of 200."""


def rows(count=200, *, strength=3.0):
    """Returns rows of texts. The outcome follows the age, and only the dose has gaps."""
    rng = np.random.default_rng(5)
    age = rng.normal(size=count)
    ill = strength * age + rng.logistic(size=count) > 0.5
    table = [
        [
            str(i + 1),
            str(round(55 + 12 * age[i])),
            f"{rng.normal(75, 10):.1f}",
            str(rng.choice(["female", "male"])),
            str(rng.choice(["north", "south", "süd-ost"])),
            "" if rng.random() < 0.15 else f"{rng.uniform(1, 5):.2f}",
            "ill" if ill[i] else "well",
        ]
        for i in range(count)
    ]
    gaps = [row for row in table if not row[_DOSE]]
    for row in gaps[_MOST_GAPS:]:
        row[_DOSE] = f"{rng.uniform(1, 5):.2f}"
    return table


def text(table, *, names=NAMES, separator=","):
    file = io.StringIO()
    csv.writer(file, delimiter=separator, lineterminator="\n").writerows([names, *table])
    return file.getvalue()
