"""Reads a folder in which an organiser has collected the ids of the peers, one in each file."""

from pathlib import Path

from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.network import options, secret_or_id
from p2p_labeldp.wording import as_typed

_FIELD = "PEER_ID"
_LONGEST_BYTES = 1024  # an id with its host and port, in UTF-16
_OTHER_FILES = (".key", ".state", ".state-wal", ".used", ".enrolment", "thumbs.db", "desktop.ini")
"""Endings of files that hold no id. A key looks like one, and its enrolment would publish the secret."""


def read(folder: Path, *, signer: bytes) -> tuple[dict[str, bytes], list[str]]:
    """Returns the ids by the names of their owners, and the names of the files that were left out.

    Hidden files are ignored, and the id of the enrolment key, ``signer``, is left out.

    Raises:
        ConfigurationError: A file holds no id, an id or a name occurs twice, or there is no id.
    """
    with refusing_path(folder, "read", field=_FIELD):
        files = sorted(file for file in folder.iterdir() if not file.name.startswith("."))
    ids: dict[str, bytes] = {}
    first: dict[bytes | str, Path] = {}  # the file of each id, and of each name
    skipped: list[str] = []
    for file in files:
        if not file.is_file() or file.name.lower().endswith(_OTHER_FILES) or (peer_id := _id_in(file)) == signer:
            skipped.append(file.name)
            continue
        name = file.name.removesuffix(".txt").removesuffix(".id")
        if (other := first.setdefault(peer_id, file)) != file:
            problem = f"the id {peer_id.hex()} occurs twice, in {other.name!r} and {file.name!r}"
            raise ConfigurationError(f"{problem}; each owner needs their own key, so remove one file", field=_FIELD)
        if (other := first.setdefault(name.casefold(), file)) != file:
            problem = f"{other.name!r} and {file.name!r} would get enrolments of the same name; rename one"
            raise ConfigurationError(problem, field=_FIELD)
        ids[name] = peer_id
    if not ids:
        raise ConfigurationError(f"{str(folder)!r} has no id file; save each id there as NAME.id", field=_FIELD)
    return ids, skipped


def _id_in(file: Path) -> bytes:
    with refusing_path(file, "read", field=_FIELD), file.open("rb") as opened:
        text = as_typed(opened.read(_LONGEST_BYTES).decode("latin-1"))
    if (peer_id := options.bytes_of(text.partition("@")[0])) is None:  # its content is not shown, as it may be secret
        problem = f"{str(file)!r} holds no id of 64 hexadecimal digits; correct the file, or move it out of the folder"
        raise ConfigurationError(problem, field=_FIELD)
    secret_or_id.check_id(peer_id, field=f"{_FIELD} in {file.name!r}", beside=file)
    return peer_id
