"""A peer's own privacy limits, and the check of a round against them.

The learner chooses the parameters of a round, but the peer's label is at stake. So the peer's user can set limits in a
``Policy``, and the peer refuses a round that exceeds them. It checks twice, both times before it releases its label:

1. Before it joins, it checks the manifest: the learner, the classes, the mechanism and the minimum size of a cluster.
2. When it gets the roster of its cluster, it checks the privacy. It trusts no epsilon that the learner states, but
   computes its own from the roster's size, minimum pool size and flip probability.

There are three epsilons, each with a limit of its own. One holds against the learner alone, and one against the learner
with some colluding members (both from ``accounting.planning``). The *local epsilon* holds even against an adversary
that knows which flipped label is the peer's, so it depends only on the peer's own flip
(``mechanisms.randomized_response``).

For example, take two classes and a roster with 100 members, a minimum pool size of 75 and a flip probability of 0.0273.
Its epsilon against the learner is 1, and its local epsilon is 3.57. ``Policy(local_epsilon=3)`` refuses it.
``Policy(epsilon=1)`` accepts it, but only if the roster names a malicious learner as its adversary. The epsilon of any
other roster holds only if the learner follows the protocol. For such a roster the peer compares its limit with the
local epsilon, 3.57, and so refuses, unless its user has set ``trust_learner``.

A refusal is visible to the learner, so it must not depend on the label. That is why no function here gets a label. It
is also why a peer compares the manifest's whole list of classes with its own. If it refused only when its own class was
missing, a learner could leave out one class and see which peers refuse.

Peers of one process mostly check the same few rosters, so the results are cached.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from functools import lru_cache

from p2p_labeldp.accounting import masked_sums, planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.defaults import DEFAULT_MINIMUM_SIZE
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts
from p2p_labeldp.protocol.admission import describe_admission
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer.timeouts import LEAST_EXCHANGE_SECONDS, exchange_is_shorter
from p2p_labeldp.user_io.wording import counted

LEAST_SIZE = 2
MECHANISMS = "resampling", "masked_counts"  # those that a learner can announce to its peers
MAX_NAME = 40  # characters of a class name in messages; the learner could choose very long ones


@dataclass(frozen=True, slots=True, kw_only=True)
class Policy:
    """Privacy limits that a round must meet for this peer to take part. None means no limit.

    Args:
        epsilon: Largest epsilon against the learner alone, at the roster's delta.
        local_epsilon: Largest epsilon against an adversary that knows which flipped label is the peer's. It is a limit
            for all releases of the label together; the other epsilons are limits for one round.
        colluders: t, the number of members assumed to collude with the learner. Needs ``colluder_epsilon``.
        colluder_epsilon: Largest epsilon against the learner with these members, at the roster's delta.
        minimum_size: Smallest accepted cluster. The manifest's own minimum must not be lower.
        classes: Required label space, in order.
        learner: Id of the required learner, 32 bytes.
        enrolment_key: Id of the enrolment key with which the round must admit peers, 32 bytes. None: the round must be
            open to all.
        least_exchange_seconds: Shortest accepted exchange phase of a deployed round of resampling; see ``timeouts``.
        trust_learner: Whether the learner is trusted to follow the protocol and not to watch the network. The peers of
            a local run always trust their learner.
        delta: Largest delta of a roster. It is 1/s^2 for s members, and 0 in a masked sum.
        mechanism: The only one of ``MECHANISMS`` in which the peer takes part. None: the learner chooses.
    """

    epsilon: float | None = None
    local_epsilon: float | None = None
    colluders: int | None = None
    colluder_epsilon: float | None = None
    minimum_size: int = DEFAULT_MINIMUM_SIZE
    classes: tuple[str, ...] | None = None
    learner: bytes | None = None
    enrolment_key: bytes | None = None
    least_exchange_seconds: float = LEAST_EXCHANGE_SECONDS
    trust_learner: bool = False
    delta: float | None = None
    mechanism: str | None = None

    def __post_init__(self) -> None:
        for name in ("epsilon", "local_epsilon", "colluder_epsilon"):
            limit = getattr(self, name)
            if limit is not None and (isinstance(limit, bool) or not 0 <= limit < math.inf):  # NaN compares false
                raise ConfigurationError(f"{limit} given; a finite number, 0 or more, is needed", field=name)
        if self.colluders is not None and (isinstance(self.colluders, bool) or self.colluders < 0):
            raise ConfigurationError(f"{self.colluders} given; 0 or more is needed", field="colluders")
        if self.colluder_epsilon is not None and self.colluders is None:
            raise ConfigurationError(
                "given without colluders; also set the number of members that may collude with the learner",
                field="colluder_epsilon",
            )
        if self.colluders is not None and self.colluder_epsilon is None:
            raise ConfigurationError("has no effect without colluder_epsilon; set both", field="colluders")
        if isinstance(self.minimum_size, bool) or self.minimum_size < LEAST_SIZE:
            raise ConfigurationError(f"{self.minimum_size} given; {LEAST_SIZE} or more is needed", field="minimum_size")
        check_delta(self.delta, field="delta")
        if self.mechanism not in (None, *MECHANISMS):
            raise ConfigurationError(
                f"{self.mechanism!r} given; it must be {' or '.join(MECHANISMS)}", field="mechanism"
            )

    @property
    def insists(self) -> bool:
        """Whether a limit needs a roster against a malicious learner, unless the local epsilon meets it."""
        return not self.trust_learner and (self.epsilon is not None or self.colluder_epsilon is not None)

    @property
    def has_unused_trust(self) -> bool:
        """Whether ``trust_learner`` is set without any limit on which it has an effect."""
        return self.trust_learner and self.epsilon is None and self.colluder_epsilon is None

    def pinned(self, *, classes: tuple[str, ...], learner: bytes) -> Policy:
        """Returns a copy of this policy, with ``classes`` and ``learner`` filled in where the policy has None."""
        return replace(
            self,
            classes=classes if self.classes is None else self.classes,
            learner=learner if self.learner is None else self.learner,
        )

    def against_manifest(self, opened: OpenedManifest) -> str | None:
        """Returns why the peer does not join this round, or None if it can."""
        announced_classes = opened.label_space.classes
        if self.learner is not None and opened.learner != self.learner:
            return f"policy: learner {opened.learner.hex()} instead of {self.learner.hex()}"
        if self.classes is not None and announced_classes != self.classes:
            return _describe_class_difference(announced_classes, self.classes)
        if opened.manifest.minimum_size < self.minimum_size:
            return f"policy: minimum size {opened.manifest.minimum_size} below {self.minimum_size}"
        if opened.manifest.enrolment_key != self.enrolment_key:
            announced_admission = describe_admission(opened.manifest.enrolment_key)
            return f"policy: {announced_admission} instead of {describe_admission(self.enrolment_key)}"
        is_masked_sum = opened.manifest.masking is not None
        mechanism = "masked_counts" if is_masked_sum else "resampling"
        if self.mechanism not in (None, mechanism):
            return f"policy: mechanism {mechanism} instead of {self.mechanism}"
        deadlines = opened.manifest.deadlines
        shortest = self.least_exchange_seconds
        is_deployed_resampling = not opened.manifest.is_local and not is_masked_sum
        if is_deployed_resampling and exchange_is_shorter(deadlines, shortest):
            seconds = deadlines.exchange - deadlines.join
            return f"policy: exchange.deadlines.exchange {seconds:g} s, below {shortest:g} s"
        return None

    def against_roster(
        self,
        *,
        size: int,
        holding_minimum: int,
        flip_probability: float,
        num_classes: int,
        again: bool = False,
        adversary: Adversary | None = None,
    ) -> str | None:
        """Returns why the peer does not accept a roster, or None if it does.

        Args:
            size: s, the number of members.
            holding_minimum: h, the minimum pool size: no member reports from a smaller pool.
            flip_probability: f, the probability that a member flips its label.
            num_classes: K, the number of classes.
            again: Whether the same flipped label was released in another roster before. Then only the local epsilon
                bounds both releases together, and every limit is compared with it.
            adversary: The adversary that the roster names.
        """
        return _roster_objection(self, size, holding_minimum, flip_probability, num_classes, again, adversary)

    def against_all_releases(self, local_epsilon: float) -> str | None:
        """Returns why the peer refuses a release that would bring its label's total to ``local_epsilon``, or None."""
        if self.local_epsilon is None or local_epsilon <= self.local_epsilon:
            return None
        return f"policy: local epsilon {local_epsilon:.6g} for all releases of the label, above {self.local_epsilon:g}"

    def against_sum(self, mechanism: MaskedCounts, group: Group) -> str | None:
        """Returns why the peer does not take part in a masked sum, or None if it does.

        If the colluders exceed the group's corruption threshold, they can confirm two different lists of summed
        members, and so unmask this peer's vector. Then only the peer's own share of the noise protects it, so the local
        epsilon applies.
        """
        local_epsilon = masked_sums.local_epsilon(mechanism, group)
        tolerates_colluders = (self.colluders or 0) <= group.colluders
        epsilon_with_colluders = mechanism.epsilon if tolerates_colluders else local_epsilon
        for name, value, limit in (
            ("epsilon", mechanism.epsilon, self.epsilon),
            ("local epsilon", local_epsilon, self.local_epsilon),
            (f"epsilon with {self.colluders} colluding members", epsilon_with_colluders, self.colluder_epsilon),
        ):
            if limit is not None and value > limit:
                return f"policy: {name} {value:.6g} above {limit:g}"
        return None


