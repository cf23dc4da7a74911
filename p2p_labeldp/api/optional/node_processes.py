"""Runs a user's nodes as processes, with the supervisor and the simulated clock of the engine ``processes``.

The supervisor starts this module in two roles. One runs the nodes, each in a forked or spawned process of its own. The
other takes the place of the learner, and only opens the run when all nodes listen.

Classes, values and results travel as pickles, as in ``multiprocessing``. They pass only between a program and its own
children, through inherited descriptors and a private directory. Nothing from a socket is ever unpickled.
"""

import asyncio
import multiprocessing.spawn
import os
import pickle
import sys
import tempfile
import traceback
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec

from p2p_labeldp.api.optional import node_imports
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.engines.link_faults import faults_of
from p2p_labeldp.errors import ConfigurationError, TransportError
from p2p_labeldp.events import Ended, Event, Listening, Opened, Outcome
from p2p_labeldp.optional.nodes.node import NodeGroup, NodeMachine
from p2p_labeldp.optional.nodes.node_host import NodeHost
from p2p_labeldp.optional.nodes.virtual_nodes import NodeRun
from p2p_labeldp.own_code import own_files
from p2p_labeldp.randomness import Stream, node_generator
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.processes import (
    loopback_addresses,
    orders,
    parent_death,
    peer_process,
    pipes,
    process_table,
    supervisor,
)
from p2p_labeldp.runtime.processes.bad_network import BadNetwork
from p2p_labeldp.runtime.processes.event_pipe import EventPipe, write_output
from p2p_labeldp.runtime.processes.round_processes import PeerBatches
from p2p_labeldp.runtime.sockets import event_loop
from p2p_labeldp.runtime.sockets.host import Sink
from p2p_labeldp.runtime.sockets.http import HttpClient
from p2p_labeldp.runtime.sockets.lossy_sender import LossySender, open_sender
from p2p_labeldp.runtime.sockets.shared_clock import NEVER_SECONDS

_MODULE = "api.optional.node_processes"
_PERIOD_SECONDS = 0.1  # timers are rounded up to a tenth of it
_IN_A_NODE = "P2P_LABELDP_NODE"  # variable of the environment, which is set in the zygote and its children


class _Shared(msgspec.Struct):
    """What all nodes get. ``imports`` tells ``multiprocessing`` how to find the user's code.

    The files of a mechanism that was given by its name cannot be imported that way, so ``mechanisms`` has their texts.
    """

    imports: dict[str, Any]
    node: bytes
    addresses: list[Address]
    seconds: float
    seed: int | None
    directory: str
    neighbours: list[list[int]] | None
    settings: dict[str, node_imports.ProgramSetting]
    mechanisms: list[tuple[own_files.ModuleSource, ...]]


class _Own(msgspec.Struct):
    """What only one node gets."""

    index: int
    secret: bytes
    value: bytes


def play(run: NodeRun) -> dict[int, Any]:
    """Runs one process for each value, and returns the results. Raises the first error of a node."""
    if _IN_A_NODE in os.environ:
        remedy = 'call run_nodes below `if __name__ == "__main__":`'
        raise ConfigurationError(f"'processes' imports your file again; {remedy}", field="engine")
    node = run.node
    values = run.values
    leaving = run.draw_leaving()
    of_main = {kind.__name__: "node" for kind in [node] if kind.__module__ == "__main__"}
    own = [_Own(index, os.urandom(32), _pickle_value(value, "values", of_main)) for index, value in enumerate(values)]
    imports = _imports_for(of_main)
    pickled = _pickle_value(node, "node", {})
    settings = node_imports.settings_of(node, with_main=bool(of_main))
    results: dict[int, Any] = {}
    with tempfile.TemporaryDirectory() as directory:

        def take(event: Event) -> None:
            if isinstance(event, Ended) and event.peer not in leaving:
                returned = pickle.loads(Path(directory, str(event.peer)).read_bytes())  # noqa: S301  from our own child
                if event.outcome is Outcome.FAILED:
                    raise returned
                results[int(event.peer)] = returned

        block = loopback_addresses.claim(len(own) + 1)
        addresses = [Address(SigningKey(member.secret).peer_id, *block.address(member.index + 1)) for member in own]
        shared = _Shared(
            imports, pickled, addresses, run.seconds, run.seed, directory, run.neighbours, settings, own_files.in_use()
        )
        network = BadNetwork(
            faults=list(faults_of(run.conditions)),
            seed=run.seed,
            ids=[address.peer_id for address in addresses],
            leaving=leaving,
            seconds=run.seconds,
        )
        supervisor.conduct(
            learner=_MODULE,
            zygote=_MODULE,
            block=block,
            peers=PeerBatches(count=len(own), packed=1, prepare=lambda: shared, specs=lambda _learner: own),
            order=lambda _waited: (b"", None),
            on_event=take,
            simulated_period=_PERIOD_SECONDS,
            network=network,
        )
    if lost := [index for index in range(len(own)) if index not in results and index not in leaving]:
        raise TransportError(f"the process of node {lost[0]} ended without a result; the log says why")
    return dict(sorted(results.items()))


def _imports_for(of_main: dict[str, str]) -> dict[str, Any]:
    """``of_main`` has the classes of the main script that are needed, each with the argument that needs it."""
    imports: dict[str, Any] = {"sys_path": list(map(str, sys.path)), "sys_argv": sys.argv}
    if not of_main:
        return imports
    main = sys.modules["__main__"]
    if main.__spec__ is not None:  # python -m
        return {**imports, "init_main_from_name": main.__spec__.name}
    if not Path(file := getattr(main, "__file__", "")).is_file():
        name, field = next(iter(of_main.items()))
        raise ConfigurationError(f"other processes cannot import {name}; define it in a file", field=field)
    return {**imports, "init_main_from_path": file}


