"""The means other than scores that the table and the figure can show. Each is a function that reads it from a point."""

from collections.abc import Callable, Sequence

from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.sweeping.means import Average, PointMeans
from p2p_labeldp.sweeping.record import SweepRecord, points_of
from p2p_labeldp.user_io.wording import TimeUnit, unit_for

Quantity = Callable[[PointMeans], Average]


def reported_share(point: PointMeans) -> Average:
    return point.reported_share


def flips(point: PointMeans) -> Average:
    return point.mean_flip_probability


def duration(point: PointMeans) -> Average:
    return point.round_seconds


def messages(point: PointMeans) -> Average:
    return point.messages_per_peer


def heterogeneity(point: PointMeans) -> Average:
    return point.heterogeneity


def excess_risk(point: PointMeans) -> Average:
    return point.excess_risk


def epsilon(point: PointMeans) -> Average:
    return Average(point.epsilon)


def delta(point: PointMeans) -> Average:
    return Average(point.delta)


def local_epsilon(point: PointMeans) -> Average:
    return Average(point.local_epsilon)


GUARANTEES = (epsilon, delta, local_epsilon)
"""These are the largest values of the runs, so they have no interval."""


def values_of(points: Sequence[PointMeans], quantity: Quantity) -> list[float]:
    """Returns the values of those points that have the quantity."""
    return [mean for point in points if (mean := quantity(point).mean) is not None]


def is_shown(sweep: SweepRecord, quantity: Quantity) -> bool:
    """Returns whether any point has this quantity. An epsilon that only repeats its varied target does not count.

    The flips are the price of the tolerated loss, so they are shown only where that is varied. Likewise, the
    heterogeneity and the excess risk are the price of large clusters, and are shown where the clusters are varied.
    """
    if quantity in (heterogeneity, excess_risk) and not any(key.startswith("clusters.") for key in sweep.varied):
        return False
    if quantity is flips and "mechanism.tolerated_loss" not in sweep.varied:
        return False
    points = [point for point in points_of(sweep) if quantity(point).mean is not None]
    return any(quantity is not epsilon or point.epsilon != point.settings.get(EPSILON.key) for point in points)


def time_unit(sweep: SweepRecord) -> TimeUnit:
    """Returns the unit of all durations in the table and the figure, which is that of the longest mean."""
    return unit_for(max(values_of(points_of(sweep), duration), default=0.0))
