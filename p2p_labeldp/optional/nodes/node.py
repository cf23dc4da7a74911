"""A user's own protocol among nodes that all know each other's addresses.

The user writes a ``Node``, and a ``NodeMachine`` presents it to a host as a state machine. They are two objects so that
a node has only the few names that its docstring lists. Its author can then call an attribute ``members``, ``start`` or
``send`` without breaking the host.
"""

from __future__ import annotations  # lists the attributes of Node in its __dict__, where older tools look for them

import inspect
import math
import random
import reprlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from types import MethodType
from typing import Any, ClassVar

from p2p_labeldp.errors import ConfigurationError, MalformedMessage, check_integer, check_number, warn_caller
from p2p_labeldp.optional.nodes.node_alarms import Alarms
from p2p_labeldp.optional.nodes.node_checks import Callback, build_codec, find_misspelling
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Done, Message, Refusal
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.machine import MIN_SECONDS_A_SEND, Continuation, StateMachine

# A failed request is reported after this delay. A node that retried it at once would stop a simulated clock for ever.
FAILURE_PAUSE_SECONDS = 0.1
# Timers fire up to 11 ms late on the engine `processes`, and up to 16 ms late on Windows. A handler that is no later
# than this gets the time for which its alarm was set. Otherwise an alarm that sets itself again would lose that much in
# every period. A longer delay is a real pause of the node, which the handler has to see.
TIMER_TOLERANCE_SECONDS = 0.02

# Alarms of the same time fire in the order of their names. So none of the user's, "user ...", fires at the very end.
_FAILURES = "failures"
_START = "start"
_END = "time is up"
_DONE = Done()


class Node:
    """One party of a protocol of your own, for ``run_nodes`` and ``serve_node``. **It has no privacy guarantee.**

    Write a subclass with ``messages``, ``on_start`` and ``on_message``. Its methods must not sleep or read a clock.
    Each gets the time as ``now``, in seconds since the start, so that the same code runs in simulated and in real time.

    Example:
        >>> from p2p_labeldp import Message, Node, run_nodes
        >>> class Offer(Message, tag=True):
        ...     value: int
        >>> class Largest(Node):
        ...     messages = Offer
        ...     def on_start(self, now):
        ...         self.result = self.value
        ...         for other in self.others:
        ...             self.request(other, Offer(self.value), now)
        ...     def on_message(self, message, sender, now):
        ...         self.result = max(self.result, message.value)
        >>> run_nodes(Largest, [3, 8, 5])
        {0: 8, 1: 8, 2: 8}
    """

    messages: ClassVar[Any] = None
    """The classes of your requests and replies, joined by ``|``. Any other message is refused."""
    value: Any
    """This node's own input. No other node gets it."""
    index: int
    """This node's number, from 0."""
    rng: random.Random
    """The source of this node's random choices. The seed of a run fixes it."""
    result: Any = None
    """What the run returns for this node."""
    __machine: NodeMachine

    @cached_property
    def others(self) -> list[int]:
        """The sorted numbers of this node's neighbours in the ``topology``; without one, those of all other nodes."""
        return self.__machine.group.others(self.__machine.index)

    def on_start(self, now: float) -> None:
        """Called before the first message arrives. After a crash, it is called on a new object."""

    def on_message(self, message: Any, sender: int, now: float) -> Message | None:
        """Called with each request, and the verified number of its sender. Returns the reply, or None to confirm."""
        # This method is not abstract, because a node that only sends requests does not need it.
        similar = find_misspelling("on_message", type(self))
        remedy = f"; rename {similar}" if similar else ""
        raise NotImplementedError(f"{type(self).__name__} got a request, but has no method on_message{remedy}")

    def request(
        self,
        to: int,
        message: Message,
        now: float,
        then: Callable[[Any, str, float], None] | None = None,
        timeout: float = 5.0,
    ) -> None:
        """Sends a request to the node ``to``, once. That node need not be a neighbour.

        ``then(reply, reason, now)`` is called with the reply and an empty reason. If no reply arrives within
        ``timeout`` seconds, it is called with None and the reason ``timeout`` or ``unreachable``.
        """
        self.__machine.request(to, message, now, then, timeout)

    def set_alarm(self, name: str, at: float, handler: Callable[[float], None]) -> None:
        """Calls ``handler(now)`` at the time ``at``. This replaces an earlier alarm of the same name."""
        self.__machine.set_own_alarm(name, at, handler)

    def close(self, now: float) -> None:
        """Ends this node early. None of its methods is called again, and the others find it unreachable."""
        self.__machine.close(now)

    def save(self, state: Any) -> None:
        """Keeps a copy of ``state`` across a crash. It replaces the last one, before any later message leaves.

        It may consist of numbers, strings, bytes, arrays and your messages, also in lists, tuples, sets and
        dictionaries.
        """
        self.__machine.save(state)

    def load(self) -> Any:
        """Returns a copy of what this node saved last, or None."""
        return self.__machine.load()

    def traffic(self) -> tuple[int, int]:
        """Returns how many of your messages this node has sent over all its restarts, and their bytes.

        Requests and replies count even if they are lost. Confirmations, signatures and HTTP headers do not count.
        """
        return self.__machine.kept.messages, self.__machine.kept.size


