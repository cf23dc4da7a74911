"""Whom a roster must list, and in which order. The learner sorts the members, and each peer checks them.

These are rules 2 to 4 of "The roster check" in ``docs/reference/protocol.md``. The functions keep no state, so that
every peer calls the same ones, including that of ``examples/small_round``. ``roster.check_guarantee`` has the rules
about the roster's numbers.
"""

from collections.abc import Iterable, Mapping, Set

from p2p_labeldp.errors import RosterMismatch
from p2p_labeldp.protocol.gossip.directory import PeerEntry, PeerRecord
from p2p_labeldp.protocol.gossip.record_set import GossipSet
from p2p_labeldp.protocol.messages import Refusal
from p2p_labeldp.protocol.roster import OpenedRoster


class RecordMissing(RosterMismatch):
    """A peer lacks the record of a member. Gossip can still bring it, so the peer may check the roster again later."""


def in_order(records: Iterable[PeerEntry]) -> list[PeerEntry]:
    """Sorts the records of a cluster into the order of its roster."""
    return sorted(records, key=lambda record: record.content.sort_key(record.signer))


def known_in_time(known_since: Mapping[bytes, float], *, join_ended: float, gossip_period: float) -> frozenset[bytes]:
    """Returns the members that a peer knew half a gossip period before joining ended, and that its roster must list.

    An honest learner can miss a member that came later.
    """
    cutoff = join_ended - gossip_period / 2
    return frozenset(member for member, since in known_since.items() if since <= cutoff)


def check_members(
    roster: OpenedRoster, *, me: bytes, state_id: bytes, known: GossipSet[PeerRecord], must_list: Set[bytes]
) -> None:
    """Checks the members of a roster for the peer with the id ``me``.

    Args:
        state_id: The id of the peer's present state file.
        known: The records that the peer has of its cluster.
        must_list: The members that it knew in time. Only one that has signed conflicting records may be missing.

    Raises:
        RecordMissing: The roster has no other fault so far, but ``known`` lacks one of its members.
        RosterMismatch: The peer must refuse the roster.
    """
    if me not in roster.member_set:
        raise RosterMismatch("roster: this peer is not in it")
    if roster.roster.states and roster.listed_state_id(me) != state_id:
        # With its old state file, this peer may have voted for a pool. A second vote would be equivocation.
        raise RosterMismatch("roster: it was signed for another state file of this peer")
    if not all(map(known.has_struck, must_list - roster.member_set)):
        raise RosterMismatch("roster: a member that this peer knew in time is not in it")
    records = [record for record in map(known.get, roster.members) if record is not None]
    if len(records) < len(roster.members):
        raise RecordMissing("roster: the peer record of a member never arrived")
    if records != in_order(records):
        raise RosterMismatch("roster: its members are out of order")


def refusal_unless_member(roster: OpenedRoster, sender: bytes, named_digest: bytes) -> Refusal | None:
    """Returns the refusal for a request whose sender is not a member, or that names another roster's digest."""
    if sender not in roster.member_set:
        return Refusal("not_in_roster")
    if named_digest != roster.digest:
        return Refusal("roster_mismatch")
    return None
