"""Nodes of a user's protocol. They are in a module of their own, because the engine ``processes`` imports them."""

import os
from functools import partial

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
