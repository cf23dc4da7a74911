"""Finds columns that give away the labels of a part of the rows. It reads labels, so its results are never saved.

A risk factor makes a class more likely. A column that was derived from the outcome makes it certain: only cases have a
"severe course", and nobody who never relapsed has relapsed within two years. So each check looks for a group of rows
that one column marks, and in which other classes are almost absent. The checks differ in the groups that they try:

- the rows with one value of a column that has few values;
- the rows with the usual value of a number, such as a dose of 0, and the rows with any other;
- the rows with the same ticks in the checkboxes of one question;
- the rows with the lowest or the highest values of a number.

The last kind needs care, because the extreme values of a good laboratory test also belong to one class. They count only
if no other row is among them and the class is rare, or if the column is named like a follow-up time.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.identifier_columns import words

_Counts = npt.NDArray[np.int64]  # rows of each class in each group, shape (groups, classes)
_Floats = npt.NDArray[np.float64]
_Labels = npt.NDArray[np.integer]

_FEW_VALUES = 10
_MOST_CHECKBOXES = 30
_CUTS = np.arange(1, 50) / 50  # quantiles at which a number is cut into low and high values
_CHANCE = 1e-6  # a group counts only if random labels would give one like it less often than this
_CERTAIN = 0.03  # rows of other classes in a group, as a share of the number that random labels would put there
_MOSTLY = 0.3  # the same for the shortest follow-up times, among which are also the people who were lost early
_COMMON, _RARE = 2 / 3, 0.2  # shares of a class
_COPY = 0.2  # errors of a column that is almost a copy, as a share of those of guessing the most frequent class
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


def revealed_by(name: str, column: _Floats, labels: _Labels) -> str:
    """Says which labels a column gives away, as the object of a sentence. Returns an empty text if there are none."""
    values, place = np.unique(column, return_inverse=True)
    totals = np.bincount(labels)
    if len(values) <= _FEW_VALUES:
        return _by_value(_counted(place, labels), totals)
    sizes = np.bincount(place)
    usual = _by_value(_counted(1 * (place == sizes.argmax()), labels), totals) if sizes.max() >= len(place) / 4 else ""
    cuts = np.unique(np.searchsorted(np.cumsum(sizes), _CUTS * len(labels)))
    low = np.cumsum(_counted(np.searchsorted(cuts, place), labels), axis=0)
    return _by_time(words(name), low, totals) or usual or _by_limit(np.vstack([low, totals - low]), totals)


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
            chosen = features[:, list(ticks.values())]
            patterns = np.unique((chosen == chosen[0]) @ 2 ** np.arange(len(ticks)), return_inverse=True)[1]
            if found := _by_value(_counted(patterns, labels), np.bincount(labels)):
                yield list(ticks), found


def _by_value(counts: _Counts, totals: _Counts) -> str:
    """Checks groups that do not overlap: whether they are almost the classes, or whether some have one class only."""
    rows = totals.sum()
    errors = rows - counts.max(axis=1).sum()
    # Each group predicts one of its rows for free, so that many small groups prove nothing.
    if errors + len(counts) <= _COPY * (rows - totals.max()):
        return f"the label of {1 - errors / rows:.0%} of the rows"
    shares = (counts * _set_apart(counts, totals, _CERTAIN)).sum(axis=0) / np.maximum(totals, 1)
    # It is usual that a small group has no case of a rare disease, so a common class needs a large group.
    shares[shares < np.where(totals > _COMMON * rows, 0.5, 0.05)] = 0
    return _part(shares.max(), "a value that other classes almost never have")


def _by_time(name: str, low: _Counts, totals: _Counts) -> str:
    """Checks a follow-up time. It ends at the event, so short times are cases, and the longest ones are not."""
    if _FOLLOW_UP.search(name):
        short, long = _largest(low, totals, _MOSTLY).max(), _largest(totals - low, totals, _CERTAIN).max()
    elif _TIME.search(name) and not _AGE.search(name):
        # This time can also be a risk factor, such as years of smoking. Then its low values have the common class.
        short, long = (_largest(low, totals, _MOSTLY) * (totals <= totals.sum() / 2)).max(), 0.0
    else:
        return ""
    return "many labels, like a follow-up time that ends at the event" if short >= 0.2 or long >= 0.5 else ""


def _by_limit(ends: _Counts, totals: _Counts) -> str:
    """Checks whether only a rare class lies beyond some limit, as when the diagnosis is defined by that limit."""
    shares = _largest(ends, totals, 0.0) * (totals <= _RARE * totals.sum())
    return _part(shares.max() * (shares.max() >= 0.25), "values beyond a limit that no other class passes")


def _part(share: float, mark: str) -> str:
    return f"the label of {share:.0%} of the rows of one class, by {mark}" if share else ""


def _largest(counts: _Counts, totals: _Counts, tolerance: float) -> _Floats:
    """Returns for each class the largest share of its rows that one group sets apart."""
    return np.asarray((counts * _set_apart(counts, totals, tolerance)).max(axis=0) / np.maximum(totals, 1))


def _set_apart(counts: _Counts, totals: _Counts, tolerance: float) -> npt.NDArray[np.bool_]:
    """Returns for each group and class whether other classes are almost absent from the group, and not by chance.

    Chernoff's bound limits the probability that random labels put so many rows of the class into the group.
    """
    sizes, share = counts.sum(axis=1, keepdims=True), np.clip(totals / totals.sum(), 1e-12, 1 - 1e-12)
    others = sizes - counts
    surprise = sum(
        found * np.log(np.maximum(found, 1) / np.maximum(sizes * expected, 1e-12))
        for found, expected in ((counts, share), (others, 1 - share))
    )
    return np.asarray((others <= tolerance * sizes * (1 - share)) & (surprise > -np.log(_CHANCE)))


def _counted(groups: npt.NDArray[np.integer], labels: _Labels) -> _Counts:
    classes = int(labels.max()) + 1
    return np.bincount(groups * classes + labels, minlength=(int(groups.max()) + 1) * classes).reshape(-1, classes)
