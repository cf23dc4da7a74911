"""The launcher's view of the processes of one round: a learner, and the processes with the peers.

This module has all that does not depend on how they are started. ``forked_processes`` and ``spawned_processes`` add the
rest: how a process gets its peers, and how it is told to wake up or to stop.
"""

import logging
import os
import signal
import subprocess
import sys
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import IO, Any

import msgspec

from p2p_labeldp.errors import TransportError
from p2p_labeldp.events import Event
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.processes import pipes, process_table
from p2p_labeldp.runtime.processes.event_pipe import told
from p2p_labeldp.runtime.processes.local_round_clock import Signals, Timekeeper
from p2p_labeldp.runtime.processes.process_table import (
    COLUMNS,
    ENDED,
    FIRST_PEER,
    LEARNER,
    STATUS,
    ZYGOTE,
    ProcessTable,
)
from p2p_labeldp.runtime.processes.round_start import END_SECONDS, Order, RoundStarter
from p2p_labeldp.runtime.sockets.open_files import raise_descriptor_limit

_ENVIRONMENT = {
    **dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "VECLIB_MAXIMUM_THREADS"), "1"),  # to fork safely
    "PYTHONSAFEPATH": "1",
    "PYTHONFAULTHANDLER": "1",
    "PYTHONUNBUFFERED": "1",  # a warning that is left in the buffer of a closed terminal would give the status 120
}
_MAX_NAMED_PEERS = 5  # in a line about dead processes

_log = logging.getLogger(__name__)

