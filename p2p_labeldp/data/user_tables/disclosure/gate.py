"""The one function that examines what a release would publish, whichever route has led there.

It goes by values, whatever their unit or origin, in five questions:

1. Does a column single people out?
2. Does it give the label away?
3. Do people repeat, as copied rows or by a code?
4. Were rows invented between others?
5. Is a code such as 999 far outside the other values?

Leaving a column out can uncover the next danger, so the search is repeated on what would remain. The result is a list
of all dangers, which does not depend on the user's answers. ``danger_wording`` asks about them.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from itertools import chain

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.columns import identifier_columns, missing_codes
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.missing_codes import FarCode
from p2p_labeldp.data.user_tables.disclosure import (
    copied_rows,
    invented_rows,
    person_codes,
    revealing_columns,
    singling_out,
)
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn, row_hashes
from p2p_labeldp.data.user_tables.disclosure.revealing_columns import People
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.wording import counted

_INDEX = "is the index of a data frame, which can show an earlier order of the rows and so their labels"
_INVENTED = "many rows lie between two other rows of their class, as after oversampling with SMOTE"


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
    STANDS_OUT = auto()
    """A column predicts the label far better than the others, as an honest test can."""
    HOUSEHOLDS = auto()
    """Rows share a code, but differ so much that they are different people."""
    INVENTED_ROWS = auto()


ABOUT_LABELS = (DangerKind.REVEALS_LABELS, DangerKind.STANDS_OUT)
"""The kinds of columns that give labels away."""
ABOUT_MADE_ROWS = (DangerKind.COPIES, DangerKind.INVENTED_ROWS)
"""The kinds of rows that were made of other rows, and so repeat their labels."""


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
    """Whether the code that rows share is itself published, and is no amount."""
    uncounted: str = ""
    """The sentence without the number of one person's rows, if it has that."""
    without: tuple[str, ...] = ()
    """The columns that give labels away, if it shows only once they are left out."""

    @property
    def reads_labels(self) -> bool:
        """Whether it depends on the labels, and so must not be saved."""
        return self.kind in (*ABOUT_LABELS, *ABOUT_MADE_ROWS) or bool(self.without)

    @property
    def unfit_columns(self) -> tuple[str, ...]:
        """The public columns that the suggested answer leaves out."""
        is_unfit = self.kind in (*ABOUT_LABELS, DangerKind.SINGLES_OUT) or self.is_feature
        return self.columns if is_unfit and self.is_public else ()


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
        keeps_left_out: Whether a column that the user leaves out is still searched for codes, as that of a file is.
    """

    columns: Sequence[PublicColumn]
    labels: Indices | None
    left_out: Sequence[PublicColumn] = ()
    offered: Sequence[PublicColumn] = ()
    index: Floats | None = None
    are_different_people: bool = False
    hashes: npt.NDArray[np.uint64] | None = None
    keeps_left_out: bool = False

    def without(self, names: Collection[str]) -> Publication:
        """Returns what would be published without these columns."""
        removed = [column for column in self.columns if column.name in names and self.keeps_left_out]
        remaining = [column for column in self.columns if column.name not in names]
        return replace(self, columns=remaining, left_out=[*self.left_out, *removed])


@np.errstate(all="ignore")  # huge numbers overflow, and in private updates a warning would show that of one cell
def examine(publication: Publication) -> tuple[Danger, ...]:
    """Returns all dangers of a publication, those of what would remain, and those that an offered column would add."""
    latest = _of_all_columns(publication)
    dangers = [*latest, *_far_codes(publication.columns)]
    removed: list[str] = []
    for_labels: tuple[str, ...] = ()
    while unfit := [danger for danger in latest if danger.unfit_columns]:
        # Identifiers go first. What they hide, such as copies, does not depend on labels, and stays if they are kept.
        unfit = [danger for danger in unfit if not danger.reads_labels] or unfit
        removed += [name for danger in unfit for name in danger.unfit_columns]
        for_labels += tuple(name for danger in unfit if danger.reads_labels for name in danger.columns)
        latest = _of_all_columns(publication.without(set(removed)))
        known = {(danger.kind, danger.columns) for danger in dangers}
        for danger in (one for one in latest if (one.kind, one.columns) not in known):
            is_note = danger.kind in (DangerKind.EQUAL_ROWS, DangerKind.HOUSEHOLDS) and not danger.unfit_columns
            text = danger.text if danger.columns else f"without {quote_list(removed)}, {danger.text}"
            if not (is_note and for_labels):
                dangers.append(replace(danger, text=text, without=for_labels))
    return tuple(dangers)


def _of_all_columns(publication: Publication) -> list[Danger]:
    """Returns the dangers that depend on which other columns there are."""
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
        repeats, people = _repeats(publication, labels) if columns else ([], None)
        dangers += [] if publication.are_different_people else repeats
        offered = {column.name for column in publication.offered}
        for leak in revealing_columns.find(columns, publication.offered, labels.astype(np.int64), people):
            kind = DangerKind.STANDS_OUT if leak.stand_out else DangerKind.REVEALS_LABELS
            dangers.append(Danger(kind, leak.columns, leak.text, is_public=leak.columns[0] not in offered))
        if invented_rows.are_among(columns, labels):
            dangers.append(Danger(DangerKind.INVENTED_ROWS, (), _INVENTED))
    return dangers


def _far_codes(columns: Sequence[PublicColumn]) -> Iterator[Danger]:
    is_narrow = len(columns) <= missing_codes.MOST_COLUMNS
    for column in (one for one in columns if is_narrow or one.cells is not None):  # a wide table can be a survey
        for code in () if column.texts else missing_codes.far_codes(column.values, column.cells, column.explained):
            yield Danger(DangerKind.FAR_CODE, (column.name,), code.evidence(column.name), code)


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
    for codes in person_codes.find(publication.columns, publication.left_out, copied_rows.count(hashes)):
        column = codes.column
        listed = " and ".join(map(repr, codes.traits))
        if codes.are_households:
            kind, evidence = DangerKind.HOUSEHOLDS, f", which share {listed} but differ otherwise, as in a household"
        else:
            kind, evidence = DangerKind.PEOPLE_REPEAT, f", with about the same {listed}, as for a person"
        evidence = evidence if listed else ""
        text = f"{column.name!r} repeats, up to {codes.most_rows} rows for one value{evidence}"
        danger = Danger(kind, (column.name,), text, is_feature=column in publication.columns and codes.is_identifier)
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
