"""The least limits that a peer needs for any group of a masked sum.

``peer.checks.round_check`` explains their purpose.
"""

from p2p_labeldp.accounting import masked_sums
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.masked_counts import Group, MaskedCounts, groups_for_peers
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger, total
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.checks.roster_check import Objection
from p2p_labeldp.protocol.peer.checks.round_check import (
    NeededLimit,
    name_of_colluder_epsilon,
    need_of_local_epsilon,
    objection_to,
)
from p2p_labeldp.protocol.summing.counts import mechanism_of


def against_masked_sum(opened: OpenedManifest, *, policy: Policy, ledger: Ledger, label_id: str) -> Objection | None:
    """Returns why the peer would refuse every group, or None. ``Ledger.against_sum`` checks its budget."""
    if policy.epsilon is None and policy.local_epsilon is None and policy.colluder_epsilon is None:
        return None
    try:
        mechanism = mechanism_of(opened)
    except ConfigurationError:
        return None  # no limit would help, and the check of the roster says what is wrong
    groups = groups_for_peers(
        least_size=opened.manifest.minimum_size,
        tolerated_loss=mechanism.tolerated_loss,
        colluding_share=mechanism.colluding_share,
        colluders=mechanism.colluders,
    )
    if not groups:
        return None

    needs = [NeededLimit("epsilon", "epsilon", mechanism.epsilon)]
    local_epsilon = _least_local_epsilon(mechanism, groups)
    tolerant_groups = [group for group in groups if group.colluders >= (policy.colluders or 0)]
    colluder_epsilon = mechanism.epsilon if tolerant_groups else local_epsilon
    needs.append(NeededLimit("colluder_epsilon", name_of_colluder_epsilon(policy), colluder_epsilon))
    if tolerant_groups and policy.colluder_epsilon is not None and policy.colluder_epsilon < local_epsilon:
        local_epsilon = _least_local_epsilon(mechanism, tolerant_groups)  # the peer refuses all other groups
    earlier = ledger.spent(label_id, num_classes=len(opened.label_space))
    in_all = total(earlier.local_epsilon, local_epsilon)
    needs.append(need_of_local_epsilon(in_all, is_first_release=not earlier.releases))
    return objection_to(needs, policy)


def _least_local_epsilon(mechanism: MaskedCounts, groups: list[Group]) -> float:
    """The fewer members share the noise, the larger is the share of each, and the better it protects by itself."""
    return masked_sums.local_epsilon(mechanism, min(groups, key=lambda group: group.honest))
