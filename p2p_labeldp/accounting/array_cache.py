"""A cache for functions whose results are arrays. Its limit is in bytes, because arrays grow with the cluster."""

import threading
from collections.abc import Callable
from operator import attrgetter
from typing import Any

import cachetools

_ENTRY_BYTES = 1000  # for the key and the objects around the arrays, so that small results count too


def array_cache[**Arguments, Result](
    *, megabytes: int, size_of: Callable[[Any], int] = attrgetter("nbytes")
) -> Callable[[Callable[Arguments, Result]], Callable[Arguments, Result]]:
    """Returns a decorator that keeps the latest results up to ``megabytes``. A larger result is not kept."""
    cache: cachetools.LRUCache[Any, Any] = cachetools.LRUCache(
        megabytes * 10**6, lambda result: size_of(result) + _ENTRY_BYTES
    )
    return cachetools.cached(cache, lock=threading.Lock())
