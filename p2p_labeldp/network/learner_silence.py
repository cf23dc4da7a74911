"""Notices that the learner of an outbound-only peer has stopped answering.

Such a peer keeps asking until the round's time limit, which can be a day away, because a learner that restarts is
silent too. Its owner should learn of the silence much sooner. The peer polls the learner whatever its label and its
selection are, so the notice shows neither.
"""

from collections.abc import Callable

from p2p_labeldp.runtime.address import Address

SILENT_SECONDS = 60.0  # a restart takes less


class LearnerSilence:
    """Calls ``on_change(True)`` when all requests to the learner have failed for a minute, and later with False."""

    def __init__(self, learner: Address, on_change: Callable[[bool], None]) -> None:
        self._learner_id = learner.peer_id
        self._on_change = on_change
        self._failing_since: float | None = None
        self._is_silent = False

    def note_request(self, to: Address, is_answered: bool, now: float) -> None:
        """Takes the end of a request. Only failures count, so a peer that has nothing to ask reports no silence."""
        if to.peer_id != self._learner_id:
            return
        if is_answered:
            self._failing_since = None
        elif self._failing_since is None:
            self._failing_since = now
        is_silent = self._failing_since is not None and now - self._failing_since >= SILENT_SECONDS
        if is_silent != self._is_silent:
            self._is_silent = is_silent
            self._on_change(is_silent)
