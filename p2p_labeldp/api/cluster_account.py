"""The function ``account`` and its result: the guarantees that a flip probability gives."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal

from p2p_labeldp.accounting import one_delta, planning, views
from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.ranges import check_colluders, check_delta, check_given_flip, check_size
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.rule_arguments import resolve_rule_and_loss
from p2p_labeldp.accounting.views import PERMUTE, RESAMPLE, FullCluster
from p2p_labeldp.api.accountant import Accountant, conditions_of_rounds
from p2p_labeldp.api.arguments import own_errors
from p2p_labeldp.api.common_arguments import one_value
from p2p_labeldp.config.tolerated_loss import warn_of_wasted_noise
from p2p_labeldp.errors import ConfigurationError, UnsupportedComposition
from p2p_labeldp.events import Adversary
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.tabular import Tabular

# Up to these products of members and rounds, the guarantee against a colluder takes only seconds.
_LARGE_CLUSTER = 20_000
_LARGE_ROSTER = 1000  # if members may fail
_LARGE_CLUSTER_OF_CLASSES = 100

# Above these numbers, the accounting would take too much time or memory.
_MAX_REPORTS = 10**8
_MAX_SIZE_OF_CLASSES = 20_000
_MAX_REPORTS_OF_CLASSES = 200_000
_MAX_FRESH_ROUNDS = 10**6


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class AccountResult(Tabular):
    """Result of ``account``: the guarantees of one cluster. ``frame()`` has a row for each adversary.

    Compare adversaries by ``at_learner_delta``, or by the frame's column ``epsilon_at_learner_delta``.

    Args:
        guarantees: One for each adversary, the learner alone first. Unless a delta was given, those against colluders
            have a much larger delta than the learner's.
        accountant: An accountant that holds these releases, to which further releases can be added.
        rule: The ``Rule`` under which the guarantees hold.
        at_learner_delta: The same adversaries at the delta of the learner alone. The local epsilon keeps delta 0.

    Example:
        >>> from p2p_labeldp import account
        >>> found = account(cluster_size=25, flip_probability=0.1, adversary="malicious")
        >>> [guarantee.view for guarantee in found.guarantees]
        ['learner', 'learner+1', 'learner+all', 'mates']
        >>> [round(guarantee.epsilon, 2) for guarantee in found.at_learner_delta]
        [0.82, 2.15, 2.2, 0.0]
    """

    guarantees: tuple[Guarantee, ...]
    accountant: Accountant | None = None
    rule: Rule = Rule.ALL_ANSWER
    at_learner_delta: tuple[Guarantee, ...] = ()

    @property
    def epsilon(self) -> float:
        """Epsilon against the learner alone."""
        return self.guarantees[0].epsilon

    @property
    def delta(self) -> float:
        """Delta of the guarantee against the learner alone."""
        return self.guarantees[0].delta

    def _compared(self) -> Sequence[Guarantee]:
        """Returns ``at_learner_delta``, or bounds in its place if an earlier version has pickled the result."""
        return self.at_learner_delta or one_delta.comparable(self.guarantees)

    def _row(self, guarantee: Guarantee) -> dict[str, Any]:
        return {key: getattr(guarantee, key) for key in ("view", "epsilon", "delta", "method")} | {"rule": self.rule}

    def _rows(self) -> list[dict[str, Any]]:
        return [
            self._row(guarantee) | {"epsilon_at_learner_delta": compared.epsilon}
            for guarantee, compared in zip(self.guarantees, self._compared(), strict=True)
        ]

    def _shown_rows(self) -> list[dict[str, Any]]:
        return [self._row(guarantee) for guarantee in self._compared()]

    def __repr__(self) -> str:
        others = ", ".join(guarantee.view for guarantee in self.guarantees[1:])
        conditions = conditions_of_rounds(self.accountant.parts) if self.accountant else ""
        return (
            f"epsilon {places_up(self.epsilon)} at delta {digits_up(self.delta)} against the learner{conditions}\n"
            f"frame() and guarantees also have: {others}"
        )


@own_errors
def account(
    *,
    cluster_size: int,
    flip: float | None = None,
    flip_probability: float | None = None,
    delta: float | None = None,
    num_classes: int = 2,
    colluders: Sequence[int] | None = None,
    exchange: Literal["resample", "permute"] = "resample",
    reports: int | None = None,
    rounds: int = 1,
    fresh: bool = False,
    tolerated_loss: float | None = None,
    adversary: Adversary | None = None,
    rule: Rule | str | None = None,
) -> AccountResult:
    """Returns the epsilon and delta that a flip probability gives in one cluster, against every adversary.

    Args:
        cluster_size: Number of members, s, up to 10 million, or 20,000 with more than two classes.
        flip: Probability that a member flips its label. It is required.
        flip_probability: Another name of ``flip``.
        delta: Delta for all adversaries. Default: 1/s^2 for the learner, and a larger value for each coalition.
        num_classes: Number of classes.
        colluders: Numbers of colluding members, each below s, with one guarantee for each. Default: one member, unless
            no accountant covers that or it takes long: above 20,000 members, above 1,000 if members may fail, or above
            100 with more than two classes.
        exchange: How flipped labels are mixed: ``resample`` (as peers do) or ``permute`` (by a trusted shuffler).
        reports: Reports of each round. Default: one from each member.
        rounds: Number of rounds.
        fresh: Whether each round draws new flips.
        tolerated_loss: Fraction of members that may fail to answer. Default: 0.25 (``malicious``) or 0.05.
        adversary: ``malicious`` or ``curious`` for a real round, in place of the rule of that name.
        rule: The threat model, a ``Rule``. Without it and without ``adversary``, the rule is ``all_answer``, or
            ``curious`` if a tolerated loss is given. The numbers of ``all_answer`` do not hold for a real round.

    Raises:
        ConfigurationError: A value is out of range.
        ClusterTooSmall: The cluster has one member, and no delta is given.
        UnsupportedComposition: A combination that this package cannot account for.

    Example:
        >>> from p2p_labeldp import account
        >>> found = account(cluster_size=25, flip=0.1, adversary="malicious")
        >>> round(found.epsilon, 2), found.delta
        (0.82, 0.0016)
    """
    flip_probability = one_value(flip=flip, flip_probability=flip_probability)
    if flip_probability is None:
        raise TypeError("account() missing 1 required keyword-only argument: 'flip' (or 'flip_probability')")
    rule, tolerated_loss = resolve_rule_and_loss(rule, adversary, tolerated_loss)
    warn_of_wasted_noise(tolerated_loss, rule.adversary)
    full = FullCluster(
        cluster_size=check_size(cluster_size),
        flip_probability=check_given_flip(flip_probability, num_classes),
        num_classes=num_classes,
        exchange=exchange,
        reports=reports,
        rounds=rounds,
        fresh=fresh,
    )
    _check_affordable(full)
    if colluders is None:
        colluders = _default_colluders(full, rule)
    else:
        colluders = [check_colluders(count, cluster_size) for count in colluders]
    learner_delta = planning.roster_delta(cluster_size) if delta is None else check_delta(delta)
    roster = None if tolerated_loss is None else _roster_of(full, rule, tolerated_loss, learner_delta)

    def guarantees_at(coalition_delta: float | None) -> list[Guarantee]:
        if roster is None:
            return views.views(full, delta=coalition_delta, colluders=colluders)
        return views.roster_views(plan=roster, colluders=colluders, coalition_delta=coalition_delta)

    guarantees = guarantees_at(None if delta is None else learner_delta)
    has_larger_delta = any(guarantee.delta > learner_delta for guarantee in guarantees)
    compared = one_delta.comparable(guarantees_at(learner_delta) if has_larger_delta else guarantees)
    return AccountResult(
        guarantees=tuple(guarantees), accountant=_recorded(full, roster), rule=rule, at_learner_delta=tuple(compared)
    )


def _check_affordable(full: FullCluster) -> None:
    has_more_classes = full.num_classes > 2
    if has_more_classes and full.cluster_size > _MAX_SIZE_OF_CLASSES:
        raise ConfigurationError(
            f"{full.cluster_size} given; it must be from 1 to {_MAX_SIZE_OF_CLASSES} with more than 2 classes",
            field="cluster_size",
        )
    reports = full.reports_of_same_flips
    most = _MAX_REPORTS_OF_CLASSES if has_more_classes else _MAX_REPORTS
    if reports > most:
        raise ConfigurationError(
            f"{reports} given, counting all rounds that reuse the flipped labels; the maximum is {most}",
            field="reports",
        )


def _default_colluders(full: FullCluster, rule: Rule) -> list[int]:
    """Returns one colluder if that guarantee can be computed in seconds, and otherwise none."""
    large = _LARGE_CLUSTER if full.num_classes == 2 else _LARGE_CLUSTER_OF_CLASSES
    if rule.pool:
        large = min(large, _LARGE_ROSTER)
    is_quick = full.cluster_size * full.rounds <= large
    return [1] if full.cluster_size > 1 and full.is_one_report_each and is_quick else []


def _roster_of(full: FullCluster, rule: Rule, tolerated_loss: float, delta: float) -> planning.RosterPlan:
    """Returns the same cluster in a round in which members may fail."""
    if full.exchange != RESAMPLE or not full.is_one_report_each or full.rounds > 1:
        raise UnsupportedComposition(
            "a tolerated loss or an adversary describes one round of resampling with one report per member; leave"
            " out exchange, reports and rounds, and add up several rounds with an Accountant"
        )
    return planning.RosterPlan(
        size=full.cluster_size,
        delta=delta,
        holding_minimum=planning.holding_minimum(full.cluster_size, tolerated_loss),
        flip_probability=full.flip_probability,
        num_classes=full.num_classes,
        rule=rule,
    )


def _recorded(full: FullCluster, roster: planning.RosterPlan | None) -> Accountant:
    """Returns an accountant with one release for each set of flipped labels."""
    release_count = full.rounds if full.fresh else 1
    if release_count > _MAX_FRESH_ROUNDS:
        raise ConfigurationError(
            f"{release_count} given; with fresh flips, the maximum is {_MAX_FRESH_ROUNDS}", field="rounds"
        )
    members = Members(
        size=full.cluster_size,
        flip_probability=full.flip_probability,
        holding_minimum=None if roster is None else roster.holding_minimum,
        adversary=None if roster is None else roster.rule.adversary,
    )
    is_one_round = full.fresh or full.exchange == PERMUTE  # another permutation of the same flips adds nothing
    release = LabelRounds(
        clusters=(members,),
        num_classes=full.num_classes,
        rounds=1 if is_one_round else full.rounds,
        exchange=full.exchange,
        reports=None if full.reports == full.cluster_size else full.reports,
    )
    accountant = Accountant()
    accountant.record(*[release] * release_count)
    return accountant
