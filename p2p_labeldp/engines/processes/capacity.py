"""Computes how many peers a computer can run, if they are divided among processes as ``sharing`` does by default.

The needs of a forked peer were measured. A test compares them with a round of real processes. The number of cores sets
no limit: with more peers the phases are longer (``phase_lengths``).
"""

from dataclasses import dataclass

from p2p_labeldp.defaults import MAX_LEARNER_CONNECTIONS
from p2p_labeldp.engines import phase_lengths
from p2p_labeldp.engines.processes import sharing
from p2p_labeldp.runtime.processes import SPAWNED_BYTES, uses_spawn
from p2p_labeldp.runtime.processes.machine_limits import MachineLimits

# Private memory and page tables take up to 12.3 MB, at the root of a cluster, and the kernel's other data 0.2 MB. The
# rest is a reserve, because the pages that a fork must copy differ between runs, and between builds of Python.
PEER_BYTES = 13_000_000
SHARED_BYTES = 300_000_000  # launcher, learner and zygote with all they import: 205 MB for 80 peers
PEER_PROCESSES = 1  # its only thread
SHARED_PROCESSES = 16  # launcher, learner and zygote, with the threads of their libraries
# Open files of a peer process: its listener, event loop, log and a few connections. It keeps more connections open only
# if its limit is far higher.
PEER_DESCRIPTORS = 32
SHARED_DESCRIPTORS = 64  # open files of the learner, besides one connection for each peer
SPAWNED_THREADS = 4  # the main one, and those for orders, CPU time and looking up addresses
SHARING_PEER_BYTES = 1_000_000  # an estimate for a peer in a process that it shares
SHARING_PEER_DESCRIPTORS = 2  # its listener, and a connection to it
LEAST_PEERS = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class Capacity:
    """Maximum number of peers.

    Args:
        peers: Number of peers that fit; 0 if they are too few for a round.
        bound_by: Resource that limits the number.
        by: Maximum number for each resource alone.
        round_seconds: Length of a round with this number of peers on the available cores.
        shared_processes: Number of processes that the peers share; None if each has its own.
    """

    peers: int
    bound_by: str
    by: dict[str, int]
    round_seconds: float
    shared_processes: int | None = None


def of(limits: MachineLimits, *, shared: int | None = None) -> Capacity:
    """Computes the maximum number of peers within these limits, if they share ``shared`` processes or as by default."""
    by = {"addresses": max(limits.addresses, 0)}
    if shared is None and uses_spawn():
        shared = sharing.default_processes()
    process_bytes, threads = (SPAWNED_BYTES, SPAWNED_THREADS) if uses_spawn() else (PEER_BYTES, PEER_PROCESSES)
    if limits.memory is not None:
        left = limits.memory - SHARED_BYTES - (shared or 0) * process_bytes
        by["memory"] = max(left // (SHARING_PEER_BYTES if shared else PEER_BYTES), 0)
    if limits.processes is not None and shared is None:
        by["processes"] = max((limits.processes - SHARED_PROCESSES) // PEER_PROCESSES, 0)
    elif limits.processes is not None and limits.processes < SHARED_PROCESSES + (shared or 0) * threads:
        by["processes"] = 0
    # With more descriptors, the learner's own limit holds.
    if limits.descriptors is not None and limits.descriptors < MAX_LEARNER_CONNECTIONS + SHARED_DESCRIPTORS:
        by["descriptors"] = max(limits.descriptors - SHARED_DESCRIPTORS, 0)
    elif limits.descriptors is not None and shared:
        most = shared * (limits.descriptors - SHARED_DESCRIPTORS) // SHARING_PEER_DESCRIPTORS
        if most < limits.addresses:
            by["descriptors"] = most
    bound_by = min(by, key=lambda name: by[name])
    peers = by[bound_by] if by[bound_by] >= LEAST_PEERS else 0
    return Capacity(
        peers=peers,
        bound_by=bound_by,
        by=by,
        round_seconds=phase_lengths.phases(peers=peers, engine="processes", cores=limits.cores).total,
        shared_processes=shared,
    )
