"""``plan``, which needs only the accountant. It has a module of its own, so that importing it loads nothing else."""

from dataclasses import asdict, dataclass
from typing import Any

from p2p_labeldp.accounting import targets
from p2p_labeldp.accounting.ranges import check_size
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.rule_arguments import resolve_rule_and_loss
from p2p_labeldp.api.arguments import own_errors, warn_of_unused
from p2p_labeldp.config.tolerated_loss import warn_of_wasted_noise
from p2p_labeldp.events import Adversary
from p2p_labeldp.user_io.tabular import Tabular


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanResult(Tabular):
    """Result of ``plan``: the smallest flip probability, and the guarantees that it gives. ``frame()`` has one row.

    Args:
        flip_probability: Probability that a member flips its label.
        epsilon: Epsilon at ``delta`` against the learner, with the colluding members that were planned for.
        delta: Delta at which ``epsilon`` holds: as given, or 1/s^2 for a cluster of s members.
        local_epsilon: Epsilon against the learner with all other members.
        binding: The target that needs the most flips: ``learner``, ``coalition`` or ``local``.
        holding_minimum: Minimum pool size, below which no member reports; None if all answer.
        rule: The ``Rule`` under which the plan holds.

    Example:
        >>> from p2p_labeldp import plan
        >>> planned = plan(cluster_size=100, epsilon=1.0, local_epsilon=3.0, adversary="malicious")
        >>> planned.binding, round(planned.flip_probability, 3), planned.holding_minimum
        ('local', 0.047, 75)
    """

    flip_probability: float
    epsilon: float
    delta: float
    local_epsilon: float
    binding: str
    holding_minimum: int | None
    rule: Rule = Rule.ALL_ANSWER

    def _rows(self) -> list[dict[str, Any]]:
        return [asdict(self)]


@own_errors
def plan(
    *,
    cluster_size: int,
    epsilon: float,
    delta: float | None = None,
    num_classes: int = 2,
    local_epsilon: float | None = None,
    colluders: int = 0,
    colluder_epsilon: float | None = None,
    tolerated_loss: float | None = None,
    adversary: Adversary | None = None,
    rule: Rule | str | None = None,
) -> PlanResult:
    """Returns the smallest flip probability at which a cluster meets your targets for epsilon.

    Args:
        cluster_size: Number of members, s, up to 10 million.
        epsilon: Target against the learner alone, at ``delta``.
        delta: Delta at which the targets must hold. Default: 1/s^2.
        num_classes: Number of classes; for more than two the flip probability follows from an upper bound.
        local_epsilon: Target against the learner with all other members. Default: no such target.
        colluders: Number of members that collude with the learner and follow the protocol.
        colluder_epsilon: Target against the learner with the colluding members, at ``delta``. Default: ``epsilon``.
        tolerated_loss: Fraction of members that may fail to answer. Default: 0.25 (``malicious``) or 0.05.
        adversary: ``malicious`` or ``curious`` for a real round, in place of the rule of that name.
        rule: The threat model, a ``Rule``. Without it and without ``adversary``, the rule is ``all_answer``, or
            ``curious`` if a tolerated loss is given. The numbers of ``all_answer`` do not hold for a real round.

    Raises:
        ConfigurationError: A target or a fraction is out of range.
        ClusterTooSmall: The cluster has one member, and no delta is given.

    Example:
        >>> from p2p_labeldp import plan
        >>> plan(cluster_size=100, epsilon=1.0, adversary="malicious").flip_probability
        0.027279
        >>> plan(cluster_size=100, epsilon=1.0, rule="all_answer").flip_probability
        0.023421
    """
    rule, tolerated_loss = resolve_rule_and_loss(rule, adversary, tolerated_loss)
    warn_of_wasted_noise(tolerated_loss, rule.adversary)
    wanted = targets.Targets(
        epsilon=epsilon,
        delta=delta,
        local_epsilon=local_epsilon,
        colluders=colluders,
        colluder_epsilon=colluder_epsilon,
    )
    planned = targets.plan(
        wanted, cluster_size=check_size(cluster_size), num_classes=num_classes, rule=rule, tolerated_loss=tolerated_loss
    )
    if not colluders:
        warn_of_unused("without colluders; give their number", colluder_epsilon=colluder_epsilon)
    return PlanResult(**asdict(planned))
