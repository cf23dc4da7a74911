"""Tells a Python caller a fact about a round that is no fault. A warning could be an error in their program."""

import logging
from functools import lru_cache

from p2p_labeldp.user_io.remedies import for_python

_log = logging.getLogger("p2p_labeldp.experiment.mixed_columns")  # the API reference gives this name


@lru_cache
def log(note: str) -> None:
    """Like a warning, the same note appears only once, because programs fit in loops."""
    _log.warning("note: %s", for_python(note))
