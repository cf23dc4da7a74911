"""The one function that examines what a release would publish, whichever route has led there.

It goes by values, in four questions:

1. Does a column single people out?
2. Does it give the label away?
3. Do people repeat, as copied rows or by a code?
4. Is a code such as 999 far outside the other values?

The result is a list of dangers, which does not depend on the user's answers. ``danger_wording`` asks about them.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from itertools import chain

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns import identifier_columns, missing_codes
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.missing_codes import FarCode
from p2p_labeldp.data.user_tables.disclosure import copied_rows, person_codes, revealing_columns, singling_out
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn, row_hashes
from p2p_labeldp.data.user_tables.disclosure.revealing_columns import People
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.wording import counted

_INDEX = "is the index of a data frame, which can show an earlier order of the rows and so their labels"


class DangerKind(Enum):
    """What a danger is."""

    SINGLES_OUT = auto()
    REVEALS_LABELS = auto()
    PEOPLE_REPEAT = auto()
    COPIES = auto()
    EQUAL_ROWS = auto()
    """More equal rows than chance explains. Unlike ``COPIES``, it reads no label, and strangers can cause it."""
    FAR_CODE = auto()
    HOLDS_CLASSES = auto()
    """A column of a learner's table may be the label."""


@fills_added_fields
@dataclass(frozen=True, slots=True)
class Danger:
    """One finding of the gate: its ``kind``, the ``columns`` that cause it, and a sentence without a remedy."""

    kind: DangerKind
    columns: tuple[str, ...]
    text: str
    code: FarCode | None = None
    is_public: bool = True
    """Whether the columns would be published now, and not only if the user kept them."""
    is_feature: bool = False
    """Whether the code by which people repeat is itself published."""
    uncounted: str = ""
    """The sentence without the number of one person's rows, if it has that."""

    @property
    def reads_labels(self) -> bool:
        """Whether it depends on the labels, and so must not be saved."""
        return self.kind in (DangerKind.REVEALS_LABELS, DangerKind.COPIES)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Publication:
    """What a release would publish, and what else is known of its rows.

    Args:
        columns: The public columns.
        labels: Class index of each row. None for a learner's table, whose rows are not released and can be invented.
        left_out: Further columns, which can show that a person has several rows.
        offered: Columns that are left out, but that a note or question offers to keep.
        index: The index of a data frame as numbers, if it has a value twice.
        are_different_people: Whether the caller has shown that by their ids.
        hashes: A number for each row that only equal rows share, if the ``columns`` are only some of a sparse matrix.
    """

    columns: Sequence[PublicColumn]
    labels: Indices | None
    left_out: Sequence[PublicColumn] = ()
    offered: Sequence[PublicColumn] = ()
    index: Floats | None = None
    are_different_people: bool = False
    hashes: npt.NDArray[np.uint64] | None = None


def examine(publication: Publication) -> tuple[Danger, ...]:
    """Returns all dangers of a publication, and those that each offered column would add."""
    columns, labels = publication.columns, publication.labels
    dangers = of_index([column.name for column in columns])
    asked = {danger.columns for danger in dangers}
    for column in columns:
        if (column.name,) not in asked and (how := singling_out.how(column, columns, has_label=labels is not None)):
            dangers.append(Danger(DangerKind.SINGLES_OUT, (column.name,), f"{column.name!r} {how}"))
    for column in filter(singling_out.would_be_personal, publication.offered):
        dangers.append(
            Danger(DangerKind.SINGLES_OUT, (column.name,), f"{column.name!r} {singling_out.PERSONAL}", is_public=False)
        )
    if labels is not None:
        repeats, people = (
            _repeats(publication, labels) if columns and not publication.are_different_people else ([], None)
        )
        dangers += repeats
        offered = {column.name for column in publication.offered}
        for names, text in revealing_columns.find(
            columns, publication.offered, labels.astype(np.int64), people
        ).items():
            dangers.append(Danger(DangerKind.REVEALS_LABELS, names, text, is_public=names[0] not in offered))
    is_narrow = len(columns) <= missing_codes.MOST_COLUMNS
    for column in (one for one in columns if is_narrow or one.cells is not None):  # a wide table can be a survey
        far = () if column.texts else missing_codes.far_codes(column.values, column.cells, column.explained)
        dangers += [Danger(DangerKind.FAR_CODE, (column.name,), code.evidence(column.name), code) for code in far]
    return tuple(dangers)


def of_index(names: Sequence[str]) -> list[Danger]:
    """Returns a danger for each column that a program has written as the index of a data frame."""
    return [
        Danger(DangerKind.SINGLES_OUT, (name,), f"{name!r} {_INDEX}")
        for name in identifier_columns.named_as_index(names)
    ]


def _repeats(publication: Publication, labels: Indices) -> tuple[list[Danger], People | None]:
    """Returns the dangers of several rows of one person, and whose each row seems to be."""

    def values() -> Iterable[Floats]:
        return (column.values for column in publication.columns)

    hashes = row_hashes(values()) if publication.hashes is None else publication.hashes
    dangers = []
    people: People | None = None
    for column, most_rows, traits in person_codes.find(publication.columns, publication.left_out, hashes):
        listed = " and ".join(map(repr, traits))
        evidence = f", with about the same {listed}, as for a person" if listed else ""
        text = f"{column.name!r} repeats, up to {most_rows} rows for one value{evidence}"
        danger = Danger(DangerKind.PEOPLE_REPEAT, (column.name,), text, is_feature=column in publication.columns)
        dangers.append(replace(danger, uncounted=f"{column.name!r} repeats{evidence}"))
        people = people or People(np.unique(column.values, return_inverse=True, equal_nan=False)[1], column.name)

    readings: list[tuple[Callable[[], Iterable[Floats]], npt.NDArray[np.uint64]]] = [(values, hashes)]
    if (index := publication.index) is not None:  # among a few categories, only the index tells copies from chance
        readings.append((lambda: chain(values(), [index]), row_hashes([hashes.astype(np.float64), index])))
    for columns, of_rows in readings:
        if equal := copied_rows.count_unexplained(columns(), of_rows):
            if not any(danger.kind is DangerKind.EQUAL_ROWS for danger in dangers):
                text = f"{counted(equal, 'row')} {'have' if equal > 1 else 'has'} the features of an earlier row"
                dangers.append(Danger(DangerKind.EQUAL_ROWS, (), text))
            if copied_rows.are_copies(columns, of_rows, labels):
                dangers.append(
                    Danger(DangerKind.COPIES, (), "many rows are copies of others, as after a join or resampling")
                )
                return dangers, People(np.unique(of_rows, return_inverse=True)[1])
    return dangers, people
