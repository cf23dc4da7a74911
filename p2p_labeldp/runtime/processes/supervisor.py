"""Runs a round of processes: a learner, and one process for each batch of peers.

The processes are forked on Linux and spawned elsewhere (``sharing``). The learner gets the parameters of the round when
all peers listen. Events of all processes come back through pipes, and ``local_round_clock`` keeps the time while the
launcher waits for them. If the launcher ends, all other processes end too.
"""

import math
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass

import msgspec

from p2p_labeldp.errors import TransportError
from p2p_labeldp.events import Ended, Event, Outcome, Reason, Traffic
from p2p_labeldp.runtime.processes import loopback_addresses, uses_spawn
from p2p_labeldp.runtime.processes.bad_network import BadNetwork
from p2p_labeldp.runtime.processes.local_round_clock import step_seconds
from p2p_labeldp.runtime.processes.process_table import ProcessTable
from p2p_labeldp.runtime.processes.round_processes import PeerBatches, Processes
from p2p_labeldp.runtime.processes.round_start import Order
from p2p_labeldp.runtime.processes.spawned_processes import SpawnedProcesses

if sys.platform != "win32":
    from p2p_labeldp.runtime.processes.forked_processes import ForkedProcesses

OnEvent = Callable[[Event], None]
_early: ContextVar[dict[tuple[str, str], Processes]] = ContextVar("processes that were started early")


@dataclass(frozen=True, slots=True, kw_only=True)
class ProcessOutput:
    """All events of a round, the data that its learner wrote at the end, and the traffic of all its processes.

    ``opened`` is when the round was opened, by the monotonic clock. ``pids`` has the id of each process, in the order
    of the rows of ``process_table``.
    """

    facts: list[Event]
    handed_over: bytes
    opened: float
    messages: int
    bytes: int
    pids: tuple[int, ...] = ()


def conduct(
    *,
    learner: str,
    zygote: str,
    block: loopback_addresses.AddressBlock,
    peers: PeerBatches,
    order: Order,
    on_event: OnEvent,
    simulated_period: float | None = None,
    network: BadNetwork | None = None,
) -> ProcessOutput:
    """Starts the modules ``learner`` and ``zygote``, sends them their data, and collects events until all have ended.

    Args:
        block: Addresses of all parties. They are released at the end.
        peers: A peer without an outcome counts as crashed.
        order: Returns the data with which the learner opens the round.
        on_event: Called with each event as it arrives.
        simulated_period: For the simulated clock, the protocol's shortest period in seconds. Default: the real clock.
        network: What goes wrong between the processes. Default: nothing.

    Raises:
        TransportError: The learner or the zygote did not start, or crashed.
    """
    if network is not None and simulated_period is not None:
        network = msgspec.structs.replace(network, clock_step=step_seconds(simulated_period))
    with ExitStack() as stack:
        stack.callback(block.claim.close)
        learner_place = block.address(0)
        started_early = _early.get({}).pop((learner, zygote), None)
        processes = started_early or _create_processes(learner, zygote, learner_place[0], str(learner_place[1]))
        stack.enter_context(processes.stack)
        processes.leave_cores(0)  # before the table is written: only then does the zygote fork
        simulated = simulated_period is not None
        table = ProcessTable.create(
            processes.table_fd,
            peers=peers.count,
            packed=peers.packed,
            simulated=simulated,
            learner=learner_place,
            network=network,
        )
        opening = processes.begin(table, period=simulated_period or math.inf, peers=peers.count, order=order)
        processes.feed(peers)
        events: list[Event] = []
        running_peers = peers.count
        for event in processes.events(opening):
            events.append(event)
            opening.hear(event)
            on_event(event)
            if isinstance(event, Ended):
                running_peers -= 1
                if running_peers == 0:  # until now, finished peers had to answer the others
                    processes.stop_peers()
        learner_output = processes.finish()
        ended = {event.peer for event in events if isinstance(event, Ended)}
        lost = [peer for peer in range(peers.count) if peer not in ended]
        processes.log_dead_peers(lost, peers.packed)
        pids = table.pids()
    events += [Ended(peer=peer, outcome=Outcome.FAILED, reason=Reason.CRASHED) for peer in lost]
    traffic = [event for event in events if isinstance(event, Traffic)]
    return ProcessOutput(
        facts=events,
        handed_over=learner_output,
        opened=opening.at,
        messages=sum(event.messages for event in traffic),
        bytes=sum(event.bytes for event in traffic),
        pids=pids,
    )


@contextmanager
def started_early(learner: str, zygote: str) -> Iterator[None]:
    """Starts the zygote for the first ``conduct`` in the block. It loads the code of both modules in the meantime.

    Until then it leaves a core to the launcher, because the round waits for the launcher's work. Spawned
    processes start only with the round, because their number is not known before.
    """
    run = _create_processes(learner, zygote)
    run.leave_cores(1)
    token = _early.set({(learner, zygote): run})
    try:
        yield
    finally:
        _early.reset(token)
        run.stack.close()


def handed_over[T](data: bytes, kind: type[T]) -> T:
    """Decodes the data that a learner process wrote when it ended. Raises ``TransportError`` if it is incomplete."""
    try:
        return msgspec.msgpack.decode(data, type=kind)
    except (ValueError, RecursionError) as exc:  # msgspec's errors are ValueErrors
        raise TransportError("the learner process crashed; its messages are above") from exc


def _create_processes(learner: str, zygote: str, *arguments: str) -> Processes:
    if sys.platform != "win32" and not uses_spawn():
        return ForkedProcesses(learner, zygote, *arguments)
    return SpawnedProcesses(learner, zygote, *arguments)
