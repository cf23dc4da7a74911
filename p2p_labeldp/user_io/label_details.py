"""Decides whether a sentence may have details of the true labels: a value, a line, or an exact count.

A pipe, a Python warning and the text of an exception often end in a log that others read. So details are hidden, except
within ``showing``: in a command whose stderr is a terminal, and in ``look``, which exists to show them.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from p2p_labeldp.user_io.remedies import Wording

SEE_LOOK = Wording("; `look` shows the details", python="; the command `look` shows the details", plain="")
_are_shown = ContextVar("label_details_are_shown", default=False)


@contextmanager
def showing(allowed: bool = True) -> Iterator[None]:
    """Says whether the sentences that are made inside the block may have details."""
    token = _are_shown.set(allowed)
    try:
        yield
    finally:
        _are_shown.reset(token)


def are_shown() -> bool:
    """Returns whether sentences may have details now."""
    return _are_shown.get()


def detail(text: str, otherwise: str = "") -> str:
    """Returns the part of an error that has details, or what stands for it in a log."""
    return text if are_shown() else otherwise
