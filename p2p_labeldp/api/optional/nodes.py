"""``run_nodes`` and ``serve_node``: a user's own protocol on the networks that the label protocol uses."""

import asyncio
import random
import reprlib
import secrets
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import Any

from p2p_labeldp import randomness
from p2p_labeldp.api.common_arguments import conditions_of
from p2p_labeldp.api.optional import node_arguments
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.errors import ConfigurationError, check_number, renaming_field, warn_caller
from p2p_labeldp.optional.nodes import virtual_nodes
from p2p_labeldp.optional.nodes.node import (
    DurableNodeState,
    Node,
    NodeGroup,
    NodeMachine,
    check_class,
    warn_of_misspelling,
)
from p2p_labeldp.optional.nodes.node_checks import Callback
from p2p_labeldp.runtime.address import parse_host
from p2p_labeldp.user_io.plain_values import plain_arguments
from p2p_labeldp.user_io.wording import as_typed

_LAST_REQUESTS_SECONDS = 5.0  # for the requests that a real node made just before it ended


@plain_arguments
def run_nodes(
    node: type[Node],
    values: Iterable[Any],
    *,
    engine: str = "virtual",
    seconds: float = 60.0,
    conditions: Mapping[str, float] | None = None,
    seed: Seed = None,
    topology: Any = None,
    latency: tuple[float, float] | None = None,
    faults: Iterable[Mapping[str, Any]] = (),
    watch: Callable[[Mapping[int, Any], float], object] | None = None,
    every: float | None = None,
) -> dict[int, Any]:
    """Runs one node for each value on this computer, and returns the ``result`` of each node by its number.

    Args:
        node: Your subclass of ``Node``.
        values: The input of each node. Each node gets a copy of its own.
        engine: ``virtual`` for a deterministic simulation, or ``processes`` for a process for each node, with signed
            HTTP. The processes import the file of ``node`` again, and values and results reach them by ``pickle``.
        seconds: Simulated time after which all nodes end.
        conditions: Faults of the network on either engine, by the keys of ``[conditions]``. A node that is ``leaving``
            never starts, and has no result.
        seed: Fixes the ``rng`` of each node and, on ``virtual``, the whole run. Without one, a seed is drawn, and
            the error of a run that fails names it.
        topology: A NetworkX graph, or anything else for which ``topology[i]`` lists the neighbours of node ``i``. They
            become its ``others``.
        latency: The minimum and maximum seconds that a message takes on ``virtual``. Default: 0.001 and 0.02.
        faults: Faults on ``virtual``, such as ``{"fault": "down", "party": 2, "start": 1, "seconds": 0.5}``. The kinds
            are ``down``, ``stop``, ``partition``, ``loss``, ``latency``, ``duplication`` and ``reordering``. A node
            that is down at the end has no result.
        watch: Is called as ``watch(nodes, now)`` after every handler on ``virtual``. ``nodes`` has, by their numbers,
            the nodes that have started and are not down.
        every: Calls ``watch`` only at the times 0, ``every``, and so on, up to ``seconds``.

    Raises:
        ConfigurationError: An argument or a message is not allowed.
        TransportError: The process of a node was killed.
        Exception: Whatever a method of your node or ``watch`` raises. It ends the run.

    Example:
        >>> from p2p_labeldp import Message, Node, run_nodes
        >>> class Hello(Message, tag=True):
        ...     pass
        >>> class Counter(Node):
        ...     messages, result = Hello, 0
        ...     def on_start(self, now):
        ...         self.request(0, Hello(), now)
        ...     def on_message(self, message, sender, now):
        ...         self.result += 1
        >>> run_nodes(Counter, range(100), conditions={"message_loss": 0.2}, seed=1)[0]
        83
    """
    check_class(node)
    warn_of_misspelling(node)
    if engine not in ("virtual", "processes"):
        raise ConfigurationError(f"{engine!r} given; it must be 'virtual' or 'processes'", field="engine")
    inputs = node_arguments.values_of(values)
    run_seed = seed_of(seed)
    run = virtual_nodes.NodeRun(
        node=node,
        values=inputs,
        seconds=check_number(seconds, "seconds", above=0),
        seed=secrets.randbits(64) if run_seed is None else run_seed,
        neighbours=node_arguments.neighbours_of(topology, len(inputs)),
        conditions=conditions_of({} if conditions is None else conditions),
        latency=node_arguments.latency_of(latency),
        faults=node_arguments.faults_in(faults, len(inputs)),
        watch=watch,
        every=None if every is None else check_number(every, "every", above=0),
    )
    if watch is not None:
        Callback("watch", "nodes", "now").check(watch)
    elif every is not None:
        raise ConfigurationError(f"{every:g} given without watch; add watch, or leave it out", field="every")
    warn_caller(node_arguments.without_effect(conditions or {}, run.faults, run.seconds), UserWarning)
    if engine == "virtual":
        with node_arguments.warning_of_shared_data(node), _telling_the_seed(seed, f"To repeat it, use seed={run.seed}"):
            return virtual_nodes.play(run)
    unusable = {"latency": latency, "faults": run.faults or None, "watch": watch}
    for field, argument in unusable.items():
        if argument is not None:
            raise ConfigurationError("given, but only engine='virtual' can use it; leave it out", field=field)
    from p2p_labeldp.api.optional import node_processes  # importing HTTP takes half a second

    with _telling_the_seed(seed, f"To repeat each rng, but not the order of messages, use seed={run.seed}"):
        return node_processes.play(run)


