"""Warns a Python caller of weak privacy."""

from collections.abc import Iterable

from p2p_labeldp.errors import PrivacyWarning, warn_caller


def warn(sentences: Iterable[str], category: type[Warning] = PrivacyWarning) -> None:
    """Issues a warning for each sentence, at the line that called this package."""
    warn_caller(sentences, category)
