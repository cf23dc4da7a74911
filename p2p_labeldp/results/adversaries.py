"""The adversaries that guarantees hold against: their printed names, their numbers in a table, and those of a study.

Saved files have the names of their views, such as ``learner+1``.

In resampling, what the learner may do without breaking the guarantee depends on the *rule* by which peers decide to
report, and on whether anyone could join. A roster names its rule in the field ``adversary``. ``rule_of`` returns the
words for each rule. Signed guarantees contain them as ``RuleClaims.signed``, and ``verify`` compares them. So whoever
changes those after a release must add the earlier words to ``migrations.statements``.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, cast

import msgspec

from p2p_labeldp.accounting import one_delta
from p2p_labeldp.events import Adversary
from p2p_labeldp.mechanisms import kinds

if TYPE_CHECKING:  # a peer needs the words of the rules, but no configuration and no result
    from p2p_labeldp.config import Config
    from p2p_labeldp.results.result import ClusterResult, ViewResult

LEARNER = "learner"
SITE = "learner+site"
RELAY = "learner+relay"
NAMES = {
    "learner": "learner alone",
    "learner+1": "learner and 1 member that follows the protocol",
    "learner+site": "learner and a site, or the study's office",
    "learner+relay": "learner and a relay",
    "learner+all": "learner and one or more malicious members",
    "mates": "members without the learner",
    "curator": "trusted curator",
}
"""Name of each adversary of resampling, by the name of its view."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleClaims:
    """What may be claimed for the epsilon against the learner alone, under one rule of resampling.

    Args:
        name: Printed name of the rule.
        learner: Name of the adversary, short enough for a row of a table.
        holds: A sentence that says when the epsilon holds.
        proof: A sentence that says how much of this is proved.
        first_row: Both in one sentence, about the row of a table that has the name ``learner``.
        signed_proof: The words for ``proof`` in saved files, if they differ. Stored statements have these words.
    """

    name: str
    learner: str
    holds: str
    proof: str
    first_row: str
    signed_proof: str = ""

    @property
    def signed(self) -> str:
        """The sentences as a result and its signed guarantee contain them."""
        return str(replace(self, proof=self.signed_proof or self.proof))

    def __str__(self) -> str:
        return f"Rule: {self.name}. {self.holds} {self.proof}"


_TRUSTED_LEARNER = "learner alone, if it follows the protocol"
_ONLY_IF = (
    "Epsilon holds only if the learner follows the protocol and does not watch the network, and all members of the pool"
    " reach each other. Otherwise the local epsilon holds."
)
RULES: dict[str | None, RuleClaims] = {
    None: RuleClaims(
        name="that of version 0.2.0 and earlier",
        learner=_TRUSTED_LEARNER,
        holds=_ONLY_IF.replace("all members of the pool", "the remaining members"),  # this rule has no pool
        proof="This is not proved for rounds in which members are missing or late.",
        first_row="The first row also needs a learner that does not watch the network, and members that reach each"
        " other. It is not proved if members are missing or late.",
    ),
    "curious": RuleClaims(
        name="agreed pool, for a curious learner",
        learner=_TRUSTED_LEARNER,
        holds=_ONLY_IF,
        proof="This is proved under these conditions.",
        first_row="The first row is proved if the learner does not watch the network and the members reach each other.",
    ),
    "malicious": RuleClaims(
        name="agreed pool, for a malicious learner",
        learner="learner alone, even if it breaks the protocol",
        holds="Epsilon holds against the learner even if it breaks the protocol, provided that no member helps it,"
        " restores older state or releases its label again.",
        proof="This is proved, assuming that timing shows nothing about labels and selections, even to whoever carries"
        " or watches the calls. If you doubt that assumption, rely on the local epsilon.",
        first_row="The first row is proved if no member helps the learner, restores a backup or uses its label twice,"
        " and if timing reveals nothing.",
        signed_proof="This is proved, assuming that timing shows nothing about labels and selections. So rely on the"
        " local epsilon if a relay or an observer of the network helps the learner.",
    ),
}
"""The rules by a roster's ``adversary``, the weakest first. None is the rule ``0.2.0`` of stored rounds."""


NO_OWN_MEMBERS = "learner alone, if it adds no members of its own"
_MALICIOUS_BUT_OPEN = replace(
    RULES["malicious"],
    learner=NO_OWN_MEMBERS,
    holds="Because anyone may join, epsilon holds only if the learner adds no members of its own, and no member helps"
    " it, restores older state or releases its label again. Otherwise the local epsilon holds.",
)


