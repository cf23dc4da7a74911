"""Notices an id that is given as a secret key, and a secret that is given as an id.

Both are 64 hexadecimal digits, so the text alone does not say which it is. Either mistake costs the guarantee: whoever
knows a peer's secret can calculate its flip, and ids are sent to other parties and published in manifests.

An id derives from its secret, so the pair proves which is which. The checks look for the other half among the other
arguments, and in the small files nearby, because ``keygen NAME.key > NAME.id`` writes both into one folder. A file
whose name says the opposite of its use is refused too, because its owner can rename it.
"""

import binascii
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from itertools import islice
from pathlib import Path

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, PrivacyWarning, warn_caller
from p2p_labeldp.network import key_state
from p2p_labeldp.randomness import Secret
from p2p_labeldp.user_io.wording import as_typed

_MAX_ENTRIES = 200  # of each folder, so that a program with thousands of keys still starts quickly
_MAX_SUBFOLDERS = 20
_MAX_FILE_BYTES = 140  # 64 digits in UTF-16, with a byte order mark and a line end
_DIGITS = re.compile("[0-9a-fA-F]{64}")
_BESIDE_DIGITS = b"\0\xef\xbb\xbf\xff\xfe"
"""Bytes of UTF-16 and of byte order marks. A file that no command would read can still prove a mistake."""
_NAME_OF_AN_ID = re.compile(r"(?:^|[._-])(?:id|pub|public)(?:\.txt)?$", re.IGNORECASE)
_ID_IS_PUBLIC = "an id is public, so anyone could act as this party and undo its privacy"
_GIVE_THE_ID = "keep the secret to yourself, and give the id that `p2p-labeldp keygen` printed"


@lru_cache(maxsize=4096)
def derive_id(secret: bytes) -> bytes:
    """Returns the id that derives from a secret."""
    return Keys(Secret(secret).identity()).peer_id


def check_secret(secret: bytes, file: Path, *, field: str) -> None:
    """Refuses a key file that holds the id of another key file, or that is named like an id.

    A key that was used only gets a warning. Under a new name it would lose its state file, and with it its
    unfinished round and the record of its released labels.
    """
    for other, content in _find_nearby_key_files(file):
        if derive_id(content) == secret:
            problem = (
                f"{str(file)!r} holds the id of the key {str(other)!r}; {_ID_IS_PUBLIC}; give that key file instead"
            )
            raise ConfigurationError(problem, field=field)
    if _NAME_OF_AN_ID.search(file.name):
        problem = f"{str(file)!r} is used as a secret key, but is named like an id; {_ID_IS_PUBLIC}"
        if not key_state.was_used(file):
            remedy = "give the file that keygen created, or if this is that file, end its name with .key"
            raise ConfigurationError(f"{problem}; {remedy}", field=field)
        warn_caller([f"{problem}; unless keygen created this file, use it for no further round"], PrivacyWarning)


def check_id(given: bytes, *, field: str, beside: Path | None = None) -> None:
    """Refuses an id that is the secret of a key file nearby, or next to the file ``beside``. No message repeats it."""
    files = dict(_find_nearby_key_files(beside))
    if given in map(derive_id, files.values()):
        return
    holders = [file for file, content in files.items() if content == given]
    keys = [file for file in holders if file.suffix == ".key"]
    if derive_id(given) in files.values():
        where = f"in {str(holders[0])!r}" if holders else "of a key"
        raise ConfigurationError(f"the secret {where} is given, but an id is needed; {_GIVE_THE_ID}", field=field)
    if keys:
        problem = f"the id is the content of {str(keys[0])!r}, which is named like a secret key"
        remedy = f"if it is one, {_GIVE_THE_ID}; otherwise end the file's name with .id"
        raise ConfigurationError(f"{problem}; {remedy}", field=field)


def check_secret_is_not_an_id(secret: bytes, ids: Iterable[bytes | None]) -> None:
    """Refuses a party's own secret if it is also given as an id. One of the two arguments is then a mistake."""
    if secret in ids:
        problem = (
            "its content is also given as an id, so either it is not a secret key, or the secret would become public"
        )
        raise ConfigurationError(f"{problem}; give the key file here, and elsewhere what keygen printed", field="--key")


def check_name(name: str, *, field: str) -> None:
    """Refuses a known secret or id in place of the name of a key file, as after ``--key $(cat alice.key)``."""
    if _DIGITS.fullmatch(digits := as_typed(name)) and not os.path.lexists(name):
        given = bytes.fromhex(digits)
        if any(given in (content, derive_id(content)) for _, content in _find_nearby_key_files()):
            raise ConfigurationError("a secret or an id is given; the name of the key file is needed", field=field)


def _find_nearby_key_files(file: Path | None = None) -> Iterator[tuple[Path, bytes]]:
    """Yields the files of 64 digits next to ``file``, in the working directory and in its subfolders."""
    here = _list_folder(Path())
    folders = islice((path for path in here if not path.name.startswith(".") and os.path.isdir(path)), _MAX_SUBFOLDERS)
    paths = []
    if file is not None:
        for name in dict.fromkeys([file, file.resolve()] if file.is_symlink() else [file]):
            paths += [name.parent / f"{name.stem}.key", name.parent / name.stem, *_list_folder(name.parent)]
    for path in dict.fromkeys([*paths, *here, *(path for folder in folders for path in _list_folder(folder))]):
        with suppress(OSError, binascii.Error):
            if 64 <= path.stat().st_size <= _MAX_FILE_BYTES and path.is_file():
                digits = path.read_bytes().translate(None, _BESIDE_DIGITS).strip()
                if len(digits) == 64:
                    yield path, binascii.unhexlify(digits)


def _list_folder(folder: Path) -> list[Path]:
    try:
        with os.scandir(folder) as entries:
            return [folder / entry.name for entry in islice(entries, _MAX_ENTRIES)]
    except OSError:
        return []
