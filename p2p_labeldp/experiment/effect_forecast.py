"""Foresees whose effects a round can estimate, and tries what would give more. It reads no label.

The forecast applies the checks of the fit itself, at risks of one half. It cannot know that a class is rare, or that a
column almost decides the label, so the result can still have fewer effects. A column counts as *estimable* if one of
its features is, because most tables have a rare category that no round could estimate.

A remedy is tried by forming its clusters. That uses a sample of the rows, so it takes the same short time for any
table. A sample allows fewer clusters than the whole table, so the trial errs on the safe side.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import accumulate

import numpy as np

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.config import Config
from p2p_labeldp.data import copies, kmeans_clusters, sized_clusters
from p2p_labeldp.data.clustering import Floats, Ids
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED
from p2p_labeldp.mechanisms import kinds, masked_counts, uniform_rr
from p2p_labeldp.mechanisms.group_totals import GroupTotals
from p2p_labeldp.protocol import manifest_size
from p2p_labeldp.results import feature_odds, log_odds_ratios
from p2p_labeldp.results.separation import MOST_FEATURES

KINDS = (kinds.RESAMPLING, masked_counts.KIND.key, uniform_rr.KIND.key)
"""The private mechanisms that have effects."""
_TRIED_ROWS = 2500
_TRIED_WIDTHS = (20, 12, 8, 6, 5, 4, 3, 2, 1)  # numbers of columns
_LARGEST_PLANNED = 100  # members; a larger cluster takes longer to plan, and needs fewer flips


@dataclass(frozen=True, slots=True, kw_only=True)
class RoundDesign:
    """What the forecast needs to know of a round with two classes.

    Args:
        kind: One of ``KINDS``.
        epsilon: The target, unless there is a ``flip_probability``.
        flip_probability: That of every cluster, if it is given.
        tolerated_loss: As in the configuration.
        minimum_size: Size below which a cluster is merged.
        size: The ``clusters.size``, if the round has one.
        has_groups: Whether the user has given the clusters.
        can_have_size: Whether the user could give a ``size``. A study has no such setting.
    """

    kind: str = kinds.RESAMPLING
    epsilon: float | None
    flip_probability: float | None = None
    tolerated_loss: float
    minimum_size: int
    size: int | None = None
    has_groups: bool = False
    can_have_size: bool = True

    @classmethod
    def of(cls, config: Config, *, has_groups: bool = False) -> RoundDesign:
        """Returns the design of a configured round."""
        return cls(
            kind=config.mechanism.kind,
            epsilon=config.mechanism.target_epsilon,
            flip_probability=config.mechanism.flip_probability,
            tolerated_loss=config.mechanism.tolerated_loss,
            minimum_size=max(config.clusters.minimum_size, config.policy.minimum_size),
            size=config.clusters.size,
            has_groups=has_groups,
        )

    @property
    def forms_clusters(self) -> bool:
        """Whether the effects rest on clusters that follow from the columns."""
        return not self.has_groups and self.kind != uniform_rr.KIND.key

    def totals(self, clusters: Ids, growth: float) -> GroupTotals:
        """Describes the noise of a round that has ``growth`` people for each of these rows. All labels are 0."""
        labels = np.zeros(len(clusters), dtype=np.int64)
        epsilon = self.epsilon or 1.0
        flip = self.flip_probability
        if self.kind == uniform_rr.KIND.key:
            own_flip = math.exp(-epsilon) / (1 + math.exp(-epsilon)) if flip is None else flip
            return GroupTotals.of_reports(np.arange(len(clusters)), labels, own_flip)
        if self.kind == masked_counts.KIND.key:  # the noise of a count does not grow with its members
            scale = float(masked_counts.MaskedCounts.calibrated(num_classes=2, epsilon=epsilon).noise_scale)
            return replace(GroupTotals.of_reports(clusters, labels, 0.0), variance=2 * scale**2 / growth, flips=None)
        if flip is None:
            size = round(np.clip(growth * len(clusters) / len(np.unique(clusters)), 2, _LARGEST_PLANNED))
            [plan] = planning.plan_rosters([size], epsilon, self.tolerated_loss, rule=Rule.CURIOUS)
            flip = plan.flip_probability
        return GroupTotals.of_reports(clusters, labels, flip)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class EffectForecast:
    """A round before its labels.

    Args:
        design: Its settings.
        columns: The columns from which the features come.
        rows: The features of its people, or of people like them, shape (n, d).
        clusters: Their clusters, shape (n,).
        people: Number of people who are expected.
    """

    design: RoundDesign
    columns: Sequence[ColumnReading]
    rows: Floats
    clusters: Ids
    people: int

    def estimable(self) -> list[str]:
        """Returns the names of the columns of which the round can estimate an effect."""
        if self.rows.shape[1] > MOST_FEATURES:
            return []
        terms = feature_odds.terms_of(self.rows, self.columns)
        growth = self.people / len(self.rows)
        are_stated = log_odds_ratios.foreseen(self.design.totals(self.clusters, growth), terms.values, growth=growth)
        return list(dict.fromkeys(one.column for one, stated in zip(terms.effects, are_stated, strict=True) if stated))

    def are_few(self, estimable: Sequence[str]) -> bool:
        """Returns whether these are at most half of the columns."""
        return 2 * len(estimable) <= len(self.columns)

    def better_size(self) -> int | None:
        """Returns a cluster size with which most columns are estimable; None if the trial finds none."""
        design = self.design
        width = self.rows.shape[1]
        # The noise of masked counts is larger in smaller clusters, and their suggested size allows for that.
        if design.kind != kinds.RESAMPLING or design.has_groups or not design.can_have_size or width > MOST_FEATURES:
            return None
        growth = suggested_clusters.called_members(2, design.epsilon or 1.0) / suggested_clusters.CALLED_MEMBERS
        least = max(design.minimum_size, manifest_size.smallest_size(self.people, width, ("no", "yes")))
        size = max(round(suggested_clusters.EQUAL_MEMBERS * growth), least)
        if size == design.size or min(self.people, len(self.rows), _TRIED_ROWS) // size <= width:
            return None
        finer = replace(self._sample(), design=replace(design, size=size))
        return size if finer._works_with(range(len(self.columns))) else None

    def columns_that_can_stay(self) -> int | None:
        """Returns a number of columns of which most are estimable; None if the trial finds none.

        Nobody knows which ones the user will keep. So the number must hold for the first, the last and scattered ones.
        """
        sample = self._sample()
        count = len(self.columns)
        for width in _TRIED_WIDTHS:
            choices = range(width), range(count - width, count), range(count // width // 2, count, count // width or 1)
            if width < count and all(sample._works_with(places[:width]) for places in choices):
                return width
        return None

    def _sample(self) -> EffectForecast:
        order = np.argsort(copies.keys_of(self.rows), kind="stable")  # the table's own order could depend on labels
        chosen = np.random.default_rng(PUBLIC_SEED).permutation(order)[:_TRIED_ROWS]
        return replace(self, rows=self.rows[chosen], clusters=self.clusters[chosen])

    def _works_with(self, places: Sequence[int]) -> bool:
        """Returns whether most of these columns are estimable if the round has no others."""
        starts = [0, *accumulate(len(column.features) for column in self.columns)]
        features = [feature for place in places for feature in range(starts[place], starts[place + 1])]
        if len(features) > MOST_FEATURES:
            return False
        trial = replace(self, columns=[self.columns[place] for place in places], rows=self.rows[:, features])
        if self.design.forms_clusters:
            trial = replace(trial, clusters=trial._clustered())
        return not trial.are_few(trial.estimable())

    def _clustered(self) -> Ids:
        rows = self.rows
        if self.design.size is not None:
            size = max(self.design.size, self.design.size * len(rows) // self.people)
            return sized_clusters.clustered(rows, size=min(size, len(rows))).clusters
        least = min(max(self.design.minimum_size, self.design.minimum_size * len(rows) // self.people), len(rows))
        count = min(len(np.unique(self.clusters)), len(rows) // least)
        return kmeans_clusters.clustered(rows, count=count, minimum_size=least, seed=PUBLIC_SEED).clusters
