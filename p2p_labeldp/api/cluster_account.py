"""The function ``account`` and its result: the guarantees that a flip probability gives."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal

from p2p_labeldp.accounting import one_delta, planning, views
from p2p_labeldp.accounting.guarantee import Guarantee
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.rule_arguments import resolve_rule_and_loss
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.api.accountant import Accountant, conditions_of_rounds
from p2p_labeldp.api.arguments import own_errors, warn_of_unused
from p2p_labeldp.api.common_arguments import one_value
from p2p_labeldp.config.tolerated_loss import warn_of_wasted_noise
from p2p_labeldp.events import Adversary
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.tabular import Tabular

DEFAULT_COALITION = (1,)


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
    colluders: Sequence[int] = DEFAULT_COALITION,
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
        cluster_size: Number of members, s.
        flip: Probability that a member flips its label. It is required.
        flip_probability: Another name of ``flip``.
        delta: Delta for all adversaries. Default: 1/s^2 for the learner, and a larger value for each coalition.
        num_classes: Number of classes.
        colluders: Numbers of colluding members, with one guarantee for each. Numbers too large for the cluster are left
            out. Default: one member, unless several rounds draw new flips or ``reports`` differs from the cluster size.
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
    anew = fresh and rounds > 1
    if colluders == DEFAULT_COALITION and (anew or reports not in (None, cluster_size)):
        colluders = ()
    guarantees_at = partial(
        views.views,
        cluster_size=cluster_size,
        flip_probability=flip_probability,
        num_classes=num_classes,
        colluders=colluders,
        exchange=exchange,
        reports=reports,
        rounds=rounds,
        fresh=fresh,
        tolerated_loss=tolerated_loss,
        rule=rule,
    )
    guarantees = guarantees_at(delta=delta)
    learner_delta = guarantees[0].delta
    has_larger_delta = any(guarantee.delta > learner_delta for guarantee in guarantees)
    compared = one_delta.comparable(guarantees_at(delta=learner_delta) if has_larger_delta else guarantees)
    if colluders is not DEFAULT_COALITION:
        too_many = [count for count in colluders if count >= cluster_size]
        if too_many:
            reason = f"for {too_many[0]}, because a cluster of {cluster_size} has fewer other members"
            warn_of_unused(reason, colluders=too_many)
    holding = None if tolerated_loss is None else planning.holding_minimum(cluster_size, tolerated_loss)
    members = Members(
        size=cluster_size, flip_probability=flip_probability, holding_minimum=holding, adversary=rule.adversary
    )
    release = LabelRounds(
        clusters=(members,),
        num_classes=num_classes,
        rounds=1 if anew or exchange == PERMUTE else rounds,  # another permutation of the same flips adds nothing
        exchange=exchange,
        reports=None if reports == cluster_size else reports,
    )
    accountant = Accountant()
    release_count = rounds if anew else 1
    accountant.record(*[release] * release_count)
    return AccountResult(
        guarantees=tuple(guarantees), accountant=accountant, rule=rule, at_learner_delta=tuple(compared)
    )
