"""Progress of a site or learner in a study, in one file that is replaced as a whole."""

from pathlib import Path
from typing import Any

import msgspec

from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present


def read[S: msgspec.Struct](path: Path, new: S) -> S:
    """Returns the value in the file, or ``new`` if there is no file."""
    if not is_present(path, field="--state"):
        return new
    with refusing_path(path, "read", field="--state"):
        content = path.read_bytes()
    try:
        return msgspec.json.decode(content, type=type(new))
    except ValueError as exc:
        raise ConfigurationError(f"{str(path)!r} is damaged: {exc}", field="--state") from exc


class Saved[S: msgspec.Struct]:
    """A value that changes only after the change is on disk."""

    def __init__(self, path: Path, now: S) -> None:
        self.now = now
        self._path = path

    def change(self, **fields: Any) -> None:
        """Replaces fields of the saved value, first on disk and then in memory. Raises ``OSError`` if writing fails."""
        changed = msgspec.structs.replace(self.now, **fields)
        durable_files.replace(self._path, msgspec.json.encode(changed))
        self.now = changed
