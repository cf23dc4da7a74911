"""The epsilon that plain resampling would have in place of a user's variant, for the table and the figure."""

from functools import lru_cache

from p2p_labeldp.accounting import cluster
from p2p_labeldp.measuring.row import Row, is_resampling


def epsilon_beside(row: Row) -> float | None:
    """Returns the exact epsilon at the size, the flips and the delta of a variant with two classes; otherwise None."""
    flip = row.flip_probability
    if not row.claim or is_resampling(row) or row.classes != 2 or flip is None or not 0 < flip <= 0.5:
        return None
    return _exact(row.cluster_size, flip, row.delta)


@lru_cache(maxsize=256)  # each table and each figure asks
def _exact(size: int, flip: float, delta: float) -> float:
    return cluster.epsilon(cluster_size=size, flip_probability=flip, delta=delta)
