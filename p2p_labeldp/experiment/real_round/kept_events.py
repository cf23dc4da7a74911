"""Limits the events that a real learner keeps in memory, so that strangers cannot exhaust it."""

from p2p_labeldp.events import Event, Rejected

MAX_KEPT_REFUSALS = 100


class KeptEvents:
    """The events that a real learner keeps in memory during its round, and then saves with the result.

    Anybody with a key can send requests that the learner refuses, ten a second for a whole day. Keeping them all would
    allow a denial of service by exhausting its memory. So only the first refusals are kept, which is enough to find a
    mistake in a setting. The others are counted.

    So the length of the list does not depend on what strangers send.
    """

    def __init__(self) -> None:
        self.events: list[Event] = []
        self._refusals = 0
        self._place_of_count = 0

    def add(self, event: Event) -> None:
        """Keeps an event, or counts it in the one event that stands for all further refusals."""
        self._refusals += isinstance(event, Rejected)
        if not isinstance(event, Rejected) or (further := self._refusals - MAX_KEPT_REFUSALS) <= 0:
            self.events.append(event)
            return
        if further == 1:
            self._place_of_count = len(self.events)
            self.events.append(event)
        about = f"{further} further refusals, which were only counted"
        self.events[self._place_of_count] = Rejected(peer=event.peer, at=event.at, about=about, count=further)
