"""Runs the learner of private updates on real connections, also as a process of its own.

The launcher of a local run starts the process:

    python -m p2p_labeldp.updates.engines.learner PARENT_PID FACTS_FD HOST PORT [SECRET] [--table=FD] < order

Without a secret (hex) the learner's key is new. The process writes its address to standard output as one line,
``id@host:port``. It reads its ``Order`` from standard input and opens the run. At the end it writes the trained model
as MessagePack. With a saved state it can be killed at any time: started again with the same secret and order, it
continues from the last checkpoint.
"""

from __future__ import annotations

import asyncio
import os
import signal
import sys
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.crypto.identity import SEED_BYTES
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines.processes import parent_death, process_table
from p2p_labeldp.engines.processes.event_pipe import EventPipe, write_output
from p2p_labeldp.errors import ConfigurationError, MalformedMessage, ProtocolError, cause
from p2p_labeldp.events import Event, Exchanged, Traffic
from p2p_labeldp.network import event_loop
from p2p_labeldp.network.host import Host, Sink
from p2p_labeldp.network.http import HttpClient
from p2p_labeldp.network.learner import MAX_CONNECTIONS, TOTAL_RATE
from p2p_labeldp.network.shared_clock import SharedClock
from p2p_labeldp.network.stop_signals import first_of
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.address import Address
from p2p_labeldp.protocol.stored_events import Checkpoint, RunClosed, RunOpened
from p2p_labeldp.randomness import Replay, RoundRandomness
from p2p_labeldp.updates.engines.interface import PUBLIC_SEED, FederationTerms, TrainedModel, model_of, trained
from p2p_labeldp.updates.protocol.aggregator import Aggregator
from p2p_labeldp.updates.protocol.manifest import open_federation, open_round, sign_manifest

LINGER_SECONDS = 0.5  # so that the last replies are sent


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """Parameters of a learner process: those of the run, the seed, and the directory of its state.

    Without a seed, the noise derives from a secret of the process. Without a directory, nothing is saved.
    """

    terms: FederationTerms
    seed: int | None = None
    state: str | None = None


async def serve(
    terms: FederationTerms,
    *,
    keys: Keys,
    coins: RoundRandomness,
    host: Host,
    stopped: asyncio.Event,
    store: Store | None = None,
) -> TrainedModel:
    """Opens a run, or continues an interrupted one, and serves it until every peer has the model or ``stopped`` is set.

    Args:
        coins: Source of the noise.
        host: Host that is already listening.
        stopped: Ends the run early. The model is then that of the last finished round.
        store: Saved state of the learner; by default nothing is saved.

    Raises:
        ConfigurationError: The saved run has other parameters, or its state is damaged.
    """
    log = [] if store is None else store.facts()
    aggregator, elapsed = _aggregator(terms, keys=keys, choices=coins, log=log, store=store)
    host.start(aggregator, elapsed=elapsed)
    await first_of(host.finished(), stopped.wait())
    if host.broken is not None:  # it broke while it was being stopped
        raise OSError(host.broken)
    if not stopped.is_set():
        until = host.now + LINGER_SECONDS
        await host.released(lambda: until)
    host.stop()
    return trained(aggregator)


