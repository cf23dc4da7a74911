"""Tells the owner of outbound-only peers whether they must come back, and by when."""

import time
from collections.abc import Callable

from p2p_labeldp.events import Away, Event, Explained, Name
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.user_io.wording import clock_time, in_utc


class Returns:
    """Hears the events of the peers in a process, and passes them on to ``forward`` unless that is None."""

    def __init__(self, forward: Callable[[Event], None] | None) -> None:
        self._forward = forward
        self._due: dict[Name, float] = {}  # Unix time
        self._cause = ""
        self._over_by: dict[Name, float] = {}  # Unix time, after a failed visit
        self.explained: Explained | None = None  # the first local fault, or else the latest explanation

    def __call__(self, event: Event) -> None:
        if isinstance(event, Away):
            self._due[event.peer] = time.time() + event.seconds
            self._cause = event.cause or self._cause
            if event.over_by is not None:
                self._over_by[event.peer] = event.over_by
        elif isinstance(event, Explained) and not self.has_fault:
            self.explained = event
        if self._forward is not None:
            self._forward(event)

    def __bool__(self) -> bool:
        return bool(self._due)

    @property
    def has_fault(self) -> bool:
        """Whether a peer has stopped because of a fault of this computer, and so must come back after its repair."""
        return self.explained is not None and self.explained.is_fault

    def fields(self, peer: Name, *, spent: bool) -> dict[str, object]:
        """Returns what ``--json`` adds to the outcome of a peer that must come back; nothing for any other."""
        if peer not in self._due:
            return {}
        times = {"return_by": self._due[peer]} | ({"over_by": self._over_by[peer]} if peer in self._over_by else {})
        return {"spent": spent, **{name: f"{in_utc(at):%Y-%m-%dT%H:%M:%SZ}" for name, at in times.items()}}

    def ending(self, *, spent: bool, stopped: bool) -> tuple[Exit, str]:
        """Returns the exit status and the last line. Neither depends on a label or a selection."""
        left = min(self._due.values()) - time.time()
        when = f"by {clock_time(left)}" if left >= 60 else "as soon as you can"  # the time is rounded down to minutes
        what = "nothing more to do for now. The round goes on"
        if stopped:
            what = "stopped by a signal. The round is kept"
        elif self._over_by:
            latest = clock_time(max(self._over_by.values()) - time.time())
            what = f"this visit failed: {self._cause}. The round may be over, but can last until {latest}"
        label = "Label spent: it counts as released" if spent else "Label free so far"
        if stopped:
            status = Exit.STOPPED
        elif spent:
            status = Exit.RETURN_SPENT
        else:
            status = Exit.RETURN_FREE
        return status, f"{what}: run this command again {when}. {label}"
