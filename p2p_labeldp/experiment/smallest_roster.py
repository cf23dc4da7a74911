"""Says before a round how small its smallest roster will be. That roster has the largest delta, 1/s^2 for s members.

Often the rows of the clusters are exactly the peers, and the sizes are known. But chance decides them in three cases:

* Independent peers choose among the copies of their cluster by their random ids (``data.copies``).
* A learner's rows are only a sample of the peers that it expects.
* Only some of the peers join, because the quorum is lower, or because simulated peers are offline.

The mean size then promises too much. For example, the smallest of 96 copies with a mean of 50 typically has 34 members.
So we take a size that all rosters reach in 19 of 20 rounds. It is an estimate, which assumes that the peers come as
planned. Only the minimum size is certain, because every peer refuses a smaller roster.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustering, Floats, Ids

RISK = 1 / 20
"""Probability with which a round may have a roster below the estimate."""
_KNOWN = 1e-7  # the relative variance of a probability that is known; 0 has no beta distribution


class SmallestRoster(NamedTuple):
    """The ``members`` of the smallest roster. If it ``is_by_chance``, they are the estimate of this module."""

    members: int
    is_by_chance: bool = False

    @property
    def delta_text(self) -> str:
        """Its delta, as a fraction."""
        return f"1/{self.members**2:,}"

    def forecast(self, config: Config) -> str:
        """Returns a sentence for a note on clusters whose sizes chance decides."""
        delta = f", for a delta of at most {self.delta_text}" if config.resamples else ""
        if self.members == _minimum_size(config):
            return f"The smallest can have just the minimum of {self.members:,} members{delta}"
        return f"If the peers come as planned, the smallest will probably have {self.members:,} members or more{delta}"


class _Sizes(NamedTuple):
    """The size of each cluster, as the number of its ``candidates`` who join it, each with the ``probability``.

    That probability can itself be uncertain, with a ``relative_variance``. So the size is beta-binomial.
    """

    candidates: Ids
    probability: Floats
    relative_variance: Floats


def of_clusters(config: Config, clustering: Clustering, sizes: Ids, *, table_rows: int | None) -> SmallestRoster:
    """Returns the smallest roster of a round. ``sizes`` and ``table_rows`` are as in ``PreparedRun``."""
    if table_rows is None:
        return of_rows(config, sizes)
    return _smallest(config, _among_independent_peers(config, clustering, sizes, table_rows))


def of_rows(config: Config, cluster_sizes: Sequence[int] | Ids) -> SmallestRoster:
    """Like ``of_clusters``, if each row is a peer that is given its cluster, as in a simulation or in ``deploy``."""
    sizes = np.asarray(cluster_sizes)
    rows = int(sizes.sum())
    joining = min(config.exchange.quorum or rows, rows)
    # Drawing without replacement varies less than either of two binomial distributions. This is the narrower one.
    candidates = np.minimum(sizes, joining)
    probability = np.maximum(sizes, joining) / rows * (1 - config.conditions.outage_share)
    return _smallest(config, _Sizes(candidates, probability, np.zeros(len(sizes))))


def _among_independent_peers(config: Config, clustering: Clustering, sizes: Ids, table_rows: int) -> _Sizes:
    """Describes the clusters that a learner has fitted to so many rows.

    The ``sizes`` count rows or expected peers. A sample shows only roughly which share of the peers a cluster will get.
    A few invented rows hardly show it at all, so their estimate is mostly the minimum size.
    """
    original = copies.originals(clustering)
    copy_count = np.bincount(original)[original]
    undivided_sizes = np.bincount(original, weights=sizes)[original].astype(np.int64)
    peers = config.exchange.quorum or table_rows
    if peers == table_rows:
        return _Sizes(undivided_sizes, 1 / copy_count, np.zeros(len(sizes)))

    share = undivided_sizes / sizes.sum()
    candidates = np.where(share > 0, peers, 0)
    of_sample = (1 - share) / np.maximum(share * (table_rows + 1), 1)  # that of a beta distribution with these rows
    return _Sizes(candidates, share / copy_count, of_sample)


def _smallest(config: Config, sizes: _Sizes) -> SmallestRoster:
    is_by_chance = (sizes.probability < 1) & (sizes.candidates > 0)
    least = _minimum_size(config)
    known = min((size for size in sizes.candidates[~is_by_chance].tolist() if size >= least), default=None)
    if not is_by_chance.any():
        return SmallestRoster(known or least)
    # A cluster below the minimum size is merged or left out, and a merged roster can have just the minimum.
    estimate = max(_reached_by_all(np.column_stack(sizes).astype(np.float64)[is_by_chance]), least)
    if known is not None and known <= estimate:
        return SmallestRoster(known)
    return SmallestRoster(estimate, is_by_chance=True)


def _reached_by_all(clusters: Floats) -> int:
    """Returns the largest size for which the probabilities that a cluster stays below it add up to at most ``RISK``.

    Each row of ``clusters`` has the three values of ``_Sizes``.
    """
    from scipy.stats import betabinom

    kinds, clusters_of_kind = np.unique(clusters, axis=0, return_counts=True)
    candidates, probability, relative_variance = kinds.T
    concentration = (1 - probability) / (probability * np.maximum(relative_variance, _KNOWN)) - 1
    concentration = np.maximum(concentration, 1)
    members = np.arange(int((candidates * probability).min()) + 1)[:, None]
    chances = betabinom.pmf(members, candidates, concentration * probability, concentration * (1 - probability))
    clusters_up_to = np.cumsum(chances @ clusters_of_kind)
    return int((clusters_up_to <= RISK).sum())


def _minimum_size(config: Config) -> int:
    return max(config.clusters.minimum_size, config.policy.minimum_size)
