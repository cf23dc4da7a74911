"""The state file of a user's node.

The file holds one MessagePack array: a string that names the format, the node's id, what the node saved, and the number
and size of its messages. Each ``save`` replaces the whole file atomically. A replaced file would lose its lock, so the
lock is on a second file beside it, whose name ends in ``.lock``.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import msgspec

from p2p_labeldp.errors import ConfigurationError, InUse, refusing_path
from p2p_labeldp.events import SHORT_ID
from p2p_labeldp.optional.nodes.node import DurableNodeState
from p2p_labeldp.optional.nodes.node_codec import NodeCodec
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present

_FORMAT = "p2p-labeldp node 1"
_HEAD = b"\x95" + msgspec.msgpack.encode(_FORMAT)  # an array of five elements, and its first one


class _Content(msgspec.Struct, array_like=True, tag=_FORMAT):
    peer_id: bytes
    state: bytes | None = None
    messages: int = 0
    size: int = 0


class _KeptInFile(DurableNodeState):
    def __init__(self, path: Path, content: _Content) -> None:
        super().__init__(content.state, content.messages, content.size)
        self._path = path
        self._peer_id = content.peer_id

    def save(self, state: bytes) -> None:
        self.write(state)
        self.state = state

    def write(self, state: bytes | None) -> None:
        content = _Content(self._peer_id, state, self.messages, self.size)
        durable_files.replace(self._path, msgspec.msgpack.encode(content))


@contextmanager
def open_state_file(path: str | Path, peer_id: bytes, codec: NodeCodec) -> Iterator[DurableNodeState]:
    """Locks the state file of the node ``peer_id``, creates it if there is none, and yields what it keeps.

    Raises:
        InUse: Another program has locked the file.
        ConfigurationError: The file cannot be used, or is not this node's. It is then left as it is.
    """
    with refusing_path(path, "opened", field="state"):
        is_present(path, field="state")  # refuses a broken link, which ``resolve`` would turn into a new file
        file = Path(path).resolve()  # a link must share the lock of its target, and must not be replaced
        _read_state_file(file, peer_id, codec)  # so that no lock file is left beside a file that was named by mistake
        lock = os.open(file.with_name(f"{file.name}.lock"), os.O_RDWR | os.O_CREAT, 0o600)
    try:
        with refusing_path(path, "opened", field="state"):
            try:
                durable_files.lock(lock)
            except BlockingIOError:
                raise InUse(f"another program uses {str(path)!r}; end it first", field="state") from None
            kept = _KeptInFile(file, _read_state_file(file, peer_id, codec))
        try:
            kept.write(kept.state)  # a new file belongs to this key from now on
        except OSError as exc:
            raise ConfigurationError(str(exc), field="state") from exc
        yield kept
        kept.write(kept.state)  # for the messages since the last save
    finally:
        os.close(lock)


def _read_state_file(file: Path, peer_id: bytes, codec: NodeCodec) -> _Content:
    name = repr(str(file))
    if not is_present(file, field="state"):
        return _Content(peer_id)
    data = b"?"  # a directory or a device
    if file.is_file():
        with file.open("rb") as stream:
            if (data := stream.read(len(_HEAD))) == _HEAD:
                data += stream.read()
    if not data:
        return _Content(peer_id)
    if not data.startswith(_HEAD):
        raise ConfigurationError(f"{name} is not the state file of a node; name another file", field="state")
    try:
        content = msgspec.msgpack.decode(data, type=_Content)
        if content.peer_id == peer_id and content.state is not None:
            codec.decode_state(content.state)
    except (msgspec.DecodeError, ValueError) as exc:
        problem = f"{name} is damaged, or from another protocol ({exc})"
        raise ConfigurationError(f"{problem}; restore it, or name another file", field="state") from exc
    if content.peer_id != peer_id:
        owner = content.peer_id.hex()[:SHORT_ID]
        raise ConfigurationError(f"{name} belongs to the key {owner}; give each key a file of its own", field="state")
    return content
