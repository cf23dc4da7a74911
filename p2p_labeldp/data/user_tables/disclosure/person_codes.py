"""Finds a column of people's codes in a table that has several rows of one person, by its values.

Such a column has many texts or numbers, each in a few rows. So has a rounded measurement or a large set of
categories. What sets it apart is that other columns, such as age and height, hardly vary among the rows of one code. We
call such a column a *trait*. To find traits, three kinds of pairs of rows are compared: those with the same code, those
with codes that are next to each other when sorted, and random ones.

The pairs with the next code are the control. Rows with the same weight also have about the same BMI, and the same class
of weight. But so do rows with the next weight, whereas the next patient is somebody else. The same control rules out a
region that follows from the first digits of a postcode. A trait that merely renames the codes does not count either.

The members of a household or a class share traits too, but they differ in their sex, or in most other columns. Where
they do not, the values cannot tell them from one person, so the user is asked. Dates, postcodes and coordinates are
passed over. Where each code has dozens of rows, as the sites of a study have too, a trait must be
named like a fact about a person, as age is.

The result can be saved. It depends only on the codes and the public features: not on labels, not on the other columns
that are left out, and not on the order of the rows, which can follow the labels. Pairs are therefore drawn with a fixed
seed, from rows in the order of a hash of their features, which a scaler does not change.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns import name_words
from p2p_labeldp.data.user_tables.columns.category_columns import is_date
from p2p_labeldp.data.user_tables.columns.column_readings import Floats
from p2p_labeldp.data.user_tables.columns.identifier_columns import FEW, is_contact
from p2p_labeldp.data.user_tables.columns.name_words import Meaning
from p2p_labeldp.data.user_tables.disclosure.public_column import PublicColumn, row_hashes

type _Indices = npt.NDArray[np.int64]
type _Mask = npt.NDArray[np.bool_]

_MOST_ROWS = 25  # of one code; a code with more rows is a category, or stands for "unknown"
_MOST_ROWS_OF_SERIES = 500  # the same if a trait has the name of a fact about a person
_ROWS_OF_A_PERSON = 5  # on average; with more, a counter or half of the columns must show that the rows belong together
_PAIRS = 256  # of each of the first two kinds
_RANDOM_PAIRS = 2048
_END_COLUMNS = 32  # of a wide table, so many features at each end are examined; facts about people stand there
_NEAR = 0.250001
"""Two numbers are alike within this share of the median difference. Whole numbers can differ by exactly a quarter."""
_STEADY = 0.7
"""A trait is alike in at least this share of the pairs of one code that would otherwise differ (Cohen's kappa)."""
_VARYING = 0.4  # a column with a smaller kappa differs about as it does among strangers
_RENAMING = 0.9  # a trait with this many values for each code may only rename the codes
_MEASUREMENT = 1 / 15  # two rows have the same value of a measurement at most so often
_TELLS_APART = 0.4  # the traits together must be alike in at most this share of other pairs
_INDEPENDENT = 0.85  # a second trait must reduce the share of the first by this factor
_MOST_TRAITS = 6  # that are tried in pairs
_ORDER_STEPS = 1000 * math.pi  # irrational, so that no value of a grid lies at the border between two steps
_CHANCE = 1e-4  # about how often a table gets a warning by chance


class PersonCodes(NamedTuple):
    """A column of people's codes, the largest number of rows with one code, and the traits that show it."""

    column: PublicColumn
    most_rows: int
    traits: tuple[str, ...] = ()
    are_households: bool = False
    """Whether the rows of a code differ so much that they are different people."""

    @property
    def is_identifier(self) -> bool:
        """Whether the column has codes, and no amounts that people merely repeat."""
        return name_words.names_codes(self.column.name) or not self.column.has_amounts


def find(public: Sequence[PublicColumn], left_out: Sequence[PublicColumn], equal_rows: int) -> list[PersonCodes]:
    """Returns the columns whose values seem to be people with several rows, or households, the likeliest first.

    ``left_out`` has the columns that are not ``public``. So many ``equal_rows`` repeat an earlier one.
    """
    named = [column for column in (*left_out, *public) if _stands_for_people(column) and _has_codes(column)]
    repeating = [one for one in named if min(FEW, len(one.values) / 4) <= len(one.distinct) < one.filled_rows]
    found = [PersonCodes(one, int(one.sizes.max())) for one in repeating]

    examined = list(dict.fromkeys([*public[:_END_COLUMNS], *public[-_END_COLUMNS:]]))
    others = [one for one in examined if not name_words.has(one.name, Meaning.PLACE)]
    sexes = {one.name for one in others if name_words.has(one.name, Meaning.SEX)}
    facts = sexes | {one.name for one in others if name_words.has(one.name, Meaning.TRAIT)}
    comparison = None
    by_traits = []
    for column in filter(_has_codes, (*left_out, *others) if others else ()):
        groups = None if column in repeating else _Groups.of(column, _MOST_ROWS_OF_SERIES if facts else _MOST_ROWS)
        if groups is None:
            continue
        comparison = comparison or _Comparison(
            others, _order_of_rows(examined), (len(examined) + len(left_out)) * len(others)
        )
        # The reader leaves such a column out, and the result must be the same if the user keeps it.
        is_code = (column in left_out and bool(column.texts)) or name_words.names_codes(column.name)
        # Every measurement repeats in equal rows, about which ``copied_rows`` asks.
        is_measurement = not (is_code or column.texts or column.is_even)
        if is_measurement and 2 * equal_rows > column.filled_rows - len(column.distinct):
            continue
        if (traits := comparison.traits(column, groups, is_code=is_code)) is None:
            continue
        # People who live in one place share its facts too, and so do the rows with one amount, such as a local tax.
        measured = (one for one in others if one.name in traits.clearest and not one.texts and len(one.distinct) > FEW)
        can_be_amount = not (is_code or column.texts or column in left_out)
        is_amount = can_be_amount and (column.has_amounts or any(map(column.rises_or_falls_with, measured)))
        compared = len(others) - (column in others)
        is_alike = traits.have_counter or 2 * len(traits.all) >= compared
        is_clear = groups.are_small and not is_amount and (is_alike or groups.sizes.mean() <= _ROWS_OF_A_PERSON)
        if is_clear or facts.intersection(traits.all if groups.are_small else traits.clearest):
            shows_a_person = traits.have_counter or bool(facts.intersection(traits.all))
            mostly_differ = len(traits.all) > 1 and 2 * len(traits.varying) > compared and not shows_a_person
            are_households = mostly_differ or bool(sexes and sexes <= traits.varying)
            if not (are_households and is_amount):
                by_traits.append(PersonCodes(column, int(groups.sizes.max()), traits.clearest, are_households))
    # A person's income repeats too, so the column that is no feature, or has the most values, comes first.
    by_traits.sort(key=lambda one: (one.column in left_out, len(one.column.distinct)), reverse=True)
    for one in by_traits:
        # A household's code does not excuse a person's, although the person's rows can be most of the household.
        earlier = (other.column for other in found if one.are_households or not other.are_households)
        if not any(_follows_from(one.column, codes) for codes in earlier):
            found.append(one)
    return found


def _order_of_rows(columns: Sequence[PublicColumn]) -> npt.NDArray[np.uint64]:
    """Returns a hash of each row that does not depend on the units and origins of the columns."""

    def rounded(column: PublicColumn) -> Floats:
        low, high = column.distinct[[0, len(column.distinct) // 2]] if len(column.distinct) > 1 else (0, 1)
        return np.rint((column.values - low) * (_ORDER_STEPS / (high - low)))

    return row_hashes(map(rounded, columns))


def _stands_for_people(column: PublicColumn) -> bool:
    has_contacts = any(is_contact(text) and text.count("@") <= 1 for text in column.texts[-1:])
    return has_contacts or name_words.names_people(column.name)


def _has_codes(column: PublicColumn) -> bool:
    if column.choices or name_words.has(column.name, Meaning.PLACE):
        return False
    return not (column.texts and is_date(column.texts[len(column.texts) // 2]))


def _follows_from(column: PublicColumn, codes: PublicColumn) -> bool:
    """Returns whether the rows of one of the ``codes`` mostly have one value of the column."""
    pairs = np.unique(codes.places * (len(column.distinct) + 1) + column.places)
    return len(pairs) - len(codes.distinct) <= (1 - _STEADY) * (len(codes.values) - len(codes.distinct))


@dataclass(frozen=True, slots=True)
class _Groups:
    """The code of each row, the distinct ``codes`` in rising order, and the number of rows of each.

    Codes with more than ``most_rows`` rows give no pairs.
    """

    of_rows: Floats
    codes: Floats
    sizes: _Indices
    most_rows: int
    are_small: bool

    @classmethod
    def of(cls, column: PublicColumn, most_rows: int) -> _Groups | None:
        """Returns None unless there are many codes, of which some repeat, with a few or up to ``most_rows`` rows."""
        codes, rows = column.distinct, column.filled_rows
        if not max(FEW, rows / 2 / most_rows) <= len(codes) < rows:
            return None
        sizes = column.sizes.astype(np.int64)

        def are_usual(chosen: _Indices) -> bool:
            return bool(len(chosen) >= FEW and chosen.max() >= 2 and 2 * chosen.sum() >= rows)

        small = sizes[sizes <= _MOST_ROWS]
        if are_usual(small) and len(small) >= 2 * small.mean():
            return cls(column.values, codes, sizes, _MOST_ROWS, are_small=True)
        if most_rows > _MOST_ROWS and are_usual(sizes[sizes <= most_rows]):
            return cls(column.values, codes, sizes, most_rows, are_small=False)
        return None

    def pairs(self, order: npt.NDArray[np.uint64]) -> tuple[_Indices, _Indices, _Indices]:
        """Draws rows whose code repeats. Returns them, another row of each code, and a row of a neighbouring code."""
        draws = np.random.default_rng(0)
        small = np.flatnonzero(self.sizes <= self.most_rows)
        repeating = np.flatnonzero(self.sizes[small] > 1)
        places = repeating[np.arange(_PAIRS) * len(repeating) // _PAIRS]
        steps = draws.choice([-2, -1, 1, 2], _PAIRS)
        is_outside = (places + steps < 0) | (places + steps >= len(small))
        own = small[places]
        neighbour = small[np.where(is_outside, places - steps, places + steps)]

        rows = self._rows_with(self.codes[np.append(own, neighbour)])
        rows = rows[np.lexsort((order[rows], self.of_rows[rows]))]

        def row_at(group: _Indices, position: _Indices) -> _Indices:
            start = np.searchsorted(self.of_rows[rows], self.codes[group])
            chosen: _Indices = rows[start + position % self.sizes[group]]
            return chosen

        first = draws.integers(self.sizes[own])
        second = first + draws.integers(1, self.sizes[own])
        return row_at(own, first), row_at(own, second), row_at(neighbour, draws.integers(self.sizes[neighbour]))

    def _rows_with(self, codes: Floats) -> _Indices:
        """Returns all rows with these codes, and a few others. A table of hashes is much faster than ``np.isin``."""

        def slots(values: Floats) -> _Indices:
            mixed = (values + 0.0).view(np.uint64) * np.uint64(0x9E3779B97F4A7C15)  # adding 0 makes -0 zero
            return (mixed >> np.uint64(48)).view(np.int64)

        is_wanted = np.zeros(2**16, dtype=np.bool_)
        is_wanted[slots(codes)] = True
        return np.flatnonzero(is_wanted[slots(self.of_rows)])

    @property
    def repeating(self) -> int:
        """Number of codes that give pairs."""
        return int(np.count_nonzero((self.sizes > 1) & (self.sizes <= self.most_rows)))


class _Differences(NamedTuple):
    """How much the rows of each kind of pair differ, shape (columns, pairs). It is NaN if a number is missing."""

    same: Floats
    neighbouring: Floats
    random: Floats

    def of_columns(self, chosen: Sequence[int]) -> _Differences:
        return _Differences(*(one[list(chosen)] for one in self))

    def known_shares(self) -> Floats:
        """Returns for each column the share of the pairs of one code in which no number is missing."""
        shares: Floats = (self.same >= 0).mean(axis=1)
        return shares

    def shares(self, tolerances: Floats) -> tuple[Floats, Floats]:
        """Returns how often each column is alike among the rows of one code, and how often it is so otherwise."""
        same, neighbouring, random = (_share(one <= tolerances[:, None], one >= 0) for one in self)
        return same, np.maximum(neighbouring, random)

    def joint_shares(self, tolerances: Floats) -> tuple[float, float]:
        """Like ``shares``, for pairs that are alike in all columns."""
        excesses = (np.max(one - tolerances[:, None], axis=0, keepdims=True) for one in self)
        [same], [otherwise] = _Differences(*(np.maximum(one, 0) for one in excesses)).shares(np.zeros(1))
        return float(same), float(otherwise)


def _share(is_alike: _Mask, is_known: _Mask) -> Floats:
    share: Floats = is_alike.sum(axis=1) / np.maximum(is_known.sum(axis=1), 1)
    return share


def _evidence(same: Floats | float, otherwise: Floats | float, codes: Floats | float) -> Floats:
    """Returns minus the logarithm of the Chernoff bound on the chance that so many codes have rows so often alike."""
    chance = np.clip(otherwise, 1 / _RANDOM_PAIRS, 1 - 1e-9)
    seen = np.clip(same, chance, 1 - 1e-9)
    divergence: Floats = seen * np.log(seen / chance) + (1 - seen) * np.log((1 - seen) / (1 - chance))
    return codes * divergence


class _Traits(NamedTuple):
    """The names of ``all`` traits of a code, the one or two ``clearest``, and whether a column counts its rows.

    The ``varying`` columns differ among its rows about as they do among strangers.
    """

    all: tuple[str, ...]
    clearest: tuple[str, ...]
    varying: set[str]
    have_counter: bool


class _Comparison:
    """Compares pairs of rows in the ``columns`` that can be traits. ``tests`` counts the pairs of columns."""

    def __init__(self, columns: Sequence[PublicColumn], order: npt.NDArray[np.uint64], tests: int) -> None:
        self._names = [column.name for column in columns]
        self._columns = columns
        self._order = order
        self._needed_evidence = math.log(tests / _CHANCE)

        draws = np.random.default_rng(0)
        first = draws.integers(len(order), size=_RANDOM_PAIRS)
        second = (first + draws.integers(1, len(order), size=_RANDOM_PAIRS)) % len(order)
        rows = np.argsort(order)
        self._random = np.abs(self._values(rows[first]) - self._values(rows[second]))
        self._tolerances = np.array(
            [_tolerance(one, row) for one, row in zip(self._columns, self._random, strict=True)]
        )

    def _values(self, rows: _Indices) -> Floats:
        return np.array([column.values[rows] for column in self._columns])

    def traits(self, column: PublicColumn, groups: _Groups, *, is_code: bool) -> _Traits | None:
        """Returns the traits of a column if its codes seem to be people, and otherwise None.

        If it clearly ``is_code`` and no measurement, a counter is enough.
        """
        rows, same, neighbouring = np.split(self._values(np.concatenate(groups.pairs(self._order))), 3, axis=1)
        differences = _Differences(np.abs(rows - same), np.abs(rows - neighbouring), self._random)
        alike = _share(differences.same <= self._tolerances[:, None], differences.same >= 0)
        if not is_code and np.count_nonzero(alike >= _STEADY) <= (column.name in self._names):  # as for most columns
            return None
        traits = [index for index in self._steady_columns(differences, groups) if self._names[index] != column.name]
        traits = [index for index in traits if not self._renames(index, differences, groups)]
        names = tuple(self._names[index] for index in traits)
        _, otherwise = differences.shares(self._tolerances)
        varies = (alike - otherwise < _VARYING * (1 - otherwise)) & (otherwise < _INDEPENDENT)
        varying = {self._names[index] for index in np.flatnonzero(varies & (differences.known_shares() > 0))}
        if (traits or is_code) and self._has_counter(differences, groups):
            return _Traits(names, names[:2], varying, have_counter=True)

        # One category is not enough, because a postcode has a region too.
        single = [[index] for index in traits if self._is_measurement(index, groups)]
        for chosen in (*map(list, combinations(traits[:_MOST_TRAITS], 2)), *single):
            if self._show_people(differences.of_columns(chosen), self._tolerances[chosen], groups):
                clearest = tuple(self._names[index] for index in sorted(chosen))
                return _Traits(names, clearest, varying, have_counter=False)
        return None

    def _steady_columns(self, differences: _Differences, groups: _Groups) -> list[int]:
        """Returns the columns that hardly vary among the rows of one code, those that vary most otherwise first."""
        codes = min(groups.repeating, _PAIRS) * differences.known_shares()
        alike, otherwise = differences.shares(self._tolerances)
        equal = differences.shares(np.zeros(len(self._names)))
        evidence = np.maximum(_evidence(alike, otherwise, codes), _evidence(*equal, codes))
        is_steady = (alike - otherwise >= _STEADY * (1 - otherwise)) & (otherwise < _INDEPENDENT)
        is_no_chance = evidence >= math.log(10 * len(self._names))
        return sorted(np.flatnonzero(is_steady & is_no_chance).tolist(), key=lambda index: otherwise[index])

    def _has_counter(self, differences: _Differences, groups: _Groups) -> bool:
        """Returns whether a column never repeats within a code, though chance would repeat it: it counts visits."""
        further_rows = int(groups.sizes.sum()) - len(groups.sizes)
        pairs = min(further_rows, _PAIRS) * differences.known_shares()
        expected_repeats = pairs * _share(self._random == 0, self._random >= 0)
        never_repeats = ~(differences.same == 0).any(axis=1)
        return bool((never_repeats & (expected_repeats >= self._needed_evidence)).any())

    def _show_people(self, differences: _Differences, tolerances: Floats, groups: _Groups) -> bool:
        """Returns whether one or two traits tell the codes apart, each adds to that, and chance cannot explain it."""
        alike, otherwise = differences.joint_shares(tolerances)
        _, each_otherwise = differences.shares(tolerances)
        is_redundant = len(tolerances) > 1 and otherwise > _INDEPENDENT * each_otherwise.min()
        if is_redundant or otherwise > _TELLS_APART:
            return False
        codes = min(groups.repeating, _PAIRS) * differences.known_shares().prod()
        equal = differences.joint_shares(np.zeros(len(tolerances)))
        return bool(max(_evidence(alike, otherwise, codes), _evidence(*equal, codes)) >= self._needed_evidence)

    def _renames(self, index: int, differences: _Differences, groups: _Groups) -> bool:
        """Returns whether a column has a code of its own for each of the codes, as the number of a category has."""
        is_own = self._values_per_code(index, groups) >= _RENAMING and not (differences.same[index] > 0).any()
        return is_own and not self._columns[index].has_amounts

    def _is_measurement(self, index: int, groups: _Groups) -> bool:
        """Returns whether a column has numbers that are seldom equal, and yet clearly fewer than the codes."""
        column = self._columns[index]
        rows = column.sizes.sum()
        if column.texts or column.sizes @ (column.sizes - 1) > _MEASUREMENT * rows * (rows - 1):
            return False
        return self._values_per_code(index, groups) < _RENAMING

    def _values_per_code(self, index: int, groups: _Groups) -> float:
        return len(self._columns[index].distinct) / len(groups.codes)


def _tolerance(column: PublicColumn, random_differences: Floats) -> float:
    known = random_differences[random_differences >= 0]
    return 0.0 if column.texts or len(known) == 0 else _NEAR * float(np.median(known))
