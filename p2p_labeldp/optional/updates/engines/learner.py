"""Runs the learner of private updates as a process of its own, which the launcher of a local run starts:

    python -m p2p_labeldp.optional.updates.engines.learner PARENT_PID FACTS_FD HOST PORT [SECRET] [--table=FD] < order

Without a secret (hex) the learner's key is new. The process writes its address to standard output as one line,
``id@host:port``. It reads its ``Order`` from standard input and opens the run. At the end it writes a ``HandedOver``
as MessagePack. With a saved state it can be killed at any time: started again with the same secret and order, it
continues from the last checkpoint.
"""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import msgspec

from p2p_labeldp import randomness
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Event
from p2p_labeldp.network.collector_host import LearnerSetup, open_host
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.updates.engines.interface import FederationTerms, TrainedModel, trained
from p2p_labeldp.optional.updates.learner import served
from p2p_labeldp.optional.updates.protocol.aggregator import Aggregator
from p2p_labeldp.randomness import Replay
from p2p_labeldp.runtime.address import Address


class Order(msgspec.Struct, frozen=True, kw_only=True):
    """Parameters of a learner process: those of the run, the seed, and the directory of its state.

    Without a seed, the noise derives from a secret of the process. Without a directory, nothing is saved.
    """

    terms: FederationTerms
    seed: int | None = None
    state: str | None = None


class HandedOver(TrainedModel, frozen=True, kw_only=True):
    """The trained model, with what the launcher needs to sign it: the secret of the learner's key, and its manifest."""

    identity: bytes
    manifest: bytes


async def _as_ordered(
    order: Callable[[Address], Awaitable[Order]], setup: LearnerSetup, stopped: asyncio.Event
) -> Aggregator:
    addresses: list[Address] = []
    store: Store | None = None

    def keep(event: Event) -> None:  # only the order names the state file
        if store is not None:
            store(event)

    with ExitStack() as files:
        listening = replace(setup, announce=addresses.append)
        async with open_host(listening, store=None if setup.clock else keep) as (host, announce):
            announce()
            given = await order(addresses[0])
            if setup.clock is not None and (given.state is not None or not given.terms.study):
                raise ConfigurationError("only a local run can use the simulated clock", field="network.clock")
            if given.state is not None:
                store = files.enter_context(closing(Store(Path(given.state), peer_id=setup.keys.peer_id.hex())))
            choices = randomness.secure() if given.seed is None else Replay(given.seed, 0)
            return await served(given.terms, replace(setup, store=store), choices=choices, host=host, stopped=stopped)


def main() -> int:
    """Entry point of the learner process in a local run."""
    from p2p_labeldp.engines.processes.learner import as_process, print_address

    given = [word for word in sys.argv[5:] if not word.startswith("--")]
    secret = bytes.fromhex(given[0]) if given else randomness.secure().identity()

    async def ordered(address: Address) -> Order:
        print_address(address)
        data = await asyncio.get_running_loop().run_in_executor(None, sys.stdin.buffer.read)
        return msgspec.msgpack.decode(data, type=Order)

    async def serve(setup: LearnerSetup, stopped: asyncio.Event) -> HandedOver:
        done = await _as_ordered(ordered, setup, stopped)
        return HandedOver(identity=secret, manifest=done.envelope, **msgspec.structs.asdict(trained(done)))

    return as_process(serve, Keys(secret))


if __name__ == "__main__":
    sys.exit(main())
