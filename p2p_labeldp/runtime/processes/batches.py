"""Hands the peers' data from the launcher to the ``zygote``. The launcher need not import the zygote and aiohttp."""

import os
import socket
import sys
from collections.abc import Sequence

import msgspec

from p2p_labeldp.errors import TransportError
from p2p_labeldp.runtime.processes import process_table

if sys.platform == "win32":
    raise ImportError("Windows cannot fork")

# The two messages.
PREPARATION = b"p"
BATCH = b"b"


def send_all(
    batches: socket.socket, preparation: msgspec.Struct | None, peers: Sequence[msgspec.Struct], packed: int
) -> None:
    """Sends the peers' settings to the zygote, ``packed`` in each batch, and closes the socket."""
    try:
        if preparation is not None:
            send_batch(batches, preparation, kind=PREPARATION)
        for first in range(0, len(peers), packed):
            send_batch(batches, peers[first : first + packed])
    except ConnectionError:
        pass  # the zygote is gone, and its status says why
    except OSError as exc:
        raise TransportError(f"the peers' data could not be handed over: {exc}") from exc
    batches.close()


def send_batch(
    batches: socket.socket, specs: Sequence[msgspec.Struct] | msgspec.Struct, *, kind: bytes = BATCH
) -> None:
    """Sends ``specs`` to the zygote in a file: settings of peers or, for ``PREPARATION``, the expected rosters."""
    with os.fdopen(process_table.unnamed_file(), "wb") as file:
        file.write(msgspec.msgpack.encode(specs))
        file.flush()
        os.lseek(file.fileno(), 0, os.SEEK_SET)
        socket.send_fds(batches, [kind], [file.fileno()])


def next_batch(batches: socket.socket) -> tuple[bytes, int] | None:
    """Returns the kind of the next message and the descriptor of its file. None if the launcher has sent all."""
    message, descriptors, _, _ = socket.recv_fds(batches, 1, 1)
    return (message, descriptors[0]) if message and descriptors else None
