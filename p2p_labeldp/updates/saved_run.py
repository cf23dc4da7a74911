"""Saves a run of private updates in the files that a round of labels uses, and recognises such a directory.

Every file may be shared. There are no reports and no events, because only the learner may know who took part.
"""

from pathlib import Path

from p2p_labeldp.config import canonical_json
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.results import saved_model
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.updates import shared_result, statement
from p2p_labeldp.updates.shared_result import Finished


def save(done: Finished, directory: RunDirectory, *, keys: Keys | None = None, manifest: bytes | None = None) -> None:
    """Writes configuration, columns, model, guarantee and result. On return they are on disk.

    A learner with secret ``keys`` signs the guarantee, and adds its signed ``manifest`` as evidence.
    """
    contents = {"config.json": canonical_json(done.config), **saved_model.files_of(done.model)}
    contents[statement.RESULT] = shared_result.to_json(done.result, indent=2) + "\n"
    covered = {name: data.encode() if isinstance(data, str) else data for name, data in contents.items()}
    directory.write_files({**statement.files(done, covered, keys=keys, manifest=manifest), **covered})


def is_signed_by(directory: str | Path, learner: bytes) -> bool:
    """Returns whether a directory holds a whole result of private updates that the learner with this id has signed."""
    try:
        return Path(directory).is_dir() and statement.verify(directory, learner=learner.hex()).holds
    except ConfigurationError:
        return False
