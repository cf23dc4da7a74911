"""Rendezvous points and hubs, through which the members of a cluster find each other.

A cluster's *rendezvous point* is a hash of the round and cluster number. Its *hubs* are the members whose ids are
nearest to this point.

Peers that look for members of their cluster ask peers near the point, and so find each other. Records that all members
need are collected by the hubs: each member has all of them after two visits. An attacker can choose an id near the
point. So each peer asks a hub only a few times, and also asks other members.
"""

import hashlib
import math
from collections.abc import Collection, Iterable
from functools import lru_cache

MEMBERS_A_HUB = 64  # members per hub; each member visits a hub a few times in a phase
DISTANCE_BYTES = 8  # length of the id prefix that is compared; enough to distinguish all ids of a round


@lru_cache(maxsize=4096)
def meeting_point(round_id: bytes, cluster: int) -> bytes:
    """Returns a hash of round and cluster. Members find each other by asking peers whose ids are near this hash."""
    return hashlib.sha256(round_id + cluster.to_bytes(4, "big")).digest()


def distance(peer_id: bytes, point: bytes) -> int:
    """Returns the exclusive or of an id and a rendezvous point (Maymounkov and Mazieres, Kademlia, 2002)."""
    return int.from_bytes(peer_id[:DISTANCE_BYTES], "big") ^ int.from_bytes(point[:DISTANCE_BYTES], "big")


def nearest_first(ids: Iterable[bytes], point: bytes) -> list[bytes]:
    """Sorts ids by their XOR distance to ``point``."""
    target, number = int.from_bytes(point[:DISTANCE_BYTES]), int.from_bytes  # as in `distance`, without its calls
    return sorted(ids, key=lambda peer_id: number(peer_id[:DISTANCE_BYTES]) ^ target)


def hubs(members: Collection[bytes], point: bytes) -> list[bytes]:
    """Returns the hubs of a cluster: the ``ceil(len(members) / MEMBERS_A_HUB)`` ids nearest to ``point``."""
    return nearest_first(members, point)[: math.ceil(len(members) / MEMBERS_A_HUB)]
