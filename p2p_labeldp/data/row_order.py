"""Sorts the rows of a table, so that the position of a row reveals nothing about its label.

The position of a row is visible in a run: it decides whether the row is held out for testing, and which number its peer
gets. But tables are often sorted by their label. If the first 100 lines are the sick patients, a peer's line number
gives its label away, however well the label itself is protected. A public shuffle does not help, because anyone can
undo it. So a run without a seed first brings the rows into an order that does not depend on the order of the lines:

1. It sorts the rows by their features. Features are public, so this reveals nothing, and every computer finds the same
   features at each position, and with them the same clusters. The column with the most distinct values counts first,
   so that leaving out another column moves few rows. If the user has chosen the clusters, these are public too, and
   count as the last column.
2. It shuffles rows with equal features by a secret. Without the secret, all their orders are equally likely, whatever
   the labels are. Before the shuffle it sorts them by class, so that the order of the lines has no effect here either.

For example, take the rows (61, sick), (54, sick), (54, healthy) and (47, healthy), where the age is the only feature.
The row with 47 always comes first and the row with 61 last. The secret decides the order of the two in the middle.

The secret is stored in the user's state directory and used for every run. So a learner that resumes its round holds
out the same rows as ``deploy`` did, and nobody is both a peer and held out.

Changing one label changes nothing outside its group of rows with equal features. With two classes it changes the label
at one position. With K classes it can change K - 1 positions. No rule that ignores the order of the lines always
changes only one.
"""

import hashlib
import hmac
import logging
import os
from functools import cache

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.randomness import keyed_stream
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.user_state import state_directory

SECRET_FILE = "row-order.secret"  # noqa: S105  the name of a file
_SECRET_BYTES = 32

_Integers = npt.NDArray[np.int64]


def sorted_rows(table: UserTable) -> _Integers:
    """Returns the indices of the table's rows in the order that the module describes, shape (n,).

    Raises:
        ConfigurationError: The file with the secret is damaged. It is read only if some rows have equal features.
    """
    # Bits are compared, since 0.0 and -0.0 are equal numbers that look different in a saved file.
    columns = sorted(np.asarray(table.features, dtype=np.float64).view(np.int64).T, key=_distinct, reverse=True)
    if table.groups is not None:
        columns.append(table.groups)
    order = np.arange(len(table))
    tied = np.arange(len(table))  # positions whose group has several rows
    groups = np.zeros(len(table), dtype=np.int64)  # of the tied positions, in rising order
    for column in columns:
        rows = order[tied]
        rows = rows[np.lexsort((column[rows], groups))]
        order[tied] = rows
        values = column[rows]
        starts_group = (values[1:] != values[:-1]) | (groups[1:] != groups[:-1])
        groups = np.append(0, np.cumsum(starts_group))
        is_still_tied = np.bincount(groups)[groups] > 1
        tied = tied[is_still_tied]
        groups = groups[is_still_tied]
        if not len(tied):
            return order
    rows = order[tied]
    by_name = np.argsort(np.argsort(table.label_space.classes))  # the order of --classes must not matter
    rows = rows[np.lexsort((by_name[table.labels[rows]], groups))]
    order[tied] = rows[np.lexsort((_secret_words(table, columns[0][order])[tied], groups))]
    return order


def position_words(count: int) -> npt.NDArray[np.uint64]:
    """Returns a secret 64-bit word for each of ``count`` positions, for a table whose features are private too.

    The words depend on no cell and no column. So all runs on one file hold out the same rows, whatever the label is.
    """
    return keyed_stream.random_words(keyed_stream.generator(hmac.digest(_secret(), b"positions", "sha256")), count)


def _distinct(column: _Integers) -> int:
    return int(np.count_nonzero(np.diff(np.sort(column))))


def _secret_words(table: UserTable, first_column: _Integers) -> npt.NDArray[np.uint64]:
    """Returns a secret 64-bit word for each position.

    Another table or label column gets other words, because a reader who knows its labels learns its shuffle.
    """
    label = "" if table.reading is None else table.reading.label
    purpose = hashlib.sha256(first_column.tobytes()).digest() + label.encode(errors="replace")
    return keyed_stream.random_words(keyed_stream.generator(hmac.digest(_secret(), purpose, "sha256")), len(table))


def _secret() -> bytes:
    """Returns the user's secret, which the first call creates. Without a state directory it lasts for this process."""
    try:
        file = state_directory() / SECRET_FILE
        if not file.exists():
            durable_files.create(file, os.urandom(_SECRET_BYTES))
        secret = file.read_bytes()
    except OSError as exc:
        return _secret_of_process(exc.strerror or str(exc))
    if len(secret) != _SECRET_BYTES:
        raise ConfigurationError(f"{str(file)!r} is damaged; restore it, or delete it and have other rows held out")
    return secret


@cache
def _secret_of_process(reason: str) -> bytes:
    logging.getLogger(__name__).warning(
        "warning: the secret that orders rows with equal features cannot be kept (%s), so further runs can hold out"
        " other rows; set XDG_STATE_HOME to a lasting directory",
        reason,
    )
    return os.urandom(_SECRET_BYTES)
