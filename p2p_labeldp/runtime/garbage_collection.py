"""Makes Python's garbage collector run less often while a process runs many peers."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

YOUNG_OBJECTS = 20_000  # between garbage collections


@contextmanager
def rare_collections(young_objects: int = YOUNG_OBJECTS) -> Iterator[None]:
    """Lets the garbage collector wait for at least so many new objects inside the block.

    By default, the objects of pending requests survive its first passes and count as old, which makes it scan all
    imports and all peers again and again. It is not switched off, because a user's code may create cycles.
    """
    usual = gc.get_threshold()
    if usual[0]:  # 0 means that the program has switched it off
        gc.set_threshold(max(usual[0], young_objects))
    try:
        yield
    finally:
        gc.set_threshold(*usual)


@contextmanager
def no_collections() -> Iterator[None]:
    """Switches the garbage collector off inside the block. Reference counting still frees all but cycles."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()


@contextmanager
def no_further_collections() -> Iterator[None]:
    """Like ``no_collections``, for the last work of a command. Its objects then count as old, so none follows it."""
    with no_collections():
        try:
            yield
        finally:
            if not gc.get_freeze_count():  # otherwise the program has frozen objects, which must stay so
                gc.freeze()
                gc.unfreeze()  # moves all to the oldest generation, without visiting them