def check_delta(limit: float | None, *, field: str) -> None:
    """Raises ``ConfigurationError`` unless a limit on delta is None or a probability."""
    if limit is not None and (isinstance(limit, bool) or not 0 <= limit <= 1):  # NaN compares false
        raise ConfigurationError(f"{limit} given; a number from 0 to 1 is needed, such as 0.0025", field=field)


def disagreement(opened: OpenedManifest, *, policy: Policy, dimension: int, study: bool) -> str | None:
    """Returns why a peer does not join a round with this manifest, or None if it can. Does not use the label."""
    about = policy.against_manifest(opened)
    if about is not None:
        return about
    if opened.manifest.is_local != study:
        kinds = {True: "local run", False: "deployment"}
        return f"policy: the round is a {kinds[opened.manifest.is_local]}, but this peer joins only {kinds[study]}s"
    if dimension != opened.clustering.dimension:
        return f"policy: {opened.clustering.dimension} features instead of {dimension}"
    return None


def _describe_class_difference(theirs: tuple[str, ...], ours: tuple[str, ...]) -> str:
    if len(theirs) != len(ours):
        return f"policy: a label space of {len(theirs)} classes instead of {len(ours)}"
    index = next(i for i in range(len(ours)) if theirs[i] != ours[i])
    return f"policy: class {index} is {theirs[index][:MAX_NAME]!r} instead of {ours[index][:MAX_NAME]!r}"


