"""Fits *scores*: functions of a round's reports that are high on the second of two data sets, and low on the first.

The best score is the ratio of the two likelihoods (Neyman and Pearson). Each score here comes close to it for one kind
of mechanism, and rounds that it was not fitted to decide which one is used. The ``quick_scores`` only need counting, so
they can compare hundreds of data sets. The ``classifiers`` combine all that those look at, and are fitted only to the
best data sets.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from p2p_labeldp.auditing.learned_attack.black_box import BlackBox
from p2p_labeldp.auditing.learned_attack.data_sets import DataSetPair
from p2p_labeldp.auditing.observations import Array, Reals

_SINGLE_REPORTS = 16  # that a classifier sees one by one; it sees the others in sums
_HEAD_START = 3.0  # in standard errors, for counting the member's own two labels in place of other classes
_PRIOR_ROUNDS = 2.0  # added to both counts of a ratio, so that an outcome seen once is weak evidence


@dataclass(frozen=True, slots=True)
class ReportScore:
    """A score ``of`` reports, shape (rounds, size), and the words for what it looks at."""

    name: str
    of: Callable[[Array], Reals]


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Clues:
    """The parts of a round that differ between two data sets.

    Args:
        members: The one whose report differs most, the attacked one, and further ones whose reports differ most.
        telling: Those whose reports differ by more than chance explains; at least the first of ``members``.
        weights: Logarithm of the ratio of the frequencies of each report, shape (size, classes).
        counted: The classes whose numbers of reports differ most: one of two classes, and otherwise two.
        trends: For each of these, 1 if the second data set has more of its reports, and otherwise -1.
    """

    members: Array
    telling: Array
    weights: Reals
    counted: Array
    trends: Reals

    @classmethod
    def of(cls, reports: Array, pair: DataSetPair, classes: int) -> Clues:
        """Compares ``reports``, shape (2, rounds, size), on the two data sets of a ``pair``."""
        size = reports.shape[2]
        offsets = classes * np.arange(size)
        first, second = (
            np.bincount((part + offsets).ravel(), minlength=size * classes).reshape(size, classes) for part in reports
        )
        differences = np.abs(_in_standard_errors(first, second)).max(axis=1)
        order = np.argsort(-differences, kind="stable")
        by_chance = math.sqrt(2 * math.log(size * classes))
        of_totals = _in_standard_errors(first.sum(axis=0), second.sum(axis=0))
        merits = np.abs(of_totals) + _HEAD_START * np.isin(np.arange(classes), pair.labels)
        counted = np.argsort(-merits, kind="stable")[: min(2, classes - 1)]
        return cls(
            members=np.array(list(dict.fromkeys([order[0], pair.member, *order[:_SINGLE_REPORTS]]))),
            telling=order[: max(1, np.count_nonzero(differences > by_chance))],
            weights=_log_ratio(first, second),
            counted=counted,
            trends=np.where(of_totals[counted] < 0, -1.0, 1.0),
        )

    def evidence(self, reports: Array) -> Reals:
        """Returns the logarithm of the likelihood ratio of the telling reports, as if they were independent."""
        return np.asarray(self.weights[self.telling, reports[:, self.telling]].sum(axis=1))

    def counts(self, reports: Array) -> Array:
        """Returns the numbers of reports of the counted classes, shape (rounds, 1 or 2)."""
        return np.column_stack([(reports == int(label)).sum(axis=1, dtype=np.int32) for label in self.counted])


def quick_scores(box: BlackBox, clues: Clues, reports: Array) -> list[ReportScore]:
    """Returns the scores that need no classifier, fitted to ``reports`` of the shape (2, rounds, size)."""

    def counts_as_one_number(rounds: Array) -> Array:
        return np.asarray(clues.counts(rounds) @ (box.size + 1) ** np.arange(len(clues.counted)))

    def with_report_of(member: int) -> ReportScore:
        table = _table(lambda rounds: counts_as_one_number(rounds) * box.classes + rounds[:, member], reports)
        return ReportScore(f"the report of member {member} and {counts}", table)

    counts = "the number of reports of " + " and of ".join(map(str, sorted(clues.counted)))
    first, *further = clues.telling
    telling = f"the reports of {len(clues.telling)} members" if further else f"the report of member {first}"
    return [
        ReportScore(telling, clues.evidence),
        ReportScore(counts, lambda rounds: clues.counts(rounds) @ clues.trends),
        ReportScore(counts, _table(counts_as_one_number, reports)),
        *map(with_report_of, clues.members[:2]),
        *(_own_score(box, column, sign) for column in range(box.statistics(reports[0]).shape[1]) for sign in (1, -1)),
    ]


def classifiers(box: BlackBox, clues: Clues, reports: Array) -> list[ReportScore]:
    """Returns a logistic regression, for evidence that adds up, and boosted trees, for reports that act together."""
    from sklearn.ensemble import HistGradientBoostingClassifier  # scikit-learn takes a second to import
    from sklearn.linear_model import LogisticRegression
    from sklearn.pipeline import make_pipeline
    from sklearn.preprocessing import StandardScaler

    def features(rounds: Array) -> Reals:
        single = [rounds[:, clues.members] == label for label in clues.counted]
        return np.column_stack([clues.evidence(rounds), clues.counts(rounds), *single, box.statistics(rounds)])

    examples = np.vstack([features(part) for part in reports])
    data_sets = np.repeat([0, 1], reports.shape[1])
    scaler = StandardScaler().set_output(transform="default")  # whatever `set_config` says
    linear = make_pipeline(scaler, LogisticRegression(alpha=10.0, max_iter=1000)).fit(examples, data_sets)
    trees = HistGradientBoostingClassifier(
        max_iter=30, learning_rate=0.25, max_leaf_nodes=12, l2_regularization=5.0, early_stopping=False, random_state=0
    ).fit(examples, data_sets)
    return [
        ReportScore("a logistic regression on the reports", lambda rounds: linear.decision_function(features(rounds))),
        ReportScore("boosted trees on the reports", lambda rounds: trees.decision_function(features(rounds))),
    ]


def _own_score(box: BlackBox, column: int, sign: int) -> ReportScore:
    return ReportScore("the mechanism's own statistic", lambda rounds: sign * box.statistics(rounds)[:, column])


def _table(outcome_of: Callable[[Array], Array], reports: Array) -> Callable[[Array], Reals]:
    """Returns the score that looks up how much more often an outcome occurred on the second data set."""
    outcomes, numbers = np.unique(np.concatenate([outcome_of(part) for part in reports]), return_inverse=True)
    first, second = (np.bincount(half, minlength=len(outcomes)) for half in np.split(numbers, 2))
    ratios = _log_ratio(first, second)

    def score(rounds: Array) -> Reals:
        seen = outcome_of(rounds)
        places = np.minimum(np.searchsorted(outcomes, seen), len(outcomes) - 1)
        return np.where(outcomes[places] == seen, ratios[places], 0.0)

    return score


def _log_ratio(first: Array, second: Array) -> Reals:
    return np.log((second + _PRIOR_ROUNDS) / (first + _PRIOR_ROUNDS))


def _in_standard_errors(first: Array, second: Array) -> Reals:
    """Returns the difference of two counts, divided by the standard error that it has for rare outcomes."""
    return np.asarray((second - first) / np.sqrt(first + second + 1.0))
