"""Decides, before a peer joins, whether it would have to refuse every roster of the round.

The learner counts a peer that has joined, and its members spend their labels on a roster that lists it. If that peer
then refuses the roster, the others wait for it, and those that select it cannot report. So a peer stays out if its
limits, its ledger and the manifest already decide the matter.

The checks here compare each limit with the best value that any roster could have. If some roster might do, the peer
joins, and ``roster_check`` decides. So they protect nothing themselves, and a limit that they overlook is still
enforced. The learner can see that a peer stays out, which is why they know only the id of the label.
``summing.group_needs`` does the same for a masked sum.
"""

import math
from typing import NamedTuple

from p2p_labeldp.accounting import planning
from p2p_labeldp.events import Reason
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.protocol import letters, roster
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.limits import LABEL_BUDGET, LIMITS
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.checks.roster_check import Objection
from p2p_labeldp.user_io.objections import needed, unfit
from p2p_labeldp.user_io.wording import counted

_OPTIONS = {limit.name: limit.option for limit in LIMITS}
_NEW_ROSTER = b""  # in place of a digest, so that it equals none in the ledger


class NeededLimit(NamedTuple):
    """The ``least`` value of a ``limit`` that any roster could meet. A message calls that value ``what``."""

    limit: str
    what: str
    least: float
    because: str = ""


def against_resampling(
    opened: OpenedManifest, *, policy: Policy, ledger: Ledger, label_id: str, has_port: bool
) -> Objection | None:
    """Returns why the peer would refuse every roster of this round of resampling, or None if it might accept one."""
    manifest = opened.manifest
    num_classes = len(opened.label_space)
    earlier_flip = ledger.flip_probability(label_id)
    possible_flips = (manifest.flip_probability, earlier_flip, randomized_response.largest_flip(num_classes))
    flip = next(flip for flip in possible_flips if flip is not None)
    why_spent = ledger.against_roster(label_id, round_id=opened.round_id, roster=_NEW_ROSTER, flip_probability=flip)
    if why_spent and earlier_flip is not None:  # no limit would help
        return Objection(Reason.LABEL_SPENT, why_spent)

    local_epsilon = randomized_response.local_epsilon(flip, num_classes)
    spent = ledger.spent(label_id, num_classes=num_classes, flip_probability=flip)
    needs = [need_of_local_epsilon(spent.local_epsilon, is_first_release=spent.releases == 1)]
    if earlier_flip is not None or flip == 0:  # the other members then add no protection
        because = "the round flips no label" if earlier_flip is None else "the label was released in another roster"
        needs.append(NeededLimit("epsilon", "epsilon", local_epsilon, because))
        needs.append(NeededLimit("colluder_epsilon", name_of_colluder_epsilon(policy), local_epsilon, because))
    size = _largest_roster(has_relaying=bool(manifest.mail), has_port=has_port)
    needs.append(NeededLimit("delta", "delta", planning.roster_delta(size), f"a roster has at most {size} members"))
    if objection := objection_to(needs, policy):
        return objection

    about = ledger.against_roster(
        label_id, round_id=opened.round_id, roster=_NEW_ROSTER, flip_probability=flip, num_classes=num_classes
    )
    if about is None:
        return None
    return Objection(Reason.LABEL_SPENT, unfit(about, *needed({LABEL_BUDGET.option: spent.epsilon}), topic=""))


def _largest_roster(*, has_relaying: bool, has_port: bool) -> int:
    """Returns the most members that the peer accepts. With relaying, a roster must be against a malicious learner."""
    if not has_port:
        return letters.MAX_MEMBERS
    return roster.MAX_CERTIFIABLE_SIZE if has_relaying else MAX_CLUSTER_SIZE


def need_of_local_epsilon(least: float, *, is_first_release: bool) -> NeededLimit:
    """Returns the need of a label whose releases together would have the local epsilon ``least``."""
    return NeededLimit(
        "local_epsilon", "local epsilon", least, "" if is_first_release else "all releases of the label count"
    )


def name_of_colluder_epsilon(policy: Policy) -> str:
    """Returns what a message calls the epsilon that ``colluder_epsilon`` limits."""
    return f"epsilon with {counted(policy.colluders or 0, 'colluding member')}"


def objection_to(needs: list[NeededLimit], policy: Policy) -> Objection | None:
    """Explains the first limit that is too strict, and names all of them, so that one more start is enough."""
    limits = {need: getattr(policy, need.limit) for need in needs}
    unmet = [need for need, limit in limits.items() if limit is not None and need.least > limit]
    if not unmet:
        return None
    first = unmet[0]
    has_value = math.isfinite(first.least) or first.limit == "local_epsilon"  # as in the refusal of a roster
    value = f" {first.least:.6g}" if has_value else ""
    problem = f"{first.what}{value} above {limits[first]:g}"
    if first.because:
        problem += f", because {first.because}"
    remedy = needed({_OPTIONS[need.limit]: need.least for need in unmet})
    return Objection(Reason.POLICY, unfit(problem, *remedy))
