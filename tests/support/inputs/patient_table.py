"""A small table with every kind of column, for tests of private updates on a user's table."""

import csv
import io

import numpy as np

QUICK = ["--set=updates.rounds=3", "--set=updates.sampling_rate=1"]
"""Without sampling, the accountant needs no search."""
NAMES = ["no.", "age", "weight", "sex", "ward", "dose", "outcome"]


def rows(count=200, *, strength=3.0):
    """Returns rows of texts. The outcome follows the age, and only the dose has gaps."""
    rng = np.random.default_rng(5)
    age = rng.normal(size=count)
    ill = strength * age + rng.logistic(size=count) > 0.5
    return [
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


def text(table, *, names=NAMES, separator=","):
    file = io.StringIO()
    csv.writer(file, delimiter=separator, lineterminator="\n").writerows([names, *table])
    return file.getvalue()
