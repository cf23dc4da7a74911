"""Hides a library's warnings in one thread, and leaves those of all other threads as the user has set them.

``warnings.catch_warnings`` cannot do that. All threads share one list of filters, which it replaces for all of them,
and at its end it restores the list that it found. So while one thread ignores warnings, another can release labels
without its ``PrivacyWarning``. If two such blocks overlap, the later one even restores the other's filters for good.

``hiding`` instead adds a single filter that matches only in the calling thread, and later removes only that filter. If
another library restores a list that still has it, no harm is done, because it then matches nothing.
"""

from __future__ import annotations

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
    pattern = _NOTHING.pattern  # from which scikit-learn copies a filter for its workers

    def __reduce__(self) -> tuple[Any, ...]:
        return re.compile, (self.pattern,)


_in_use: set[_ThreadPattern] = set()


def has_filters_for_each_thread() -> bool:
    """Returns whether this Python keeps the filters of each thread apart, as it can from version 3.14 on."""
    return bool(getattr(sys.flags, "context_aware_warnings", False))


@contextmanager
def hiding(message: str = "", category: type[Warning] = Warning) -> Iterator[None]:
    """Ignores this thread's warnings of the category whose text begins with the pattern ``message``."""
    if has_filters_for_each_thread():
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", message, category)
            yield
        return
    pattern = _ThreadPattern()
    pattern.match = re.compile(message, re.IGNORECASE).match
    _in_use.add(pattern)
    _filters().insert(0, ("ignore", pattern, category, None, 0))
    try:
        yield
    finally:
        del pattern.match
        _in_use.remove(pattern)
        _remove_unused_filters()


def _filters() -> Any:
    return warnings.filters  # its declared type allows no change


def _remove_unused_filters() -> None:
    """Removes the filters of all blocks that have ended, also those that another library has brought back."""
    filters = _filters()
    for one in list(filters):
        if isinstance(one[1], _ThreadPattern) and one[1] not in _in_use:
            with suppress(ValueError):  # another thread was faster
                filters.remove(one)
