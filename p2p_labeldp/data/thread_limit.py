"""Lets the numerical libraries compute with one thread, because the number of threads can change their rounding.

BLAS usually has one limit for the whole process, and each block restores the limit that it has found. If two threads
overlap, the second finds the limit of the first, and would leave BLAS with one thread for good. So the last block to
end restores what the first one found. A lock around the blocks would be simpler, but fits in threads would take turns.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from typing import Any


@dataclass(slots=True)
class _OpenBlocks:
    """The blocks that limit BLAS at present, in all threads."""

    lock: threading.Lock = field(default_factory=threading.Lock)
    count: int = 0
    first_found: Any = None  # a context manager whose end restores the limit from before the first block


_blocks = _OpenBlocks()


@cache
def thread_pools() -> Any:
    """Returns the thread pools of k-means' libraries. Finding them takes as long as clustering a small table."""
    import sklearn.cluster  # noqa: F401  only libraries that are loaded are found
    from threadpoolctl import ThreadpoolController

    return ThreadpoolController()


@contextmanager
def one_thread() -> Iterator[None]:
    """Limits BLAS and OpenMP to one thread during the block."""
    with restoring_blas(), thread_pools().limit(limits=1):
        yield


@contextmanager
def restoring_blas() -> Iterator[None]:
    """Encloses code that limits BLAS for a while, as scikit-learn's search for neighbours does by itself."""
    blas = thread_pools().select(user_api="blas")
    with _blocks.lock:
        if not _blocks.count:
            _blocks.first_found = blas.limit(limits=None)
        _blocks.count += 1
    try:
        yield
    finally:
        with _blocks.lock:
            _blocks.count -= 1
            if not _blocks.count:
                with _blocks.first_found:  # threadpoolctl keeps track of threads only in a `with` statement
                    pass
