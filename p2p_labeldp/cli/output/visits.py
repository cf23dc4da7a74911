"""Tells the owner of peers without a port whether they must come back, and by when."""

import time
from collections.abc import Callable

from p2p_labeldp.events import Away, Event, Name
from p2p_labeldp.sites.endings import Exit
from p2p_labeldp.wording import clock_time


class Returns:
    """Hears the events of the peers in a process, and passes them on to ``forward`` unless that is None."""

    def __init__(self, forward: Callable[[Event], None] | None) -> None:
        self._forward = forward
        self._due: dict[Name, float] = {}  # Unix time
        self._cause = ""

    def __call__(self, event: Event) -> None:
        if isinstance(event, Away):
            self._due[event.peer] = time.time() + event.seconds
            self._cause = event.cause or self._cause
        if self._forward is not None:
            self._forward(event)

    def __bool__(self) -> bool:
        return bool(self._due)

    def fields(self, peer: Name, *, spent: bool) -> dict[str, object]:
        """Returns what ``--json`` adds to the outcome of a peer that must come back; nothing for any other."""
        if peer not in self._due:
            return {}
        return {"spent": spent, "return_by": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self._due[peer]))}

    def ending(self, *, spent: bool, stopped: bool) -> tuple[Exit, str]:
        """Returns the exit status and the last line. Neither depends on a label or a selection."""
        left = min(self._due.values()) - time.time()
        when = f"by {clock_time(left)}" if left >= 60 else "as soon as you can"  # the time is rounded down to minutes
        what = "stopped by a signal" if stopped else f"this visit failed: {self._cause}" if self._cause else ""
        label = "Label spent: it counts as released" if spent else "Label free so far"
        status = Exit.STOPPED if stopped else Exit.RETURN_SPENT if spent else Exit.RETURN_FREE
        return (
            status,
            f"{what or 'nothing more to do for now'}. The round goes on: run this command again {when}. {label}",
        )
