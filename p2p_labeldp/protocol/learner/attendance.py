"""Finds out which peers without a port are still coming, before the rosters are signed.

Joining can last for days, and some people run the command once and never again. A roster that listed them would need
them for its pool, so the other members would spend their labels in vain. Leaving a peer out spends nothing, and no
member can object, because a peer without a port is in nobody's gossip.

Each peer is told to return within ``mail`` seconds. The learner draws two conclusions from its last request:

* After that time the peer is *late*. It does not count for the quorum until it returns.
* After half as long again it is *absent*, and a roster would leave it out.

But peers are also silent if the learner's network is down, which the learner cannot see directly. So if nobody at all
has come for ``mail`` seconds, it assumes an outage. It then puts off the rosters until the absent peers are back, or
until others have got through for as long as it takes to become absent.

All this happens before any peer has flipped its label or selected a member, so it can depend on neither.
"""

import math
from collections import OrderedDict
from collections.abc import Iterable

from p2p_labeldp.protocol.stored_events import Visited
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

ABSENT_AFTER = 1.5  # times the interval; with 90 minutes for hourly visits, a peer can miss one visit
STORED_AN_INTERVAL = 4  # most visits of one peer that are stored in an interval
# With a shorter interval, the polls of peers that stay online would fill the disk. The learner then stores no visits,
# and takes its own restart for an outage, which delays the rosters by less than 45 minutes.
SHORTEST_STORED_INTERVAL = 1800.0


class Attendance:
    """The time at which each peer without a port last reached the learner. It stores ``Visited``."""

    def __init__(self, out: Outbox, *, mail: float) -> None:
        self._out, self._interval = out, waiting.late_after(mail)
        # Both are sorted by time, so that a request costs the same however many peers there are.
        self._in_time: OrderedDict[bytes, float] = OrderedDict()
        self._late: OrderedDict[bytes, float] = OrderedDict()
        self._stored_at: dict[bytes, float] = {}
        self._heard_at = -math.inf  # the last request of any peer
        self._reachable_since = 0.0  # the end of the last outage

    def note_request(self, now: float) -> None:
        """Notes that some peer has got through."""
        if now > self._heard_at + self._interval:
            self._reachable_since = now
        self._heard_at = now

    def note_visit(self, peer_id: bytes, now: float) -> None:
        """Notes a request of a peer without a port."""
        is_due = now >= self._stored_at.get(peer_id, -math.inf) + self._interval / STORED_AN_INTERVAL
        if is_due and self._interval >= SHORTEST_STORED_INTERVAL:
            self._out.persist(Visited(peer=self._out.name, at=now, member=peer_id))
            self._stored_at[peer_id] = now
        self._keep(peer_id, now)

    def recall(self, event: Visited) -> None:
        """Applies a stored event after a restart."""
        self._keep(event.member, event.at)

    def expect(self, peer_ids: Iterable[bytes]) -> None:
        """After a restart, takes those of these peers for absent of which no visit is stored."""
        self._late.update((peer_id, -math.inf) for peer_id in peer_ids if peer_id not in self._in_time)

    def _keep(self, peer_id: bytes, at: float) -> None:
        self.note_request(at)
        self.forget(peer_id)
        self._in_time[peer_id] = at

    def forget(self, peer_id: bytes) -> None:
        """Stops expecting a peer, because it has said that it leaves."""
        self._in_time.pop(peer_id, None)
        self._late.pop(peer_id, None)

    def late(self, now: float) -> OrderedDict[bytes, float]:
        """Returns the peers that have not returned in time, each with its last request, the earliest first."""
        while self._in_time and next(iter(self._in_time.values())) < now - self._interval:
            self._late.update([self._in_time.popitem(last=False)])
        return self._late

    def is_in_doubt(self, now: float) -> bool:
        """Whether a peer is absent, but an outage may be the reason."""
        longest = ABSENT_AFTER * self._interval
        if next(iter(self.late(now).values()), now) >= now - longest:
            return False
        return now > self._heard_at or now <= self._reachable_since + longest

    def absent(self) -> set[bytes]:
        """Returns the peers that have stayed away although others got through."""
        since = self._heard_at - ABSENT_AFTER * self._interval
        return {peer for peer, at in self.late(self._heard_at).items() if max(at, self._reachable_since) < since}