@lru_cache(maxsize=4096)
def _roster_objection(
    policy: Policy,
    size: int,
    holding_minimum: int,
    flip_probability: float,
    num_classes: int,
    again: bool,
    adversary: Adversary | None,
) -> str | None:
    if size < policy.minimum_size:
        return f"policy: {size} members, below {policy.minimum_size}"
    if policy.delta is not None:
        delta = planning.roster_delta(size)
        if delta > policy.delta:
            return f"policy: delta {delta:.6g} above {policy.delta:g}, because the roster has only {size} members"
    local_epsilon = randomized_response.local_epsilon(flip_probability, num_classes)
    if policy.local_epsilon is not None and local_epsilon > policy.local_epsilon:
        return f"policy: local epsilon {local_epsilon:.6g} above {policy.local_epsilon:g}"
    colluders = policy.colluders or 0
    with_colluders = f"epsilon with {counted(colluders, 'colluding member')}"
    limits = ((policy.epsilon, 0, "epsilon"), (policy.colluder_epsilon, colluders, with_colluders))
    for limit, colluding, name in limits:
        if limit is None or local_epsilon <= limit:
            continue
        if again:
            return (
                f"policy: {name} {local_epsilon:.6g} above {limit:g}, because the label was released in another roster"
            )
        if adversary != "malicious" and not policy.trust_learner:
            return (
                f"policy: {name} {local_epsilon:.6g} above {limit:g}, because this roster has only its local epsilon"
                " if the learner breaks the protocol; ask for exchange.adversary=malicious, or give --trust-learner"
            )
        if colluding >= size:
            return f"policy: {name} above {limit:g}, because the roster has only {size} members"
        delta = planning.roster_delta(size)
        meets_limit = planning.roster_fits(
            size,
            holding_minimum,
            flip_probability,
            limit,
            delta,
            colluders=colluding,
            num_classes=num_classes,
            rule=Rule.of(adversary),
        )
        if not meets_limit:
            return f"policy: {name} above {limit:g} at delta {delta:.6g}"
    return None
