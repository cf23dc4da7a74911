"""State machine of the learner in one round among sites: fixes the pool, relays votes, and accepts reports.

The rosters are signed when the round opens, so its log begins with them. Sites stop calling when they get the pool, and
a site needs time to restart. So the learner waits for missing sites:

    from                                it proposes
    the moment when all reach all       the pool of all sites
    the end of the first phase          its best pool, if that keeps enough rows of every cluster, and if every site
                                        that is present can report with it
    the end of the third phase          its best pool, if that keeps enough rows of every cluster; otherwise the empty
                                        pool, against which all sites vote, so that the round is aborted

In the study's last attempt, a pool that keeps only some clusters comes before the empty one, because nothing better can
follow. The learner never proposes a smaller pool while the sites' reachable sets still grow. After its own restart, or
after a time in which it heard from fewer than half of the sites, it waits a whole phase again, because some sites may
not even have fetched the round's announcement. So its own absence costs the sites no attempt. No guarantee depends on
these times.
"""

import random
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Event, Settled
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.optional.sites.protocol.votes import Votes
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement.pools import TICK_SECONDS
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    GetPool,
    Message,
    PoolReply,
    Receipt,
    Refusal,
    Report,
    SiteReceipts,
    SiteReports,
)
from p2p_labeldp.protocol.stored_events import Abstained, HeardVote, Proposed

ALARM = "pool"
QUIET_SECONDS = 5.0  # a little more than the longest interval between two polls of a site
PRESENT_SECONDS = 20.0  # after its last poll, a site still counts as present; several polls in a row can be lost


class SiteCollector(Collector):
    """The learner in one round among sites. ``Collector`` and its context explain the other arguments.

    Args:
        sites: The round's sites and rosters.
        last_attempt: Whether the study ends if this round is aborted.
    """

    def __init__(
        self,
        *,
        sites: SiteRosters,
        last_attempt: bool,
        envelope: bytes,
        keys: KeyRing,
        round_keys: KeyRing,
        rng: random.Random,
        log: Iterable[Event],
    ) -> None:
        context = LearnerRoundContext(envelope=envelope, opened=sites.opened, keys=keys, adversary="malicious")
        super().__init__(context, round_keys=round_keys, rng=rng, log=log)
        self.sites = sites
        self.votes = Votes(sites, self._keys)
        self.pool: int | None = None
        self._last_attempt = last_attempt
        self._size = len(sites.sites)
        self._reaches: dict[int, int] = {}
        self._heard: dict[int, float] = {}  # time of each site's last poll
        self._news_at = 0.0  # when a reachable set last grew
        self._listens_since = 0.0  # its start, or the last time at which too few sites were present
        self._abstained: set[bytes] = set()

    @property
    def decision(self) -> bool | None:
        """True if the pool has a quorum certificate, False if the round is aborted, otherwise None."""
        return False if self.votes.void else (self.pool is not None and self.votes.certify(self.pool)) or None

    @property
    def complete(self) -> bool:
        """Whether every row of the pool has reported or abstained."""
        return bool(self.decision) and not (self.pool or 0) & ~self.finished()

    def finished(self) -> int:
        """Returns the sites whose rows have all reported or abstained."""
        rows = enumerate(self.sites.rows)
        return sum(1 << place for place, own in rows if own[-1] in self.reports or own[-1] in self._abstained)

    def start(self, now: float) -> None:
        super().start(now)
        self._listens_since = now
        self._on_tick(now)

    def _set_up_cluster(self, roster: ClusterRoster, signed_at: float) -> None:
        """Prepares no pool for the cluster, because all share the pool of sites."""

    def _recall(self, event: Event) -> None:
        match event:
            case Proposed():
                self.pool = pool.decode_bitmap(event.pool, self._size)
            case HeardVote():
                self.votes.add(event.vote)
            case Abstained():
                self._abstained.add(event.member)
            case _:
                super()._recall(event)

    def _store(self, event: Event) -> None:
        self.persist(event)  # before any site hears of it, so that a restarted learner says the same
        self._recall(event)

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Replies to a poll or to the reports of an authenticated site."""
        self.wake(now)
        if not isinstance(message, GetPool | SiteReports):
            return Refusal("not_for_a_learner")
        if (place := self.sites.places.get(sender)) is None:
            return Refusal("not_in_roster")
        if (message.roster if isinstance(message, GetPool) else message.rosters) != self.sites.digest:
            return Refusal("roster_mismatch")
        try:
            if isinstance(message, GetPool):
                return self._take_poll(message, place, now)
            return self._take_reports(message, place, now)
        except ProtocolError as exc:
            return self.refusal_with("malformed", cause(exc))

    # -- the pool --------------------------------------------------------------------------------------------------

    def _take_poll(self, poll: GetPool, place: int, now: float) -> Message:
        if self.over:
            return Refusal("too_late")
        reach = pool.decode_bitmap(poll.reach, self._size)
        before = self._reaches.get(place, 0)
        if reach & ~before:
            self._news_at = now
        if not self._enough_present(now):
            self._listens_since = now
        self._reaches[place] = reach | before
        self._heard[place] = now
        everyone = pool.everyone(self._size)
        if self.pool is None and list(self._reaches.values()) == [everyone] * self._size:
            self._propose(everyone, now)
        if poll.endorsement and self.pool is not None and self.decision is None and self.votes.add(poll.endorsement):
            self._store(HeardVote(peer=self.name, at=now, vote=poll.endorsement))
        proposed = b"" if self.pool is None else pool.bitmap(self.pool, self._size)
        return PoolReply(0.0, proposed, tuple(self.votes.signed.values()))

    def present(self, now: float) -> int:
        """Returns the sites that have polled recently."""
        return sum(1 << place for place, at in self._heard.items() if now - at <= PRESENT_SECONDS)

    def _enough_present(self, now: float) -> bool:
        return 2 * self.present(now).bit_count() >= self._size

    def _on_tick(self, now: float) -> None:
        if self.pool is not None:
            return
        ends = self.opened.manifest.deadlines
        self.set_alarm(ALARM, max(now + TICK_SECONDS, ends.join), self._on_tick)
        due = max(self._listens_since + max(ends.join, QUIET_SECONDS), self._news_at + QUIET_SECONDS)
        if now < due or not self._enough_present(now):
            return
        choice = best_pool(self.sites, self._reaches, present=self.present(now))
        if now >= ends.closing:
            usable = choice is not None and (choice.whole or self._last_attempt)
            self._propose(choice.sites if choice is not None and usable else 0, now)
        elif choice is not None and choice.whole and not self.present(now) & ~choice.able:
            self._propose(choice.sites, now)

    def _propose(self, sites: int, now: float) -> None:
        self._store(Proposed(peer=self.name, at=now, pool=pool.bitmap(sites, self._size)))

    # -- the reports -----------------------------------------------------------------------------------------------

    def _take_reports(self, message: SiteReports, place: int, now: float) -> Message:
        rows = self.sites.rows[place]
        receipts = []
        if not self.decision:
            return Refusal("not_yet", retry=True)
        if len(message.sealed) != len(rows):
            return self.refusal_with("malformed", f"sealed has {len(message.sealed)} items for {len(rows)} rows")
        for row, sealed in zip(rows, message.sealed, strict=True):
            roster = self.sites.roster_of[row]
            reply = None
            if sealed and (self.pool or 0) >> place & 1 and row not in self._abstained:
                reply = self._take_report(Report(self.opened.round_id, roster.digest, sealed), row, now)
            if not (row in self.reports or row in self._abstained or self.over):
                self._store(Abstained(peer=self.name, at=now, cluster=roster.cluster, member=row))
            receipts.append(reply.receipt if isinstance(reply, Receipt) else b"")
        return SiteReceipts(tuple(receipts))

    def _screen_report(self, message: Report, sender: bytes, now: float) -> Message | None:
        """Leaves out the checks of a cluster's pool, because ``_take_reports`` has made them for the pool of sites."""
        return self._intake.screen_repeat(message, sender)

    def close(self, now: float) -> None:
        """Ends the round, and stores what became of each cluster."""
        finished = self.finished()
        present = sum(1 << place for place in self._heard) | finished
        unsettled = {} if self.over else self.sites.rosters
        for cluster, roster in unsettled.items():
            size = len(roster.members)
            pooled = self.sites.count(cluster, self.pool or 0)
            self.persist(
                Settled(
                    peer=self.name,
                    at=now,
                    cluster=cluster,
                    present=pool.bitmap(self.sites.members(cluster, present), size),
                    finished=pool.bitmap(self.sites.members(cluster, finished), size),
                    agreed=bool(self.decision) and pooled >= roster.holding_minimum,
                    best_pool=pooled,
                )
            )
        super().close(now)

    def _mark_closed(self, at: float) -> None:
        super()._mark_closed(at)
        self.whole |= bool(self.decision)  # its caller has waited for late sites as long as the study allows


