"""The folder in which the dialogue keeps a person's key and ledger, their enrolments and their receipts.

No file holds a private answer, or anything from which a flip can be calculated. So all files together reveal no more
than the flipped labels in the ledger.
"""

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, InUse
from p2p_labeldp.network import key_state
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.stored_events import EndedIn
from p2p_labeldp.randomness import Secret, secure
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present
from p2p_labeldp.user_io.user_state import state_directory, state_location

_FOLDER_NAME = "answers"
_KEY_FILE = "peer.key"


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnFolder:
    """The open folder. Its ``store`` is locked, so only one dialogue uses it. It ``is_new`` at its first use."""

    path: Path
    keys: Keys
    store: Store
    is_new: bool

    def last_round(self) -> restart.Past | None:
        """Returns what the state file has of the last round that the person joined."""
        return restart.read(self.store.facts())

    def is_released(self, label_id: str) -> bool:
        """Returns whether the ledger has a flipped label with this id."""
        return bool(self.store.ledger().rounds(label_id))

    def keep_receipt(self) -> Path | None:
        """Saves the last round's receipt, if there is one, because the next round erases it. Returns its file."""
        past = self.last_round()
        if past is None or not isinstance(past.ended, EndedIn) or not past.ended.receipt:
            return None
        file = self.path / f"{past.joined.round_id.hex()[:16]}.receipt"
        if not is_present(file):
            self.store.copy_receipt_to(file)
        return file


def exists() -> bool:
    """Returns whether this account has used the dialogue."""
    return is_present(state_location() / _FOLDER_NAME)


@contextmanager
def open_or_create() -> Iterator[OwnFolder]:
    """Opens the user's folder, and creates it at its first use.

    Raises:
        ConfigurationError: The folder cannot be read, has lost its key or its ledger, or another dialogue is using it.
    """
    is_new = not exists()
    path = state_directory() / _FOLDER_NAME
    if is_new:
        _create(path)
    for name in (_KEY_FILE, _KEY_FILE + key_state.STATE_SUFFIX):
        if not is_present(path / name):
            raise ConfigurationError(
                f"{str(path / name)!r} is missing, so your earlier answers are unknown. If it is lost, remove its"
                " folder, and take care yourself never to answer a question twice"
            )
    secret, peer_id = keys_of(str(path / _KEY_FILE))
    try:
        store = key_state.open_beside(path / _KEY_FILE, peer_id=peer_id)
    except InUse as exc:
        raise ConfigurationError(
            "this account is already answering in another window; each person needs an account of their own"
        ) from exc
    with closing(store):
        yield OwnFolder(path=path, keys=Keys(Secret(secret).identity()), store=store, is_new=is_new)


def _create(path: Path) -> None:
    """Creates key and ledger under another name first, so that a crash cannot leave one without the other."""
    draft = Path(tempfile.mkdtemp(dir=path.parent))
    try:
        secret = secure()
        durable_files.replace(draft / _KEY_FILE, secret.to_hex().encode() + b"\n")
        key_state.open_beside(draft / _KEY_FILE, peer_id=Keys(secret.identity()).peer_id.hex()).close()
        os.rename(draft, path)
        durable_files.sync_name(path)
    finally:
        shutil.rmtree(draft, ignore_errors=True)
