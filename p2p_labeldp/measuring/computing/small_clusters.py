"""The small clusters that a default audit of real peers runs after its trials, to make rare cases frequent.

In a cluster of 64 with a flip probability of 0.1, only one peer in 640 both selects itself and flips, and no peer ever
has to abstain. A fault in such a case would need hundreds of trials to show. So the audit adds clusters of four members
that flip often, and of which one leaves. There one peer in ten selects itself and flips, and one in four must abstain.

These clusters have another epsilon than the audited one, so they enter neither its estimate nor its lower bound. They
get only the exact checks of ``auditing.peer_checks``. ``benchmarks/audit_power.py`` computes what these find.
"""

from dataclasses import replace

import numpy as np

from p2p_labeldp.auditing.observations import Array
from p2p_labeldp.engines.peer_source import NetworkSource

COUNT = 48
SIZE = 4
FLIP_PROBABILITY = 0.4
_PEERS = 32  # in a round; gossip among more peers costs more for each of them


def source_beside(audited: NetworkSource) -> NetworkSource:
    """Returns the source of the small clusters. It has the engine, the rule and the network of the audited one."""
    return replace(
        audited,
        cluster_size=SIZE,
        flip_probability=FLIP_PROBABILITY,
        seed=audited.spare_seed,
        peers=min(audited.peers, _PEERS),
        pool=SIZE - 1 if audited.loses_nothing else None,  # on a bad network, nobody knows who should abstain
        opens_answers=True,
    )


def labels(rows: int) -> Array:
    """Returns true labels, shape (rows, SIZE). Each cluster has both labels, and so has each place in the roster."""
    return np.add.outer(np.arange(rows), np.arange(SIZE)) % 2
