"""Which cluster a peer joins. Its features decide, and if that cluster is divided, its id names the copy.

``data.copies`` explains the copies. Nothing here reads a label.
"""

from collections.abc import Sequence
from typing import NamedTuple

from p2p_labeldp.data import copies
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.stored_events import JoinedAs
from p2p_labeldp.runtime.address import MERGEABLE, Address, has_port


class OwnCluster(NamedTuple):
    """A peer's ``cluster``, and the ``other_copies`` of it with which the peer lets the learner merge it."""

    cluster: int = 0
    other_copies: frozenset[int] = frozenset()


def choose(
    opened: OpenedManifest,
    features: Sequence[float],
    *,
    peer_id: bytes,
    dealt: int | None,
    joined: JoinedAs | None,
    allows_merging: bool,
) -> OwnCluster:
    """Returns the cluster of a peer.

    Args:
        dealt: The copy that a local run has given it. Without one, a peer of a local run takes the original.
        joined: What the peer stored when it joined this round before a restart. It keeps that copy, and what it said
            about merging, because a second record that differs would exclude it. An earlier version took the original.
        allows_merging: The result of the function of that name.
    """
    possible = copies.of_row(opened.clustering, features)
    if joined is not None and joined.cluster in possible:
        cluster = joined.cluster
        allows_merging = joined.allows_copies
    elif opened.manifest.is_local:
        return OwnCluster(dealt if dealt is not None and dealt in possible else possible[0])
    else:
        cluster = copies.for_peer(possible, peer_id)
    is_merged_with_copies = allows_merging and opened.manifest.masking is None  # a masked sum has no merged rosters
    return OwnCluster(cluster, frozenset(possible) - {cluster} if is_merged_with_copies else frozenset())


def allows_merging(address: Address, policy: Policy, ledger: Ledger) -> bool:
    """Returns whether a peer would accept a merged roster. An outbound-only peer says that in its address."""
    if not has_port(address.host):
        return (address.host, address.port) == MERGEABLE
    return not needs_its_flips(policy, has_budget=ledger.has_budget)


def needs_its_flips(policy: Policy, *, has_budget: bool) -> bool:
    """Returns whether a peer might refuse a merged roster, which is larger and so flips less.

    Such a peer is not merged, because its refusal would endanger the pool of the other members.
    """
    return policy.local_epsilon is not None or bool(policy.colluders) or has_budget
