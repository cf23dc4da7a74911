"""Warns about what a table may reveal.

``warnings`` looks at names and features only, so its lines can be published. ``diagnostics`` reads the labels too. Its
lines are not private: they are for the screen of the user and are stored nowhere.
"""

from __future__ import annotations

import re

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.column_readings import is_missing
from p2p_labeldp.data.user_tables.feature_columns import Features
from p2p_labeldp.data.user_tables.identifier_columns import is_numbered, words
from p2p_labeldp.data.user_tables.rows import Rows

TELLS = 0.98
"""A feature gets a warning if it alone predicts the label for at least this share of the rows."""
_BINS = 32
_MOST_ROWS = 50_000  # rows that are compared with their labels; enough for a share in whole percent
_PERSON = re.compile(
    r"(?i)(patient|person|subject|user|customer|client|member|participant|case|student|employee|pat|fall|mrn|ssn|svnr)"
)
_PLACE = re.compile(r"(^|_)(plz|zip)|post(al|leitzahl|_?code)")
_PERSONAL = re.compile(r"(?i)(name|mail|phone|telefon|address|adresse|street|stra(ss|ß)e|birth(?!s)|ssn|iban|passport)")


def warnings(rows: Rows, found: Features, *, label: str) -> list[str]:
    """Returns privacy warnings about a table, one line each. They use column names and features, never labels."""
    lines = []
    kept = set(found.source)
    for name in rows.names:
        if name != label and name in kept and (_PERSONAL.search(name) or _PLACE.search(words(name))):
            lines.append(f"{name!r} may identify a person, and features are public; --leave-out removes it")
    stem = re.sub(r"[\W_]", "", label.casefold())
    for name in sorted(kept):
        if len(stem) > 2 and stem in re.sub(r"[\W_]", "", name.casefold()):
            lines.append(
                f"{name!r} contains the name of the label column; if it reveals the label, no label is protected: "
                "remove it with --leave-out"
            )
    person_ids = [name for name in rows.names if name != label and is_numbered(name) and _PERSON.search(name)]
    repeats, column = max((_repeats(rows, name) for name in person_ids), default=(1, ""))
    if repeats > 1:
        lines.append(
            f"{column!r} repeats, up to {repeats} rows for one value: the guarantee is for one row, and weaker for a"
            " person with several; keep one row for each person"
        )
    same = _repeated_rows(found)
    if same:
        lines.append(
            f"{same} row{'s have' if same > 1 else ' has'} the features of an earlier row: if they are about the same"
            " person, keep one of them, because each row releases a label"
        )
    return lines


def _repeated_rows(found: Features) -> int:
    """Returns the number of rows whose features are those of an earlier row.

    Rows are compared by a 64-bit hash. With 5 million rows, two different ones agree with a probability below 1e-6.
    """
    total = np.zeros(len(found.columns[0]), dtype=np.uint64)
    for values in found.columns:
        mixed = (total ^ (values + 0.0).view(np.uint64)) * np.uint64(0x9E3779B97F4A7C15)  # adding 0 makes -0 zero
        total = mixed ^ (mixed >> np.uint64(32))
    return len(total) - len(np.unique(total))


def diagnostics(
    features: npt.NDArray[np.float64], names: tuple[str, ...], labels: npt.NDArray[np.integer]
) -> list[str]:
    """Names single features that determine the label. Reads labels, so its lines are for the local screen only.

    Args:
        features: Feature matrix, shape (n, d).
        names: Names of the features.
        labels: Class index of each row, shape (n,).
    """
    step = -(-len(labels) // _MOST_ROWS)
    features, labels = features[::step], labels[::step]
    commonest = np.bincount(labels).max() / len(labels)
    lines = []
    for name, column in zip(names, features.T, strict=True):
        accuracy = _accuracy_alone(column, labels)
        if accuracy >= TELLS and accuracy - commonest > (1 - commonest) / 2:
            lines.append(
                f"{name!r} alone reveals the label of {accuracy:.0%} of the rows: features are public, so these "
                "labels are not protected; leave it out unless they may be public",
            )
    return lines


def _accuracy_alone(column: npt.NDArray[np.float64], labels: npt.NDArray[np.integer]) -> float:
    """Returns the accuracy of predicting the label from this column alone, by the majority in each value or bin."""
    values, place = np.unique(column, return_inverse=True)
    bins = min(_BINS, max(2, len(labels) // 20))
    if len(values) > bins:
        cuts = np.quantile(column, np.arange(1, bins) / bins)
        place = np.searchsorted(cuts, column)
    classes = int(labels.max()) + 1
    counts = np.bincount(place.ravel() * classes + labels, minlength=(int(place.max()) + 1) * classes)
    return float(counts.reshape(-1, classes).max(axis=1).sum() / len(labels))


def _repeats(rows: Rows, name: str) -> tuple[int, str]:
    cells = rows.column(name)
    counts = cells.counts()
    return max((int(counts[i]) for i, text in enumerate(cells.texts) if not is_missing(text)), default=1), name
