"""Runs one sans-I/O state machine without a network, and answers a test's questions about what it did."""

from typing import Any

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Answered, Ended, Flipped, Rejected
from p2p_labeldp.protocol.messages import TOPIC, Call, Digest, Message, Push
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.runtime.effects import Effect, Observed, Persist, Send
from support.rounds.round_setup import Ending

OUTSIDER = Keys((99).to_bytes(32, "big")).peer_id  # peer 99 of the hand-driven round, which is in no roster


class Driver:
    """Takes the place of a state machine's host: it passes inputs to the machine, and keeps all effects in order.

    A request of the machine stays open until the test calls ``answer`` or ``fail``, except that the gossip
    that a peer sends during ``run`` fails at once.
    """

    def __init__(self, machine: Any) -> None:
        self.machine = machine
        self.effects: list[Effect] = []
        self.now = 0.0  # the time of the last input
        self._send_times: dict[int, float] = {}
        self._closed_requests: set[int] = set()

    def start(self, now: float = 0.0) -> list[Effect]:
        self.now = now
        self.machine.start(now)
        return self.settle()

    def close(self, now: float) -> list[Effect]:
        self.now = now
        self.machine.close(now)
        return self.settle()

    def run(self, until: float) -> None:
        """Lets time pass, and fires each timer when it is due."""
        due = self.machine.wake_at()
        while due is not None and due <= until:
            self.now = max(self.now, due)
            self.machine.wake(due)
            new_effects = self.settle()
            if isinstance(self.machine, Peer):
                for gossip in _requests_among(new_effects, Digest):
                    self.fail(gossip, "unreachable", due)
            due = self.machine.wake_at()
        self.now = max(self.now, until)

    def await_request(self, kind: type[Message]) -> Send:
        """Lets time pass until a request of this kind is open, and returns the newest one."""
        while not self.open_requests(kind):
            assert not self.machine.over, f"the round has ended without a {kind.__name__}"
            self.run(self.machine.wake_at())
        return self.open_requests(kind)[-1]

    def receive(self, message: Message, sender: bytes, now: float) -> Message:
        """Delivers a request to the machine, and returns its reply."""
        self.now = now
        reply = self.machine.receive(message, sender, now)
        self.settle()
        return reply

    def push_records(self, *records: bytes, now: float = 1.0) -> Message:
        """Delivers peer records, as gossip of a peer outside the cluster."""
        push = Push(self.machine.opened.round_id, TOPIC, records)
        return self.receive(push, OUTSIDER, now)

    def answer(self, send: Send, reply: Message, now: float) -> list[Effect]:
        self.now = now
        self._closed_requests.add(send.send_id)
        self.machine.answered(send.send_id, reply, now)
        return self.settle()

    def fail(self, send: Send, reason: str, now: float) -> list[Effect]:
        self.now = now
        self._closed_requests.add(send.send_id)
        self.machine.failed(send.send_id, reason, now)
        return self.settle()

    def settle(self) -> list[Effect]:
        """Collects and returns the machine's new effects. A test needs it only after calling the machine directly."""
        new_effects = self.machine.effects()
        self.effects += new_effects
        for request in _requests_among(new_effects, Message):
            self._send_times[request.send_id] = self.now
        return new_effects

    def sent(self, kind: type[Message]) -> list[Send]:
        """Returns all requests of this kind that the machine has sent."""
        return _requests_among(self.effects, kind)

    def sent_at(self, request: Send) -> float:
        """Returns the time at which the machine sent a request."""
        return self._send_times[request.send_id]

    def open_requests(self, kind: type[Message]) -> list[Send]:
        """Returns the requests of this kind that have neither got a reply nor failed."""
        return [send for send in self.sent(kind) if send.send_id not in self._closed_requests]

    def facts[E](self, kind: type[E]) -> list[E]:
        """Returns the events of this kind, whether they were stored or only published."""
        events = [effect.event for effect in self.effects if isinstance(effect, Persist | Observed)]
        return [event for event in events if isinstance(event, kind)]

    def persisted[E](self, kind: type[E]) -> list[E]:
        """Returns the stored events of this kind."""
        events = [effect.event for effect in self.effects if isinstance(effect, Persist)]
        return [event for event in events if isinstance(event, kind)]

    @property
    def rejections(self) -> list[str]:
        """What the machine has logged about each input that it refused."""
        return [event.about for event in self.facts(Rejected)]

    @property
    def end(self) -> Ending:
        """How the peer has ended. The test fails unless it has ended exactly once."""
        (ended,) = self.persisted(Ended)
        assert self.machine.over
        return Ending(ended.outcome, ended.reason)

    @property
    def label_is_untouched(self) -> bool:
        """Whether the peer has neither released its own label nor requested that of a member."""
        has_released = self.facts(Flipped) or self.facts(Answered)
        return not (has_released or self.sent(Call))


def _requests_among(effects: list[Effect], kind: type[Message]) -> list[Send]:
    return [effect for effect in effects if isinstance(effect, Send) and isinstance(effect.message, kind)]
