"""Ends a party of ``deploy compose`` that has missed a stop, because it started later or lost the signal.

``deployment/guard_locks.py`` explains how it finds out. Nothing here may import a slow module.
"""

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from p2p_labeldp.cli.output.logs import JsonLines
from p2p_labeldp.deployment import guard_locks
from p2p_labeldp.network.exits import Exit

_START_SECONDS = 2.0  # for a guard that has started, but has yet to take its lock
_SECOND_GUARD_SECONDS = 10.0  # the same on a busy computer, where Compose can start it together with the learner
_SHARD_STOPPED = "stopped, because a guard of this deployment has died or was stopped; `up` continues the round"

has_lost_guard = threading.Event()
"""Set if the learner's SIGTERM is its own. A guard that has died and one that was stopped look the same from here."""


@contextmanager
def as_learner(*, refuse: Callable[[], None]) -> Iterator[None]:
    """Sends this process the SIGTERM that it has missed. Its handler must end it before the next statement.

    So must ``refuse``, which is called if the command that has started the learner may start no round.
    """
    if (folder := _folder()) is None:
        yield
        return

    def stop() -> None:
        has_lost_guard.set()
        os.kill(os.getpid(), signal.SIGTERM)

    try:
        with _watching(folder, stop=stop, say=lambda line: sys.stderr.write(f"{line}\n")):
            if not guard_locks.wait_until(lambda: guard_locks.may_start_round(folder), seconds=_SECOND_GUARD_SECONDS):
                refuse()
            guard_locks.hold(folder, guard_locks.LEARNER)  # only now, so that the guards go on waiting for an `up`
            yield
    finally:
        has_lost_guard.clear()


@contextmanager
def as_shard() -> Iterator[None]:
    """Ends this process after a stop, with the status 0. After any other, Docker would start it again."""

    def stop() -> None:
        with suppress(OSError):
            JsonLines().say(_SHARD_STOPPED)
        os._exit(0)  # for the state files this is a crash, which they survive at any moment

    folder = _folder()
    assert folder is not None
    with _watching(folder, stop=stop, say=JsonLines().say):
        yield


def is_in_compose() -> bool:
    """Returns whether this process is a party of ``deploy compose``."""
    return _folder() is not None


def end_guarding() -> None:
    """Lets all parties run without the guards from now on, so that a reboot does not waste labels that are spent."""
    if (folder := _folder()) is not None:
        guard_locks.end_guarding(folder)


def _folder() -> Path | None:
    name = os.environ.get(guard_locks.FOLDER_VARIABLE)
    return None if name is None else Path(name)


@contextmanager
def _watching(folder: Path, *, stop: Callable[[], None], say: Callable[[str], object]) -> Iterator[None]:
    """Calls ``stop`` before the block if the party may not run, and otherwise as soon as that is so.

    A party that cannot find that out must neither go on nor stay stopped. So it fails, and Docker starts it again.
    """
    has_ended = threading.Event()

    def watch() -> None:
        try:
            while not has_ended.wait(guard_locks.LOOK_SECONDS) and not guard_locks.is_unguarded(folder):
                if not guard_locks.may_run(folder):
                    stop()
                    return
        except OSError as exc:
            with suppress(OSError):
                say(f"error: cannot tell whether the guards of this deployment run: {exc}")
            os._exit(Exit.FAULT)

    watcher = threading.Thread(target=watch, name="guards", daemon=True)
    if guard_locks.wait_until(lambda: guard_locks.may_run(folder), seconds=_START_SECONDS):
        watcher.start()
    else:
        stop()
    try:
        yield
    finally:
        has_ended.set()
        if watcher.is_alive():
            watcher.join()  # its last look could otherwise send a signal whose handler is gone
