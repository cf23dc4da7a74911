"""Opens the state file that belongs to a key, and notices a key that has lost it.

Before its first round a peer writes ``KEY.used`` next to its key file, with its id and the random id of its state file.
Later starts need the same state file, unless the user declares it lost. This detects a state file that was deleted,
moved or replaced. It does not detect a key that was copied without ``KEY.used``, a deletion of both files, or a
rollback to an older copy of the same state file. In these cases the peer derives its random choices from the key's
secret again: it repeats its flip only at the same flip probability, and its choice of member only in the same round and
roster. Otherwise it releases its label a second time.
"""

import json
import logging
import os
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network.store import Store
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import files_in, is_present
from p2p_labeldp.user_io.remedies import with_options

STATE_SUFFIX = ".state"
USED_SUFFIX = ".used"
MARKER_VARIABLE = "P2P_LABELDP_MARKER"
MARKER_NEEDED_VARIABLE = "P2P_LABELDP_MARKER_NEEDED"  # deployments of 0.11.0 and before lack it
STAMP = "started"
SECOND_ROUND = "A new round can release the labels a second time, which adds its epsilon to that of the first."
_DEPLOY_AGAIN = f"{SECOND_ROUND} If you accept that, run `p2p-labeldp deploy` again, into a new folder."
_MAKE_WRITABLE = "Run `chmod 666 secrets/*.used` in the folder of the deployment."
_SECOND_RELEASE = ", and the label can then be released a second time"
_LOST_STATE_REMEDY = with_options("if it is lost, {} creates a new one", "--new-state") + _SECOND_RELEASE


class LostStateFile(ConfigurationError):
    """A key was used with another state file than the one that is there. ``problem`` says that without a remedy."""

    problem = ""


def _lost(problem: str) -> LostStateFile:
    error = LostStateFile(f"{problem}; " + _LOST_STATE_REMEDY, field="--state")
    error.problem = problem
    return error


@contextmanager
def override_lost_state_remedy() -> Iterator[None]:
    """Replaces the remedy for a lost state file inside the block, for a caller whose user cannot give ``new_state``."""
    try:
        yield
    except LostStateFile as exc:
        remedy = f"if it is lost, use a new key{_SECOND_RELEASE}"
        raise ConfigurationError(f"{exc.problem}; {remedy}", field=exc.field) from exc


def has_state(key: Path, state: str | Path | None = None) -> bool:
    """Returns whether ``open_beside`` would find a state file, and so would create none."""
    return is_present(f"{_resolve_key_path(key)}{STATE_SUFFIX}" if state is None else state, field="--state")


def was_used(key: Path) -> bool:
    """Returns whether a state file or the marker of one stands beside the key. Both are found by the key's name."""
    return has_state(key) or is_present(f"{_resolve_key_path(key)}{USED_SUFFIX}", field="--key")


def open_beside(
    key: Path,
    *,
    peer_id: str,
    state: str | Path | None = None,
    used: str | Path | None = None,
    new_state: bool = False,
    another_roster: bool = False,
    label_budget: float | None = None,
) -> Store:
    """Opens the state file that belongs to a key file. The key's first use creates it. Other arguments go to ``Store``.

    Args:
        state: The state file. Default: ``KEY.state``.
        used: File that records which state file belongs to the key. Default: ``KEY.used``.
        new_state: Accept another or a new state file, because the key's own is lost.

    Raises:
        ConfigurationError: The key was used with another state file, or one of the two files cannot be seen.
    """
    key = _resolve_key_path(key)
    path = Path(f"{key}{STATE_SUFFIX}" if state is None else state)
    mark = Path(f"{key}{USED_SUFFIX}" if used is None else used)
    if marker := os.environ.get(MARKER_VARIABLE):
        _guard_volume(path.parent, Path(marker))
    known = _read_state_id(mark, peer_id)
    if not is_present(path, field="--state") and known is not None and not new_state:
        raise _lost(f"{str(path)!r} is missing, but the key was used before")
    store = Store(path, peer_id=peer_id, another_roster=another_roster, label_budget=label_budget)
    try:
        if known != store.state_id:
            if known is not None and not new_state:
                raise _lost(f"{str(path)!r} is not the state file that this key was used with")
            if known is not None:
                store.replace_lost_file()
            _write_mark(mark, peer_id, store.state_id)
    except BaseException:
        store.close()
        raise
    return store


