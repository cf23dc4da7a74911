"""Refuses a private release from Python whose public parts reveal labels, and removes a frame's index.

The questions are those of a run on a table. ``release_labels`` also publishes the order of the rows, so that is checked
here. The checks read the true labels, so no result stores what they find.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import public_columns, telling_order
from p2p_labeldp.data.clustering import Ids
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns import label_column
from p2p_labeldp.data.user_tables.disclosure import danger_wording, gate, release_questions
from p2p_labeldp.data.user_tables.disclosure.revealing_groups import about_groups
from p2p_labeldp.data.user_tables.findings import DISCLOSURE, Finding

_TOY_ROWS = 20  # scikit-learn's estimator checks fit so many rows without a seed, with a rounded column as the label


def check(
    X: Any,
    labels: Ids,
    *,
    names: Sequence[str],
    kept: Collection[str],
    groups: Ids | None,
    found_classes: npt.NDArray[Any] | None,
    has_peers: bool,
) -> None:
    """Raises a ``PrivacyError`` with all reasons against a private release, if there are any.

    Args:
        X: The features, in any form.
        labels: Class index of each row, shape (n,).
        names: The names of the columns.
        kept: Those that may be public whatever they reveal.
        groups: The caller's cluster of each row, numbered from 0.
        found_classes: The classes, if they were taken from the labels.
        has_peers: Whether ids show that each row is another person.
    """
    publication = replace(public_columns.read(X, names, labels), are_different_people=has_peers)
    dangers = gate.examine(publication)
    if len(labels) <= _TOY_ROWS:
        dangers = tuple(danger for danger in dangers if danger.kind not in gate.ABOUT_LABELS and not danger.without)
    # A shuffle would only hide that rows were appended, so the order is asked about once they are gone.
    is_made = any(danger.kind is gate.DangerKind.INVENTED_ROWS for danger in dangers)
    findings = [*([] if is_made else _about_order(labels)), *label_column.about_rare_values(found_classes, labels)]
    findings += [replace(one, field="X") for one in danger_wording.about(dangers, kept, python="keep")]
    if groups is not None:
        findings += about_groups(groups, X, labels, public_columns.whole(X, publication, kept))
    release_questions.refuse(findings)


def check_copies(X: Any, y: Any, *, keep: Collection[str]) -> None:
    """Refuses the rows of a private ``federate`` if they were made of others. Their features are private."""
    labels = Cells.of(map(str, np.asarray(y, dtype=object).ravel())).codes.astype(np.int64)
    dangers = gate.examine(public_columns.read(X, public_columns.names_of(X, len(labels)), labels))
    copies = (danger for danger in dangers if danger.kind in gate.ABOUT_MADE_ROWS and not danger.without)
    release_questions.refuse(danger_wording.about(copies, keep), field="X")


def without_index(X: Any) -> Any:
    """Returns the rows without their index, which a shuffle carries along, so that it shows their earlier order."""
    if hasattr(X, "coords") and hasattr(X, "drop_vars"):  # xarray
        rows = next(iter(X.sizes))
        return X.drop_vars([name for name, values in X.coords.items() if rows in values.dims])
    return X.reset_index(drop=True) if hasattr(X, "reset_index") else X


def _about_order(labels: Ids) -> list[Finding]:
    if not (pattern := telling_order.describe(labels)):
        return []
    problem = f"{pattern}, and the result keeps their order, so a row's position reveals its true label"
    shuffle = "shuffle first with X, y = sklearn.utils.shuffle(X, y), without a seed"
    text = f"{problem}; {shuffle}, unless rows were added to enlarge a class: remove those"
    return [Finding(text=text, logged=text, field="y", kind=DISCLOSURE, reads_labels=True, stops_release=True)]
