"""Hides a library's warnings in one thread, and leaves those of all other threads as the user has set them.

``warnings.catch_warnings`` cannot do that. All threads share one list of filters, which it replaces, and at its end it
restores the list that it found. If two such blocks overlap, the later one restores the other's filter for good, and the
user's program sees no warning again. ``hiding`` instead adds a filter that matches only in the calling thread.
"""

import re
import sys
import threading
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

_NOTHING = re.compile("(?!)")


class _ThreadPattern(threading.local):
    """Stands for a filter's regular expression. It matches nothing, except in a thread that has set its own ``match``.

    ``match`` must not be written in Python. Another thread could then run, and change the list of filters while the
    interpreter goes through it.
    """

    match: Callable[[str], object] = _NOTHING.match
    pattern = _NOTHING.pattern  # from which scikit-learn copies a filter for each fold or tree

    def __reduce__(self) -> tuple[Any, ...]:
        return re.compile, (self.pattern,)


@contextmanager
def hiding(message: str = "", category: type[Warning] = Warning) -> Iterator[None]:
    """Ignores this thread's warnings of the category whose text begins with the pattern ``message``."""
    if sys.flags.context_aware_warnings:  # each thread then has its own filters
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", message, category)
            yield
        return
    pattern = _ThreadPattern()
    pattern.match = re.compile(message, re.IGNORECASE).match
    pattern.pattern = message or _NOTHING.pattern  # a copy holds in all threads, so it must not hide everything
    ignored = ("ignore", pattern, category, None, 0)
    filters: Any = warnings.filters  # its declared type allows no change
    filters.insert(0, ignored)
    try:
        yield
    finally:
        del pattern.match, pattern.pattern  # another library can have copied the list
        with suppress(ValueError):  # or emptied it
            filters.remove(ignored)
