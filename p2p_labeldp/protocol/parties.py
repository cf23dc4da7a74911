"""Finds the state machines of a round's mechanism: the label protocol, or masked counts.

This is the only place where the core reaches an optional part. Each class is imported when a round needs it, so that a
peer of the label protocol loads neither masked sums nor the learner.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from p2p_labeldp.protocol.learner.collector import Collector
    from p2p_labeldp.protocol.manifest import OpenedManifest
    from p2p_labeldp.protocol.peer.peer import Peer


def load_summing_peer() -> type[Peer]:
    """Returns the class of a peer's state machine in a round of masked counts."""
    from p2p_labeldp.protocol.summing.peer import SummingPeer

    return SummingPeer


def collector_for(opened: OpenedManifest) -> type[Collector]:
    """Returns the class of the learner's state machine in a round."""
    if opened.manifest.masking is None:
        from p2p_labeldp.protocol.learner.collector import Collector

        return Collector
    from p2p_labeldp.protocol.summing.collector import SumCollector

    return SumCollector
