"""A table of three measurements and a diagnosis, in which every number occurs once."""

import numpy as np


def text(rows=50):
    rng = np.random.default_rng(0)
    values = rng.normal(50.0, 10.0, (rows, 3))
    labels = np.where(values[:, 0] + rng.normal(0.0, 3.0, rows) > 50.0, "yes", "no")
    lines = (",".join([*(f"{value:.6f}" for value in row), label]) for row, label in zip(values, labels, strict=True))
    return "\n".join(["weight,pulse,sugar,ill", *lines, ""])