@contextmanager
def _telling_the_seed(given: Seed, note: str) -> Iterator[None]:
    """Adds the note to an error of a node or the watcher, unless the caller has chosen the seed and so knows it."""
    try:
        yield
    except Exception as exc:
        if not isinstance(given, int) and hasattr(exc, "__notes__"):  # a note says where in the run it happened
            exc.add_note(note)
        raise


@plain_arguments
def serve_node(
    node: type[Node],
    value: Any,
    *,
    key: str | Path,
    nodes: Sequence[str],
    seconds: float = 60.0,
    bind: str | None = None,
    topology: Any = None,
    state: str | Path | None = None,
) -> Any:
    """Runs one node in real time, among nodes that other programs run, and returns its ``result``.

    Messages are signed, but not encrypted. A request of a sender that is not in ``nodes`` never reaches your code.

    Args:
        node: Your subclass of ``Node``.
        value: The input of this node.
        key: This node's key file, from ``p2p-labeldp keygen``.
        nodes: ``id@host:port`` of all nodes, this one included, in the same order in every program.
        seconds: Time after which the node ends, unless it calls ``close`` earlier.
        bind: Address to listen on. Default: this node's host in ``nodes``.
        topology: As for ``run_nodes``, and the same in every program.
        state: File for what the node saves, so that it can load that after a crash. The file belongs to ``key``.

    Raises:
        ConfigurationError: An argument or a message is not allowed, or the port or the state file is in use.
        Exception: Whatever a method of your node raises. It ends the node.

    Example:
        >>> import contextlib, io, socket
        >>> from p2p_labeldp import Message, Node, serve_node
        >>> from p2p_labeldp.cli import main
        >>> class Hello(Message, tag=True):
        ...     pass
        >>> class Alone(Node):
        ...     messages = Hello
        ...     def on_start(self, now):
        ...         self.result = 2 * self.value
        ...         self.close(now)
        >>> with contextlib.redirect_stdout(io.StringIO()) as printed:
        ...     status = main(["keygen", "ada.key"])
        >>> with socket.create_server(("127.0.0.1", 0)) as free:
        ...     address = f"{printed.getvalue().strip()}@127.0.0.1:{free.getsockname()[1]}"
        >>> serve_node(Alone, 21, key="ada.key", nodes=[address])
        42
    """
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.network import options, secret_or_id
    from p2p_labeldp.optional.nodes import node_state
    from p2p_labeldp.optional.nodes.node_host import NodeHost
    from p2p_labeldp.runtime.sockets import event_loop
    from p2p_labeldp.runtime.sockets.http import HttpClient

    check_number(seconds, "seconds", above=0)
    if not isinstance(nodes, Sequence):
        raise ConfigurationError(f"{reprlib.repr(nodes)} given; list id@host:port of each node", field="nodes")
    with renaming_field({"--key": "key"}):
        secret = options.keys_of(str(key))[0]
        bind = _bind_of(bind)
        addresses = [options.address_of(str(text), "nodes") for text in nodes]
        ids = [address.peer_id for address in addresses]
        secret_or_id.check_secret_is_not_an_id(secret, ids)
    keys = Keys(randomness.Secret(secret).identity())
    if len(set(ids)) < len(ids):
        raise ConfigurationError("an id is listed twice; give each node a key of its own", field="nodes")
    if keys.peer_id not in ids:
        raise ConfigurationError(f"none has the id of the key; add {keys.peer_id.hex()}@HOST:PORT", field="nodes")
    errors: list[Exception] = []
    index = ids.index(keys.peer_id)
    group = NodeGroup(node, addresses, node_arguments.neighbours_of(topology, len(addresses)))
    warn_of_misspelling(node)

    async def serve(machine: NodeMachine) -> None:
        async with HttpClient() as client:
            host = NodeHost(key=keys.signing_key, client=client, codec=group.codec)
            try:
                await host.listen(bind or addresses[index].host, addresses[index].port)
                if warning := host.server.loopback_warning():
                    warn_caller([warning], UserWarning)
                host.start(machine, elapsed=0.0)
                await host.finished()
                await host.wait_for_open_requests(_LAST_REQUESTS_SECONDS)
            finally:
                await host.close()

    try:
        asyncio.get_running_loop()
    except RuntimeError:
        pass
    else:
        raise ConfigurationError("an event loop is running; use `await asyncio.to_thread(serve_node, ...)`")
    stored = (
        nullcontext(_Forgetful()) if state is None else node_state.open_state_file(state, keys.peer_id, group.codec)
    )
    with stored as kept:
        rng = random.SystemRandom()
        machine = NodeMachine(node, value, index, group, rng, seconds, on_error=errors.append, kept=kept)
        event_loop.run(serve(machine))
        if errors:
            raise errors[0]
    return machine.node.result


def _bind_of(bind: str | None) -> str | None:
    """Reads ``bind`` as the commands read ``--bind``. The system judges the rest, such as a name in capitals."""
    if not bind:
        return None
    try:
        return parse_host(bind)
    except ConfigurationError:
        return as_typed(bind).removeprefix("[").removesuffix("]")


class _Forgetful(DurableNodeState):
    """Keeps the state of a real node only in memory, and says so at the line that first saves it."""

    def save(self, state: bytes) -> None:
        if self.state is None:
            warn_caller(["save keeps nothing across a crash here; give serve_node a file as state"], UserWarning)
        self.state = state
