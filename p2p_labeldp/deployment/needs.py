"""How much memory and how many open files the containers of a round need. ``deploy`` and ``doctor`` both ask here.

The figures were measured with ``benchmarks/deployed_needs.py``; docs/reference/containers.md lists the formulas.
"""

import math
from collections.abc import Sequence
from pathlib import Path

SHARDS = 8
"""Default number of shards. They fit the memory of a laptop."""

SHARD_MIB = 50
PEER_MIB = 1.0
LEARNER_MIB = 250
"""Memory of a shard without its peers, of one peer in it, and of a learner without its reports. The figure of a
shard leaves out the libraries, which all shards of a computer share."""
USUAL_MEMBERS = 150
MEMBER_MIB = 0.003
"""Size of a cluster that the memory of a peer covers, and what a peer needs for each further member."""
SCIPY_MIB = 25
"""Memory that a shard of private updates needs in addition, because it imports SciPy."""
REPORT_MIB = 0.05
FEATURE_MIB = 0.00015
"""Memory that the learner needs for each peer, and in addition for each feature of each peer."""
USUAL_FEATURES = 30
"""Number of features that is assumed where it is not known."""

SHARED_FILES = 1024
"""Open files of any container: its own, and the up to 512 connections that it opens, without secret calls."""
PEER_FILES = 4  # its listener, and its state file with the log and the lock
_CONNECTIONS = 512  # that one peer accepts at most, and that one process opens; as many again for secret calls
_SECRET_CALLS = 4  # that a peer has open on average at worst: three attempts, and more if it has selected itself
_MOST_ACCEPTED = 4096  # connections that a learner accepts; a shard gets as many

_NEIGHBOUR_SETTING = Path("/proc/sys/net/ipv4/neigh/default/gc_thresh3")
USUAL_NEIGHBOURS = 1024
"""Default of ``gc_thresh3``: how many addresses of neighbours Linux remembers, for all containers together."""


def shard_mib(peers: int, *, updates: bool = False) -> float:
    """Returns the memory of a shard with so many peers, of private ``updates`` or of a round of labels."""
    return SHARD_MIB + (SCIPY_MIB if updates else 0) + PEER_MIB * peers


def large_clusters_mib(sizes: Sequence[int]) -> float:
    """Returns the further memory of all shards together for clusters of these sizes; 0 if they are of usual size."""
    further_members = sum(size * (size - USUAL_MEMBERS) for size in sizes)
    return MEMBER_MIB * max(further_members, 0)


def learner_mib(peers: int, features: int = USUAL_FEATURES) -> float:
    """Returns the memory of the learner of so many peers."""
    return LEARNER_MIB + peers * (REPORT_MIB + FEATURE_MIB * features)


def total_mib(*, peers: int, shards: int, updates: bool = False) -> int:
    """Returns the memory of all containers of a round."""
    return round(learner_mib(peers) + shards * shard_mib(0, updates=updates) + PEER_MIB * peers)


def shard_files(*, peers: int, shards: int, curious: bool = False) -> int:
    """Returns the open files of the largest shard, if all shards and the learner call it with all their connections.

    Against a ``curious`` learner, a peer calls only the member that it has selected. These secret calls have
    connections of their own, as ``runtime.sockets.http.connection_limit`` explains.
    """
    largest = math.ceil(peers / shards)
    secret_calls = min(_SECRET_CALLS * largest, _CONNECTIONS) if curious else 0
    incoming = _CONNECTIONS * (shards + 1) + secret_calls * shards
    accepted = min(incoming, _CONNECTIONS * largest, _MOST_ACCEPTED)
    return SHARED_FILES + secret_calls + PEER_FILES * largest + accepted


def learner_files(peers: int) -> int:
    """Returns the open files of the learner. A peer can have a second connection while its first one is closed."""
    return SHARED_FILES + min(2 * peers, _MOST_ACCEPTED)


def most_files(*, peers: int, shards: int, curious: bool = False) -> int:
    """Returns the open files of the container that needs the most."""
    return max(shard_files(peers=peers, shards=shards, curious=curious), learner_files(peers))


def neighbours(shards: int) -> int:
    """Returns the entries in the kernel's table of neighbours: each container has one for each other container."""
    return (shards + 1) * shards


def neighbour_limit() -> int:
    """Returns ``gc_thresh3`` of this computer, or its default if it cannot be read."""
    try:
        return int(_NEIGHBOUR_SETTING.read_text(encoding="ascii"))
    except OSError, ValueError:
        return USUAL_NEIGHBOURS
