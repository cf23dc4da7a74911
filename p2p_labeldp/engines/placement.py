"""Where the parties of a round of processes ran. Only the launcher knows that, and no event or saved file has it."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class Placement:
    """The process ids and the addresses of a round. Both tuples have one entry for each peer.

    Args:
        learner_pid: Id of the learner's process.
        peer_pids: Id of each peer's process. Several peers can share one.
        addresses: Each peer's address, as ``host:port``; None if the peer is outbound-only.
    """

    learner_pid: int
    peer_pids: tuple[int, ...]
    addresses: tuple[str | None, ...]
