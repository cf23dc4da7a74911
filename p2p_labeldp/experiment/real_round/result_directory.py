"""Ties the directory of a real learner's result to its state file, so that no report is lost between the two.

The learner ``claim``s the directory, leaves a ``note`` there when its round is stored, and ``save``s the result. Only
then may its caller erase the round.
"""

import asyncio
import logging
import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from p2p_labeldp.config import Config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import kept_round
from p2p_labeldp.network.collector_host import LearnerSetup, stored_round
from p2p_labeldp.network.store import Store
from p2p_labeldp.results import run_directory
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.results.unfinished import UnfinishedNote

_log = logging.getLogger(__name__)

_RETRY_SECONDS = 1.0  # retry interval if the result cannot be saved

type _Write = Callable[[RunDirectory], None]


@contextmanager
def claim(
    out: str | Path, store: Store | None, *, key: str = "", origins: Callable[[Config], str] | None = None
) -> Iterator[RunDirectory]:
    """Claims the directory of the result. It may hold the note and earlier files of the round in ``store``."""
    resumed, state_id = (None, None) if store is None else (stored_round(store), store.state_id)
    claiming = run_directory.claimed(out, resumed_round=resumed, state_id=state_id, needs_lock=True, origins=origins)
    with ExitStack() as held:
        try:
            directory = held.enter_context(claiming)
        except ConfigurationError as exc:
            if resumed is None or type(exc) is not ConfigurationError or not isinstance(exc.__cause__, OSError):
                raise
            raise ConfigurationError(f"{exc.message}. {_how_to_go_on(key)}", field=exc.field) from exc
        yield directory


def note(out: RunDirectory | None, store: Store | None, *, key: str, may_expire: bool = True) -> None:
    """Writes into the directory where its round is kept. Call it before any peer can join."""
    if out is None or store is None:
        return
    kept = kept_round.of(store) if may_expire else None
    expires = None if kept is None else kept.limit
    where = UnfinishedNote(
        key=os.path.abspath(key),
        state=os.path.abspath(store.path),
        state_id=store.state_id,
        expires=expires,
        learner=store.peer_id,
    )
    with _saying_it_is_kept(out, key):
        out.write_note(where, round_id=stored_round(store))


async def save(write: _Write, out: RunDirectory | None, setup: LearnerSetup, stopped: asyncio.Event) -> None:
    """Lets ``write`` save the result in ``out``, if that is given.

    Raises:
        OSError: It can't be written. The message says where the reports are instead.
    """
    if out is not None and setup.store is not None:
        with _saying_it_is_kept(out, setup.key_file):
            await in_thread(write, out)
    elif out is not None:
        await _save_with_retries(write, out, stopped)


async def in_thread(write: _Write, out: RunDirectory) -> None:
    """Runs ``write``, and waits for it even if it is cancelled, because the caller then releases the directory."""
    writing = asyncio.ensure_future(asyncio.to_thread(write, out))
    try:
        await asyncio.shield(writing)
    except asyncio.CancelledError:
        await asyncio.gather(writing, return_exceptions=True)
        raise


@contextmanager
def _saying_it_is_kept(out: RunDirectory, key: str) -> Iterator[None]:
    try:
        yield
    except OSError as exc:
        raise OSError(f"{_problem(out, exc)}. {_how_to_go_on(key)}") from exc


def _problem(out: RunDirectory, error: OSError) -> str:
    return f"{str(out.path)!r} can't be written: {error.strerror or error}"


def _how_to_go_on(key: str) -> str:
    return (
        "The round is kept with all its reports: repair the fault and start the learner again, or start it with the"
        f" key {os.path.abspath(key)!r} and another directory"
    )


async def _save_with_retries(write: _Write, out: RunDirectory, stopped: asyncio.Event) -> None:
    """Saves a result whose reports are in no state file. It keeps retrying, since peers already have their receipts.

    Raises:
        OSError: The learner was stopped, and the result is in the temporary directory. The message names the place.
    """
    warned = False
    while True:
        try:
            return await in_thread(write, out)
        except OSError as exc:
            problem = _problem(out, exc)
        if stopped.is_set() and (place := await asyncio.to_thread(_save_to_temporary_directory, write)) is not None:
            raise OSError(f"{problem}; the result is saved in {place!r} instead")
        if not warned:
            warned = True
            _log.warning(
                "%s. The reports are only in memory, and the learner tries again until there is room. If it is"
                " cancelled, it saves them in the temporary directory",
                problem,
            )
        await asyncio.sleep(_RETRY_SECONDS)


def _save_to_temporary_directory(write: _Write) -> str | None:
    """Saves a result in a new temporary directory, and returns its path; None if that fails too."""
    with suppress(OSError), tempfile.TemporaryDirectory(prefix="p2p-labeldp-") as scratch:
        write(RunDirectory(Path(scratch)))
        return str(Path(scratch).rename(f"{scratch}-result"))
    return None
