"""What ``take_part`` and ``open_round`` share: reading their arguments, and running a party during a block."""

import asyncio
import inspect
import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from p2p_labeldp.api import array_warnings
from p2p_labeldp.common_settings import LOSS, QUORUM, SETTINGS
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ConfigurationError, InUse, refusing_path, reworded
from p2p_labeldp.events import Event
from p2p_labeldp.network import options, secret_or_id
from p2p_labeldp.randomness import secure
from p2p_labeldp.runtime.address import parse_place
from p2p_labeldp.runtime.sockets.stop_signals import first_of
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.wording import as_typed

ARGUMENTS = {
    "X": "features",
    "contact": "contacts",
    "label space": "classes",
    "updates.central_epsilon": "epsilon",
    **{setting.key: setting.name for setting in (*SETTINGS, QUORUM) if setting is not LOSS},
}

# Without any handler, Python would print the warnings of a waiting peer. A program that configures logging gets them.
logging.getLogger("p2p_labeldp.network").addHandler(logging.NullHandler())
logging.getLogger("p2p_labeldp.runtime.sockets").addHandler(logging.NullHandler())


@asynccontextmanager
async def running[T](
    work: Coroutine[Any, Any, T], stopped: asyncio.Event, *, resumable: bool
) -> AsyncIterator[asyncio.Task[T]]:
    """Runs a party during the block. Then it stops the party and waits for it, also if the block was cancelled.

    If ``resumable``, an exception or a cancellation only interrupts the party, so its round stays in its state file.
    """
    task = asyncio.create_task(work)
    try:
        yield task
    except BaseException:
        if resumable:
            task.cancel()
        else:
            stopped.set()
        await first_of(asyncio.gather(task, return_exceptions=True))  # the block's exception is the one to raise
        raise
    stopped.set()
    await first_of(task)


@asynccontextmanager
async def listening(on_event: Callable[[Event], object] | None) -> AsyncIterator[Callable[[Event], None]]:
    """Gives a function that passes events to ``on_event``. If that is a coroutine function, its calls are awaited.

    They run one after the other beside the party, which does not wait for them, because it has deadlines. The end of
    the block does wait, and raises the first error of such a call.
    """
    if on_event is not None and not callable(on_event):
        raise ConfigurationError(f"a {type(on_event).__name__} given; a function is needed", field="on_event")
    calls: asyncio.Queue[Awaitable[object] | None] = asyncio.Queue()

    def tell(event: Event) -> None:
        if on_event is not None and inspect.isawaitable(call := on_event(event)):
            calls.put_nowait(call)

    async def await_calls() -> None:
        while (call := await calls.get()) is not None:
            await call

    task = asyncio.create_task(await_calls())
    try:
        yield tell
        calls.put_nowait(None)
        await task
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        while not calls.empty():
            if inspect.iscoroutine(left := calls.get_nowait()):
                left.close()


@contextmanager
def naming_arguments() -> Iterator[None]:
    """Makes errors name arguments of these functions, instead of options and configuration keys."""
    try:
        yield
    except ConfigurationError as exc:
        field = (exc.field or "").removeprefix("--").replace("-", "_")
        same_kind = InUse if isinstance(exc, InUse) else partial(reworded, exc)
        raise same_kind(for_python(exc.wording), field=ARGUMENTS.get(field, field) or None, code=exc.code) from exc


def label_space_of(classes: Sequence[Any]) -> LabelSpace:
    """Returns the classes as texts, in their order."""
    return LabelSpace(classes=tuple(map(str, classes)))


def place_of(listen: str) -> tuple[str, int]:
    """Splits ``host:port``, where the port can be 0."""
    listen = as_typed(listen)
    if listen.endswith(":0"):
        return parse_place(f"{listen[:-1]}1", field="listen")[0], 0
    return parse_place(listen, field="listen")


def secret_in(key: Path) -> bytes:
    """Returns the secret in a key file. A missing one is created, with a warning, because the path may be a mistake."""
    secret_or_id.check_name(str(key), field="key")
    with refusing_path(key, "written", field="key"):
        if not is_present(key, field="key"):
            array_warnings.warn([_about_new_key(key)], UserWarning)
            durable_files.create_directory(key.parent, mode=0o700)
            durable_files.create(key, secure().to_hex().encode() + b"\n")
    return options.keys_of(str(key))[0]


def _about_new_key(key: Path) -> str:
    text = (
        f"a new key is created in {str(key.absolute())!r}; it knows nothing of earlier rounds, so if you have taken"
        " part before, give the key that you used then, or a label can be released a second time"
    )
    relative = f"; {str(key)!r} means another file in every working directory, so give the full path"
    return text if key.is_absolute() else text + relative
