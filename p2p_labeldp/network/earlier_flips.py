"""Tells an owner that their peer will send a label that it has flipped before, and not the answer that it has now.

The peer cannot say whether that answer has changed, because it stores only the flipped label. Callers give the warning
before they run the peer, and it depends on no label's value, so it cannot show in the timing of any message.
"""

from collections import Counter
from collections.abc import Iterable

from p2p_labeldp.data.labels import NO_LABEL
from p2p_labeldp.events import SHORT_ID
from p2p_labeldp.network.peer_setup import PeerSetup


def describe_reuse(peers: Iterable[PeerSetup]) -> list[str]:
    """Returns a warning for each round from which some of these peers have the flipped label that they would send."""
    peers = list(peers)
    counts = Counter(filter(None, map(_describe_flip, peers)))
    if len(peers) == 1:
        return [f"this peer reuses {flip}" for flip in counts]
    return [f"{count:,} of {len(peers):,} peers reuse {flip}" for flip, count in counts.items()]


def _describe_flip(peer: PeerSetup) -> str:
    """Returns words for the flipped label that the peer would send again; none if it would flip anew, or refuse."""
    if peer.store is None or peer.leave:
        return ""
    ledger = peer.store.ledger()
    rounds = ledger.rounds_with_flip(peer.example.label_id)
    resumed = {round_id for round_id in rounds if peer.has_joined(bytes.fromhex(round_id)) and peer.is_in_a_round}
    may_release_again = bool(rounds) and ledger.allows_another_roster
    if not (resumed or may_release_again):
        return ""
    earlier = rounds - resumed
    if not earlier and resumed and peer.example.label == NO_LABEL:  # its owner relies on the stored flip
        return ""
    origin = f"earlier {_name_rounds(earlier)}" if earlier else f"unfinished {_name_rounds(resumed)}"
    exception = ", except in a masked sum" if ledger.has_budget and not resumed else ""  # a sum needs the true label
    return f"the flipped label from the {origin}, so a changed answer has no effect{exception}"


def _name_rounds(ids: set[str]) -> str:
    short_ids = ", ".join(round_id[:SHORT_ID] for round_id in sorted(ids))
    return f"rounds {short_ids}" if len(ids) > 1 else f"round {short_ids}"
