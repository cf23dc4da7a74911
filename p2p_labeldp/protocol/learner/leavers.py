"""The peers that have told the learner that they leave, so that it does not spend the grace period waiting for them.

A peer says so when it refuses its roster, or when its owner takes it out of the round. It says it only once, so the
learner stores it. A peer that has left before it accepted a roster can come back, and then no longer counts as a
leaver.
"""

from collections import Counter
from collections.abc import Callable

from p2p_labeldp.protocol.stored_events import Departed
from p2p_labeldp.runtime.outbox import Outbox

MAX_STORED = 32  # changes of one peer, which could otherwise fill the disk; later ones are lost in a restart


class Leavers:
    """Keeps the set ``gone``. ``on_change`` is called with the id of a peer and with whether it is gone now."""

    def __init__(self, *, machine: Outbox, gone: set[bytes], on_change: Callable[[bytes, bool], None]) -> None:
        self._out = machine
        self._gone = gone
        self._on_change = on_change
        self._changes: Counter[bytes] = Counter()

    def note(self, peer_id: bytes, now: float, *, is_gone: bool) -> None:
        """Notes that a peer has left, or that it is there."""
        was_gone = peer_id in self._gone
        if is_gone == was_gone:
            return
        event = Departed(peer=self._out.name, at=now, member=peer_id, is_back=not is_gone)
        if self._changes[peer_id] < MAX_STORED:
            self._out.persist(event)
        self.recall(event)

    def recall(self, event: Departed) -> None:
        """Applies a stored event, now or after a restart."""
        self._changes[event.member] += 1
        if event.is_back:
            self._gone.discard(event.member)
        else:
            self._gone.add(event.member)
        self._on_change(event.member, not event.is_back)
