"""Starts and stops the processes of a round: a learner, a zygote, and the peers that the zygote forks.

The zygote gets the data of the peers in batches, one for each process. The learner gets the parameters of the round
when all peers listen. Events of all processes come back through one pipe. If the launcher ends, all other processes end
too.
"""

from __future__ import annotations

import fcntl
import os
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from typing import IO, TypeVar

import msgspec

from p2p_labeldp.engines.processes import loopback_addresses, parent_death
from p2p_labeldp.engines.processes.event_pipe import told
from p2p_labeldp.engines.processes.round_start import END_SECONDS, Opening, Order
from p2p_labeldp.engines.processes.zygote import PREPARATION, send_batch
from p2p_labeldp.errors import TransportError
from p2p_labeldp.events import Ended, Event, Outcome, Reason, Traffic
from p2p_labeldp.protocol.address import Address

PIPE_BYTES = 1 << 20

T = TypeVar("T")
OnFact = Callable[[Event], None]


@dataclass(frozen=True, slots=True, kw_only=True)
class ProcessOutput:
    """Results of the processes of a round.

    Args:
        facts: All events.
        handed_over: Data that the learner wrote when it ended.
        opened: When the round was opened, by the monotonic clock.
        messages: Number of messages that all processes sent.
        bytes: Their size.
    """

    facts: list[Event]
    handed_over: bytes
    opened: float
    messages: int
    bytes: int


