"""The learner's side of the agreement on one cluster's pool. ``protocol.pool`` explains why the members need it.

Members poll the learner again and again. At first each poll says whom the member has reached, and the learner collects
these reachable sets, or *reaches*. At some point it fixes the pool (``pool_choice``), stores it, and puts it into every
reply. The following polls carry the members' signed votes (*endorsements*). When more than half of the members have
voted for the pool, the learner adds this quorum certificate to its replies, and the members can report. An
honest-but-curious learner needs no votes.

The difficult part is when to fix the pool. That is easy if nothing better can come: when all members have reached each
other or, for a curious learner, when all have said whether they are ready. But suppose that 19 of 20 members have
reached each other, and the last one is silent. It may have crashed, or it may only be slow. Peers stop calling when
they get the pool, so a pool that is fixed too early costs reports, while waiting for a crashed member delays everyone.
The learner therefore asks for less as time goes on:

* From one exchange phase after it signed the roster, it accepts a pool with which more than half of the members may
  report. It needs a majority here, so that one fast or Byzantine member cannot stop the calls of all others.
* From the closing deadline, it accepts a pool with which any member may report. A curious learner always waits so long.

In both cases it goes on waiting while reachable sets still grow, because the peers are then only slow, but not beyond
the closing deadline of the manifest.

In a round with a grace period (``runtime.waiting``), the minimum pool size decides instead of these deadlines. The
learner goes on without the missing members if they are no more than the tolerated loss, and if nothing has happened for
a while. If more are missing, it waits for them: for a pool, and later for their reports. Only when they seem to be gone
does it take a pool with fewer reports, and only if enough members are there to certify it. It gives up early if so many
members have left, or were not ready, that there can be no pool.

These timeouts affect only liveness, that is, the number of reports. The guarantee holds for every pool.
"""

import math
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import AuthenticationFailed, ProtocolError, cause
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.calling_pauses import CallingPauses
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.pool_choice import Choice, best_pool
from p2p_labeldp.protocol.messages import GetPool, Message, PoolReply, Refusal
from p2p_labeldp.protocol.stored_events import Certified, GaveUp
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

_MAX_RETURNS = 4  # per member that count as progress; a member in a crash loop must not delay the pool for ever


@dataclass(frozen=True, slots=True, kw_only=True)
class Waiting:
    """How long the learner waits for missing members. Times are in seconds since the round opened.

    Args:
        for_all: Time from which it takes a pool with which a majority may report.
        for_most: Time from which it takes any pool with a report.
        latest: Time from which it no longer waits for reachable sets that grow.
        quiet: Seconds without growth, after which the reachable sets count as final.
        for_reports: Seconds for which it waits for reports, after ``for_most`` and after the cluster has agreed.
        signed_at: Time at which it signed the roster.
        patience: The manifest's grace period.
    """

    for_all: float
    for_most: float
    latest: float
    quiet: float
    for_reports: float
    signed_at: float
    patience: float


