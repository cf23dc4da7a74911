"""Checks a round of labels against a peer's own privacy limits. ``limits`` has the list of these, with their checks.

The learner chooses the parameters of a round, but the peer's label is at stake. So the peer's user can set limits in a
``Policy``, and the peer refuses a round that exceeds them. It checks twice, both times before it releases its label:

1. Before it joins, it checks the manifest: the learner, the classes, the mechanism and the minimum size of a cluster.
   It also stays out if no roster of this round could meet its limits (``round_check``).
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

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer.checks import default_limits
from p2p_labeldp.protocol.peer.checks.limit_declaration import against_offer
from p2p_labeldp.protocol.peer.checks.limits import PeerLimits, in_order
from p2p_labeldp.protocol.peer.checks.offers import OfferedRoster, OfferedSum
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.objections import needed, unfit


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class Policy(PeerLimits):
    """Privacy limits that a round must meet for this peer to take part. ``PeerLimits`` declares them."""

    defaulted: frozenset[str] = frozenset()
    """The names of the limits that the owner has not set, and whose values come from ``default_limits``."""

    def __post_init__(self) -> None:
        for limit in in_order("epsilon", "local_epsilon", "colluder_epsilon"):
            limit.check_value(self)
            if limit.name == "colluders":
                self._check_both_colluder_limits()

    def _check_both_colluder_limits(self) -> None:
        if self.colluder_epsilon is not None and self.colluders is None:
            raise ConfigurationError(
                "given without colluders; also set the number of members that may collude with the learner",
                field="colluder_epsilon",
            )
        if self.colluders is not None and self.colluder_epsilon is None:
            raise ConfigurationError("has no effect without colluder_epsilon; set both", field="colluders")

    @property
    def has_unused_trust(self) -> bool:
        """Whether ``trust_learner`` is set without any limit on which it has an effect."""
        return self.trust_learner and self.epsilon is None and self.colluder_epsilon is None

    @property
    def has_default_delta(self) -> bool:
        """Whether ``delta`` is the default, which a small roster can meet by more flips."""
        return "delta" in self.defaulted

    def pinned(self, *, classes: tuple[str, ...], learner: bytes) -> Policy:
        """Returns a copy of this policy, with ``classes`` and ``learner`` filled in where the policy has None."""
        return replace(
            self,
            classes=classes if self.classes is None else self.classes,
            learner=learner if self.learner is None else self.learner,
        )

    def as_given(self) -> Policy:
        """Returns the policy with only the limits that the owner has set."""
        unset: dict[str, Any] = dict.fromkeys(self.defaulted)
        return replace(self, **unset, defaulted=frozenset()) if unset else self

    def against_manifest(self, opened: OpenedManifest) -> str | None:
        """Returns why the peer does not join this round, or None if it can."""
        limits = in_order("learner", "classes", "minimum_size", "enrolment_key", "mechanism")
        given = self.as_given()
        objection = _first(limit.against_manifest(given, opened) for limit in limits)
        return objection or default_limits.against_manifest(self.defaulted, opened.manifest)

    def against_roster(
        self,
        *,
        size: int,
        holding_minimum: int,
        flip_probability: float,
        num_classes: int,
        again: bool = False,
        adversary: Adversary,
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
        roster = OfferedRoster(
            size=size,
            holding_minimum=holding_minimum,
            flip_probability=flip_probability,
            num_classes=num_classes,
            again=again,
            adversary=adversary,
        )
        return _roster_objection(self, roster)

    def against_all_releases(self, local_epsilon: float) -> str | None:
        """Returns why the peer refuses a release that would bring its label's total to ``local_epsilon``, or None."""
        if self.local_epsilon is None or local_epsilon <= self.local_epsilon:
            return None
        problem = f"local epsilon {local_epsilon:.6g} for all releases of the label, above {self.local_epsilon:g}"
        return unfit(problem, *needed({"--max-local-epsilon": local_epsilon}))

    def against_sum(self, mechanism: MaskedCounts, group: Group) -> str | None:
        """Returns why the peer does not take part in a masked sum, or None if it does."""
        offer = OfferedSum(mechanism=mechanism, group=group)
        return _first(against_offer(limit.masked_sums, self, offer) for limit in in_order())


def disagreement(opened: OpenedManifest, *, policy: Policy, dimension: int, study: bool) -> str | None:
    """Returns why a peer does not join a round with this manifest, or None if it can. Does not use the label."""
    about = policy.against_manifest(opened)
    if about is not None:
        return about
    is_local = study
    if opened.manifest.is_local != is_local:
        kinds = {True: "local run", False: "deployment"}
        return unfit(f"the round is a {kinds[opened.manifest.is_local]}, but this peer joins only {kinds[is_local]}s")
    if dimension != opened.clustering.dimension:
        return unfit(f"{opened.clustering.dimension} features instead of {dimension}")
    return None


@lru_cache(maxsize=4096)
def _roster_objection(policy: Policy, roster: OfferedRoster) -> str | None:
    if policy.has_default_delta:  # it comes last, because the remedy for a larger epsilon lifts it too
        others = replace(policy, delta=None, defaulted=policy.defaulted - {"delta"})
        return _roster_objection(others, roster) or default_limits.against_small_roster(roster)
    limits = in_order("minimum_size", "delta", "local_epsilon")
    return _first(against_offer(limit.resampling, policy, roster) for limit in limits)


def _first(objections: Iterable[str | None]) -> str | None:
    """Returns the first objection, and makes no check after it."""
    return next(filter(None, objections), None)