class SiteChoice(NamedTuple):
    """A pool, whether it keeps enough rows of every cluster, and its expected number of reports.

    ``able`` has the sites of the pool that reach all of it.
    """

    whole: bool
    reports: float
    sites: int
    able: int


def best_pool(rosters: SiteRosters, reaches: Mapping[int, int], *, present: int) -> SiteChoice | None:
    """Returns the best pool that the search finds, or None if a majority would vote for none.

    The search is that of ``protocol.learner.agreement.pool_choice``, with sites weighted by their rows. It starts with
    all sites. Each site divides as many votes as it has rows among the sites of the pool that it has not reached. The
    site with the most votes is removed, and so on. The pool with the most expected reports on the way wins, among those
    for which more than half of the sites would vote.

    The guarantee does not depend on this choice, because it holds for every pool.

    ``reaches`` has each site's claimed reachable set, by its index. Only those in ``present`` are expected to vote.
    """
    size = len(rosters.sites)
    choices = []
    sites = pool.everyone(size)
    while sites.bit_count() >= pool.majority(size):
        gaps = {place: sites & ~reach for place, reach in reaches.items() if sites >> place & 1}
        able = sum(1 << place for place, gap in gaps.items() if not gap)
        kept = rosters.kept(sites)
        if (able & present & rosters.sites_in(kept)).bit_count() >= pool.majority(size):
            shares = {
                cluster: rosters.count(cluster, sites) / len(rosters.rosters[cluster].members) for cluster in kept
            }
            reports = sum(share * rosters.count(cluster, able) for cluster, share in shares.items())
            choices.append(SiteChoice(len(kept) == len(rosters.rosters), reports, sites, able))
        votes: dict[int, float] = defaultdict(float)
        for place, gap in gaps.items():
            for missed in (other for other in range(size) if gap >> other & 1):
                votes[missed] += len(rosters.rows[place]) / gap.bit_count()
        if not votes:
            break
        sites &= ~(1 << max(votes, key=lambda place: (votes[place], -len(rosters.rows[place]))))
    return max(choices, default=None)
