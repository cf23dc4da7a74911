"""Finds columns that give away the labels of a part of the rows. It reads labels, so its results are never saved.

A risk factor makes a class more likely. A column that was derived from the outcome makes it certain: only cases have a
"severe course", and nobody who never relapsed has relapsed within two years. So each check looks for a group of rows
that one column marks, and in which other classes are almost absent. The checks differ in the groups that they try:

- the rows with one value of a column that has few values;
- the rows of all those categories or codes of a column that have one class, even if each of them is small;
- the rows with the usual value of a number, such as a dose of 0, and the rows with any other;
- the rows with the same ticks in the checkboxes of one question;
- the rows with the lowest or the highest values of a number.

The last kind needs care, because the extreme values of a good laboratory test also belong to one class. They count only
if no other row is among them and the class is rare, or if the column is named like a follow-up time.
"""

import re
from collections.abc import Iterable, Iterator

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.columns.identifier_columns import words

_Counts = npt.NDArray[np.int64]  # rows of each class in each group, shape (groups, classes)
_Floats = npt.NDArray[np.float64]
_Labels = npt.NDArray[np.integer]

_FEW_VALUES = 10
_MOST_CHECKBOXES = 30
_CUTS = np.arange(1, 50) / 50  # quantiles at which a number is cut into low and high values
_CHANCE = 1e-6  # a group counts only if random labels would give one like it less often than this
_CERTAIN = 0.03  # rows of other classes in a group, as a share of the number that random labels would put there
_MOSTLY = 0.3  # the same for the shortest follow-up times, among which are also the people who were lost early
_PREVAILS = 0.7  # least share of the rows of a value that a class needs to prevail in it
_COMMON = 2 / 3  # share of the rows above which a class is common
_RARE = 0.2  # share of the rows up to which a class is rare
_COPY = 0.2  # errors of a column that is almost a copy, as a share of those of guessing the most frequent class
_ROWS_A_CATEGORY = 2  # on average
_ROWS_A_CODE = 5  # on average; a number needs more, because it can also be an id or a measurement
_EXACT = 0.02  # share of the rows that a number may get wrong; a good measurement separates the classes almost as well
_TIME = re.compile(r"(^|_)(time|days?|weeks?|months?|years?|duration|tenure|zeit|tage|wochen|monate|jahre|dauer)(_|$)")
_AGE = re.compile(r"(^|_)(age|old|alter)(_|$)")
_FOLLOW_UP = re.compile(
    r"follow|surviv|censor|beobacht|(ü|ue)berleb|^time$"
    r"|(time|days|weeks|months|years)_?(to|until|observed|alive|at_risk|[io]n_study)(_|$)"
    r"|(^|_)(fu|fup|futime|lenfol|tte|os|pfs|dfs|rfs|efs|(surv|obs|os|pfs|dfs|rfs|[rdst])_?time)(_|$)"
)
_CHECKBOX = re.compile(r"(.+?)(?:___.+|\s*[\[(].+|\s+[-\u2013]\s+.+|\?\s+.+|[_./:][^_./:]+)", re.DOTALL)
"""Finds the question in ``cause___2``, ``cause [fall]``, ``cause - fall``, ``Which cause? fall`` and ``q5_2``."""
_CHOICE = re.compile(r"(.*\(choice=.*\))(?:=[^()]*)?", re.DOTALL)  # as REDCap names a checkbox


def column_of(feature: str) -> str:
    """Returns the column from which a feature such as ``sex=female`` comes.

    The name of a column can have an equals sign too, as in ``Smoking (choice=Never)``, but then it is in brackets.
    """
    if choice := _CHOICE.fullmatch(feature):
        return choice[1]
    depth = 0
    for place, sign in enumerate(feature):
        depth = max(0, depth + (sign in "([") - (sign in ")]"))
        if sign == "=" and not depth:
            return feature[:place]
    return feature


def values_and_places(column: _Floats) -> tuple[_Floats, npt.NDArray[np.intp]]:
    """Returns the distinct values, and each row's place among them. For few values, ``return_inverse`` is slower."""
    values = np.unique(column)
    return values, np.searchsorted(values, column)