def conduct(
    *,
    learner: str,
    zygote: str,
    block: loopback_addresses.Block,
    peers: int,
    order: Order,
    specs: Callable[[Address], Sequence[msgspec.Struct]],
    packed: int,
    on_fact: OnFact,
    prepare: Callable[[], msgspec.Struct | None] = lambda: None,
) -> ProcessOutput:
    """Starts a learner and a zygote, sends them their data, and collects events until the last process has ended.

    Args:
        learner: Module of the learner.
        zygote: Module of the zygote.
        block: Addresses of all parties. They are released at the end.
        peers: Number of peers. A peer without an outcome counts as crashed.
        order: Returns the data with which the learner opens the round.
        specs: Returns the data of each peer, from the learner's address.
        packed: Number of peers per process.
        on_fact: Called with each event as it arrives.
        prepare: Called while the zygote starts. Its result is sent to the zygote before the peers' data.

    Raises:
        TransportError: The learner or the zygote did not start, or crashed.
    """
    parent_death.raise_descriptor_limit()
    read_fd, write_fd = os.pipe()
    with suppress(AttributeError, OSError):  # a smaller pipe buffer is only slower
        fcntl.fcntl(write_fd, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    processes: list[subprocess.Popen[bytes]] = []
    try:
        with os.fdopen(read_fd, "rb") as incoming, ExitStack() as unused:
            host, port = block.address(0)
            learner_process = _start(learner, write_fd, processes, host, str(port), piped=True)
            assert learner_process.stdin is not None
            assert learner_process.stdout is not None
            batches, zygotes_end = socket.socketpair()
            waiting_fd, opened_fd = os.pipe()  # closed when the round opens, so that peers need not ask repeatedly
            opened = unused.enter_context(os.fdopen(opened_fd, "wb"))
            unused.enter_context(batches)
            with zygotes_end, os.fdopen(waiting_fd):
                fds = zygotes_end.fileno(), waiting_fd
                zygote_process = _start(zygote, write_fd, processes, *map(str, fds), more_fds=fds)
            os.close(write_fd)
            write_fd = -1
            address = _read_address(learner_process.stdout)
            unused.pop_all()  # from here on, ``Opening`` and ``_feed`` close them
            opening = Opening(
                peers=peers,
                learner=learner_process.stdin,
                order=order,
                give_up=zygote_process.kill,
                opened=opened,
            )
            threading.Thread(target=_feed, args=(batches, prepare, specs, address, packed), daemon=True).start()
            threading.Thread(target=_stop_after, args=(zygote_process, learner_process), daemon=True).start()
            learner_output = _Reader(learner_process.stdout, then=opening.without_learner)
            events: list[Event] = []
            running = peers
            for event in told(incoming):  # ends when all processes that can write to the pipe have ended
                events.append(event)
                opening.hear(event)
                on_fact(event)
                if isinstance(event, Ended):
                    running -= 1
                    if running == 0:  # until now, finished peers had to answer the others
                        os.killpg(zygote_process.pid, signal.SIGTERM)
            opening.cancel()
            data = learner_output.data()
    finally:
        if write_fd >= 0:
            os.close(write_fd)
        for process in processes:
            process.kill()
            process.wait()
            for pipe in (process.stdin, process.stdout):
                if pipe is not None:
                    pipe.close()
        block.claim.close()
    ended = {event.peer for event in events if isinstance(event, Ended)}
    events += [Ended(peer=i, outcome=Outcome.FAILED, reason=Reason.CRASHED) for i in range(peers) if i not in ended]
    traffic = [event for event in events if isinstance(event, Traffic)]
    return ProcessOutput(
        facts=events,
        handed_over=data,
        opened=opening.at,
        messages=sum(event.messages for event in traffic),
        bytes=sum(event.bytes for event in traffic),
    )


def handed_over(data: bytes, kind: type[T]) -> T:
    """Decodes the data that a learner process wrote when it ended.

    Raises:
        TransportError: The data is incomplete, because the learner crashed.
    """
    try:
        return msgspec.msgpack.decode(data, type=kind)
    except (ValueError, RecursionError) as exc:  # msgspec's errors are ValueErrors
        raise TransportError("the learner process crashed; its messages are above") from exc


def _start(
    module: str,
    facts_fd: int,
    processes: list[subprocess.Popen[bytes]],
    *arguments: str,
    more_fds: tuple[int, ...] = (),
    piped: bool = False,
) -> subprocess.Popen[bytes]:
    """Starts a module of the package as a process. With ``piped``, its standard input and output are pipes."""
    process = subprocess.Popen(  # noqa: S603  our own interpreter and module
        [sys.executable, "-m", f"p2p_labeldp.{module}", str(os.getpid()), str(facts_fd), *arguments],
        stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
        stdout=subprocess.PIPE if piped else subprocess.DEVNULL,
        pass_fds=(facts_fd, *more_fds),
        start_new_session=True,  # only the launcher handles Ctrl-C
        env={**os.environ, "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"},
    )
    processes.append(process)
    return process


def _read_address(stdout: IO[bytes]) -> Address:
    """Reads the learner's address, which is the first line that it writes."""
    line = stdout.readline().decode().strip()
    if not line:
        raise TransportError("the learner did not start; its messages are above")
    return Address.parse(line)


def _feed(
    batches: socket.socket,
    prepare: Callable[[], msgspec.Struct | None],
    specs: Callable[[Address], Sequence[msgspec.Struct]],
    learner: Address,
    packed: int,
) -> None:
    """Sends the peers' settings to the zygote. Runs in its own thread: the zygote reads only as fast as it forks."""
    peers, preparation = specs(learner), prepare()
    with batches, suppress(OSError):  # if the zygote is gone, the listener notices
        if preparation is not None:
            send_batch(batches, preparation, kind=PREPARATION)
        for first in range(0, len(peers), packed):
            send_batch(batches, peers[first : first + packed])


def _stop_after(zygote: subprocess.Popen[bytes], learner: subprocess.Popen[bytes]) -> None:
    """Stops the learner when all peers have ended."""
    zygote.wait()
    learner.send_signal(signal.SIGTERM)


class _Reader(threading.Thread):
    """Reads a pipe to its end, so that its writer never waits; then calls ``then``."""

    def __init__(self, pipe: IO[bytes], then: Callable[[], None]) -> None:
        super().__init__(daemon=True)
        self._pipe = pipe
        self._then = then
        self._data = b""
        self.start()

    def run(self) -> None:
        self._data = self._pipe.read()
        self._then()

    def data(self) -> bytes:
        """Waits until the writer has closed the pipe, and returns everything."""
        self.join(END_SECONDS)
        return self._data
