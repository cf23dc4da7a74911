"""Table of the command ``compare``."""

from collections.abc import Mapping, Sequence
from typing import Any

from rich.console import RenderableType
from rich.text import Text

from p2p_labeldp.mechanisms.kinds import OWN
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal.answers import aligned

CENTRAL = "inf: a trusted party sees the true labels"
_BY_AUC = "compare by the AUC, because a model that finds the rows of a rare class can have a lower accuracy"
_NAMES = (
    "The paper's Algorithm 2 is resampling, the mechanism that `run` uses by default.\n"
    "Flipping alone is UniformRR, which needs no exchange and no trust in other members."
)
_DEPLOYABLE = "deployable: real peers can run it; the others run only on one computer that has all labels"


def compared(record: Mapping[str, Any], *, title: str) -> list[RenderableType]:
    """Formats a comparison for the terminal: each mechanism's accuracy and epsilon, then its guarantee in words.

    ``record`` is what ``comparing.plain`` returns, and ``title`` names the data set or table.
    """
    smallest_size, largest_size = record["cluster_sizes"]
    about = (
        f"{title}: {record['trials']} trials, each with {record['held_out']:,} other rows held out and"
        f" {record['trained_on']:,} to train on, {len(record['classes'])} classes, clusters of"
        f" {smallest_size} to {largest_size}; model: {record['model'].replace('_', ' ')}"
    )
    rows = [dict(row) for row in record["rows"]]
    for row in rows:
        if row["key"] == OWN:
            row["name"] += " (claimed)"
    ranked = rows[0].get("auc") is not None
    columns = {
        "mechanism": [row["name"] for row in rows],
        **({"AUC": [f"{row['auc']:.3f}" for row in rows]} if ranked else {}),
        "accuracy": [f"{row['accuracy']:.3f}" for row in rows],
        f"{record['confidence']:.0%} interval": [f"{row['low']:.3f} to {row['high']:.3f}" for row in rows],
        "epsilon": [places_up(row["epsilon"]) for row in rows],
        "at delta": [digits_up(row["delta"]) for row in rows],
        "local epsilon": [places_up(row["local_epsilon"]) for row in rows],
    }
    deployable = {True: "yes", False: "no", None: "-"}  # the JSON of an earlier version does not say
    trusts = [("mechanism", "deployable", "who sees true labels", "what it releases", "method")]
    trusts += [
        (row["name"], deployable[row.get("deployable")], row["trusted"], row["releases"], row.get("method") or "-")
        for row in rows
    ]
    sentences = [f"{row['name']}: {row['guarantee']}" for row in rows]
    sentences += [f"left out: {reason}" for reason in record.get("left_out", ())]
    return [
        Text(about, style="bold"),
        Text(record["warning"], style="bold red"),
        *([Text(record["unconverged"], style="yellow")] if record.get("unconverged") else []),
        Text(),
        _align_columns([list(columns), *zip(*columns.values(), strict=True)], left=1),
        Text(f"{CENTRAL}\n{_BY_AUC}" if ranked else CENTRAL),
        Text(),
        Text(_NAMES),
        *([Text(record["against_flipping"]["summary"], style="bold")] if record.get("against_flipping") else []),
        Text(),
        _align_columns(trusts, left=5),
        Text(_DEPLOYABLE),
        Text(),
        Text("\n".join(sentences)),
    ]


def _align_columns(rows: Sequence[Sequence[str]], *, left: int) -> Text:
    """Aligns the first ``left`` columns to the left and the others to the right."""
    return Text("\n".join(aligned(rows, ("<" * left).ljust(len(rows[0]), ">"))))
