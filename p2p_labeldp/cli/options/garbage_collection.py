"""Makes Python's garbage collector run less often while a command runs many peers in one process."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

YOUNG_OBJECTS = 20_000  # between garbage collections


@contextmanager
def rare_collections() -> Iterator[None]:
    """Runs the garbage collector less often inside the block.

    By default it runs after 700 new objects. The objects of pending requests then survive and count as old, which
    makes it scan all imports and all peers again and again.
    """
    usual = gc.get_threshold()
    gc.set_threshold(YOUNG_OBJECTS)
    try:
        yield
    finally:
        gc.set_threshold(*usual)
