"""Tries each way in which columns give labels away. It reads labels, so its results are never saved."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW, MIN_ROWS
from p2p_labeldp.data.user_tables.disclosure import check_boxes, label_ranges, revealing_numbers, revealing_values
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn, row_hashes
from p2p_labeldp.data.user_tables.disclosure.revealing_values import Revealed
from p2p_labeldp.data.user_tables.disclosure.standing_out import Predictors

_MOST_ROWS = 50_000  # that are compared with their labels
_CHANCE = 1e-3  # bounds the probability that ranges of any column fit random labels
_FAR_MORE = "far more about the label than all other columns together"


class People(NamedTuple):
    """The number of each row's person in a table in which people repeat, and the column that has their ``code``."""

    of_rows: Indices
    code: str | None = None


class Leak(NamedTuple):
    """The ``columns`` that give labels away, a sentence about them, and whether they only ``stand_out``."""

    columns: tuple[str, ...]
    text: str
    stand_out: bool = False


def find(
    public: Sequence[PublicColumn], offered: Sequence[PublicColumn], labels: Indices, people: People | None
) -> list[Leak]:
    """Returns each column that gives labels away, or several that do so together.

    Each ``offered`` column is judged as if it alone were added to the ``public`` ones.
    """
    if len(labels) < MIN_ROWS or not np.ptp(labels):
        return []
    parts = [part for column in (*public, *offered) for part in column.with_choices()]
    if len(labels) > _MOST_ROWS:  # every second row would miss a class if the classes alternate
        rows = np.sort(np.random.default_rng(0).choice(len(labels), _MOST_ROWS, replace=False))
        parts, labels = [part.rows(rows) for part in parts], labels[rows]
        people = people and People(people.of_rows[rows], people.code)

    found: dict[tuple[str, ...], Leak] = {}

    def add(names: Sequence[str], how: str, *, stand_out: bool = False) -> None:
        text = f"{', '.join(map(repr, names))} {'together reveal' if names[1:] else 'alone reveals'} {how}"
        found.setdefault(tuple(names), Leak(tuple(names), text, stand_out))

    def remaining(places: Iterable[int]) -> list[int]:
        named = {name for names in found for name in names}
        return [place for place in places if rest[place].name not in named]

    readings = _readings(labels)
    for part in parts:
        if label_ranges.define_the_label(part, labels, chance=_CHANCE / len(parts)):
            add([part.name], Revealed.ALL)
        elif revealed := _by_values(part, labels, people):
            add([part.name], revealed)
        elif any(_by_values(part, merged, people) for merged in readings[1:]):
            add([part.name], "labels, by values that the most frequent class almost never has")

    # A leak that has been found must not hide another one, so the rest is compared without it, until nothing is found.
    rest = [part for part in parts if (part.name,) not in found and not (people and part.name == people.code)]
    offered_names = {column.name for column in offered}
    used = [place for place, part in enumerate(rest) if part.name not in offered_names]
    further = range(len(used), len(rest))
    predictors = Predictors(rest, labels)
    while True:
        for reading in readings:
            if boxes := check_boxes.find([rest[place] for place in remaining(used)], reading):
                add(boxes, "labels of one class")
        for place in predictors.standing_out(remaining(used)):
            add([rest[place].name], _FAR_MORE, stand_out=True)
        if used == (used := remaining(used)):
            break
    for place in (one for one in further if one in predictors.standing_out([*used, one])):
        add([rest[place].name], _FAR_MORE, stand_out=True)
    for place in predictors.follow_up_times():
        add([rest[place].name], "many labels, like a follow-up time that ends at the event")
    return list(found.values())


def _readings(labels: Indices) -> list[Indices]:
    """Returns the labels, and if most rows have one of several classes, also whether each row has another one.

    It reveals much that somebody is not healthy, even if it stays open whether they are mildly or severely ill.
    """
    totals = np.bincount(labels)
    has_usual_class = np.count_nonzero(totals) > 2 and 2 * totals.max() > len(labels)
    return [labels, (labels != totals.argmax()).astype(np.int64)] if has_usual_class else [labels]


def _by_values(column: PublicColumn, labels: Indices, people: People | None) -> Revealed | None:
    if people is not None and column.name != people.code and len(column.distinct) > FEW:
        # The rows of one person share their label, so an age that few people have would seem to give it away.
        rows = np.unique(row_hashes([people.of_rows * 1.0, column.values, labels * 1.0]), return_index=True)[1]
        column, labels = column.rows(rows), labels[rows]
    if column.texts:
        return revealing_values.by_groups(revealing_values.class_counts(column.places, labels))
    return revealing_numbers.by_column(column, labels)