Argument = str | int | tuple[str, int]
"""An argument for a new process, or a descriptor that it inherits, either alone or after the name of an option."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerBatches:
    """The peers of a round, and what the process of each batch gets.

    Args:
        count: Number of peers.
        packed: Number of peers in each process.
        specs: Returns the data of each peer, from the learner's address.
        prepare: Called while the processes start. Its result goes to all processes with peers, before their own data.
    """

    count: int
    packed: int
    specs: Callable[[Address], Sequence[msgspec.Struct]]
    prepare: Callable[[], msgspec.Struct | None] = lambda: None


class Processes(Signals, ABC):
    """The processes of one round. ``stack`` ends and closes all, and ``table_fd`` is the file for their table."""

    _to_learner: IO[bytes] | None  # its standard input
    _from_learner: IO[bytes] | None

    def __init__(self) -> None:
        self._failure: BaseException | None = None  # of the thread that feeds the peers
        self._output = b""
        self._given_up = False
        self._abandoned: set[int] = set()  # rows of the processes that still ran when the launcher gave up
        self._ended: set[int] = set()  # has LEARNER once the learner has ended, and ZYGOTE once all peers have
        self._event_fds: list[int] = []
        raise_descriptor_limit()
        self.stack = ExitStack()
        self.table_fd = process_table.unwritten()
        self.stack.callback(os.close, self.table_fd)
        self._mappings = self.stack.enter_context(ExitStack())  # closed late, because ending a process uses the table

    def leave_cores(self, count: int) -> None:
        """Keeps processes that run before the round from ``count`` of the launcher's cores. By default none runs."""

    @abstractmethod
    def _register_children(self) -> None:
        """Enters the launcher's children into the table, and starts those that do not run yet."""

    @abstractmethod
    def _send_specs(self, prepared: msgspec.Struct | None, specs: Sequence[msgspec.Struct], packed: int) -> None:
        """Gives ``prepared`` to all processes with peers, and ``packed`` of the ``specs`` to each."""

    def _send_no_specs(self) -> None:
        """Is called instead of ``_send_specs`` if the learner has ended before it gave its address."""

    @abstractmethod
    def _announce_opening(self) -> None:
        """Tells the peers that the round is open, so that they need not ask."""

    @abstractmethod
    def stop_peers(self) -> None:
        """Asks all peers to end."""

    @abstractmethod
    def _stop_learner(self) -> None:
        """Asks the learner to hand over its data and to end."""

    @abstractmethod
    def _kill_learner(self) -> None:
        """Ends the learner at once."""

    @abstractmethod
    def _learner_status(self, *, wait: bool = False) -> int | None:
        """Returns the learner's exit status; None while it runs. Raises ``TransportError`` if that cannot be known."""

    @abstractmethod
    def _kill_peers(self) -> None:
        """Ends all peers at once."""

    @abstractmethod
    def _kill(self, process: subprocess.Popen[bytes]) -> None:
        """Ends a child of the launcher at once, unless it has ended."""

    @abstractmethod
    def _peers_have_ended(self, *, wait: bool = False) -> bool:
        """Whether all processes with peers have ended. Raises ``TransportError`` if they could not be started."""

    def _start(
        self,
        module: str,
        arguments: Sequence[Argument],
        *,
        reads: bool = False,
        writes: bool = False,
    ) -> subprocess.Popen[bytes]:
        """Starts a module of the package as a process.

        Args:
            arguments: What follows the launcher's id on the command line.
            reads: Whether its standard input is a pipe.
            writes: Whether its standard output is a pipe.
        """
        words = [str(os.getpid())]
        inherited = []
        for argument in (*arguments, (process_table.OPTION, self.table_fd)):
            if not isinstance(argument, str):
                option, fd = argument if isinstance(argument, tuple) else ("", argument)
                inherited.append(pipes.number_for_child(fd))
                argument = f"{option}{inherited[-1]}"
            words.append(argument)
        python, options = _interpreter_and_options(inherited)
        process = subprocess.Popen(  # noqa: S603  our own interpreter and module
            [python, "-m", f"p2p_labeldp.{module}", *words],
            stdin=subprocess.PIPE if reads else subprocess.DEVNULL,
            stdout=subprocess.PIPE if writes else subprocess.DEVNULL,
            **options,
        )
        self.stack.callback(self._end, process)
        return process

    def _end(self, process: subprocess.Popen[bytes]) -> None:
        with suppress(OSError), process:  # closing its input fails if that still holds data
            self._kill(process)

    def begin(self, table: ProcessTable, *, period: float, peers: int, order: Order) -> RoundStarter:
        """Lets the processes run with the table, which is in ``table_fd`` now. Returns what opens the round."""
        self._table = table
        self._keeper = Timekeeper(table, period=period, signals=self)
        self._mappings.callback(table.close)
        self._mappings.callback(self._keeper.close)
        self._register_children()
        assert self._to_learner is not None
        return RoundStarter(
            peers=peers,
            learner=self._to_learner,
            order=order,
            give_up=self._give_up,
            opened=SimpleNamespace(close=self._announce_opening),
            later=self._keeper.later,
        )

    def feed(self, peers: PeerBatches) -> None:
        """Reads the learner's address, sends the peers their settings, and reads the learner's data.

        This runs in its own thread, because the settings are read only as fast as the processes start.
        """

        def work() -> None:
            assert self._from_learner is not None
            try:
                prepared = peers.prepare()  # while the learner starts
                if line := self._from_learner.readline().decode().strip():
                    self._send_specs(prepared, peers.specs(Address.parse(line)), peers.packed)
                    self._output = self._from_learner.read()
                else:
                    self._send_no_specs()
            except BaseException as exc:
                self._failure = exc

        self._feeder = threading.Thread(target=work, daemon=True)
        self._feeder.start()

    def events(self, opening: RoundStarter) -> Iterator[Event]:
        """Yields the events until all processes have ended."""
        return told(self._keeper.lines(*self._event_fds, check=lambda: self._handle_ended_processes(opening)))

    def _handle_ended_processes(self, opening: RoundStarter) -> None:
        """Acts on the end of a process."""
        status = self._learner_status()
        self._raise_failure(status)
        if LEARNER not in self._ended and status is not None:
            self._ended.add(LEARNER)
            self._table.end(LEARNER)
            opening.without_learner()
        if ZYGOTE not in self._ended and self._peers_have_ended():
            self._ended.add(ZYGOTE)
            opening.open()  # the learner waits for this even if no peer is left
            self._stop_learner()
            if not self._table.simulated:
                self._keeper.later(END_SECONDS, self._give_up_learner)
        if self._table.simulated and any(self._table.body[STATUS::COLUMNS]):
            opening.open()  # a dead peer will never listen; the clock still waits for the others

    def _raise_failure(self, learner_status: int | None) -> None:
        if self._failure is not None:
            raise self._failure
        stopped = -signal.SIGTERM if ZYGOTE in self._ended else None  # our own signal can meet the learner as it exits
        if learner_status and learner_status != stopped:
            raise TransportError(f"the learner {self._describe_exit(LEARNER, learner_status)}")

    def _give_up(self) -> None:
        self._given_up = True
        self._abandoned |= {row for row, ended in enumerate(self._table.body[ENDED::COLUMNS]) if not ended}
        self._kill_peers()

    def _give_up_learner(self) -> None:
        self._keeper.hung.add(LEARNER)
        self._kill_learner()

    def finish(self) -> bytes:
        """Returns the learner's data. Call it after the last event."""
        status = self._learner_status(wait=True)
        self._feeder.join()
        self._raise_failure(status)
        self._peers_have_ended(wait=True)
        return self._output

    def log_dead_peers(self, peers: list[int], packed: int) -> None:
        """Logs what ended the processes of ``peers``: one line for each cause, and the first traceback."""
        peers_by_fate: dict[str, list[int]] = {}
        tracebacks = {}
        for peer in peers:
            row = FIRST_PEER + peer // packed
            tracebacks[row] = self._table.traceback(row)
            status = int(self._table.row(row)[STATUS])
            if tracebacks[row]:
                fate = "crashed"
            elif status and row not in self._abandoned:
                fate = self._describe_exit(row, status)
            else:
                fate = "was ended, because it had no outcome long after the round"
            peers_by_fate.setdefault(fate, []).append(peer)
        for fate, dead in peers_by_fate.items():
            more = f" and {len(dead) - _MAX_NAMED_PEERS} more" if len(dead) > _MAX_NAMED_PEERS else ""
            noun = "peers" if len(dead) > 1 else "peer"
            names = f"{noun} {', '.join(map(str, dead[:_MAX_NAMED_PEERS]))}{more}"
            first_traceback = f":\n{tracebacks[FIRST_PEER + dead[0] // packed]}" if fate == "crashed" else ""
            _log.warning("%s: the process %s%s", names, fate, first_traceback)

    def _describe_exit(self, row: int, status: int) -> str:
        """Says how a process ended, as the end of a sentence."""
        if row in self._keeper.hung:
            hint = "; for a debugger, set network.clock=real" if self._table.simulated else ""
            return f"did not respond and was killed{hint}"
        if status == process_table.CPU_LIMIT_STATUS or (sys.platform != "win32" and status == -signal.SIGPROF):
            return "computed without progress and was killed"
        if sys.platform == "win32" or status > 0:
            return f"ended with status {status}; its messages are above"
        name = {number.value: number.name for number in signal.Signals}.get(-status, f"signal {-status}")
        if status == -signal.SIGKILL:
            return f"was killed by {name}, perhaps for lack of memory"
        return f"was killed by {name}"