def _aggregator(
    parameters: FederationTerms, *, keys: Keys, choices: RoundRandomness, log: list[Event], store: Sink | None
) -> tuple[Aggregator, float]:
    """Returns the state machine of a new run or of the saved one, and the seconds since it was opened."""
    saved: RunClosed | RunOpened | None = next((event for event in log if isinstance(event, RunClosed)), None)
    saved = saved or next((event for event in log if isinstance(event, RunOpened)), None)
    if saved is None:
        log, secret = [], os.urandom(SEED_BYTES)
        manifest = parameters.manifest(run_key=Keys(secret).sealing_public, opened=time.time())
        saved = RunOpened(peer="learner", manifest=sign_manifest(manifest, keys), run_secret=secret)
        if store is not None:
            store(saved)
    run_keys = Keys(saved.run_secret if isinstance(saved, RunOpened) else bytes(SEED_BYTES))  # a closed run has no key
    try:
        opened = open_federation(saved.manifest, keys=keys, learner=keys.peer_id)
        if isinstance(saved, RunOpened) and run_keys.sealing_public != opened.manifest.run_key:
            raise MalformedMessage("the saved key belongs to another run")
        for event in log:
            if isinstance(event, Checkpoint):
                current = open_round(event.opening, of=opened, keys=keys)
                if current.number != len(event.cohorts):
                    raise MalformedMessage("the saved cohorts belong to another round")
    except ProtocolError as exc:  # the saved state differs from what was written
        raise ConfigurationError(
            f"damaged: {cause(exc)}; use a new state file to start another run",
            field="--state",
        ) from exc
    manifest = opened.manifest
    if parameters.manifest(run_key=manifest.run_key, opened=manifest.opened, nonce=manifest.nonce) != manifest:
        raise ConfigurationError(
            "the state file holds a run with other parameters; use that run's configuration or another state file",
            field="--state",
        )
    aggregator = Aggregator(
        envelope=saved.manifest,
        opened=opened,
        initial=model_of(manifest).initial(PUBLIC_SEED),
        keys=keys,
        run_keys=run_keys,
        randomness=choices,
        log=log,
    )
    return aggregator, max(time.time() - manifest.opened, 0.0, *(event.at for event in log))


async def run(
    order: Callable[[Address], Awaitable[Order]],
    *,
    keys: Keys,
    place: tuple[str, int],
    sink: Sink,
    stopped: asyncio.Event,
    clock: SharedClock | None = None,
) -> TrainedModel:
    """Starts listening, waits for the run's parameters, and serves the run.

    Args:
        order: Gets the learner's address and returns the parameters. Until it returns, peers are asked to try again.
        place: Host and port to listen on.
        clock: Simulated clock of a local run, which saves no state. Default: real time.
    """
    async with HttpClient(clock=clock) as client:
        store: Store | None = None

        def keep(event: Event) -> None:
            if store is not None:
                store(event)

        host = Host(
            key=keys.signing_key,
            client=client,
            sink=sink,
            store=keep if clock is None else None,
            max_connections=MAX_CONNECTIONS,
            total_rate=TOTAL_RATE,
            clock=clock,
        )
        try:
            port = await host.listen(*place)
            given = await order(Address(keys.peer_id, place[0], port))
            if clock is not None and (given.state is not None or not given.terms.study):
                raise ConfigurationError("only a local run can use the simulated clock", field="network.clock")
            if given.state is not None:
                store = Store(Path(given.state), peer_id=keys.peer_id.hex())
            choices = randomness.secure() if given.seed is None else Replay(given.seed, 0)
            model = await serve(given.terms, keys=keys, coins=choices, host=host, stopped=stopped, store=store)
        finally:
            await host.close()
            if store is not None:
                store.close()
        sent = host.server.traffic
        sink(Traffic(peer="learner", messages=sent.messages_sent, bytes=sent.bytes_sent))
        return model


def main() -> int:
    """Entry point of the learner process in a local run."""
    parent, events_fd, host, port = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], int(sys.argv[4])
    parent_death.tie(parent)
    parent_death.raise_descriptor_limit()
    given = [word for word in sys.argv[5:] if not word.startswith("--")]
    secret = bytes.fromhex(given[0]) if given else randomness.secure().identity()
    pipe = EventPipe(events_fd)

    def sink(event: Event) -> None:
        if not isinstance(event, Exchanged):
            pipe(event)

    async def ordered(address: Address) -> Order:
        write_output(str(address).encode() + b"\n")
        data = await asyncio.get_running_loop().run_in_executor(None, sys.stdin.buffer.read)
        return msgspec.msgpack.decode(data, type=Order)

    async def play() -> None:
        stopped = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
        clock = process_table.inherited_clock(1)
        model = await run(ordered, keys=Keys(secret), place=(host, port), sink=sink, stopped=stopped, clock=clock)
        write_output(msgspec.msgpack.encode(model))  # while SIGTERM is still handled

    event_loop.run(play())
    return 0


if __name__ == "__main__":
    sys.exit(main())
