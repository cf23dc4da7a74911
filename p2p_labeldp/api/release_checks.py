"""Refuses a private release from Python whose public parts reveal labels, and removes a frame's index.

The questions about columns are those of a run on a table. ``release_labels`` also publishes the order of the rows and
the ``groups``, and a program can have copied rows. The checks read the true labels, so no result stores what they find.
"""

import reprlib
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.api import public_columns, telling_order
from p2p_labeldp.api.public_columns import PublicColumns
from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.choices import REPEATED_PEOPLE
from p2p_labeldp.data.user_tables.columns.label_column import MIN_NAMED
from p2p_labeldp.data.user_tables.disclosure import equal_rows, release_questions
from p2p_labeldp.data.user_tables.disclosure.disclosure_warnings import DISCLOSURE, row_hashes
from p2p_labeldp.data.user_tables.disclosure.revealing_groups import about_groups
from p2p_labeldp.data.user_tables.findings import Finding
from p2p_labeldp.user_io.wording import counted

_GIVE_IDS = "show with peers= that these are different people"
_LEAST_COPIES = 5
_COPIED_SHARE = 0.05  # of the rows of a class; many real tables have a few equal rows
_OTHER_LABELS = 0.25  # equal rows with different labels, as a share of those among strangers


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
    findings = [*_about_order(labels), *_about_rare_classes(found_classes, labels)]
    kept_columns: Iterable[Floats] = ()
    if names:
        columns = public_columns.read(X, names, labels)
        kept_columns = columns.whole(kept)
        copies = [] if has_peers or REPEATED_PEOPLE in kept else _about_copies(columns, _index_of(X), labels)
        # Copies agree in their labels, so any column would seem to reveal these.
        findings += copies or [
            replace(finding, field="X")
            for finding in release_questions.of_arrays(
                columns.features, columns.names, columns.labels, keep=kept, repeats=not has_peers, texts=columns.texts
            )
        ]
    if groups is not None:
        findings += about_groups(groups, X, labels, kept_columns)
    release_questions.refuse(findings)


def check_copies(X: Any, y: Any, *, keep: Collection[str]) -> None:
    """Refuses the rows of a private ``simulate`` or ``federate`` if they were drawn several times.

    ``X`` still has the columns that will be left out, because an id among them shows that equal rows are no copies.
    """
    if REPEATED_PEOPLE in keep:
        return
    labels = Cells.of(map(str, np.asarray(y, dtype=object).ravel())).codes.astype(np.int64)
    columns = public_columns.read(X, public_columns.names_of(X, len(labels)), labels)
    answer = f"accept that with settings={ {'data.keep': [REPEATED_PEOPLE]}!r}"
    release_questions.refuse(_about_copies(columns, _index_of(X), labels, answer=answer))


def without_index(X: Any) -> Any:
    """Returns the rows without their index, which a shuffle carries along, so that it shows their earlier order."""
    if hasattr(X, "coords") and hasattr(X, "drop_vars"):  # xarray
        rows = next(iter(X.sizes))
        return X.drop_vars([name for name, values in X.coords.items() if rows in values.dims])
    return X.reset_index(drop=True) if hasattr(X, "reset_index") else X


def _question(text: str, field: str) -> Finding:
    return Finding(text=text, field=field, kind=DISCLOSURE, reads_labels=True, stops_release=True)


def _about_order(labels: Ids) -> list[Finding]:
    if not (pattern := telling_order.describe(labels)):
        return []
    problem = f"{pattern}, and the result keeps their order, so a row's position reveals its true label"
    return [_question(f"{problem}; shuffle first with X, y = sklearn.utils.shuffle(X, y), without a seed", "y")]


def _about_rare_classes(classes: npt.NDArray[Any] | None, labels: Ids) -> list[Finding]:
    if classes is None or not (rare := classes[np.bincount(labels) < MIN_NAMED].tolist()):
        return []
    which = f"the classes {reprlib.repr(rare)} have" if rare[1:] else f"the class {reprlib.repr(rare[0])} has"
    problem = f"{which} fewer than {MIN_NAMED} rows, and the result would show that somebody has such a label"
    return [_question(f"{problem}; join rare classes, or give classes=[...] with all that were possible", "y")]


def _about_copies(
    columns: PublicColumns, index: Floats | None, labels: Ids, *, answer: str = _GIVE_IDS
) -> list[Finding]:
    """Finds rows that were drawn several times. Among a few categories, only a frame's index tells them from chance."""
    hashes = columns.hashes()
    copies = _count_copies(lambda: columns.whole(columns.names), hashes, labels)
    if not copies and index is not None:
        with_index = row_hashes([hashes.astype(np.float64), index])
        copies = _count_copies(lambda: chain(columns.whole(columns.names), [index]), with_index, labels)
    if not copies:
        return []
    text = (
        f"{counted(copies, 'row')} are copies of others, as after bagging or oversampling, so a label would be released"
        f" several times; give each person one row and resample after the release, or {answer}"
    )
    return [_question(text, "X")]


def _count_copies(columns: Callable[[], Iterable[Floats]], hashes: npt.NDArray[np.uint64], labels: Ids) -> int:
    """Counts the rows that repeat an earlier one and its label. Returns 0 if they are few, or look like strangers.

    Related answers make strangers equal more often than ``equal_rows`` expects. But strangers often have different
    labels, and they agree in usual values, such as an income of 0. Resampling copies the unusual rows just as often.
    """
    if equal_rows.count_unexplained(columns(), hashes) < _LEAST_COPIES:
        return 0
    _, first, place = np.unique(hashes, return_index=True, return_inverse=True)
    is_repeat = first[place] != np.arange(len(labels))
    earlier = labels[first][place]
    is_copy = is_repeat & (earlier == labels)
    among_strangers = np.sum(1 - np.bincount(labels)[earlier[is_repeat]] / len(labels))
    if np.count_nonzero(is_repeat & ~is_copy) > _OTHER_LABELS * among_strangers:
        return 0
    usualness = np.zeros(len(first))
    for column in columns():
        _, value, counts = np.unique(column[first], return_inverse=True, return_counts=True)
        usualness += np.log(counts)[value]
    copies = np.bincount(place[is_copy], minlength=len(first))
    for label in np.flatnonzero(np.bincount(labels[is_copy]) >= _LEAST_COPIES):
        own = np.flatnonzero(labels[first] == label)
        unusual = own[np.argsort(usualness[own], kind="stable")[: -(-len(own) // 2)]]
        if copies[unusual].sum() >= max(_LEAST_COPIES / 2, _COPIED_SHARE * len(unusual)):
            return int(copies.sum())
    return 0


def _index_of(X: Any) -> Floats | None:
    """Returns a frame's index as numbers, if it has a value twice."""
    has_repeats = getattr(getattr(X, "index", None), "has_duplicates", False)
    return X.index.factorize()[0].astype(np.float64) if has_repeats else None
