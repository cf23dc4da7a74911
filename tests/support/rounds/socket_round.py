"""A deployed learner and its peers in one process, on real sockets."""

import asyncio
import time
from contextlib import ExitStack
from pathlib import Path

from p2p_labeldp import randomness
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Ended, Outcome, Reason
from p2p_labeldp.legacy.unused_learner_functions import serve
from p2p_labeldp.network.key_state import open_beside
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.protocol.admission import enrol
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from support.network.free_ports import free_ports

LEARNER, ENROLMENT = Keys(b"L" * 32), Keys(b"E" * 32)
REPORTED, SPENT = (Outcome.REPORTED, None), (Outcome.REFUSED, Reason.LABEL_SPENT)
POLICY, SKEW = (Outcome.REFUSED, Reason.POLICY), (Outcome.FAILED, Reason.CLOCK_SKEW)


def terms(**changes):
    clustering = Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0])
    values = {
        "classes": ("no", "yes"),
        "clustering": clustering.to_payload(),
        "target_epsilon": 1.0,
        "flip_probability": None,
        "tolerated_loss": 0.05,
        "minimum_size": 3,
        "deadlines": Deadlines(join=5.0, exchange=9.0, closing=13.0, report=15.0),
        "gossip_period": 0.2,
        "study": False,
    }
    return RoundParameters(**{**values, **changes})


def parties(directory, ports, learner, *, keep, policy=None, label=0, enrolled=(), **parameters):
    """Returns three deployed peers, with state files if ``keep`` is given. The ``enrolled`` ones have an enrolment."""
    found, coins = [], [randomness.Secret(bytes([i]) * 32) for i in range(3)]
    rings = [Keys(one.identity()) for one in coins]
    everyone = [Address(ring.peer_id, "127.0.0.1", port) for ring, port in zip(rings, ports, strict=True)]
    for i, ring in enumerate(rings):
        key, store = Path(directory) / f"{i}.key", None
        if keep is not None:
            store = keep.enter_context(_closing(open_beside(key, peer_id=ring.peer_id.hex(), **parameters)))
        found.append(
            PeerSetup(
                keys=ring,
                coins=coins[i],
                example=Example(features=(0.1 * i,), label=label if i == 0 else 1),
                label_space=LabelSpace(classes=("no", "yes")),
                host="127.0.0.1",
                port=ports[i],
                learner=learner,
                contacts=tuple(one for one in everyone if one.peer_id != ring.peer_id),
                sequence=time.time_ns() // 1_000_000,
                policy=policy,
                store=store,
                enrolment=enrol(ring.peer_id, ENROLMENT) if i in enrolled else b"",
            )
        )
    return found


class _closing(ExitStack):
    def __init__(self, store):
        super().__init__()
        self.callback(store.close)
        self.store = store

    def __enter__(self):
        return self.store


async def play(directory, *, round_terms=None, also=lambda _: None, **own):
    """Runs one round. Returns the outcome of each peer, all events, which ``also`` gets too, and the learner's data."""
    events, announced, stopped = [], asyncio.get_running_loop().create_future(), asyncio.Event()
    port, *ports = free_ports(4)

    async def at_once():
        return round_terms or terms()

    def hear(event):
        events.append(event)
        also(event)

    serving = asyncio.create_task(
        serve(
            at_once,
            keys=LEARNER,
            host="127.0.0.1",
            port=port,
            sink=hear,
            announce=announced.set_result,
            stopped=stopped,
            linger=0.0,
        )
    )
    learner = await announced
    with ExitStack() as keep:
        await run_peers(parties(directory, ports, learner, **{"keep": keep, **own}), hear)
    stopped.set()
    collected = await serving
    ends = [(event.outcome, event.reason) for event in events if isinstance(event, Ended)]
    return ends, events, collected
