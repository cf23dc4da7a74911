"""The note in the directory of a result that says where its unfinished round is kept.

A learner writes it before any peer can join. It leads a restarted learner to its key, and keeps every other run out of
the directory. It has no secret, and is deleted before the result is complete, because results are shared.
"""

import json
import time
from pathlib import Path

import msgspec

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.presence import is_present

NAME = "unfinished.json"


class UnfinishedNote(msgspec.Struct, frozen=True, kw_only=True):
    """The content of the note.

    Args:
        key: Full path of the learner's key file.
        state: Full path of its state file.
        state_id: The random id of that state file, which stays when the file is moved.
        expires: Unix time from which no peer waits for the round; None if that time is not fixed.
        learner: The id of the key (hex), which stays when the key is moved. Version 0.17.0 wrote none.
    """

    key: str
    state: str
    state_id: str
    expires: float | None = None
    learner: str = ""

    @property
    def has_expired(self) -> bool:
        return self.expires is not None and time.time() >= self.expires

    def to_json(self) -> str:
        """Returns the text of the file. Unlike msgspec, ``json`` can write a path that is not valid Unicode."""
        return json.dumps(msgspec.structs.asdict(self), indent=2) + "\n"

    def refusal(self, directory: str | Path) -> ConfigurationError:
        """Returns the error for a run that would not continue this round."""
        return ConfigurationError(
            f"{str(directory)!r} waits for the result of a round with the key {self.key!r} and the state file"
            f" {self.state!r}; give these to continue it. If that round is lost, or was saved elsewhere, delete"
            f" {NAME} in this directory, or choose another directory",
            field="--out",
        )


def note_in(directory: Path) -> UnfinishedNote | None:
    """Returns the note in a directory, or None.

    Raises:
        ConfigurationError: There may be one, but it can't be read.
    """
    file = directory / NAME
    try:
        if not is_present(file, field="--out"):
            return None
        return msgspec.convert(json.loads(file.read_bytes()), UnfinishedNote)
    except (OSError, ValueError, RecursionError) as exc:
        problem = f"{str(file)!r}, which says where an unfinished round is kept, can't be read: {exc}"
        raise ConfigurationError(f"{problem}; repair that, or choose another directory", field="--out") from exc