@dataclass(slots=True)
class DurableNodeState:
    """What outlives the crash of a node: its encoded state, and the number and the size of its messages."""

    state: bytes | None = None
    messages: int = 0
    size: int = 0

    def save(self, state: bytes) -> None:
        """Replaces the state. A subclass can write it to disk first."""
        self.state = state


class NodeGroup:
    """What the nodes of a run have in common. With a table in each node, memory would grow as their number squared.

    Args:
        node: The user's class.
        addresses: Those of all nodes, by their numbers.
        neighbours: The sorted neighbours of each node, or None if all nodes are neighbours.

    Raises:
        ConfigurationError: The class has a mistake.
    """

    def __init__(
        self, node: type[Node], addresses: Sequence[Address], neighbours: Sequence[Sequence[int]] | None = None
    ) -> None:
        check_class(node)
        self.codec = build_codec(node)
        self.addresses = addresses
        self._neighbours = neighbours
        self._numbers = list(range(len(addresses)))
        self.indices = dict(zip((address.peer_id for address in addresses), self._numbers, strict=True))

        self.then = Callback("then", "reply", "reason", "now")
        self.handler = Callback("handler", "now")
        self.mistake_in_on_message = _find_signature_error(node, "on_message", "message", "sender", "now")
        self.hides_others = inspect.getattr_static(node, "others") is not vars(Node)["others"]

    def others(self, index: int) -> list[int]:
        """Returns a new list for ``Node.others``."""
        if self._neighbours is not None:
            return list(self._neighbours[index])
        others = self._numbers.copy()
        del others[index]
        return others


def check_class(node: type[Node]) -> None:
    """Raises ``ConfigurationError`` if a user's class, its ``on_start`` or its messages have a mistake."""
    if not (isinstance(node, type) and issubclass(node, Node)):
        raise ConfigurationError(f"{reprlib.repr(node)} given; a subclass of Node is needed", field="node")
    if mistake := _find_signature_error(node, "on_start", "now"):
        raise mistake
    _refuse_hidden_names(node)
    build_codec(node)


def _refuse_hidden_names(node: type[Node]) -> None:
    """Refuses a mixin whose ``save``, ``load`` or ``traffic`` ``Node`` would replace without an error."""
    for mixin in node.__mro__[node.__mro__.index(Node) + 1 :]:
        for name in ("save", "load", "traffic"):
            if name in vars(mixin):
                remedy = f"put {mixin.__name__} before Node among the bases of {node.__name__}"
                raise ConfigurationError(f"Node.{name} hides {mixin.__name__}.{name}; {remedy}", field="node")


def warn_of_misspelling(node: type[Node]) -> None:
    """Warns if a class has no ``on_start``, but a method that may be meant as it. That can also be a helper."""
    similar = find_misspelling("on_start", node) if node.on_start is Node.on_start else None
    if similar and getattr(node, similar).__code__.co_argcount <= 2:  # with more, it handles a message or a reply
        advice = f"{node.__name__}.{similar} is not called at the start; if it should be, rename it to on_start"
        warn_caller([advice], UserWarning)


