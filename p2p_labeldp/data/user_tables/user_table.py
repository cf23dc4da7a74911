"""A user's table once it has been read, and its split into training rows and held-out rows."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp import randomness
from p2p_labeldp.data.datasets.split import Split, check_test_share
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables.disclosure import danger_wording
from p2p_labeldp.data.user_tables.disclosure.gate import Danger
from p2p_labeldp.data.user_tables.findings import (
    ColumnSummary,
    Finding,
    worded_notes,
)
from p2p_labeldp.data.user_tables.table_reading import TableReading
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.randomness import Stream
from p2p_labeldp.user_io.added_fields import fills_added_fields

NAME = "own data"
_ABOUT_GROUPS = (
    "the clusters are the given groups, which are public: the guarantee holds only if no label was used to form them"
)


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class UserTable:
    """A user's table, converted to features and labels.

    Args:
        features: Public feature matrix, shape (n, d).
        labels: Private labels as indices into ``label_space``, shape (n,).
        label_space: The classes.
        names: Names of the features, length d.
        notes: Notes and warnings that files may hold. None depends on an individual label or on the order of rows.
        reading: Rules that convert new rows in the same way; None if the table was given as an array.
        columns: How each column was read, in the order of the file.
        findings: All notes of the reader, for the user's screen only: they can name lines and single labels.
        dangers: What a release would reveal. Some depend on the labels too.
        groups: Index of each row's public group, shape (n,), if the user has chosen the clusters.
        kept: The columns that may be public whatever they reveal; see ``release_questions``.
        group_names: The value of each group, by its index. Only errors name them, and no result keeps them.
        group_column: The column that has the groups; None if they were given as values.
    """

    features: npt.NDArray[np.float64]
    labels: npt.NDArray[np.uint8]
    label_space: LabelSpace
    names: tuple[str, ...]
    notes: tuple[str, ...]
    reading: TableReading | None = None
    columns: tuple[ColumnSummary, ...] = ()
    findings: tuple[Finding, ...] = ()
    dangers: tuple[Danger, ...] = ()
    groups: npt.NDArray[np.int64] | None = None
    kept: frozenset[str] = frozenset()
    group_names: tuple[Any, ...] = ()
    group_column: str | None = None

    def __len__(self) -> int:
        return len(self.labels)

    @property
    def worded_notes(self) -> tuple[str, ...]:
        """The ``notes`` with their words for each reader; see ``remedies``."""
        return worded_notes(self.notes, [*self.findings, *danger_wording.about(self.dangers, self.kept)])

    def with_classes_in(self, order: Sequence[int]) -> UserTable:
        """Returns the same table with its classes in another order, which is given by their present indices."""
        classes = tuple(self.label_space.classes[index] for index in order)
        return replace(
            self,
            labels=np.argsort(order).astype(np.uint8)[self.labels],
            label_space=LabelSpace(classes=classes),
            reading=self.reading and self.reading.with_classes_in(order),
        )

    def with_groups(self, groups: npt.NDArray[np.int64], names: Sequence[Any], column: str | None = None) -> UserTable:
        """Returns the table with a group for each row, as an index into the ``names``."""
        notes = (*self.notes, _ABOUT_GROUPS)
        return replace(self, groups=groups, group_names=tuple(names), group_column=column, notes=notes)

    def split(
        self, *, seed: int, test_share: float, peers: int | None = None, rows: npt.NDArray[np.int64] | None = None
    ) -> Split:
        """Splits the table into held-out rows and one training row per peer. The shuffle depends only on the seed.

        ``rows`` gives the indices of all rows in their order before the shuffle. Default: the table's own order, which
        the split then shows to anyone who knows the seed. Too few rows raise ``ConfigurationError``.
        """
        check_test_share(test_share)
        random = np.random.RandomState(randomness.generator_seed(randomness.check_seed(seed), Stream.DATA, 0))
        order = random.permutation(len(self) if rows is None else rows)
        held_out = math.ceil(len(self) * test_share)
        available = len(self) - held_out
        if not 2 <= (peers or available) <= available:
            raise ConfigurationError(f"{peers} given; 2 to {available} training rows are available", field="data.peers")
        test = order[:held_out]
        train = order[held_out:][:peers]
        return Split(
            train_features=self.features[train],
            train_labels=self.labels[train],
            test_features=self.features[test],
            test_labels=self.labels[test],
            label_space=self.label_space,
            name=NAME,
            feature_names=self.names,
            train_groups=None if self.groups is None else self.groups[train],
            group_names=self.group_names,
        )
