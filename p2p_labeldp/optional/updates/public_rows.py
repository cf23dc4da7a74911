"""The unprotected rows of a run of private updates, and everything public that is computed from them.

Features are private in this pipeline, so nothing public may be computed from protected rows: no class, category,
centre, scale or baseline. All of these come from held-out rows or from a public table, and are kept in ``PublicRows``.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Literal

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import Choices, TableReading, UserTable, findings, protected_rows, unused_readings
from p2p_labeldp.data.user_tables.columns.column_readings import Floats, NumberColumn
from p2p_labeldp.data.user_tables.columns.number_formats import MAX_NUMBER
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import plain_words

Source = Literal["held-out rows", "public rows"]
_INDICATOR_SCALE = 0.5
"""Scale of a feature that is 0 or 1: the largest standard deviation that it can have. With its own, the few rows of a
rare category would be outliers."""


class PublicRows(msgspec.Struct, frozen=True, kw_only=True):
    """Unprotected rows, and the encoding that was taken from them. A learner may store and publish all of it.

    Args:
        reading: Rules that convert a row of the table to features.
        shift: Centre of each feature.
        scale: Scale of each feature, above 0.
        features: The rows, as ``reading`` gives them.
        labels: Index of each row's class; empty if the rows have no labels. A model is then not tested.
        source: Whether the rows were held out of the protected table, or given separately.
        notes: How the columns were read, in words that files may hold.
        plain_notes: The words of the report page for each note that names an option.
        columns_to_keep: The columns that are left out for their many values, and that ``--keep`` would use.
    """

    reading: TableReading
    shift: tuple[float, ...]
    scale: tuple[float, ...]
    features: tuple[tuple[float, ...], ...]
    labels: tuple[int, ...]
    source: Source = "public rows"
    notes: tuple[str, ...] = ()
    plain_notes: dict[str, str] | None = None
    columns_to_keep: tuple[str, ...] = ()

    @classmethod
    def of(
        cls, reading: TableReading, features: Floats, labels: npt.ArrayLike, source: Source, notes: Sequence[str] = ()
    ) -> PublicRows:
        """Takes centres and scales from ``features`` of shape (m, d), which ``reading`` gave."""
        spread = features.std(axis=0)
        scale = np.where(np.isin(features, (0.0, 1.0)).all(axis=0), _INDICATOR_SCALE, np.where(spread > 0, spread, 1.0))
        return cls(
            reading=reading,
            shift=tuple(features.mean(axis=0).tolist()),
            scale=tuple(scale.tolist()),
            features=tuple(map(tuple, features.tolist())),
            labels=tuple(np.asarray(labels, dtype=np.int64).tolist()),
            source=source,
            notes=tuple(map(str, notes)),
            plain_notes=plain_words(notes),
        )

    @classmethod
    def of_examined(cls, table: UserTable, source: Source) -> PublicRows:
        """Describes a table that ``protected_rows.examined`` returned."""
        assert table.reading is not None
        public = cls.of(table.reading, table.features, table.labels, source, table.worded_notes)
        return msgspec.structs.replace(public, columns_to_keep=findings.columns_to_keep(table.findings))

    @classmethod
    def of_table(
        cls, path: str | Path, *, label: str, choices: Choices | None = None, is_new: bool = False
    ) -> PublicRows:
        """Reads a learner's table with labels.

        Raises:
            ConfigurationError: The table cannot be read, or the run ``is_new`` and the table has an open question.
        """
        options = choices or Choices()
        rows = user_tables.read(path, choices=options, label=label)
        table = protected_rows.examined(rows, label=label, choices=options)
        unused_readings.warn(options, rows, table.columns, table.findings)
        public = cls.of_examined(table, "public rows")
        if is_new:
            of_cells = release_questions.of_public_table(public.reading, table.features, keep=options.keep)
            release_questions.refuse([*table.findings, *(one for one in of_cells if one.kind == findings.DISCLOSURE)])
        return public

    @classmethod
    def of_arrays(
        cls,
        features: npt.ArrayLike,
        labels: npt.ArrayLike | None,
        *,
        classes: Sequence[str],
        source: Source = "public rows",
    ) -> PublicRows:
        """Describes public numbers of shape (m, d), named x0, x1 and so on. ``labels`` are indices of ``classes``.

        A value that is not finite is missing, and gets the median of its column.
        """
        table = np.asarray(features, dtype=np.float64)
        if table.ndim != 2 or 0 in table.shape:
            raise ConfigurationError(f"shape {table.shape} given; (rows, features) is needed", field="X")
        known = np.abs(table) < MAX_NUMBER
        medians = [float(np.median(one[has])) if has.any() else 0.0 for one, has in zip(table.T, known.T, strict=True)]
        columns = tuple(NumberColumn(name=f"x{i}", median=median) for i, median in enumerate(medians))
        reading = TableReading(label="y", classes=LabelSpace(classes=tuple(classes)).classes, columns=columns)
        return cls.of(reading, np.where(known, table, medians), () if labels is None else labels, source)

    @property
    def commonest(self) -> int:
        """Index of the most frequent class; 0 if the rows have no labels."""
        return int(np.bincount(np.array(self.labels, dtype=np.int64), minlength=1).argmax())

    @property
    def declaration(self) -> str:
        """Says in two sentences which rows are not protected, and what was taken from them."""
        return (
            f"The {len(self.features):,} {self.source} are not protected. Classes, categories, column types, values for"
            " gaps, centres, scales and every figure of accuracy come from them alone."
        )
