"""Nodes of a user's protocol. They are in a module of their own, because the engine ``processes`` imports them."""

import os
import zlib
from functools import partial

import numpy as np

from p2p_labeldp import Message, Node


class Note(Message, tag=True):
    numbers: list[int]


class Asking(Node):
    """Asks each other node for its value, and notes the reply or why there is none."""

    messages = Note

    def on_start(self, now):
        self.result = {}
        if isinstance(self.value, str):
            self.close(now)
            return
        for other in self.others:
            self.request(other, Note([]), now, partial(self.note, other))

    def on_message(self, message, sender, now):
        return Note([int(number) for number in self.value])

    def note(self, other, reply, reason, now):
        self.result[other] = reply and reply.numbers, reason


class Timing(Node):
    """Sends node 0 as many requests as its value says, and notes when each has ended."""

    messages = Note

    def on_start(self, now):
        self.result = []
        for _ in range(self.value):
            self.request(0, Note([]), now, self.note_time)

    def on_message(self, message, sender, now):
        return message

    def note_time(self, reply, reason, now):
        self.result.append(now)


class Insisting(Node):
    """Node 0 counts how often it asks node 1, which has ended."""

    messages, result = Note, 0

    def on_start(self, now):
        if self.index:
            self.close(now)
        else:
            self.ask(None, "", now)

    def ask(self, reply, reason, now):
        self.result += 1
        self.request(1, Note([]), now, self.ask)


class OddError(Exception):
    def __init__(self, first, second):
        super().__init__(f"{first} and {second}")


class Failing(Node):
    """Fails in the handler that its value names."""

    messages = Note

    def on_start(self, now):
        self.step("start")
        self.request(1 - self.index, Note([]), now, lambda *_: self.step("reply"))
        self.set_alarm("later", now + 1, lambda _now: self.step("alarm"))

    def on_message(self, message, sender, now):
        self.step("message")

    def step(self, place):
        if place == self.value:
            return 1 / 0
        if place == "alarm" and self.value == "odd error":
            raise OddError(1, 2)
        if place == "alarm" and self.value == "exit":
            os._exit(3)
        return None


class Restless(Node):
    """Does at random all that a node of version 0.4.0 could do, and keeps a digest of what happens to it and when."""

    messages, result = Note, 0

    def on_start(self, now):
        self.act("start", now)
        self.tick(now)

    def tick(self, now):
        self.act("tick", now)
        self.set_alarm("tick", now + 0.25, self.tick)

    def on_message(self, message, sender, now):
        self.act((message, sender), now)
        return self.rng.choice((None, Note([self.index])))

    def act(self, *happened):
        now, choice = happened[-1], self.rng.random()
        self.result = zlib.crc32(repr(happened).encode(), self.result)
        if choice < 0.4:
            timeout, then = self.rng.choice((0.01, 0.07, 0.3, 5)), self.rng.choice((None, self.act))
            self.request(self.rng.choice(self.others), Note([self.result]), now, then, timeout)
        elif choice < 0.8:  # on a grid, so that alarms often have the same time
            name = self.rng.choice(("a", "b", "failures", "zz"))
            self.set_alarm(name, (int(4 * now) + self.rng.randint(1, 3)) / 4, partial(self.act, name))
        elif choice < 0.801:
            self.close(now)


class Beating(Node):
    """Sends a heartbeat to each neighbour with the period ``value``, and counts its own and theirs."""

    messages = Note

    def on_start(self, now):
        self.beats, self.heard = 0, 0
        self.beat(now)

    def beat(self, now):
        self.beats += 1
        for other in self.others:
            self.request(other, Note([]), now)
        self.set_alarm("beat", now + self.value, self.beat)
        self.result = self.beats, self.heard, self.others

    def on_message(self, message, sender, now):
        self.heard += 1
        self.result = self.beats, self.heard, self.others


class Flooding(Node):
    """Sends itself ``value`` requests at once, and counts those that fail."""

    messages, result = Note, 0

    def on_start(self, now):
        for _ in range(self.value):
            self.request(0, Note([]), now, self.count)

    def on_message(self, message, sender, now):
        pass

    def count(self, reply, reason, now):
        self.result += reply is None


class Weights(Message, tag=True):
    array: np.ndarray
    mean: float


class Doubling(Node):
    """Has the other node double its array in place. It also saves the array, and counts its traffic."""

    messages = Weights

    def on_start(self, now):
        self.save(self.value)
        self.request(1 - self.index, Weights(self.value, self.value.mean()), now, self.take)

    def on_message(self, message, sender, now):
        message.array[...] *= 2
        return message

    def take(self, reply, reason, now):
        self.set_alarm("end", 1, lambda _now: setattr(self, "result", (reply, self.load(), self.traffic())))


class Counting(Node):
    """Counts its starts, and sends a message at each. With the value ``killed``, its process dies after that."""

    messages = Note

    def on_start(self, now):
        starts = (self.load() or 0) + 1
        self.request(self.index, Note([]), now)
        self.save(starts)
        if self.value == "killed":
            os._exit(9)
        self.result = starts, self.traffic()[0]
        self.close(now)


def node_with(**members):
    """Returns a class ``Own`` of nodes, which confirms every ``Note`` and has the given methods and attributes."""
    return type("Own", (Node,), {"messages": Note, "on_message": lambda *_: None, **members})
