"""What ``verify`` accepts in the signed statements (``guarantee.json``) of earlier versions.

A signed file cannot be upgraded, so an old statement has to pass as it was written. Version 0.1.0 left late members out
of its formula (``accounting.roster_cases``), so its epsilons can be too small. Its statements are checked by that
formula, and the corrected epsilons are printed beside the stated ones.
"""

import re
from collections.abc import Mapping

from msgspec import structs

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.two_class_rosters import LARGEST_BLOCKS
from p2p_labeldp.results.result import ClusterResult

EARLIER = 1.06  # version 0.1.0 stated up to 6 % more than necessary for a learner with colluders: still true
EARLIER_UNSIGNED = {
    "virtual": "played on an in-memory network whose keys are no secret, by somebody who held every label",
    "population": "played as arrays, with no learner and no keys, by somebody who held every label",
}
"""Why the statements of these engines are unsigned, in the words of earlier versions."""
_WITHOUT_LATE_MEMBERS = "0.1.0"
_WITH_BIAS_AS_A_TERM = re.compile(r"0\.[3-6]\.")
_WITH_CUT_FACTORS = re.compile(r"0\.([1-9]|1[0-6])\.")
_FEW_FLIPS = 2000  # expected flips up to which those versions cut no factor within 6.5 standard deviations
_RULES_OF_0_3: dict[str | None, str] = {
    "curious": "Rule: agreed pool, for a curious learner. Epsilon holds only if the learner follows the protocol and"
    " does not watch the network, and the remaining members reach each other. Otherwise the local epsilon holds. This"
    " is proved, also if members leave.",
    "malicious": "Rule: agreed pool, for a malicious learner. Epsilon holds against the learner even if it breaks the"
    " protocol, provided that no member helps it, restores older state or releases its label again. This is proved,"
    " assuming that timing shows nothing about labels and selections. So rely on the local epsilon if a relay or an"
    " observer of the network helps the learner.",
}


def leaves_late_members_out(versions: Mapping[str, str]) -> bool:
    """Whether a statement that names these versions of packages has the epsilons of the earlier formula."""
    return versions.get("p2p_labeldp") == _WITHOUT_LATE_MEMBERS


def earlier_rule(versions: Mapping[str, str], adversary: str | None) -> str | None:
    """Returns the sentences on a rule that a statement with these versions has in place of today's, or None.

    Version 0.3.0 claimed too much: for a curious learner if members leave, and for a malicious one in an open round.
    ``verify`` accepts these sentences, and prints today's.
    """
    return _RULES_OF_0_3.get(adversary) if versions.get("p2p_labeldp") == "0.3.0" else None


def with_looser_epsilon(calculated: ClusterResult, stated: float, versions: Mapping[str, str]) -> ClusterResult:
    """Returns a cluster's guarantee with the ``stated`` epsilon, if that is true and its version had a looser bound.

    Up to 0.6.0, the bias of random numbers could use up the delta of an agreed pool (``accounting.added_delta``). The
    epsilon then lay anywhere between today's and the local one.
    """
    had_looser_bound = calculated.adversary is not None and _WITH_BIAS_AS_A_TERM.match(versions.get("p2p_labeldp", ""))
    if had_looser_bound and stated > calculated.epsilon:
        return structs.replace(calculated, epsilon=min(stated, calculated.local_epsilon))
    return calculated


def with_cut_factors(
    calculated: ClusterResult, holding_minimum: int, stated: float, versions: Mapping[str, str]
) -> ClusterResult:
    """Returns the guarantee of a two-class roster with thousands of flips with the ``stated`` epsilon, if that is true.

    Up to 0.16.0, two factors were cut instead of centred (``accounting.distributions.block_divergences``), so epsilon
    lay anywhere between today's and the local one. Where the cut did no harm, it can be slightly below today's, because
    the search left no headroom (``roster_blocks.headroom``). Such an epsilon has to pass today's check.
    """
    size, flip = calculated.size, calculated.flip_probability
    if flip is None or size * flip <= _FEW_FLIPS or size > LARGEST_BLOCKS:
        return calculated
    if not _WITH_CUT_FACTORS.match(versions.get("p2p_labeldp", "")):
        return calculated
    if stated >= calculated.epsilon:
        return structs.replace(calculated, epsilon=min(stated, calculated.local_epsilon))
    rule = Rule.of(calculated.adversary)
    holds = rule.pool and planning.roster_fits(size, holding_minimum, flip, stated, calculated.delta, rule=rule)
    return structs.replace(calculated, epsilon=stated) if holds else calculated


def is_slightly_weaker(stated: float, calculated: float) -> bool:
    """Whether a stated epsilon is at least the calculated one, and at most ``EARLIER`` times as large."""
    return calculated <= stated <= EARLIER * calculated


def above_target(target: float) -> str:
    """Returns the remark on a round that misses its target because version 0.1.0 signed its rosters."""
    return f"; above the target {target:g}, because the flips are those of version {_WITHOUT_LATE_MEMBERS}"


def corrected(epsilon: float) -> str:
    """Returns the remark with the true epsilon of a statement of version 0.1.0."""
    return f"; corrected: {epsilon:.6g}, because version {_WITHOUT_LATE_MEMBERS} left late members out"