@cache  # once for all peers of a shard
def _guard_volume(volume: Path, marker: Path) -> None:
    """Refuses a container's new volume if its keys were used before. ``KEY.used`` is lost together with the old one.

    The ``marker`` is a file outside the volume, which is empty until the first start. If it cannot be written, it can
    also have missed an earlier start, so a volume without a state file is refused too.
    """
    is_used = is_present(marker, field="--state") and marker.is_file() and marker.stat().st_size > 0
    if is_used and not is_present(volume / STAMP, field="--state"):
        problem = "the volume of this container is gone, but the keys were used before"
        raise ConfigurationError(f"{problem}. {_DEPLOY_AGAIN}", field="--state")
    if is_used:
        return
    try:
        _mark_as_used(volume, marker)
    except OSError as exc:
        problem = f"secrets/*.used can't be written ({exc.strerror})"
        is_new_volume = not files_in(volume, f"*{STATE_SUFFIX}", field="--state")
        if is_new_volume and os.environ.get(MARKER_NEEDED_VARIABLE):
            remedy = _MAKE_WRITABLE if isinstance(exc, PermissionError) else _DEPLOY_AGAIN
            refusal = f"{problem}, so nothing records whether the keys were used. {remedy}"
            raise ConfigurationError(refusal, field="--state") from exc
        risk = "if you delete the volumes, `up` can release the labels again"
        logging.getLogger(__name__).warning("warning: %s; %s", problem, risk)
        durable_files.replace(volume / STAMP, b"")


def _mark_as_used(volume: Path, marker: Path) -> None:
    """Stamps the volume and then fills the marker, so that a crash in between does not look like a loss.

    The marker is opened first. Otherwise a refused volume would have the stamp, and pass once a lost marker is back.
    """
    with marker.open("r+b", buffering=0) as file:  # in place, because a mounted file cannot be replaced
        durable_files.replace(volume / STAMP, b"")
        file.write(b"The keys of this container were used, so it starts only with its volume.\n")
        durable_files.flush(file.fileno())


def _resolve_key_path(key: Path) -> Path:
    """Follows a symbolic link to a key, so that all names of one key have one state file.

    The state stays next to the link if it is there already, or if the key is on a read-only volume and was never used.
    """
    if not key.is_symlink() or _has_files_beside(key):
        return key
    target = key.resolve()
    return target if _has_files_beside(target) or os.access(target.parent, os.W_OK) else key


def _has_files_beside(key: Path) -> bool:
    return any(is_present(f"{key}{suffix}", field="--key") for suffix in (USED_SUFFIX, STATE_SUFFIX))


def _read_state_id(mark: Path, peer_id: str) -> str | None:
    if not is_present(mark, field="--key"):
        return None
    try:
        content = json.loads(mark.read_text(encoding="ascii"))
        owner = content["peer"]
        state_id = content["state"]
    except (OSError, ValueError, KeyError, TypeError) as exc:
        raise ConfigurationError(
            f"{str(mark)!r} can't be read; it records which state file belongs to the key", field="--key"
        ) from exc
    if owner != peer_id:
        raise ConfigurationError(f"{str(mark)!r} belongs to another key", field="--key")
    return str(state_id)


def _write_mark(mark: Path, peer_id: str, state_id: str) -> None:
    try:
        durable_files.replace(mark, json.dumps({"peer": peer_id, "state": state_id}).encode() + b"\n")
    except OSError as exc:
        raise ConfigurationError(f"{exc}; it has to record which state file belongs to the key", field="--key") from exc
