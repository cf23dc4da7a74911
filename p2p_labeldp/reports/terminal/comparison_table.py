"""What the command ``compare`` prints. Python shows the same verdict, and a notebook also the first table.

A ``record`` is what ``comparing.plain`` returns. That of an earlier version lacks some keys.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from rich.console import RenderableType
from rich.text import Text

from p2p_labeldp.mechanisms import kinds, uniform_rr
from p2p_labeldp.reports.chances import FALSE_ALARMS, found_in_100
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal.answers import aligned

Record = Mapping[str, Any]

CENTRAL = "inf: a trusted party sees the true labels"
_BY_AUC = "compare by the AUC, because finding a rare class can lower the accuracy"
_NAMES = {kinds.RESAMPLING: "resampling", uniform_rr.KIND.key: "flipping alone"}  # the JSON has the paper's names


def compared(record: Record, *, title: str) -> list[RenderableType]:
    """Formats the verdict, each mechanism's scores, and against whom its epsilon holds. ``title`` names the data."""
    smallest_size, largest_size = record["cluster_sizes"]
    about = (
        f"{title}: {record['trials']} trials, each with {record['held_out']:,} other rows held out and"
        f" {record['trained_on']:,} to train on, {len(record['classes'])} classes, clusters of"
        f" {smallest_size} to {largest_size}; model: {record['model'].replace('_', ' ')}"
    )
    answer, *reasons = verdict(record).splitlines()
    return [
        Text(answer, style="bold"),
        *map(Text, reasons),
        *([Text(record["unconverged"], style="yellow")] if record.get("unconverged") else []),
        Text(),
        Text(about),
        _align_columns(score_cells(record), left=1),
        Text(f"{CENTRAL}\n{_BY_AUC}" if _has_auc(record) else CENTRAL),
        Text(),
        _align_columns(_trust_cells(record), left=5),
        *map(Text, _notes(record)),
        Text(),
        Text(record["warning"], style="bold red"),
    ]


def verdict(record: Record) -> str:
    """Says whether resampling beats randomized response, and which mechanism with a proof has the highest score."""
    metric, metric_name = ("auc", "AUC") if _has_auc(record) else ("accuracy", "accuracy")
    scores = {row["key"]: row[metric] for row in record["rows"]}
    lines = []
    if difference := record.get("against_flipping"):
        lines.append(difference["summary"])
        scores[uniform_rr.KIND.key] = scores[kinds.RESAMPLING] - difference["mean"]  # that of its best fit
    best = max(_proved_rows(record), key=lambda row: scores[row["key"]])
    lines += [
        f"Highest {metric_name} with proved privacy: {scores[best['key']]:.3f}, {name_of(best)}.",
        f"Its epsilon holds against {best['against']}, and its local epsilon is {places_up(best['local_epsilon'])}.",
    ]
    return "\n".join(lines)


def score_cells(record: Record) -> list[Sequence[str]]:
    """Returns the headings and the rows of the first table."""
    rows = record["rows"]
    columns = {
        "mechanism": [name_of(row) for row in rows],
        **({"AUC": [f"{row['auc']:.3f}" for row in rows]} if _has_auc(record) else {}),
        "accuracy": [f"{row['accuracy']:.3f}" for row in rows],
        f"{record['confidence']:.0%} interval": [f"{row['low']:.3f} to {row['high']:.3f}" for row in rows],
        "epsilon": [places_up(row["epsilon"]) for row in rows],
        "at delta": [digits_up(row["delta"]) for row in rows],
        "local epsilon": [places_up(row["local_epsilon"]) for row in rows],
    }
    return [list(columns), *zip(*columns.values(), strict=True)]


def name_of(row: Record) -> str:
    """Returns the printed name of a row's mechanism."""
    name: str = _NAMES.get(row["key"]) or row["name"]
    return f"{name} (claimed)" if row["key"] == kinds.OWN else name


def _trust_cells(record: Record) -> list[Sequence[str]]:
    cells: list[Sequence[str]] = [("mechanism", "deployable", "epsilon holds against", "--mechanism", "method")]
    for row in _proved_rows(record):
        deployable = {True: "yes", False: "no", None: "-"}[row.get("deployable")]
        option = row["key"] if row["key"] in kinds.table() else "-"
        cells.append((name_of(row), deployable, row["against"], option, row.get("method") or "-"))
    return cells


def _notes(record: Record) -> Iterator[str]:
    """Yields what all proved guarantees mean, and then what is special about single mechanisms."""
    proved = _proved_rows(record)
    found = max(found_in_100(row["epsilon"], row["delta"]) for row in proved)
    yield f"these parties detect a label with at most {found} % true positives at {FALSE_ALARMS} % false positives"
    for row in record["rows"]:
        if row["key"] == kinds.OWN:
            yield f"{name_of(row)}: {row['guarantee']}; it releases {row['releases']}"
        elif row["neighbours"] != proved[0]["neighbours"]:
            yield f"{name_of(row)} covers tables that {row['neighbours']}"
    for reason in record.get("left_out", ()):
        yield f"left out: {reason}"


def _proved_rows(record: Record) -> list[Record]:
    return [row for row in record["rows"] if row["key"] != kinds.OWN and math.isfinite(row["epsilon"])]


def _has_auc(record: Record) -> bool:
    return record["rows"][0].get("auc") is not None


def _align_columns(rows: Sequence[Sequence[str]], *, left: int) -> Text:
    """Aligns the first ``left`` columns to the left and the others to the right."""
    return Text("\n".join(aligned(rows, ("<" * left).ljust(len(rows[0]), ">"))))
