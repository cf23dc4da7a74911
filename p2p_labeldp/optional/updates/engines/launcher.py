"""Engine that runs all rounds with real processes: a learner, and the processes of the peers.

As in the engine for labels, peers get only their own example and the learner's address. Events return through pipes.
When the launcher ends, all its processes end.
"""

import time

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines.processes import fitting
from p2p_labeldp.optional.updates.engines.interface import Trained, TrainedModel, UpdateStudy, specs_of
from p2p_labeldp.optional.updates.engines.learner import HandedOver, Order
from p2p_labeldp.runtime.processes import loopback_addresses
from p2p_labeldp.runtime.processes.round_processes import PeerBatches
from p2p_labeldp.runtime.processes.supervisor import OnEvent, conduct, handed_over


def play(study: UpdateStudy, *, on_event: OnEvent = lambda _event: None) -> Trained:
    """Runs all rounds with real processes, and calls ``on_event`` with each event as it arrives.

    Raises:
        TransportError: The learner or the zygote did not start, or crashed.
    """
    local = study
    packed = fitting.peers_per_process(len(local), local.peers_per_process)
    order = msgspec.msgpack.encode(Order(terms=local.terms, seed=local.seed))
    output = conduct(
        learner="optional.updates.engines.learner",
        zygote="optional.updates.engines.zygote",
        block=loopback_addresses.claim(1),
        peers=PeerBatches(count=len(local), packed=packed, specs=lambda where: specs_of(local, learner=where)),
        order=lambda _waited: (order, None),  # the learner decides how long rounds take
        on_event=on_event,
        simulated_period=min(local.terms.poll_seconds, local.terms.round_seconds) if local.simulated_clock else None,
    )
    learner = handed_over(output.handed_over, HandedOver)
    return Trained(
        keys=Keys(learner.identity),
        manifest=learner.manifest,
        model=handed_over(output.handed_over, TrainedModel),
        facts=output.facts,
        messages=output.messages,
        bytes=output.bytes,
        seconds=time.monotonic() - output.opened,
    )
