"""Runs the peers of private updates, in batches of ``ContributorSpec``. ``peer_process`` explains how it is started."""

import sys

import msgspec
import numpy as np

from p2p_labeldp import randomness
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.optional.updates.engines import virtual
from p2p_labeldp.optional.updates.engines.interface import ContributorSpec, FederationTerms, UpdateStudy
from p2p_labeldp.optional.updates.peer import run_contributors
from p2p_labeldp.runtime.processes import process_table
from p2p_labeldp.runtime.processes.peer_process import launcher_signals, serve, talk_to_oneself
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.host import Sink

_decoder = msgspec.msgpack.Decoder(list[ContributorSpec])


def warm_up() -> None:
    """Runs a few peers before forking, so that child processes inherit the imported modules and compiled code."""
    parameters = FederationTerms(
        model="logistic_regression",
        classes=("a", "b"),
        shift=(0.0,),
        scale=(1.0,),
        population=4,
        sampling_rate=1.0,
        rounds=10,
        max_radius=1.0,
        epsilon_direction=1.0,
        epsilon_magnitude=1.0,
        projection=1.0,
        sigma=1.0,
        learning_rate=1.0,
        round_seconds=10.0,
        poll_seconds=1.0,
        study=True,
    )
    rows = np.zeros((4, 1))
    labels = np.zeros(4, np.int64)
    virtual.play(UpdateStudy(terms=parameters, features=rows, labels=labels, seed=0))
    event_loop.run(talk_to_oneself(Keys(randomness.replay(0, 0).identity())))


def run_batch(data: bytes, sink: Sink) -> None:
    """Runs a batch of peers in a child process."""
    specs = _decoder.decode(data)

    async def run() -> None:
        stopped, opened = launcher_signals()
        clock = process_table.inherited_clock(len(specs))
        await run_contributors(specs, sink, stopped=stopped, opened=opened, clock=clock)

    event_loop.run(run())


if __name__ == "__main__":
    sys.exit(serve(warm_up, run_batch))
