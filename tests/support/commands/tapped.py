"""Runs the zygote of a round and records everything that its forks send and receive.

    python tapped.py DIRECTORY SABOTAGE MODULE ARGUMENT...

Each process appends all bytes of its sockets, and all events that it writes to its pipe, to its own file in DIRECTORY.
The recording replaces system calls below HTTP, so it needs no special rights. SABOTAGE switches one defence off.
"""

import asyncio
import importlib
import os
import socket
import sys
import time
import weakref
from pathlib import Path

import msgspec

from p2p_labeldp.engines.processes import learner
from p2p_labeldp.network import collector_host
from p2p_labeldp.runtime.sockets import event_loop

SABOTAGES = {}


def sabotage(made):
    """Registers a way to switch a defence off."""
    SABOTAGES[made.__name__] = made
    return made


@sabotage
def nothing():
    """All defences are on."""


@sabotage
def sealing_off():
    """Labels are not sealed."""
    from p2p_labeldp.crypto import sealing

    sealing.seal = lambda public, plaintext, *, info: plaintext
    sealing.SealingKey.open = lambda self, box, *, info: box


@sabotage
def sealed_for_the_asker():
    """Members seal their answer for the requesting peer instead of the learner."""
    from p2p_labeldp.protocol.peer.rules.calls import MemberCalls

    reply = MemberCalls.reply

    def leaky(self, call, sender, now):
        self._exchange._round_key = self._context.record_of(sender).content.sealing_key
        return reply(self, call, sender, now)

    MemberCalls.reply = leaky


@sabotage
def unflipped():
    """Peers release their labels without a flip."""
    from p2p_labeldp.protocol.peer.resampling import Exchange

    Exchange.flip = lambda self: self._example.label


class Tap:
    """Appends (kind, start time, both addresses, direction, bytes) to the file of this process.

    Ports are used again, so a connection is identified by its socket.
    """

    def __init__(self, directory):
        self._directory = directory
        self._files = {}
        self._connections = weakref.WeakKeyDictionary()

    def note(self, *what):
        pid = os.getpid()
        if pid not in self._files:
            self._files[pid] = (self._directory / f"{pid}.tap").open("ab", buffering=0)
        record = msgspec.msgpack.encode(what)
        self._files[pid].write(len(record).to_bytes(4, "big") + record)

    def passed(self, one, way, data):
        if data and one.family == socket.AF_INET:  # other sockets only wake the event loop
            since = self._connections.setdefault(one, time.monotonic())
            self.note("socket", since, one.getsockname(), one.getpeername(), way, bytes(data))

    def install(self):
        send, receive, write = socket.socket.send, socket.socket.recv, os.write
        send_parts = socket.socket.sendmsg

        def tapped_send(one, data, *flags):
            sent = send(one, data, *flags)
            self.passed(one, "out", data[:sent])
            return sent

        def tapped_send_parts(one, parts):
            parts = list(parts)
            sent = send_parts(one, parts)
            self.passed(one, "out", b"".join(parts)[:sent])
            return sent

        def tapped_receive(one, *arguments):
            data = receive(one, *arguments)
            self.passed(one, "in", data)
            return data

        def tapped_write(fd, data):
            self.note("pipe", 0.0, None, None, "out", bytes(data))
            return write(fd, data)

        def untapped(*_):
            raise AssertionError("this way past the tap is not used")

        socket.socket.send, socket.socket.recv, os.write = tapped_send, tapped_receive, tapped_write
        socket.socket.sendmsg = tapped_send_parts
        for name in ("sendall", "sendto", "sendfile", "recv_into", "recvfrom", "recvfrom_into"):
            setattr(socket.socket, name, untapped)


def main():
    directory, name, module, *arguments = sys.argv[1:]
    started = importlib.import_module(f"p2p_labeldp.{module}")
    tap = Tap(Path(directory))
    SABOTAGES[name]()
    event_loop.busy = asyncio.new_event_loop  # uvloop makes its system calls in C, unrecorded
    warm_up, learner_main, keys = started.warm_up, learner.main, learner.Keys
    started.warm_up = lambda: (warm_up(), tap.install())  # the warm-up before the forks is not part of the round

    def noted(secret):
        tap.note("key", 0.0, None, None, "kept", secret)
        return keys(secret)

    def tapped_learner():
        learner.Keys = collector_host.Keys = noted
        return learner_main()

    learner.main = tapped_learner
    sys.argv = [module, *arguments]
    return started.main()


if __name__ == "__main__":
    sys.exit(main())
