"""Runs one peer or the learner of a seeded run on its own host, for example in a container or network namespace:

    python -m p2p_labeldp.engines.processes.single_party learner HOST PORT < parameters
    python -m p2p_labeldp.engines.processes.single_party peer SEED < spec

The input is a ``RoundParameters`` or a ``PeerSpec``, as MessagePack. The learner writes its address as one line,
``id@host:port``. It opens the round after SIGUSR1; send this signal when all peers listen. Events go to standard output
as one JSON object per line. Both listen on all addresses of their host.

The round is the same as with any other engine and the same seed. It has no privacy.
"""

import asyncio
import signal
import sys

import msgspec

from p2p_labeldp import events, randomness
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines.interface import PeerSpec, local_peer_setup
from p2p_labeldp.engines.processes.learner import print_address
from p2p_labeldp.events import Event
from p2p_labeldp.network.collector_host import LearnerSetup, run_learner
from p2p_labeldp.network.peers import run_peers
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.processes.event_pipe import write_output

if sys.platform == "win32":
    raise ImportError("a single party needs signals, which Windows lacks")

EVERYWHERE = "0.0.0.0"  # noqa: S104  nothing else runs on this host


def main() -> int:
    """Runs the peer or learner until its round ends."""
    match sys.argv[1:]:
        case ["learner", host, port] if port.isdigit():
            parameters = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=RoundParameters)
            asyncio.run(_run_learner(parameters, host, int(port)))
        case ["peer", seed] if seed.isdigit():
            spec = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=PeerSpec)
            asyncio.run(_run_peer(msgspec.structs.replace(spec, seed=randomness.check_seed(int(seed)))))
        case _:
            sys.stderr.write("usage: single_party learner HOST PORT | peer SEED; input on stdin\n")
            return 2
    return 0


async def _run_learner(parameters: RoundParameters, host: str, port: int) -> None:
    signalled = asyncio.Event()
    stopped = asyncio.Event()
    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGUSR1, signalled.set)
    loop.add_signal_handler(signal.SIGTERM, stopped.set)

    async def when_signalled() -> RoundParameters:
        await signalled.wait()
        return parameters

    keys = Keys(randomness.secure().identity())
    setup = LearnerSetup(keys=keys, host=host, port=port, sink=_print_event, announce=print_address, bind=EVERYWHERE)
    await run_learner(when_signalled, setup, stopped)


async def _run_peer(spec: PeerSpec) -> None:
    keys = Keys(spec.coins().identity())
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    await run_peers([local_peer_setup(spec, keys, bind=EVERYWHERE)], _print_event, stopped=stopped)


def _print_event(event: Event) -> None:
    write_output(events.encode(event) + b"\n")


if __name__ == "__main__":
    sys.exit(main())