class ClusterPool:
    """Collects the reachable sets of a cluster's members, fixes their pool, and collects its quorum certificate.

    A member's *place* is its index in the roster. A set of members is an integer with one bit for each place.
    """

    def __init__(self, roster: ClusterRoster, waiting: Waiting, *, machine: Outbox, keys: KeyRing) -> None:
        self.waiting = waiting
        self._roster = roster
        self._out = machine
        self._keys = keys
        self._size = len(roster.members)
        self._minimum = roster.plan.holding_minimum
        self._is_malicious = roster.adversary == "malicious"
        self._places = {member: place for place, member in enumerate(roster.members)}

        # The reachable sets, and the pool that they would give
        self._reaches: dict[int, int] = {}  # the latest claims; a restarted member can claim less than before
        self._ever_reached: dict[int, int] = {}  # all that each member has claimed, to tell progress from repeats
        self._final: set[int] = set()  # members whose claim cannot get better
        self._choice: Choice | None = None
        self._choice_is_current = True

        # The agreement
        self._pool = b""
        self._pooled_at = -math.inf
        self._endorsements: dict[bytes, bytes] = {}
        self._certificate: tuple[bytes, ...] = ()
        self._agreed_at: float | None = None
        self._is_given_up = False

        # Sets of members
        self._present = 0  # have polled or finished
        self._awaited = 0  # are in the pool, or have polled since it was fixed
        self._finished = 0  # have reported, or have said that they abstain
        self._leavers = 0  # have said that they take no further part

        # Signs of progress
        self._news_at = 0.0
        self._returns: Counter[bytes] = Counter()
        self._polled_at: dict[int, float] = {}
        self.calling_pauses = CallingPauses(self._size)

    @property
    def has_pool(self) -> bool:
        """Whether the pool is fixed."""
        return bool(self._pool)

    @property
    def agreed(self) -> bool:
        """Whether the pool is final, so that members may report."""
        return self._agreed_at is not None

    @property
    def done(self) -> bool:
        """Whether the learner expects nothing more from this cluster."""
        outstanding = self._awaited & ~self._finished & ~self._leavers
        return self._is_given_up or (self.agreed and not outstanding)

    @property
    def unfinished(self) -> int:
        """Number of members that may still poll."""
        return 0 if self.done else self._size - self._finished.bit_count()

    @property
    def calls(self) -> int:
        """Number of calls that the learner can follow. Against a curious learner it sees none, as they are secret."""
        return self._size * (self._size - 1) if self._is_malicious else 0

    def estimate_finished_calls(self, now: float) -> int:
        """Returns how many ``calls`` are answered or no longer needed. All call all, so this shows no selection."""
        if self._pool or self.done or not self._is_malicious:
            return self.calls
        reported = sum((reach & ~(1 << place)).bit_count() for place, reach in self._ever_reached.items())
        return min(reported + self.calling_pauses.estimate_unreported_answers(now), self.calls)

    @property
    def news_at(self) -> float:
        """Time of the last progress. It is later while members poll slowly at the learner's request."""
        return max(self._news_at, self.calling_pauses.excused_until, self.waiting.signed_at, self._agreed_at or 0.0)

    def has_stalled(self, since: float) -> bool:
        """Whether there was no progress after ``since``. Members that have waited long need time to see their pool."""
        return max(self.news_at, self._pooled_at + waiting.QUIET_SECONDS) <= since

    @property
    def missing(self) -> list[bytes]:
        """The members for which the cluster waits. Whether a member is among them does not depend on its selection."""
        if self.done:
            return []
        return self._members_outside(self._done_with_current_step() | self._leavers)

    def _done_with_current_step(self) -> int:
        """Returns the members that have sent what the cluster needs now: a reachable set, a vote or a report."""
        if self.agreed:
            return self._finished | ~self._awaited
        if self._pool:
            return self._endorsers()
        with_reach = _to_bitset(self._reaches)
        if self._is_malicious:
            with_reach &= ~self._unreached_members()
        if with_reach == pool.everyone(self._size):
            return _to_bitset(self._final)
        return with_reach

    def _endorsers(self) -> int:
        return _to_bitset(self._places[member] for member in self._endorsements)

    @property
    def unfinished_members(self) -> list[bytes]:
        """The members that have neither reported nor said that they abstain."""
        return self._members_outside(self._finished | self._leavers)

    def _members_outside(self, members: int) -> list[bytes]:
        return [member for member, place in self._places.items() if not members >> place & 1]

    def note_return(self, member: bytes, now: float) -> None:
        """Notes that a member has asked for the manifest or its roster, and so is about to call or to report.

        A member that leaves counts too, because its owner may only be starting it again.
        """
        self._returns[member] += 1
        if self.waiting.patience and self._returns[member] <= _MAX_RETURNS:
            self._news_at = now

    def note_leaver(self, member: bytes, *, is_gone: bool) -> None:
        """Notes that a member has left or come back. Only a round with a grace period tracks that (``leavers``)."""
        bit = 1 << self._places[member]
        if is_gone:
            self._leavers |= bit
        else:
            self._leavers &= ~bit

    def screen_latecomer(self) -> Refusal | None:
        """Returns the reply to a member that asks for its roster, unless it could be of use by accepting it now."""
        if self.agreed or self.done:
            return Refusal("too_late")
        if self.is_hopeless():
            return Refusal("not_yet", retry=True)  # until it gives the cluster up
        return None

    def has(self, member: bytes) -> bool:
        """Whether a member is in the pool."""
        members = int.from_bytes(self._pool, "little")
        return bool(members >> self._places[member] & 1)

    def finish(self, member: bytes, now: float) -> bool:
        """Notes that a member has reported, or has said that it abstains. Returns whether that is new."""
        bit = 1 << self._places[member]
        is_new = not self._finished & bit
        self._finished |= bit
        self._present |= bit
        if is_new:
            self._news_at = now
        return is_new

    def recall(self, event: Pooled | Certified | GaveUp) -> None:
        """Applies a stored event, now or after a restart."""
        if isinstance(event, GaveUp):
            self._is_given_up = True
            return
        if isinstance(event, Pooled):
            self._pool = event.pool
            self._pooled_at = event.at
            self._awaited |= pool.decode_bitmap(event.pool, self._size)
        else:
            self._certificate = event.endorsements
        if self._certificate or not self._is_malicious:
            self._agreed_at = event.at

    def _store(self, event: Pooled | Certified | GaveUp) -> None:
        self._out.persist(event)  # before any member gets it, so that a restarted learner fixes no second pool
        self.recall(event)

    def reply(self, poll: GetPool, member: bytes, now: float, *, pause: float) -> Message:
        """Takes the reachable set or the vote of a member, and returns as much of the agreement as there is."""
        if self._is_given_up and not self.agreed:
            return Refusal("no_pool")
        checked_field = "reach"
        try:
            reach = pool.decode_bitmap(poll.reach, self._size)
            place = self._places[member]
            self._present |= 1 << place
            self._polled_at[place] = now
            if not self._pool:
                self._take_reach(place, reach, now)
            elif poll.endorsement and not self.agreed:
                checked_field = "endorsement"
                self._take_endorsement(poll.endorsement, member, now)
        except ProtocolError as exc:
            return self._out.refusal_with("malformed", f"GetPool.{checked_field}: {cause(exc)}")
        if self._pool and not self.done:
            self._awaited |= 1 << place  # a member outside the pool also needs replies until it can end
        return PoolReply(pause, self._pool, self._certificate)

    def _take_reach(self, place: int, reach: int, now: float) -> None:
        self._keep_reach(place, reach, now)
        if len(self._final) == self._size:
            choice = self._current_choice()
            if choice is not None:
                self._fix_pool(choice, now)

    def _keep_reach(self, place: int, reach: int, now: float) -> None:
        if not self._is_malicious:  # a member that was ready has answered all calls, even if it has restarted since
            reach |= self._reaches.get(place, 0)
        is_news = place not in self._reaches or reach & ~self._ever_reached[place]
        if is_news:
            self._ever_reached[place] = self._ever_reached.get(place, 0) | reach
            self._news_at = now
        if self._reaches.get(place) != reach:
            self._reaches[place] = reach
            self._choice_is_current = False
        if reach == pool.everyone(self._size) or not self._is_malicious:
            self._final.add(place)
        else:
            self._final.discard(place)

    def _take_endorsement(self, envelope: bytes, member: bytes, now: float) -> None:
        if member in self._endorsements:
            return
        signer = pool.verify_endorsement(envelope, self._roster.digest, self._pool, verify=self._keys.verify)
        if signer != member:
            raise AuthenticationFailed("its signer is not the sender")
        self._endorsements[member] = envelope
        if len(self._endorsements) == pool.majority(self._size):
            endorsements = tuple(self._endorsements.values())
            cluster = self._roster.cluster
            self._store(Certified(peer=self._out.name, at=now, cluster=cluster, endorsements=endorsements))

    def _current_choice(self) -> Choice | None:
        if not self._choice_is_current:
            self._choice = self._best_choice(self._minimum)
            self._choice_is_current = True
        return self._choice

    def _best_choice(self, minimum: int) -> Choice | None:
        if self._is_malicious:
            return best_pool(self._reaches, size=self._size, minimum=minimum)
        ready = _to_bitset(place for place, reach in self._reaches.items() if reach)
        if ready.bit_count() < minimum:
            return None
        return Choice(ready, ready.bit_count())

    def _fix_pool(self, choice: Choice, now: float) -> None:
        bitmap = pool.bitmap(choice.members, self._size)
        self._store(Pooled(peer=self._out.name, at=now, cluster=self._roster.cluster, pool=bitmap))

    def tick(self, now: float, *, started: float, pause: float) -> None:
        """Stops waiting for missing members when their time is over.

        ``started`` is the time of the learner's last start, at which it knew no reachable set. ``pause`` is the poll
        interval that it asks of the peers, by which their updates are delayed.
        """
        times = self.waiting
        if times.patience:
            self._tick_patiently(now, news_at=max(self.news_at, started), pause=pause)
            return
        if self._agreed_at is not None:
            reports_due = max(times.for_most, self._agreed_at, started) + times.for_reports
            self._is_given_up = now >= reports_due
        if self._pool or now < times.for_all:
            return

        quiet_since = max(started, self._news_at) if now < times.latest else started
        if now < quiet_since + times.quiet + pause:
            return
        choice = self._current_choice()
        if choice is None:
            return
        if now >= times.for_most or choice.reporters >= pool.majority(self._size):
            self._fix_pool(choice, now)

    def _tick_patiently(self, now: float, *, news_at: float, pause: float) -> None:
        times = self.waiting
        quiet_seconds = now - news_at - pause
        if quiet_seconds >= times.for_reports and self.is_hopeless():
            self._give_up(now)
            return

        gone_timeout = waiting.gone_timeout(times.patience)
        quiet_timeout = min(waiting.quiet_timeout(news_at - times.signed_at), max(gone_timeout, times.quiet))
        if now < times.for_all or quiet_seconds < quiet_timeout:
            return
        if self.agreed:
            enough_have_ended = (self._finished | self._leavers).bit_count() >= self._minimum
            if enough_have_ended and quiet_seconds >= times.for_reports:
                self._give_up(now)
        elif not self._pool:
            is_overdue = quiet_seconds >= gone_timeout and now >= times.for_most
            self._fix_pool_if_good_enough(now, is_overdue=is_overdue, pause=pause)

    def _fix_pool_if_good_enough(self, now: float, *, is_overdue: bool, pause: float) -> None:
        """Takes a pool with the expected number of reports or, once the missing members are overdue, a poorer one."""
        choice = self._current_choice()
        if choice is None:
            return
        expected_reporters = min(self._minimum, self._size - self._leavers.bit_count())
        polled_since = now - waiting.SLOW_SECONDS - pause
        if choice.reporters >= expected_reporters or (is_overdue and self._can_certify(polled_since)):
            self._fix_pool(choice, now)

    def _can_certify(self, since: float) -> bool:
        """Whether enough members have polled recently. Otherwise a poor pool would only stop the calls for nothing."""
        if not self._is_malicious:
            return True
        recent_pollers = sum(polled_at >= since for polled_at in self._polled_at.values())
        return recent_pollers >= pool.majority(self._size)

    def _give_up(self, now: float) -> None:
        self._store(GaveUp(peer=self._out.name, at=now, cluster=self._roster.cluster))

    def is_hopeless(self) -> bool:
        """Whether the cluster cannot agree on a pool, even if all members come back that have not left."""
        majority = pool.majority(self._size)
        if self._pool:
            never_endorsing = self._leavers & ~self._endorsers()
            return not self.agreed and self._size - never_endorsing.bit_count() < majority

        lost = self._leavers
        if not self._is_malicious:
            lost |= _to_bitset(place for place, reach in self._reaches.items() if not reach)  # they were not ready
        remaining = self._size - lost.bit_count()
        if self._is_malicious and remaining < majority:
            return True
        return remaining < self._minimum and self._current_choice() is None

    def summarize(self, now: float) -> Settled:
        """Returns what the learner knows about the cluster at the end of the round."""
        return Settled(
            peer=self._out.name,
            at=now,
            cluster=self._roster.cluster,
            present=pool.bitmap(self._present, self._size),
            finished=pool.bitmap(self._finished, self._size),
            agreed=self.agreed,
            best_pool=self._size_of_best_pool(),
            unreached=pool.bitmap(self._unreached_members(), self._size) if self._is_malicious else b"",
        )

    def _size_of_best_pool(self) -> int:
        """Returns the size of the fixed pool, or else of the one that the cluster would have had without a minimum."""
        lacks_certificate = self._is_malicious and not self.agreed
        if lacks_certificate and (self._pool or len(self._reaches) < pool.majority(self._size)):
            return 0  # no minimum helps if too few members vote
        if self._pool:
            return pool.decode_bitmap(self._pool, self._size).bit_count()
        choice = self._best_choice(minimum=1)
        return 0 if choice is None else choice.members.bit_count()

    def _unreached_members(self) -> int:
        """Returns the members that have polled, but that no other member has reached.

        Against a malicious learner every peer calls every member, so this shows no selection.
        """
        polled = 0
        reached = 0
        for place, reach in self._ever_reached.items():
            polled |= 1 << place
            reached |= reach & ~(1 << place)
        return polled & ~reached if polled.bit_count() > 1 else 0


def _to_bitset(places: Iterable[int]) -> int:
    """Returns the set of the members at these places, which must all differ."""
    return sum(1 << place for place in places)
