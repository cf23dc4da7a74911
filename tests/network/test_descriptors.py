"""A process without free file descriptors logs this once, and accepts waiting connections when it has some again."""

import asyncio
import errno
import itertools
import logging
import os
import socket
import sys
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest
from support.features import WINDOWS, needs
from support.network.raw_http import ask, listening, until

from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network.store import Store
from p2p_labeldp.runtime.sockets import event_loop, http, open_files
from p2p_labeldp.runtime.sockets.event_loop import Complaints

if not WINDOWS:
    import resource

WAITING = 20


@contextmanager
def few_descriptors(more):
    """Limits the number of file descriptors to those that are open and ``count`` more."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    taken = {int(name) for name in os.listdir("/proc/self/fd")}
    free = (number for number in itertools.count() if number not in taken)
    resource.setrlimit(resource.RLIMIT_NOFILE, (next(itertools.islice(free, more, None)), hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


@contextmanager
def callers(place):
    """Connections that the server has not accepted yet."""
    held = [socket.create_connection((place.host, place.port)) for _ in range(WAITING)]
    try:
        yield
    finally:
        for one in held:
            one.close()


async def complaints(server, place):
    """Returns the errors that the event loop gets in the step in which the file descriptors run out."""
    heard = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: heard.append(context))
    with callers(place):
        with few_descriptors(4):
            await until(lambda: heard)
        known = len(heard)
        await until(lambda: len(server._connections) == WAITING)  # finally all connections are accepted
    return known, heard[0]


@pytest.mark.parametrize("at_once", [http.connection.ACCEPTED_AT_ONCE, http.connection.BACKLOG])
@needs("a limit of open files")
async def test_without_file_descriptors_a_server_logs_only_a_few_errors_per_attempt(monkeypatch, at_once):
    """Control: a server that accepts its whole backlog at once logs about one error for each place in it."""
    monkeypatch.setattr(http.connection, "ACCEPTED_AT_ONCE", at_once)
    monkeypatch.setattr(asyncio.constants, "ACCEPT_RETRY_DELAY", 0.01)
    async with listening() as (server, ben):
        known, first = await complaints(server, ben)
        assert at_once - WAITING <= known <= at_once
        assert first["exception"].errno == errno.EMFILE
        assert await ask(ben) == (200, b"noitseuq")


@needs("/proc")
async def test_the_backlog_keeps_its_full_length():
    async with listening() as (server, _):
        assert [room_of(listener) for listener in server._listener.sockets] == [
            min(http.connection.BACKLOG, kernels_most())
        ]
    with socket.create_server(("127.0.0.1", 0), backlog=1) as narrow:  # the control
        assert room_of(narrow) == 1


def kernels_most():
    return int(Path("/proc/sys/net/core/somaxconn").read_text(encoding="ascii"))


def room_of(listener):
    """Returns how many connections can wait in the kernel (``tcpi_sacked`` of tcp_info, for a listening socket)."""
    return int.from_bytes(listener.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 32)[28:], sys.byteorder)


def test_missing_file_descriptors_are_logged_once_in_one_line(caplog):
    loop, handler = asyncio.new_event_loop(), Complaints()
    loop.set_exception_handler(handler)
    full = OSError(errno.EMFILE, "Too many open files")
    for _ in range(3):
        loop.call_exception_handler({"message": "no accept", "exception": full, "socket": None})
    assert [(record.levelno, record.exc_info) for record in caplog.records] == [(logging.WARNING, None)]
    assert "Too many open files: new connections wait" in caplog.text
    loop.call_exception_handler({"message": "another", "exception": OSError(errno.EPERM, "x"), "socket": None})
    loop.call_exception_handler({"message": "a file of ours", "exception": full})
    assert [record.message.splitlines()[0] for record in caplog.records[1:]] == ["another", "a file of ours"]
    loop.close()


@needs("a limit of open files")
def test_every_command_raises_the_soft_limit():
    with few_descriptors(100):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        assert main(["--version"]) == 0
        assert resource.getrlimit(resource.RLIMIT_NOFILE)[0] >= min(hard, 10_240)


@pytest.mark.parametrize("left", [0, 1])
@needs("a limit of open files")
def test_a_state_file_that_lacks_descriptors_is_not_called_invalid(tmp_path, left):
    Store(tmp_path / "state", peer_id="ab").close()
    with ExitStack() as stack, few_descriptors(20):
        with suppress(OSError):
            while True:
                last = stack.enter_context(open(os.devnull))
        if left:
            last.close()
        with pytest.raises(ConfigurationError, match=r"can't be opened: too many open files; .*ulimit -n"):
            Store(tmp_path / "state", peer_id="ab")


@needs("a limit of open files")
def test_a_server_on_uvloop_warns_before_it_has_to_reset_connections(caplog):
    async def crowd():
        async with listening() as (server, ben):
            with callers(ben), few_descriptors(WAITING // 2):
                await until(lambda: len(server._connections) >= WAITING // 2 - 1)

    open_files._warn_once.cache_clear()
    event_loop.run(crowd())
    assert caplog.text.count("has almost none left for new connections; raise the limit") == 1
