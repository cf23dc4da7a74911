"""Finds the smallest flip probability that meets several targets, or the smallest cluster for a flip probability.

If all members answer, the calculation is that of ``coalition``. Under any other rule, it is that of ``planning``.
"""

from dataclasses import dataclass

from p2p_labeldp.accounting import cluster, coalition, planning
from p2p_labeldp.accounting.bisection import smallest_integer
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.accounting.distributions import fair_bits
from p2p_labeldp.accounting.five_digits import number, step_of
from p2p_labeldp.accounting.ranges import (
    check_colluders,
    check_count,
    check_delta,
    check_given_flip,
    check_target,
    usual_delta,
)
from p2p_labeldp.accounting.roster_cases import equivalent_roster_rule
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.randomized_response import check_classes, largest_flip, local_epsilon

LEARNER = "learner"
LOCAL = "local"
COALITION = "coalition"


@dataclass(frozen=True, slots=True, kw_only=True)
class Targets:
    """The largest epsilons that a plan may have, one for each adversary.

    Args:
        epsilon: Against the learner alone.
        delta: Delta for ``epsilon`` and ``colluder_epsilon``. Default: 1/s^2.
        local_epsilon: Against the learner with all other members. Default: no such target.
        colluders: Number of members that help the learner.
        colluder_epsilon: Against the learner and the colluders, if there are any. Default: ``epsilon``.
    """

    epsilon: float
    delta: float | None = None
    local_epsilon: float | None = None
    colluders: int = 0
    colluder_epsilon: float | None = None

    def __post_init__(self) -> None:
        check_target(self.epsilon)
        if self.delta is not None:
            check_delta(self.delta)
        if self.local_epsilon is not None:
            check_target(self.local_epsilon, "local_epsilon")
        if self.colluder_epsilon is not None:
            check_target(self.colluder_epsilon, "colluder_epsilon")


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """A flip probability that meets all targets, and its guarantees.

    Args:
        flip_probability: Smallest sufficient flip probability, rounded up to five significant digits.
        epsilon: Resulting epsilon against the learner and the planned number of colluders; at most the target.
        delta: Delta at which ``epsilon`` holds.
        local_epsilon: Epsilon against the learner and all other members together.
        binding: The target that needs the largest flip probability: ``learner``, ``local`` or ``coalition``.
        holding_minimum: Minimum pool size, below which the cluster does not report; None if all members answer.
        rule: The rule under which the plan holds.
    """

    flip_probability: float
    epsilon: float
    delta: float
    local_epsilon: float
    binding: str
    holding_minimum: int | None
    rule: Rule = Rule.ALL_ANSWER


def plan(
    targets: Targets, *, cluster_size: int, num_classes: int = 2, rule: Rule, tolerated_loss: float | None = None
) -> Plan:
    """Returns the plan with the smallest flip probability that meets every target.

    ``rule`` and ``tolerated_loss`` are as ``resolve_rule_and_loss`` returns them, so the loss is None if all answer.

    Raises:
        ClusterTooSmall: The cluster has only one member, and no delta is given.
    """
    assert (tolerated_loss is None) == (rule is Rule.ALL_ANSWER)
    size = check_count(cluster_size, "cluster_size")
    target = float(targets.epsilon)
    target_delta = planning.roster_delta(size) if targets.delta is None else float(targets.delta)
    colluders = check_colluders(targets.colluders, size)
    holding = None if tolerated_loss is None else planning.holding_minimum(size, tolerated_loss)
    classes = check_classes(num_classes)
    if holding is None and classes > 2:  # the bound for several classes is that of a roster which tolerates no loss
        planner = _Planner(size, classes, size, target_delta, equivalent_roster_rule(rule, classes))
    else:
        planner = _Planner(size, classes, holding, target_delta, rule)
    if tolerated_loss is not None and target_delta == usual_delta(size):
        # A round's faster search can end a little higher.
        roster = planning.plan_roster(size, target, tolerated_loss, num_classes=num_classes, rule=rule)
        flips = {LEARNER: roster.flip_probability}
    else:
        flips = {LEARNER: planner.flip_for(0, target)}
    with_colluders = float(targets.colluder_epsilon or target)
    if colluders:
        flips[COALITION] = planner.flip_for(colluders, with_colluders)
    if targets.local_epsilon is not None:
        flips[LOCAL] = planning.flip_for_local_epsilon(targets.local_epsilon, num_classes)
    binding = max(flips, key=lambda name: flips[name])
    flip = flips[binding]
    return Plan(
        flip_probability=flip,
        epsilon=min(planner.epsilon(colluders, flip), with_colluders if colluders else target),  # it is rounded up
        delta=target_delta,
        local_epsilon=local_epsilon(flip, num_classes),
        binding=binding,
        holding_minimum=holding,
        rule=rule,
    )