def revealed_by(name: str, column: _Floats, labels: _Labels) -> str:
    """Says which labels a column gives away, as the object of a sentence. Returns an empty text if there are none."""
    values, place = values_and_places(column)
    totals = np.bincount(labels)
    if len(values) <= _FEW_VALUES:
        return _by_value(_class_counts_by_group(place, labels), totals)
    sizes = np.bincount(place)
    by_usual_value = ""
    if sizes.max() >= len(place) / 4:
        has_usual_value = (place == sizes.argmax()).astype(np.int64)
        by_usual_value = _by_value(_class_counts_by_group(has_usual_value, labels), totals)
    cuts = np.unique(np.searchsorted(np.cumsum(sizes), _CUTS * len(labels)))
    low = np.cumsum(_class_counts_by_group(np.searchsorted(cuts, place), labels), axis=0)
    return _by_time(words(name), low, totals) or by_usual_value or _by_limit(np.vstack([low, totals - low]), totals)


def revealing_categories(features: _Floats, names: tuple[str, ...], labels: _Labels) -> Iterator[tuple[str, str, bool]]:
    """Yields each column of categories or codes whose values together give labels away.

    With its name come the object of a sentence that says which labels, and whether these are almost all. The categories
    of one column are several features, such as ``icd=C61`` and ``icd=M17``. Its codes are one feature of whole numbers.
    """
    columns: dict[str, list[int]] = {}
    for place, name in enumerate(names):
        columns.setdefault(column_of(name), []).append(place)
    totals = np.bincount(labels)
    for column, places in columns.items():
        values = [place for place in places if names[place] != column]
        if len(values) > 1:
            differs_from_first_row = (features[:, place] != features[0, place] for place in values)
            groups = _group_by_flags(differs_from_first_row, len(labels))
            counts = _class_counts_by_group(groups, labels)
            if everything := _by_all_values(counts, totals, _ROWS_A_CATEGORY):
                yield column, everything, True
            elif some := _by_pure_values(counts, totals):
                yield column, some, False
        elif not values and _has_only_whole_numbers(features[:, places[0]]):
            _, groups = np.unique(features[:, places[0]], return_inverse=True)
            counts = _class_counts_by_group(groups, labels)
            is_exact = len(counts) > 2 and counts.max(axis=1).sum() >= (1 - _EXACT) * len(labels)
            if is_exact and (everything := _by_all_values(counts, totals, _ROWS_A_CODE)):
                yield column, everything, True


def revealed_by_groups(groups: npt.NDArray[np.int64], labels: _Labels) -> tuple[str, bool]:
    """Like ``revealed_by``, for groups that are numbered from 0. Also returns whether they give almost every label."""
    counts = _class_counts_by_group(groups, labels)
    totals = np.bincount(labels)
    most = _by_all_values(counts, totals, _ROWS_A_CATEGORY)
    revealed = most or _by_value(counts, totals) or _by_pure_values(counts, totals)
    return revealed, bool(counts.max(axis=1).sum() >= (1 - _EXACT) * len(labels))


def has_pure_groups(groups: npt.NDArray[np.int64], labels: _Labels, *, among: npt.NDArray[np.bool_]) -> bool:
    """Returns whether the groups that a mask selects give labels away because they have one class only."""
    return bool(_by_pure_values(_class_counts_by_group(groups, labels)[among], np.bincount(labels)))


def _has_only_whole_numbers(column: _Floats) -> bool:
    """Whether rounding changes no value, so that the column can hold codes. As bytes, even NaN equals itself."""
    return column.round().tobytes() == column.tobytes()


def _group_by_flags(flags: Iterable[npt.NDArray[np.bool_]], row_count: int) -> npt.NDArray[np.int64]:
    """Returns the group of each row, numbered from 0. Rows share a group if they agree in each array of ``flags``."""
    groups = np.zeros(row_count, dtype=np.int64)
    for flag in flags:
        split_groups = 2 * groups + flag  # group g becomes 2g for the rows without the flag, and 2g + 1 for the others
        new_numbers = np.cumsum(np.bincount(split_groups) > 0) - 1  # without gaps, so that they stay small
        groups = new_numbers[split_groups]
    return groups


