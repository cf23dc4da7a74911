"""Tries each way in which columns give labels away. It reads labels, so its results are never saved."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW, MIN_ROWS
from p2p_labeldp.data.user_tables.disclosure import label_ranges, revealing_values
from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn, row_hashes
from p2p_labeldp.data.user_tables.disclosure.revealing_values import Revealed
from p2p_labeldp.data.user_tables.disclosure.standing_out import Predictors

_MOST_ROWS = 50_000  # that are compared with their labels
_CHANCE = 1e-3  # bounds the probability that ranges of any column fit random labels


class People(NamedTuple):
    """The number of each row's person in a table in which people repeat, and the column that has their ``code``."""

    of_rows: Indices
    code: str | None = None


def find(
    public: Sequence[PublicColumn], offered: Sequence[PublicColumn], labels: Indices, people: People | None
) -> dict[tuple[str, ...], str]:
    """Returns a sentence for each column that gives labels away, or for several together, by their names.

    Each ``offered`` column is judged as if it alone were added to the ``public`` ones.
    """
    if len(labels) < MIN_ROWS or not np.ptp(labels):
        return {}
    parts = [part for column in (*public, *offered) for part in column.with_choices()]
    if len(labels) > _MOST_ROWS:  # every second row would miss a class if the classes alternate
        rows = np.sort(np.random.default_rng(0).choice(len(labels), _MOST_ROWS, replace=False))
        parts, labels = [part.rows(rows) for part in parts], labels[rows]
        people = people and People(people.of_rows[rows], people.code)

    found: dict[tuple[str, ...], str] = {}
    for part in parts:
        if revealed := _by_values(part, labels, people, chance=_CHANCE / len(parts)):
            found.setdefault((part.name,), f"{part.name!r} alone reveals {revealed}")

    # A leak that has been found must not hide another one, so the rest is compared without it.
    rest = [part for part in parts if (part.name,) not in found and not (people and part.name == people.code)]
    offered_names = {column.name for column in offered}
    used = [place for place, part in enumerate(rest) if part.name not in offered_names]
    if boxes := revealing_values.check_boxes([rest[place] for place in used], labels):
        found[tuple(boxes)] = f"{', '.join(map(repr, boxes))} together reveal labels of one class"
    predictors = Predictors(rest, labels)
    strongest = predictors.standing_out(used)
    others = [place for place in used if place not in strongest]
    strongest += [one for one in range(len(used), len(rest)) if one in predictors.standing_out([*others, one])]
    for name in (rest[place].name for place in strongest):
        found.setdefault((name,), f"{name!r} alone reveals far more about the label than all other columns together")
    for name in (rest[place].name for place in predictors.follow_up_times()):
        found.setdefault((name,), f"{name!r} alone reveals many labels, like a follow-up time that ends at the event")
    return found


def _by_values(column: PublicColumn, labels: Indices, people: People | None, *, chance: float) -> Revealed | None:
    if label_ranges.define_the_label(column, labels, chance=chance):
        return Revealed.ALL
    if people is None or column.name == people.code or len(column.distinct) <= FEW:
        return revealing_values.by_column(column, labels)
    # The rows of one person share their label, so an age that few people have would seem to give it away.
    rows = np.unique(row_hashes([people.of_rows * 1.0, column.values, labels * 1.0]), return_index=True)[1]
    return revealing_values.by_column(column.rows(rows), labels[rows])
