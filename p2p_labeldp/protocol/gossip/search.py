"""A peer's search for further members of its cluster: it asks other clusters to name some, and merges with those.

``other_clusters`` chooses whom to ask, and ``dissemination`` grants a number of requests in each period. They are made
one after the other, because each reply names peers that are a better choice for the next one. On a busy computer the
search therefore slows down by itself. A failed request does not end it.
"""

from collections.abc import Callable
from functools import partial

from p2p_labeldp.protocol.gossip.directory import Directory
from p2p_labeldp.protocol.gossip.exchanges import Exchanges
from p2p_labeldp.protocol.gossip.other_clusters import OtherClusters
from p2p_labeldp.protocol.gossip.record_set import bounded
from p2p_labeldp.protocol.messages import AnyMessage, Offer
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.retries import is_final

FOLLOW_UPS = 2  # named members that are asked in each period; a limit, because they can name others again
FORGET_TICKS = 6  # after which a silent peer is asked again; not sooner, because all peers name a crashed one too


class Search:
    """Makes the requests of the search. After each result, ``goes_on`` gets ``now`` and decides on the next."""

    def __init__(
        self,
        *,
        directory: Directory,
        exchanges: Exchanges,
        other_clusters: OtherClusters,
        goes_on: Callable[[float], bool],
    ) -> None:
        self._directory = directory
        self._exchanges = exchanges
        self._other_clusters = other_clusters
        self._goes_on = goes_on
        self._ticks = 0
        self._requests_left = 0  # to other clusters
        self._follow_ups_left = 0

    def new_period(self) -> None:
        """Drops the requests that the last period has not used."""
        self._requests_left = 0
        self._follow_ups_left = FOLLOW_UPS
        self._other_clusters.new_period()
        self._ticks += 1
        if self._ticks % FORGET_TICKS == 0:
            self._other_clusters.forget_silence()

    def start(self, now: float, *, requests: int = 1) -> bool:
        """Starts a series of so many ``requests`` to other clusters. Returns whether there was a peer to ask."""
        self._requests_left += requests
        return self._ask_next(now)

    def _ask_next(self, now: float) -> bool:
        """Merges with a member that another peer has named, or else asks a peer of another cluster to name one."""
        if self._exchanges.is_full:
            return False
        while self._follow_ups_left and (member := self._other_clusters.next_of_ours()):
            self._follow_ups_left -= 1
            if self._ask(member, bounded([entry.envelope for entry in self._directory.mates]), now):
                return True
        while self._requests_left and (outsider := self._other_clusters.next()):
            self._requests_left -= 1
            if self._ask(outsider, (), now):
                return True
        return False

    def _ask(self, to: Address, records: tuple[bytes, ...], now: float) -> bool:
        if self._exchanges.awaits(to.peer_id, now):
            return False
        self._exchanges.merge(to, partial(self._on_reply, to), now, records=records)
        return True

    def _on_reply(self, to: Address, reply: AnyMessage | None, now: float) -> None:
        if reply is None:
            self._other_clusters.silent(to)
        if not is_final(reply):  # no process, or no round so far
            self._other_clusters.not_yet(to)
        if isinstance(reply, Offer):
            self._other_clusters.heard(to, reply)
        if self._goes_on(now):
            self._ask_next(now)