def _by_all_values(counts: _Counts, totals: _Counts, rows_a_value: int) -> str:
    """Checks whether almost every value has one class, and not by chance, as it does if it has only a row or two.

    The evidence is a likelihood ratio: each value has a class of its own, against labels that are independent of the
    values. For independent labels it exceeds 1/p with probability p at most. A value with one row adds nothing to it.
    """
    rows = totals.sum()
    repeated = counts[counts.sum(axis=1) > 1]
    errors = rows - counts.max(axis=1).sum()
    if rows < rows_a_value * len(counts) or errors > _COPY * (repeated.sum() - repeated.sum(axis=0).max()):
        return ""
    share = np.maximum(totals / rows, 1e-12)
    others = repeated.sum(axis=1, keepdims=True) - repeated
    # A value gets its class with the probability `share`. Each of its rows has that class, except that it has a random
    # label with the probability _CERTAIN. The ratios are added over the classes, and multiplied over the values.
    log_ratios = np.log(share) + repeated * np.log((1 - _CERTAIN) / share + _CERTAIN) + others * np.log(_CERTAIN)
    evidence = np.logaddexp.reduce(log_ratios, axis=1).sum()
    is_no_chance = evidence > -np.log(_CHANCE)
    return f"the label of {1 - errors / rows:.0%} of the rows" if is_no_chance else ""


def _by_pure_values(counts: _Counts, totals: _Counts) -> str:
    """Checks whether some values have one class only. Each may be too small to show that, so they are pooled.

    The pool has all values in which the class prevails by far. A risk factor brings other classes into it. The evidence
    is a likelihood ratio as above, for half of the values having only this class.
    """
    sizes = counts.sum(axis=1, keepdims=True)
    share = np.clip(totals / totals.sum(), 1e-12, 1 - 1e-12)
    is_repeated = sizes > 1
    prevailing_share = np.maximum(_PREVAILS, (1 + share) / 2)  # at least halfway from its share of all rows to 1
    pooled = is_repeated & (counts >= sizes * prevailing_share)
    in_pool = (counts * pooled).sum(axis=0)
    others = ((sizes - counts) * pooled).sum(axis=0)

    # The ratio of a value is (1 + share ** -size) / 2 if it has only this class, and otherwise 1 / 2.
    log_ratios_if_pure = np.where(counts == sizes, -sizes * np.log(share), -np.inf)
    log_ratios = np.logaddexp(0, log_ratios_if_pure) - np.log(2)
    evidence = (log_ratios * is_repeated).sum(axis=0)
    is_no_chance = evidence > -np.log(_CHANCE)
    has_few_others = others <= _CERTAIN * in_pool * (1 - share)
    is_certain = is_no_chance & has_few_others
    alone = (counts * _set_apart(counts, totals, _CERTAIN)).sum(axis=0)
    return _of_one_class(np.maximum(in_pool * is_certain, alone), totals, "values that other classes almost never have")


def revealing_checkboxes(features: _Floats, names: tuple[str, ...], labels: _Labels) -> Iterator[tuple[list[str], str]]:
    """Yields the checkboxes of each question that together give labels away, and which labels these are.

    If the label is one more checkbox of that question, a person who ticked no other one has usually ticked this one.
    """
    questions: dict[str, dict[str, int]] = {}
    columns = [column_of(name) for name in names]
    for place, column in enumerate(columns):
        if checkbox := _CHECKBOX.fullmatch(column):
            questions.setdefault(checkbox[1], {}).setdefault(column, place)
    for checkboxes in questions.values():
        if len(checkboxes) > _MOST_CHECKBOXES:
            continue
        ticks = {name: place for name, place in checkboxes.items() if len(np.unique(features[:, place])) == 2}
        if len(ticks) > 1:
            equals_first_row = (features[:, place] == features[0, place] for place in reversed(ticks.values()))
            groups = _group_by_flags(equals_first_row, len(labels))
            counts = _class_counts_by_group(groups, labels)
            totals = np.bincount(labels)
            if description := _by_all_values(counts, totals, _ROWS_A_CODE) or _by_value(counts, totals):
                yield list(ticks), description


