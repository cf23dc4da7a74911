"""Writes the tables that are measured into the current folder, and names the other inputs."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import pandas as pd

LABEL = "label"
_EXAMPLES = Path(__file__).resolve().parents[2] / "examples" / "extending"
VARIANT = f"{_EXAMPLES / 'neighbours.py'}:Neighbours"
"""A user's variant of resampling, which plays many rounds in one call."""
OWN_MECHANISM = f"{_EXAMPLES / 'mine.py'}:Mine"
"""A user's mechanism, which releases the labels of one round in a call."""


def table(rows: int) -> str:
    """Returns the name of the table with so many rows."""
    return f"rows-{rows}.csv"


def write(source: Path | None, label: str | None, sizes: Sequence[int]) -> None:
    """Writes random rows of the source, or of an invented table, for each size. Their label is named ``LABEL``."""
    import pandas as pd

    whole = _invented(max(sizes)) if source is None else pd.read_csv(source)
    label = label or LABEL
    if label not in whole:
        raise ValueError(f"--label: {label} given; the table has {', '.join(whole)}")
    whole = whole.dropna(subset=label).rename(columns={LABEL: f"other {LABEL}", label: LABEL})
    if len(whole) < max(sizes):
        raise ValueError(f"--table: it has {len(whole):,} rows; give a larger one, or --rows {len(whole) // 10}")
    for rows in sizes:
        whole.sample(rows, random_state=0).to_csv(table(rows), index=False)


def _invented(rows: int) -> pd.DataFrame:
    """Returns six numbers and four categories. A quarter of the rows have the label ``yes``."""
    import numpy as np
    import pandas as pd

    rng = np.random.default_rng(0)
    numbers = rng.normal(size=(rows, 6)) + rng.normal(size=(rows, 1))
    columns = {f"number_{place}": column.round(2) for place, column in enumerate(numbers.T)}
    score = numbers @ rng.normal(0, 0.5, 6) + rng.logistic(size=rows)
    for values in (2, 4, 7, 12):
        codes = np.minimum(rng.exponential(values / 3, rows).astype(int), values - 1)
        columns[f"category_{values}"] = np.array(list("abcdefghijkl"))[codes]
        score += rng.normal(0, 0.5, values)[codes]
    return pd.DataFrame(columns | {LABEL: np.where(score > np.quantile(score, 0.75), "yes", "no")})
