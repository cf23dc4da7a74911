"""Lets several threads run commands at the same time, which Typer alone does not allow.

For each option, Typer sets a variable of the environment, and then deletes it if it was absent before. If two threads
both found it absent, the second deletion raises ``KeyError``. So the variable exists for as long as any command runs.
A lock around Typer would not do, because it parses the options of a subcommand in the same call that runs it.
"""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager

VARIABLE = "PYDANTIC_DISABLE_PLUGINS"

_lock = threading.Lock()
_original_values: list[str | None] = []
"""One entry for each running command. The first has the value that the variable had before all of them."""


@contextmanager
def keeping_variable() -> Iterator[None]:
    """Keeps the variable in the environment. The last command to end gives the program its own value back."""
    with _lock:
        _original_values.append(os.environ.get(VARIABLE))
        os.environ.setdefault(VARIABLE, "")  # an empty list disables no plugin
    try:
        yield
    finally:
        with _lock:
            original = _original_values.pop()
            if not _original_values:
                _restore(original)


def _restore(value: str | None) -> None:
    if value is None:
        os.environ.pop(VARIABLE, None)
    else:
        os.environ[VARIABLE] = value