def _by_value(counts: _Counts, totals: _Counts) -> str:
    """Checks groups that do not overlap: whether they are almost the classes, or whether some have one class only."""
    rows = totals.sum()
    errors = rows - counts.max(axis=1).sum()
    # Each group predicts one of its rows for free, so that many small groups prove nothing.
    if errors + len(counts) <= _COPY * (rows - totals.max()):
        return f"the label of {1 - errors / rows:.0%} of the rows"
    revealed = (counts * _set_apart(counts, totals, _CERTAIN)).sum(axis=0)
    return _of_one_class(revealed, totals, "a value that other classes almost never have")


def _of_one_class(revealed: _Counts, totals: _Counts, mark: str) -> str:
    """Words the largest share of a class that is given away, if it matters. ``revealed`` counts these rows by class."""
    shares = revealed / np.maximum(totals, 1)
    rows = totals.sum()
    # It is usual that a small group has no case of a rare disease, so a common class needs a large group.
    shares[shares < np.where(totals > _COMMON * rows, 0.5, 0.05)] = 0
    return _describe_share(shares.max(), mark)


def _by_time(name: str, low: _Counts, totals: _Counts) -> str:
    """Checks a follow-up time. It ends at the event, so short times are cases, and the longest ones are not."""
    if _FOLLOW_UP.search(name):
        short = _largest_share_set_apart(low, totals, _MOSTLY).max()
        long = float(_largest_share_set_apart(totals - low, totals, _CERTAIN).max())
    elif _TIME.search(name) and not _AGE.search(name):
        # This time can also be a risk factor, such as years of smoking. Then its low values have the common class.
        short = (_largest_share_set_apart(low, totals, _MOSTLY) * (totals <= totals.sum() / 2)).max()
        long = 0.0
    else:
        return ""
    return "many labels, like a follow-up time that ends at the event" if short >= 0.2 or long >= 0.5 else ""


def _by_limit(ends: _Counts, totals: _Counts) -> str:
    """Checks whether only a rare class lies beyond some limit, as when the diagnosis is defined by that limit."""
    shares = _largest_share_set_apart(ends, totals, 0.0) * (totals <= _RARE * totals.sum())
    if shares.max() < 0.25:
        return ""
    return _describe_share(shares.max(), "values beyond a limit that no other class passes")


def _describe_share(share: float, mark: str) -> str:
    return f"the label of {share:.0%} of the rows of one class, by {mark}" if share else ""


def _largest_share_set_apart(counts: _Counts, totals: _Counts, tolerance: float) -> _Floats:
    """Returns for each class the largest share of its rows that one group sets apart."""
    return np.asarray((counts * _set_apart(counts, totals, tolerance)).max(axis=0) / np.maximum(totals, 1))


def _set_apart(counts: _Counts, totals: _Counts, tolerance: float) -> npt.NDArray[np.bool_]:
    """Returns for each group and class whether other classes are almost absent from the group, and not by chance.

    Chernoff's bound limits the probability that random labels put so many rows of the class into the group.
    """
    sizes = counts.sum(axis=1, keepdims=True)
    share = np.clip(totals / totals.sum(), 1e-12, 1 - 1e-12)
    others = sizes - counts
    surprise = sum(
        observed * np.log(np.maximum(observed, 1) / np.maximum(sizes * expected, 1e-12))
        for observed, expected in ((counts, share), (others, 1 - share))
    )
    return np.asarray((others <= tolerance * sizes * (1 - share)) & (surprise > -np.log(_CHANCE)))


def _class_counts_by_group(groups: npt.NDArray[np.integer], labels: _Labels) -> _Counts:
    classes = int(labels.max()) + 1
    return np.bincount(groups * classes + labels, minlength=(int(groups.max()) + 1) * classes).reshape(-1, classes)