@dataclass(frozen=True, slots=True)
class _Planner:
    """Finds flip probabilities, and their epsilons, for one cluster at a fixed delta."""

    size: int
    num_classes: int
    holding: int | None
    """Minimum pool size; None for the exact calculation of two classes in which all members answer."""
    delta: float
    rule: Rule

    def flip_for(self, colluders: int, target: float) -> float:
        if self.holding is not None:
            flip = planning.least_roster_flip(
                self.size, self.holding, target, self.delta, colluders, num_classes=self.num_classes, rule=self.rule
            )
        else:
            allowed = self.delta * (1 - planning.MARGIN)  # the search compares delta, which is faster than epsilon
            flip = planning.least_flip(lambda f: coalition.delta(self._coalition(colluders, f), target) <= allowed)
        return self._raise_until_met(flip, colluders, target)

    def _raise_until_met(self, flip: float, colluders: int, target: float) -> float:
        """Returns the smallest flip probability from ``flip`` on whose epsilon, which is rounded up, meets the target.

        That usually takes a step or two. The steps double, so that the search is short even if it has to go far.
        """
        if self.epsilon(colluders, flip) <= target:
            return flip
        largest = largest_flip(self.num_classes)  # its epsilon is 0

        def meets_target(step: int) -> bool:
            return number(step) >= largest or self.epsilon(colluders, number(step)) <= target

        failing_step = step_of(flip)
        distance = 1
        while not meets_target(failing_step + distance):
            failing_step += distance
            distance *= 2
        return min(largest, number(smallest_integer(meets_target, failing_step, failing_step + distance)))

    def epsilon(self, colluders: int, flip: float) -> float:
        if self.holding is None:
            return coalition.epsilon(self._coalition(colluders, flip), self.delta)
        return planning.roster_epsilon(
            self.size, self.holding, flip, self.delta, colluders, num_classes=self.num_classes, rule=self.rule
        )

    def _coalition(self, colluders: int, flip: float) -> Coalition:
        return Coalition(cluster_size=self.size, colluders=colluders, flip_probability=flip)


def plan_of_flip(flip_probability: float, *, cluster_size: int, delta: float | None = None) -> Plan:
    """Returns the guarantees of the cluster that ``least_size`` has found for these arguments."""
    at = planning.roster_delta(cluster_size) if delta is None else delta
    return Plan(
        flip_probability=flip_probability,
        epsilon=cluster.epsilon(cluster_size=cluster_size, flip_probability=flip_probability, delta=at),
        delta=at,
        local_epsilon=local_epsilon(flip_probability),
        binding=LEARNER,
        holding_minimum=None,
    )


def least_size(*, flip_probability: float, target_epsilon: float, delta: float | None = None, most: int = 10**6) -> int:
    """Returns a cluster size that meets the target against the learner, while one member fewer does not.

    For a roster, check the size with ``planning.roster_epsilon``. This function assumes that all members
    take part, so its size can be too small for a real round, in which some may be missing.

    At delta = 1/size^2, a very small cluster can meet a target that a larger one misses, since its delta is large. To
    avoid such sizes, the search halves the size from ``most`` until it misses the target, and then bisects.

    Args:
        target_epsilon: Largest allowed epsilon against the learner alone.
        delta: Delta of the guarantee. Default: 1/size^2 for each size that is tried.
        most: The largest size considered.

    Raises:
        ConfigurationError: Not even ``most`` members meet the target.
    """
    f = check_given_flip(flip_probability)
    target = check_target(target_epsilon)
    fixed = None if delta is None else check_delta(delta)

    def holds(size: int) -> bool:
        if size == 1 and fixed is None:  # 1/s^2 = 1 says nothing
            return False
        target_delta = planning.roster_delta(size) if fixed is None else fixed
        if fair_bits.epsilon(size, f, target_delta) <= target:  # a bound that saves seconds in large clusters
            return True
        return cluster.epsilon(cluster_size=size, flip_probability=f, delta=target_delta) <= target

    high = check_count(most, "most")
    if local_epsilon(f) <= target:  # whatever the size
        return 1 if fixed is not None else min(2, high)
    if not holds(high):
        raise ConfigurationError(
            f"even {high} members do not meet epsilon {target}; use a larger flip probability", field="flip_probability"
        )
    low = high // 2
    while low >= 1 and holds(low):
        high = low
        low //= 2
    return smallest_integer(holds, low, high)
