"""Hands the peers' data from the launcher to the ``zygote``. The launcher need not import the zygote and aiohttp."""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Sequence

import msgspec

from p2p_labeldp.engines.processes import process_table

if sys.platform == "win32":
    raise ImportError("the engine 'processes' needs Linux or macOS")

PREPARATION, BATCH = b"p", b"b"  # the two messages


def send_batch(
    batches: socket.socket, specs: Sequence[msgspec.Struct] | msgspec.Struct, *, kind: bytes = BATCH
) -> None:
    """Sends ``specs`` to the zygote in a file: settings of peers or, for ``PREPARATION``, the expected rosters."""
    batch_fd = process_table.unnamed_file()
    try:
        with os.fdopen(os.dup(batch_fd), "wb") as file:
            file.write(msgspec.msgpack.encode(specs))
        os.lseek(batch_fd, 0, os.SEEK_SET)
        socket.send_fds(batches, [kind], [batch_fd])
    finally:
        os.close(batch_fd)


def next_batch(batches: socket.socket) -> tuple[bytes, int] | None:
    """Returns the kind of the next message and the descriptor of its file. None if the launcher has sent all."""
    message, descriptors, _, _ = socket.recv_fds(batches, 1, 1)
    return (message, descriptors[0]) if message and descriptors else None
