"""Base of tests that send any sequence of inputs to a protocol state machine.

``AnyInput`` is a Hypothesis state machine around one state machine of the protocol. A step either raises
``LocalProtocolError`` and changes nothing, or is legal: its reply can be encoded, and its effects can be carried out.
Any other exception fails.
"""

import functools
import random
import types
from enum import Enum

import msgspec
import numpy as np
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.protocol import wire
from p2p_labeldp.runtime.effects import Observed, Persist, Send
from p2p_labeldp.runtime.machine import StateMachine
from support.rounds.hand_driven_round import keys

PLAIN = (bytes, int, float, types.NoneType, str, Enum)
OPAQUE = (Keys, types.ModuleType)
MOMENTS = 1.0, 10.0, 18.0, 20.0, 22.0, 25.0, 33.0, 36.0, 41.0  # of a round of 16, 24, 32 and 40 s
MESSAGE_SENDERS = st.integers(1, 9)  # five members, and peers outside the roster


def snapshot(value, known=None):
    """Returns the whole state of a state machine, with nested objects, as a value that can be compared."""
    if isinstance(value, PLAIN):
        return value
    known = {} if known is None else known
    if isinstance(value, OPAQUE) or id(value) in known:
        return type(value).__name__
    if isinstance(value, random.Random):
        return value.getstate()
    if isinstance(value, np.ndarray):
        return value.shape, value.tobytes()  # its repr would take far longer
    known[id(value)] = value
    if isinstance(value, dict):
        return [(snapshot(key, known), snapshot(content, known)) for key, content in value.items()]
    if isinstance(value, list | tuple):
        return [snapshot(content, known) for content in value]
    if isinstance(value, set | frozenset):
        return sorted(map(repr, value))
    if isinstance(value, msgspec.Struct):
        return repr(value)
    if isinstance(value, functools.partial):
        return snapshot((value.func, value.args), known)
    if callable(value):
        return value.__qualname__
    if type(value).__module__.startswith("p2p_labeldp"):
        names = [*getattr(value, "__dict__", {}), *getattr(type(value), "__slots__", ())]
        return [type(value).__name__, [(name, snapshot(getattr(value, name, None), known)) for name in names]]
    return repr(value)


def careless(patch):
    """A seeded bug: the state machine remembers replies to requests that it never sent."""
    hear = StateMachine._handle_result

    def hears(self, send_id, *reply):
        if send_id not in self._pending_requests:
            self._next_send += 1
        return hear(self, send_id, *reply)

    patch.setattr(StateMachine, "_handle_result", hears)


class AnyInput(RuleBasedStateMachine):
    """Drives one state machine. Subclasses create it, and say what valid replies are and what must hold."""

    def __init__(self):
        super().__init__()
        self.now = 0.0
        self.sends = {}  # what was sent and not yet answered
        self.facts = []
        self.sent = []
        self._going_well = False  # then no input may raise

    def make(self):
        raise NotImplementedError("a subclass creates its state machine")

    def messages(self):
        """Returns a strategy for messages that any peer could send to it."""
        raise NotImplementedError("a subclass knows the messages of its state machine")

    def right_reply(self, send):
        """Returns the reply of an honest peer."""
        raise NotImplementedError("a subclass knows the replies that its state machine expects")

    def introduce(self):
        """Makes the other peers known to it."""

    def check(self):
        """Checks what must hold after each step."""

    @initialize(until=st.sampled_from([None, *MOMENTS]))
    def begin(self, until):
        """Lets a round go well until some time, so that the inputs reach a state machine in any state."""
        self.machine = self.make()
        if until is None:
            return
        self._going_well = True
        self.starts()
        self.introduce()
        while (due := self.machine.wake_at()) is not None and due <= until:
            self.now = due
            self.step(lambda: self.machine.wake(self.now))
            self.all_are_answered(list(self.sends))
        self.now, self._going_well = max(self.now, until), False

    def all_are_answered(self, send_ids):
        for send_id in send_ids:
            reply = self.right_reply(self.sends.pop(send_id))
            self.step(lambda i=send_id, r=reply: self.machine.answered(i, r, self.now))

    def step(self, action):
        """Passes one input. Returns the result of the state machine, or None if it raised."""
        before = None if self._going_well else snapshot(self.machine)
        try:
            result = action()
        except LocalProtocolError:
            assert snapshot(self.machine) == before
            assert self.machine.effects() == []
            return None
        for effect in self.machine.effects():
            match effect:
                case Send(send_id, _, message, timeout):
                    assert send_id not in self.sends
                    assert timeout > 0
                    assert wire.decode(wire.encode(message)) == message
                    self.sends[send_id] = effect
                    self.sent.append(effect)
                case Persist(fact) | Observed(fact):
                    self.facts.append(fact)
        due = self.machine.wake_at()
        assert due is None or not self.machine.over
        self.check()
        return result

    def facts_of(self, *kinds):
        return [event for event in self.facts if isinstance(event, kinds)]

    # -- inputs -----------------------------------------------------------------------------------------------------

    @rule()
    def starts(self):
        self.step(lambda: self.machine.start(self.now))

    @rule(seconds=st.floats(0, 9))
    def time_passes(self, seconds):
        self.now += seconds

    @rule(times=st.integers(1, 12))
    def alarms_ring(self, times):
        for _ in range(times):
            due = self.machine.wake_at()
            if due is None:
                return
            self.now = max(self.now, due)
            self.step(lambda: self.machine.wake(self.now))

    @rule()
    def is_woken(self):
        self.step(lambda: self.machine.wake(self.now))

    @rule(data=st.data(), sender=MESSAGE_SENDERS)
    def is_told(self, data, sender):
        self.hears(data.draw(self.messages()), sender)

    def hears(self, message, sender):
        reply = self.step(lambda: self.machine.receive(message, keys(sender).peer_id, self.now))
        assert wire.decode(wire.encode(reply)) == reply
        self.replied(message, reply)

    def replied(self, message, reply):
        """Called with each reply."""

    @rule(data=st.data())
    def all_get_their_right_reply(self, data):
        self.all_are_answered([send_id for send_id in self.sends if data.draw(st.integers(0, 9))])

    @rule(data=st.data())
    def one_gets_any_reply(self, data):
        send_id = data.draw(st.sampled_from([*self.sends, 0, 10_000]))
        self.sends.pop(send_id, None)
        message = data.draw(self.messages())
        self.step(lambda: self.machine.answered(send_id, message, self.now))

    @rule(data=st.data(), reason=st.sampled_from(["timeout", "unreachable"]))
    def one_fails(self, data, reason):
        send_id = data.draw(st.sampled_from([*self.sends, 0, 10_000]))
        self.sends.pop(send_id, None)
        self.step(lambda: self.machine.failed(send_id, reason, self.now))

    @rule(sure=st.integers(0, 19))
    def is_closed(self, sure):
        if sure == 0:  # otherwise most rounds would end early
            self.step(lambda: self.machine.close(self.now))


SETTINGS = settings(
    max_examples=40,
    stateful_step_count=25,
    phases=[Phase.generate],  # a failure is found by its seed; shrinking it would take minutes
    deadline=None,
    database=None,
    suppress_health_check=list(HealthCheck),
)
