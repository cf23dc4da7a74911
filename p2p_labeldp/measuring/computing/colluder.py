"""Computes what it costs if one member of the measured cluster helps the learner."""

import msgspec

from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.planning import RosterPlan, roster_delta
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.views import FullCluster, roster_views, views
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import Row, is_resampling


def guarantee(settings: MeasureSettings, size: int, flip: float, *, delta: float | None = None) -> Guarantee:
    """Returns the guarantee against the learner and one colluder, by default at the larger delta of ``views``."""
    pool = settings.pool_at(size)
    if pool is None:
        full = FullCluster(cluster_size=size, flip_probability=flip, num_classes=settings.classes)
        return views(full, delta=delta)[1]
    rule = Rule.of(settings.adversary_at(size) or settings.config.exchange.adversary or "curious")
    # Peers can leave a measured cluster only if it has two classes, which is the default of a plan.
    plan = RosterPlan(size=size, delta=roster_delta(size), holding_minimum=pool, flip_probability=flip, rule=rule)
    return roster_views(plan=plan, coalition_delta=delta)[1]


def completed(settings: MeasureSettings, row: Row) -> Row:
    """Returns the row with its ``colluder_epsilon``, which the saved rows of earlier versions lack."""
    if row.colluder_epsilon is not None or not is_resampling(row):
        return row
    assert row.flip_probability is not None
    epsilon = guarantee(settings, row.cluster_size, row.flip_probability, delta=row.delta).epsilon
    # Both values can be upper bounds, and the colluder's may be the tighter one. A larger bound holds as well.
    return msgspec.structs.replace(row, colluder_epsilon=max(epsilon, row.epsilon))
