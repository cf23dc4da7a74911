"""Plans and checks the rosters of a local run once, instead of once in each process.

Features are public, and so are the sizes of the clusters. The launcher plans a roster for each size while the other
processes start. The learner takes over these plans, and the zygote checks their guarantees before it forks. Each peer
still checks its own roster: the check is a function of the same numbers, so its result is already in a cache.
"""

import msgspec
import numpy as np

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.protocol import roster


class ExpectedRosters(msgspec.Struct, frozen=True, array_like=True):
    """Flip probability, delta and minimum pool size for each cluster size of a run, at a target epsilon."""

    target_epsilon: float
    plans: tuple[RosterPlan, ...]

    def take_over(self) -> None:
        """Adds the roster plans to this process's cache, so that they are not computed again."""
        for plan in self.plans:
            planning.remember(plan, self.target_epsilon)

    def check(self) -> None:
        """Computes the guarantee of each plan. Forked processes inherit the results."""
        for plan in self.plans:
            roster.fits(
                plan.size, plan.holding_minimum, plan.flip_probability, self.target_epsilon, plan.num_classes, plan.rule
            )


def expected_rosters(study: LocalRound) -> ExpectedRosters | None:
    """Plans the rosters that a run has if all its peers join. None if there is no flip probability to plan."""
    local = study
    parameters = local.parameters
    if parameters.target_epsilon is None or parameters.masking is not None:
        return None
    clusters = local.clusters
    if clusters is None:
        clusters = Clustering.from_payload(parameters.clustering).assign(local.features)
    counts = np.bincount(clusters)
    sizes = sorted({int(count) for count in counts if count >= max(2, parameters.minimum_size)})
    roster.plan_together(sizes, parameters)
    return ExpectedRosters(parameters.target_epsilon, tuple(roster.plan_for(size, parameters) for size in sizes))