def _pickle_value(value: Any, field: str, of_main: dict[str, str]) -> bytes:
    """Pickles a value, and adds the classes of the main script in it to ``of_main``."""
    try:
        data, names = node_imports.pickled(value)
    except (pickle.PicklingError, TypeError, AttributeError) as exc:
        remedy = "use plain data, and classes from the top level of a file"
        raise ConfigurationError(f"it cannot pass between processes ({exc}); {remedy}", field=field) from None
    of_main |= {name: field for name in names if name not in of_main}
    return data


def _unpickle_value(data: bytes, field: str) -> Any:
    try:
        return pickle.loads(data)  # noqa: S301  from our own parent
    except AttributeError as exc:
        remedy = 'define it at the top level of its file, and not below `if __name__ == "__main__":`'
        name = str(exc).partition(" on <")[0]
        raise ConfigurationError(f"other processes cannot import a class ({name}); {remedy}", field=field) from None


def _portable(error: Exception) -> bytes:
    """Pickles an exception. That drops its traceback, so the lines go into a note, which Python prints with it."""
    lines = "".join(traceback.format_exception(error)).rstrip()
    error.add_note("Traceback in the node's process:\n" + "".join(traceback.format_tb(error.__traceback__)).rstrip())
    with suppress(Exception):  # for example, its constructor takes other arguments than it stores
        if str(pickle.loads(data := pickle.dumps(error))) == str(error):  # noqa: S301  our own bytes
            return data
    return pickle.dumps(RuntimeError(lines))


class _Zygote:
    """Imports the user's code once, and then runs a node in each child."""

    def prepare(self, data: bytes) -> None:
        self._run = msgspec.msgpack.decode(data, type=_Shared)
        self._error = None
        os.environ[_IN_A_NODE] = "1"
        arguments = sys.argv
        sys.stdout = sys.stderr  # the supervisor discards the standard output, and with it what a node prints
        try:
            multiprocessing.spawn.prepare(self._run.imports)
            for sources in self._run.mechanisms:
                own_files.make_importable(sources)
            self._node = _unpickle_value(self._run.node, "node")
            node_imports.apply(self._node, self._run.settings)
            self._generators = node_imports.generators()
        except Exception as exc:  # the children hand it to the launcher
            self._error = exc
        sys.argv = arguments

    def run_batch(self, data: bytes, sink: Sink) -> None:
        [own] = msgspec.msgpack.decode(data, type=list[_Own])

        def end(outcome: Outcome, returned: bytes) -> None:
            Path(self._run.directory, str(own.index)).write_bytes(returned)
            sink(Ended(peer=own.index, outcome=outcome))

        try:
            if self._error is not None:
                raise self._error
            node_imports.separate(self._generators, own.index)
            event_loop.run(self._serve(own, sink, end))
        except Exception as exc:
            end(Outcome.FAILED, _portable(exc))

    async def _serve(self, own: _Own, sink: Sink, end: Callable[[Outcome, bytes], None]) -> None:
        _, opened = peer_process.launcher_signals()
        clock = process_table.inherited_clock(1)
        run = self._run
        network = process_table.inherited_network()
        assert clock is not None
        assert network is not None
        if own.index in network.leaving:
            sink(Listening(peer=own.index))  # the run opens when all have said so
            end(Outcome.ABSTAINED, b"")
            return
        value = _unpickle_value(own.value, "values")
        rng = node_generator(run.seed, Stream.GOSSIP, own.index)
        errors: list[Exception] = []
        group = NodeGroup(self._node, run.addresses, run.neighbours)
        machine = NodeMachine(self._node, value, own.index, group, rng, run.seconds, on_error=errors.append)
        async with HttpClient(clock=clock) as client, open_sender(network, client, clock, process=own.index) as sender:
            host = NodeHost(key=SigningKey(own.secret), client=sender, codec=group.codec, clock=clock)
            try:
                await host.listen(run.addresses[own.index].host, run.addresses[own.index].port)
                sink(Listening(peer=own.index))
                await opened.wait()
                host.start(machine, elapsed=0.0)
                await host.finished()
                if errors:
                    raise errors[0]
                await host.wait_for_open_requests(NEVER_SECONDS)
                if isinstance(sender, LossySender):
                    await sender.wait_for_late_deliveries()
                end(Outcome.REPORTED, _pickle_value(machine.node.result, "result", {}))
            finally:
                await host.close()


async def _open_the_run() -> None:
    parent_death.tie(int(sys.argv[1]))
    loop = asyncio.get_running_loop()
    stopped = asyncio.Event()
    clock = process_table.inherited_clock(1)
    assert clock is not None
    orders.on(orders.LauncherOrder.STOP, stopped.set)
    write_output(f"{Address(bytes(32), sys.argv[3], int(sys.argv[4]))}\n".encode())
    await loop.run_in_executor(None, sys.stdin.buffer.read)
    EventPipe(pipes.descriptor(int(sys.argv[2])))(Opened(peer="learner", id=""))
    clock.release()
    await stopped.wait()


def main() -> int:
    """Entry point of the processes with nodes, and of the process in the learner's place."""
    if sys.argv[3].isdigit():  # the process in the learner's place has its host here, not a number
        zygote = _Zygote()
        return peer_process.serve(lambda: None, zygote.run_batch, zygote.prepare)
    event_loop.run(_open_the_run())
    return 0


if __name__ == "__main__":
    sys.exit(main())
