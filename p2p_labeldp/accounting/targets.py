"""Finds the smallest flip probability that meets several targets, or the smallest cluster for a flip probability.

``planning`` plans a roster whose members may fail to answer; without a tolerated loss the plan here is for exactly s
answers from s members.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from p2p_labeldp.accounting import cluster, coalition, planning
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.accounting.ranges import check_count, check_delta, check_flip, check_target
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.randomized_response import check_classes, local_epsilon

LEARNER, LOCAL, COALITION = "learner", "local", "coalition"


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """A flip probability that meets all targets, and its guarantees.

    Args:
        flip_probability: The smallest, to five significant digits, rounded up.
        epsilon: Evaluated at this flip, against the learner with the colluders planned for; at most the target.
        delta: Delta at which ``epsilon`` holds.
        local_epsilon: Against the learner with all other members.
        binding: The target that asks for the most flips: ``learner``, ``local`` or ``coalition``.
        holding_minimum: h, if a loss is tolerated, otherwise None.
    """

    flip_probability: float
    epsilon: float
    delta: float
    local_epsilon: float
    binding: str
    holding_minimum: int | None


def plan(
    *,
    cluster_size: int,
    target_epsilon: float,
    delta: float | None = None,
    local_target: float | None = None,
    colluders: int = 0,
    coalition_target: float | None = None,
    tolerated_loss: float | None = None,
    num_classes: int = 2,
) -> Plan:
    """Returns the plan with the smallest flip probability that meets every target.

    Args:
        cluster_size: Number of members, s.
        target_epsilon: Against the learner alone at ``delta``.
        delta: 1/s^2 if not given.
        local_target: Optional target against the learner with all other members.
        colluders: t members, following the protocol, that the learner may work with.
        coalition_target: Against the learner with the colluders, at ``delta``; ``target_epsilon`` if not given. Unused
            without colluders.
        tolerated_loss: Share of members that may fail to answer; None plans for s answers from s.
        num_classes: K. For K > 2 the certified bound of a roster is used, with h = s if no loss is tolerated.

    Raises:
        ConfigurationError: A target or a share is out of range.
        ClusterTooSmall: s = 1 without a delta.
    """
    size = check_count(cluster_size, "cluster_size")
    target = check_target(target_epsilon)
    at = planning.roster_delta(size) if delta is None else check_delta(delta)
    holding = None if tolerated_loss is None else planning.holding_minimum(size, tolerated_loss)
    planner = _Planner(size, check_classes(num_classes), holding, at)
    flips = {LEARNER: planner.flip_for(0, target)}
    with_colluders = target if coalition_target is None else check_target(coalition_target, "coalition_target")
    if check_count(colluders, "colluders", least=0):
        flips[COALITION] = planner.flip_for(colluders, with_colluders)
    if local_target is not None:
        least = check_target(local_target, "local_target")
        flips[LOCAL] = planning.least_flip(lambda f: local_epsilon(f, num_classes) <= least, num_classes)
    binding = max(flips, key=lambda name: flips[name])
    flip = flips[binding]
    return Plan(
        flip_probability=flip,
        epsilon=planner.epsilon(colluders, flip),
        delta=at,
        local_epsilon=local_epsilon(flip, num_classes),
        binding=binding,
        holding_minimum=holding,
    )


@dataclass(frozen=True, slots=True)
class _Planner:
    """A cluster to plan for, and the delta of its targets."""

    size: int
    num_classes: int
    holding: int | None
    delta: float

    def flip_for(self, colluders: int, target: float) -> float:
        if self._as_roster:
            flip = planning.least_roster_flip(
                self.size, self._holding_minimum, target, self.delta, colluders, num_classes=self.num_classes
            )
        else:
            flip = planning.least_flip(self._holds(colluders, target))
        while self.epsilon(colluders, flip) > target:  # rounding of eps itself; a step or two
            flip = planning.next_flip(flip, self.num_classes)
        return flip

    def epsilon(self, colluders: int, flip: float) -> float:
        if self._as_roster:
            return planning.roster_epsilon(
                self.size, self._holding_minimum, flip, self.delta, colluders, num_classes=self.num_classes
            )
        with_colluders = Coalition(cluster_size=self.size, colluders=colluders, flip_probability=flip)
        return coalition.epsilon(with_colluders, self.delta)

    @property
    def _as_roster(self) -> bool:
        return self.holding is not None or self.num_classes > 2

    @property
    def _holding_minimum(self) -> int:
        return self.size if self.holding is None else self.holding

    def _holds(self, colluders: int, target: float) -> Callable[[float], bool]:
        """Returns a test whether a flip probability meets the target. It computes delta, which is faster than eps."""
        room, size = self.delta * (1 - planning.MARGIN), self.size
        if colluders:
            return lambda f: (
                coalition.delta(Coalition(cluster_size=size, colluders=colluders, flip_probability=f), target) <= room
            )
        return lambda f: cluster.profile(cluster_size=size, flip_probability=f, epsilons=[target])[0].delta <= room


def least_size(*, flip_probability: float, target_epsilon: float, delta: float | None = None, most: int = 10**6) -> int:
    """Returns a cluster size that meets the target against the learner, while one member fewer does not.

    At delta = 1/s^2 a very small cluster can meet a target that a larger one misses, since its delta is large. The
    returned size is above all such gaps that a search by doubling finds.

    Args:
        flip_probability: Probability f that a label is flipped.
        target_epsilon: Against the learner.
        delta: 1/s^2 of each size if not given.
        most: The largest size considered.

    Raises:
        ConfigurationError: Not even ``most`` members meet the target.
    """
    f, target = check_flip(flip_probability), check_target(target_epsilon)
    fixed = None if delta is None else check_delta(delta)

    def holds(size: int) -> bool:
        if size == 1 and fixed is None:  # 1/s^2 = 1 says nothing
            return False
        at = planning.roster_delta(size) if fixed is None else fixed
        return cluster.epsilon(cluster_size=size, flip_probability=f, delta=at) <= target

    high = check_count(most, "most")
    if local_epsilon(f) <= target:  # whatever the size
        return 1 if fixed is not None else min(2, high)
    if not holds(high):
        raise ConfigurationError(
            f"even {high} members do not meet epsilon {target}; use a larger flip probability", field="flip_probability"
        )
    low = high // 2
    while low >= 1 and holds(low):
        low, high = low // 2, low
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (low, middle) if holds(middle) else (middle, high)
    return high
