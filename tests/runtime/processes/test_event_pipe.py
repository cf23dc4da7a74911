"""Events of a process arrive through the shared pipe in order, in whole lines and with few writes."""

import os
import select
from contextlib import closing
from types import SimpleNamespace

import pytest

from p2p_labeldp import events
from p2p_labeldp.events import Answered, Exchanged, Rejected, Tallied
from p2p_labeldp.runtime.processes import event_pipe, pipes
from p2p_labeldp.runtime.processes.event_pipe import EventPipe, told, write_output

PIPE_BUF = getattr(select, "PIPE_BUF", 4096)


def exchanged(number):
    return Exchanged(peer=number, to="ab" * 8, about="Digest", sent=1, received=2)


@pytest.fixture
def writes(monkeypatch):
    """A pipe, and the bytes of each write to it."""
    found = []
    monkeypatch.setattr(event_pipe.os, "write", lambda fd, data: found.append((fd, data)))
    return EventPipe(7), found


def lines(*told):
    return b"".join(events.encode(event) + b"\n" for event in told)


async def test_an_event_of_a_peer_is_written_at_once(writes):
    pipe, found = writes
    pipe(Answered(peer=1, asker=2))
    assert found == [(7, lines(Answered(peer=1, asker=2)))]


async def test_events_about_requests_are_written_with_the_next_other_event_in_order(writes):
    pipe, found = writes
    pipe(exchanged(1))
    pipe(exchanged(2))
    assert not found
    pipe(Answered(peer=1, asker=2))
    assert found == [(7, lines(exchanged(1), exchanged(2), Answered(peer=1, asker=2)))]


async def test_no_write_exceeds_pipe_buf(writes):
    pipe, found = writes
    told = [exchanged(i) for i in range(200)]
    for event in told:
        pipe(event)
    pipe(Rejected(peer=1, about="x" * events.MAX_ABOUT))
    assert all(len(data) <= PIPE_BUF for _, data in found)
    assert 2 < len(found) < 20
    assert b"".join(data for _, data in found) == lines(*told, Rejected(peer=1, about="x" * events.MAX_ABOUT))


async def test_events_about_requests_are_written_after_a_moment():
    read_fd, write_fd = os.pipe()
    pipe = EventPipe(write_fd)
    pipe(exchanged(1))
    with closing(pipes.Incoming([read_fd])) as incoming:
        while not incoming.ready():
            await event_pipe.asyncio.sleep(0)
    assert os.read(read_fd, PIPE_BUF) == lines(exchanged(1))
    os.close(read_fd)
    os.close(write_fd)


async def test_delayed_events_are_written_once_at_the_end(writes):
    pipe, found = writes
    pipe(exchanged(1))
    pipe.flush()
    pipe.flush()
    assert found == [(7, lines(exchanged(1)))]


def tallied(members, peer=1):
    """An event for a roster of ``size`` members, with one bit for each."""
    bits = bytes(i % 256 for i in range(members // 8))
    return Tallied(peer=peer, ready=bits, holding=bits[::-1])


@pytest.mark.parametrize("members", [12_000, 13_000, 30_000, 100_000])
async def test_a_long_event_arrives_in_order(writes, members):
    pipe, found = writes
    events_told = [exchanged(1), tallied(members), Answered(peer=1, asker=2)]
    for event in events_told:
        pipe(event)
    written = [data for _, data in found]
    assert all(len(data) <= PIPE_BUF for data in written)
    assert any(data[:1].isdigit() for data in written) == (members > 12_000)  # 12,000 just fit into one
    assert list(told(b"".join(written).splitlines(keepends=True))) == events_told


async def test_pieces_of_several_writers_are_joined_correctly(writes, monkeypatch):
    pipe, found = writes
    of_writers = []
    for process in (7, 70, 700):
        found.clear()
        monkeypatch.setattr(event_pipe.os, "getpid", lambda process=process: process)
        pipe(tallied(30_000, peer=process))
        of_writers.append([data for _, data in found])
    mixed = [piece for pieces in zip(*of_writers, strict=True) for piece in pieces]
    mixed.insert(4, lines(Answered(peer=1, asker=2)))
    assert list(told(mixed)) == [
        Answered(peer=1, asker=2),
        *(tallied(30_000, peer=process) for process in (7, 70, 700)),
    ]


async def test_pieces_of_a_killed_writer_do_not_mix_with_those_of_a_later_process(writes):
    pipe, found = writes
    pipe(tallied(30_000))
    pieces = [data for _, data in found]
    assert len(pieces) == 3
    assert list(told([*pieces[:2], *pieces])) == [tallied(30_000)]
    assert list(told(pieces[:2])) == []


def test_output_is_whole_if_each_write_takes_only_a_part(monkeypatch):
    written = bytearray()

    def write(data):
        written.extend(data[:7])
        return len(data[:7])

    with monkeypatch.context() as patch:
        patch.setattr("sys.stdout", SimpleNamespace(buffer=SimpleNamespace(write=write, flush=lambda: None)))
        write_output(bytes(range(100)))
    assert written == bytes(range(100))