def weakest(*adversaries: str | None) -> Adversary | None:
    """Returns the ``adversary`` of the rule whose claim holds for all rosters with these values.

    An account can have rounds of several rules. So can one stored round, if some of its clusters had peers of 0.2.0.
    """
    return next((cast("Adversary | None", adversary) for adversary in RULES if adversary in adversaries), None)


def rule_of(*adversaries: str | None, open_to_all: bool = False) -> RuleClaims:
    """Returns what may be claimed for all rosters with these values of ``adversary``.

    If the round is ``open_to_all``, no rule protects against a learner that breaks the protocol.
    """
    adversary = weakest(*adversaries)
    return _MALICIOUS_BUT_OPEN if open_to_all and adversary == "malicious" else RULES[adversary]


def stated_rule(clusters: Iterable[ClusterResult], config: Config, *, open_to_all: bool = False) -> str:
    """Returns the sentences on the rule that a result and its signed guarantee contain; empty if there is no rule."""
    adversaries = [cluster.adversary for cluster in clusters]
    exchanged = adversaries and config.resamples
    return rule_of(*adversaries, open_to_all=open_to_all).signed if exchanged else ""


def mechanism_code(kind: str, exchange: str) -> str:
    """Returns ``permute`` for a trusted shuffler, and otherwise the kind. Only ``resampling`` has a rule."""
    return exchange if kind == kinds.RESAMPLING and exchange == "permute" else kind


def name_of(view: str, mechanism: str, rule: RuleClaims | None = None) -> str:
    """Returns the name of an adversary. ``mechanism`` is what ``mechanism_code`` returns.

    With the ``rule`` of a round of resampling, the name says whether the learner must follow the protocol.

    One view means different adversaries in different mechanisms. ``learner+1`` allows for a malicious member of a
    masked sum. In resampling it does not, because a malicious member can request every label.
    """
    if view == LEARNER and rule is not None:
        return rule.learner
    helpers = view.removeprefix("learner+")
    masked = kinds.is_masked(mechanism)
    if helpers == "all" and mechanism != "resampling":
        if masked:
            return "learner and any number of malicious members"
        return "learner and the shuffler, or all members" if mechanism == "permute" else "learner and all other peers"
    if masked and helpers.isdigit():
        return "learner and 1 malicious member" if helpers == "1" else f"learner and {helpers} malicious members"
    return NAMES.get(view, f"learner and {helpers} members that follow the protocol")


def at_one_delta(views: Sequence[ViewResult]) -> list[ViewResult]:
    """Returns the guarantees as every table shows them: at the delta of the learner alone, and with rising epsilons.

    ``accounting.one_delta`` explains why they hold. An exact epsilon that has changed becomes an upper bound.
    """
    shown = []
    for view, (epsilon, delta) in zip(views, one_delta.at_learner_delta(views), strict=True):
        has_changed = (epsilon, delta) != (view.epsilon, view.delta)
        code = "bound" if has_changed and view.method_code == "exact" else view.method_code
        shown.append(msgspec.structs.replace(view, epsilon=epsilon, delta=delta, method_code=code))
    return shown


def with_epsilons_at_learner_delta(views: Sequence[ViewResult]) -> list[ViewResult]:
    """Returns the guarantees as a result has them: unchanged, but each with its epsilon from ``at_one_delta``."""
    return [
        msgspec.structs.replace(view, epsilon_at_learner_delta=shown.epsilon)
        for view, shown in zip(views, at_one_delta(views), strict=True)
    ]


def within_local_epsilon(clusters: Iterable[ClusterResult]) -> list[ClusterResult]:
    """Returns the clusters as every table shows them, with an epsilon that is at most their local epsilon.

    A cluster states the round's target. If its members have demanded more flips, the local epsilon can be below that.
    """
    return [msgspec.structs.replace(one, epsilon=min(one.epsilon, one.local_epsilon)) for one in clusters]


def among_sites(views: Iterable[ViewResult], *, relay: bool) -> list[ViewResult]:
    """Adapts a round's guarantees to a cross-silo study: a colluding site or relay replaces the colluding member.

    A site can have many rows and take part in several attempts, so the bound for one colluding member does not apply. A
    relay sees who exchanges messages with whom. Against the learner with either of them, the local epsilon holds.
    """
    site_views = []
    for view in views:
        if view.view == "learner+all":
            bound = msgspec.structs.replace(view, method="bound", method_code="bound")
            site_views.append(msgspec.structs.replace(bound, view=SITE))
            if relay:
                site_views.append(msgspec.structs.replace(bound, view=RELAY))
        if view.view != "learner+1":
            site_views.append(view)
    return site_views