def _interpreter_and_options(inherited: list[int]) -> tuple[str, dict[str, Any]]:
    """Returns the Python for a child, and the options of ``Popen``. With them, only the launcher gets Ctrl-C."""
    python = sys.executable
    variables = {**os.environ, **_ENVIRONMENT, "PYTHONPATH": _search_path()}
    options: dict[str, Any] = {"pass_fds": inherited, "start_new_session": True}
    if sys.platform == "win32":
        handles = subprocess.STARTUPINFO(lpAttributeList={"handle_list": inherited})
        options = {"startupinfo": handles, "creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
        # The python.exe of a virtual environment only starts the real one, which would not be our child.
        if sys.prefix != sys.base_prefix:
            python = vars(sys)["_base_executable"]
            variables["__PYVENV_LAUNCHER__"] = sys.executable
    return python, {**options, "env": variables}


def _search_path() -> str:
    """Returns where children look for modules, so that they import the same package as the launcher.

    The working directory is left out, as with ``python -P``, unless the package is there: its ``random.py`` would run.
    """
    root = Path(__file__).resolve().parents[3]
    working_directory = Path.cwd()
    places = [Path(entry).resolve() for entry in sys.path]
    return os.pathsep.join(
        str(place) for place in dict.fromkeys([*places, root]) if place == root or place != working_directory
    )