def _find_signature_error(node: type[Node], name: str, *parameters: str) -> ConfigurationError | None:
    """Returns the error to raise if the method ``name`` cannot be called with these parameters, or None."""
    try:
        if inspect.isfunction(method := inspect.getattr_static(node, name)):
            Callback("node", *parameters).check(MethodType(method, node), f"{node.__name__}.{name}")
    except ConfigurationError as mistake:
        return mistake
    return None


class NodeMachine(StateMachine):
    """Runs a new node of the class ``node`` until the time ``end``.

    A host only logs an exception of its state machine, and goes on. The author of a node needs to see it, so this
    machine catches the exception, ends, and hands it to ``on_error``.

    It keeps its own alarms and pending requests. Those of ``StateMachine`` are made for few timers, and record an event
    for every request, which nobody could read here.

    Args:
        group: All nodes. A process that runs only one of them, without a topology, can give just their addresses.
        kept: What is left of the node from before a crash.

    Attributes:
        after: Is called with this machine after each call of the user's code.
    """

    def __init__(
        self,
        node: type[Node],
        value: Any,
        index: int,
        group: NodeGroup | Sequence[Address],
        rng: random.Random,
        end: float,
        *,
        on_error: Callable[[Exception], None],
        kept: DurableNodeState | None = None,
    ) -> None:
        super().__init__()
        self.group = group if isinstance(group, NodeGroup) else NodeGroup(node, group)
        self.name = self.index = index
        self.codec = self.group.codec
        self.node = node()
        self.kept = kept or DurableNodeState()
        self.after: Callable[[NodeMachine], None] | None = None
        self._on_error = on_error
        self._end = end

        self._over = False
        self._own_alarms = Alarms()
        self._reply_handlers: dict[int, Continuation] = {}  # by the number of the request
        self._failures: list[Callable[[float], None]] = []
        self._now = 0.0  # of the handler that runs

        attributes = vars(self.node)
        attributes.update(value=value, index=index, rng=rng, _Node__machine=self)
        if self.group.hides_others or "others" in attributes:  # the class or its constructor has set a placeholder
            attributes["others"] = self.group.others(index)

    # -- called by the host ----------------------------------------------------------------------------------------

    @property
    def over(self) -> bool:
        return self._over

    def start(self, now: float) -> None:
        # It is an alarm because, on a simulated clock, all nodes are there when it fires.
        self._own_alarms.set(_START, now, self.node.on_start)
        self._own_alarms.set(_END, self._end, self.close)

    def close(self, now: float) -> None:
        self._over = True

    def receive(self, message: Any, sender: bytes, now: float) -> Message:
        if self._own_alarms.next <= now:
            self.wake(now)
        index = self.group.indices.get(sender)
        if self._over or index is None or type(message) is Done or type(message) is Refusal:
            return Refusal("not_for_a_peer")
        self._now = now
        try:
            if self.group.mistake_in_on_message is not None and "on_message" not in vars(self.node):
                raise self.group.mistake_in_on_message  # only now, because a node may never get a request
            reply = self.node.on_message(message, index, now)
            reply = _DONE if reply is None else self._copy_message(reply, is_reply=True)
        except Exception as exc:
            self._fail(exc)
            return Refusal("failed")
        if self.after is not None:
            self.after(self)
        return reply

    def answered(self, send_id: int, reply: Message, now: float) -> None:
        if type(reply) is Refusal:
            self.failed(send_id, "unreachable", now)
            return
        if self._own_alarms.next <= now:  # after a pause of the process, a reply can come before a timer that is due
            self.wake(now)
        if (then := self._reply_handlers.pop(send_id, None)) is not None:
            self._call_handler(then, now, reply)

    def failed(self, send_id: int, reason: str, now: float) -> None:
        self.wake(now)
        if (then := self._reply_handlers.pop(send_id, None)) is not None:
            if not self._failures:
                self._own_alarms.set(_FAILURES, now + FAILURE_PAUSE_SECONDS, self._report_failures)
            self._failures.append(partial(then, None, reason))

    def wake(self, now: float) -> None:
        alarms = self._own_alarms
        while alarms.next <= now and not self._over:
            name, at, handler = alarms.pop()
            if now - at > TIMER_TOLERANCE_SECONDS:
                at = now
            elif at < self._now:  # the node's time never runs backwards
                at = self._now
            if name in (_END, _FAILURES):
                handler(at)
            else:
                self._call_handler(handler, at)

    def wake_at(self) -> float | None:
        at = self._own_alarms.next
        return None if self._over or at == math.inf else at

    # -- called by the node ----------------------------------------------------------------------------------------

    def request(self, to: int, message: Message, now: float, then: Continuation | None, timeout: float) -> None:
        """Does the work of ``Node.request``. The usual arguments skip the general checks, which take long."""
        addresses = self.group.addresses
        send_id = self._next_send
        if not (type(now) is float and type(timeout) is float and 0 <= now < math.inf and 0 < timeout < math.inf):
            now = check_number(now, "now")
            timeout = check_number(timeout, "timeout", above=0)
        if not (type(to) is int and 0 <= to < len(addresses)):
            to = check_integer(to, "to", least=0, most=len(addresses) - 1)
        if then is not None:
            then = self.group.then.check_deferred(then)
        copy = self._copy_message(message, is_reply=False)
        if then is not None:
            self._reply_handlers[send_id] = then
        self._next_send += 1
        rounded = now + timeout - now  # as in `StateMachine.send`; seeded runs depend on the last bit
        if rounded < timeout:
            timeout = min(timeout, max(rounded, MIN_SECONDS_A_SEND))
        self._effects.append(Send(send_id, addresses[to], copy, timeout))

    def set_own_alarm(self, name: str, at: float, handler: Callable[[float], None]) -> None:
        """Does the work of ``Node.set_alarm``."""
        if not (type(at) is float and self._now < at < math.inf) and (at := check_number(at, "at")) <= self._now:
            # An alarm that sets itself again would never let the time pass.
            raise ConfigurationError(f"{at:g} given; it must be later than now, which is {self._now:g}", field="at")
        self._own_alarms.set(f"user {name}", at, self.group.handler.check_deferred(handler))

    def save(self, state: Any) -> None:
        """Does the work of ``Node.save``. Messages leave only when the handler has returned, and so after this."""
        try:
            encoded = self.codec.encode_state(state)
        except TypeError as exc:
            raise ConfigurationError(f"{type(self.node).__name__} cannot save it: {exc}", field="state") from None
        self.kept.save(encoded)

    def load(self) -> Any:
        """Does the work of ``Node.load``."""
        return None if self.kept.state is None else self.codec.decode_state(self.kept.state)

    # -- calls of the node -----------------------------------------------------------------------------------------

    def _report_failures(self, now: float) -> None:
        failures = self._failures
        self._failures = []
        for failure in failures:
            self._call_handler(failure, now)

    def _call_handler(self, handler: Callable[..., object], now: float, reply: Message | None = None) -> None:
        """Calls the user's handler of an alarm, or that of a reply, unless the node has ended."""
        if self._over:
            return
        self._now = now
        try:
            if reply is None:
                handler(now)
            else:
                handler(reply, "", now)
        except Exception as exc:
            self._fail(exc)
            return
        if self.after is not None:
            self.after(self)

    def _fail(self, error: Exception) -> None:
        error.add_note(f"It happened in node {self.name}, {self._now:.3f} seconds after the start.")
        self._over = True
        self._on_error(error)

    def _copy_message(self, message: Message, *, is_reply: bool) -> Message:
        """Returns a message as it will arrive. So a mistake shows at its sender, and nodes never share a list."""
        if isinstance(message, self.node.messages):
            try:
                copy: Message = self.codec.decode(data := self.codec.encode(message))
            except (MalformedMessage, TypeError, OverflowError) as exc:
                why = str(exc).replace("got `ext`", "got a NumPy array; declare the field as np.ndarray")
                problem = f"{type(message).__name__} cannot be sent: {why}"
            else:
                self.kept.messages += 1
                self.kept.size += len(data)
                return copy
        else:
            problem = f"{reprlib.repr(message)} given; it must be one of {type(self.node).__name__}.messages"
        field = f"reply of {type(self.node).__name__}.on_message" if is_reply else "message"
        raise ConfigurationError(problem, field=field)
