"""The learner's side of the agreement on one cluster's pool. ``protocol.pool`` explains why the members need it.

Members poll the learner again and again. At first each poll says whom the member has reached, and the learner collects
these *reaches*. At some point it fixes the pool (``pool_choice``), stores it, and puts it into every reply. The
following polls carry the members' endorsements. When more than half of the members have endorsed the pool, the learner
adds this certificate to its replies, and the members can report. A curious learner needs no endorsements.

The difficult part is when to fix the pool. That is easy if nothing better can come: when all members have reached each
other or, for a curious learner, when all have said whether they are ready. But suppose that 19 of 20 members have
reached each other, and the last one is silent. It may have crashed, or it may only be slow. Peers stop calling when
they get the pool, so a pool that is fixed too early costs reports, while waiting for a crashed member delays everyone.
The learner therefore asks for less as time goes on:

* From one exchange phase after it signed the roster, it accepts a pool with which more than half of the members may
  report. It needs a majority here, so that one fast or lying member cannot stop the calls of all others.
* From the closing deadline, it accepts a pool with which any member may report. A curious learner always waits so long.

In both cases it goes on waiting while reaches still grow, because the peers are then only slow, but not beyond the
closing deadline of the manifest.

In a patient round (``runtime.waiting``), the roster's minimum decides instead of these deadlines. The learner goes on
without the missing members if they are no more than the tolerated loss, and if nothing has happened for a while. If
more are missing, it waits for them: for a pool, and later for their reports. Only when they seem to be gone does it
take a pool with fewer reports, and only if enough members are there to certify it. It gives up early if so many members
have left, or were not ready, that there can be no pool.

These times affect only the number of reports. The guarantee holds for every pool.
"""

from collections import Counter
from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import AuthenticationFailed, ProtocolError, cause
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.pool_choice import Choice, best_pool
from p2p_labeldp.protocol.messages import GetPool, Message, PoolReply, Refusal
from p2p_labeldp.protocol.stored_events import Certified, GaveUp
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

_RETURNS = 4  # requests of one member that count as news; a member that always crashes must not delay the pool forever


@dataclass(frozen=True, slots=True, kw_only=True)
class Waiting:
    """How long the learner waits for missing members. Times are in seconds since the round opened.

    Args:
        for_all: Time from which it takes a pool with which a majority may report.
        for_most: Time from which it takes any pool with a report.
        latest: Time from which it no longer waits for reaches that grow.
        quiet: Seconds without a larger reach, after which the reaches count as final.
        for_reports: Seconds for which it waits for reports, after ``for_most`` and after the members can be cleared.
        signed_at: Time at which it signed the roster.
        patience: The manifest's patience.
    """

    for_all: float
    for_most: float
    latest: float
    quiet: float
    for_reports: float
    signed_at: float
    patience: float


class ClusterPool:
    """Collects the reaches of a cluster's members, fixes their pool, and collects its certificate."""

    def __init__(self, roster: ClusterRoster, waiting: Waiting, *, machine: Outbox, keys: KeyRing) -> None:
        self.waiting = waiting
        self._roster, self._out, self._keys = roster, machine, keys
        self._size, self._malicious = len(roster.members), roster.adversary == "malicious"
        self._places = {member: place for place, member in enumerate(roster.members)}
        self._reaches: dict[int, int] = {}  # the latest claims; a restarted member can claim less than before
        self._ever_reached: dict[int, int] = {}  # all that each member has claimed, to tell news from repetitions
        self._final: set[int] = set()  # members whose claim cannot get better
        self._news_at = 0.0
        self._choice: Choice | None = None
        self._choice_is_current = True
        self._pool = b""
        self._endorsements: dict[bytes, bytes] = {}
        self._certificate: tuple[bytes, ...] = ()
        self._agreed_at: float | None = None
        self._present = self._awaited = self._finished = 0
        self._given_up = False
        self._minimum = roster.plan.holding_minimum
        self._returns: Counter[bytes] = Counter()
        self._polled_at: dict[int, float] = {}
        self._left = 0  # members that have said that they take no further part

    @property
    def agreed(self) -> bool:
        """Whether members can be cleared."""
        return self._agreed_at is not None

    @property
    def done(self) -> bool:
        """Whether the learner expects nothing more from this cluster."""
        return self._given_up or (self.agreed and not self._awaited & ~self._finished & ~self._left)

    @property
    def unfinished(self) -> int:
        """Number of members that may still poll."""
        return 0 if self.done else self._size - self._finished.bit_count()

    @property
    def news_at(self) -> float:
        """Time of the last progress."""
        return max(self._news_at, self.waiting.signed_at, self._agreed_at or 0.0)

    @property
    def missing(self) -> list[bytes]:
        """The members for which the cluster waits. Whether a member is among them does not depend on its selection."""
        if self.done:
            return []
        if self.agreed:
            there = self._finished | ~self._awaited
        elif self._pool:
            there = sum(1 << self._places[member] for member in self._endorsements)
        else:
            there = sum(1 << place for place in self._reaches) & ~(self._unreached() if self._malicious else 0)
            if there == pool.everyone(self._size):
                there = sum(1 << place for place in self._final)
        return self._without(there | self._left)

    @property
    def unfinished_members(self) -> list[bytes]:
        """The members that have neither reported nor said that they abstain."""
        return self._without(self._finished | self._left)

    def _without(self, members: int) -> list[bytes]:
        return [member for member, place in self._places.items() if not members >> place & 1]

    def note_return(self, member: bytes, now: float) -> None:
        """Notes that a member has asked for the manifest or its roster, and so is about to call or to report.

        A member that leaves counts too, because its owner may only be starting it again.
        """
        self._returns[member] += 1
        if self.waiting.patience and self._returns[member] <= _RETURNS:
            self._news_at = now

    def note_leaver(self, member: bytes, *, is_gone: bool) -> None:
        """Notes that a member of a patient round has left, or that it has come back (``leavers``)."""
        bit = 1 << self._places[member]
        self._left = self._left | bit if is_gone else self._left & ~bit

    def refusal_of_latecomer(self) -> Refusal | None:
        """Returns the reply to a member that asks for its roster, unless it could be of use by accepting it now."""
        if self.agreed or self.done:
            return Refusal("too_late")
        return Refusal("not_yet", retry=True) if self.is_hopeless() else None  # until it gives the cluster up

    def has(self, member: bytes) -> bool:
        """Whether a member is in the pool."""
        return bool(int.from_bytes(self._pool, "little") >> self._places[member] & 1)

    def finish(self, member: bytes, now: float) -> bool:
        """Notes that a member has reported, or has said that it abstains. Returns whether that is new."""
        bit, before = 1 << self._places[member], self._finished
        self._finished |= bit
        self._present |= bit
        if self._finished != before:
            self._news_at = now
        return self._finished != before

    def recall(self, event: Pooled | Certified | GaveUp) -> None:
        """Applies a stored event, now or after a restart."""
        if isinstance(event, GaveUp):
            self._given_up = True
            return
        if isinstance(event, Pooled):
            self._pool = event.pool
            self._awaited |= pool.members_of(event.pool, self._size)
        else:
            self._certificate = event.endorsements
        if self._certificate or not self._malicious:
            self._agreed_at = event.at

    def _store(self, event: Pooled | Certified | GaveUp) -> None:
        self._out.persist(event)  # before any member gets it, so that a restarted learner fixes no second pool
        self.recall(event)

    def reply(self, poll: GetPool, member: bytes, now: float, *, pause: float) -> Message:
        """Takes the reach or the endorsement of a member, and returns as much of the agreement as there is."""
        if self._given_up and not self.agreed:
            return Refusal("no_pool")
        field = "reach"
        try:
            reach, place = pool.members_of(poll.reach, self._size), self._places[member]
            self._present |= 1 << place
            self._polled_at[place] = now
            if not self._pool:
                self._take_reach(place, reach, now)
            elif poll.endorsement and not self.agreed:
                field = "endorsement"
                self._take_endorsement(poll.endorsement, member, now)
        except ProtocolError as exc:
            return self._out.refusal_with("malformed", f"GetPool.{field}: {cause(exc)}")
        if self._pool and not self.done:
            self._awaited |= 1 << place  # a member outside the pool also needs replies until it can end
        return PoolReply(pause, self._pool, self._certificate)

    def _take_reach(self, place: int, reach: int, now: float) -> None:
        self._keep_reach(place, reach, now)
        if len(self._final) == self._size and (choice := self._current_choice()) is not None:
            self._fix(choice, now)

    def _keep_reach(self, place: int, reach: int, now: float) -> None:
        if not self._malicious:  # a member that was ready has answered all calls, even if it has restarted since
            reach |= self._reaches.get(place, 0)
        if place not in self._reaches or reach & ~self._ever_reached[place]:
            self._ever_reached[place] = self._ever_reached.get(place, 0) | reach
            self._news_at = now
        if self._reaches.get(place) != reach:
            self._reaches[place], self._choice_is_current = reach, False
        if reach == pool.everyone(self._size) or not self._malicious:
            self._final.add(place)
        else:
            self._final.discard(place)

    def _take_endorsement(self, envelope: bytes, member: bytes, now: float) -> None:
        if member in self._endorsements:
            return
        if pool.endorser(envelope, self._roster.digest, self._pool, verify=self._keys.verify) != member:
            raise AuthenticationFailed("its signer is not the sender")
        self._endorsements[member] = envelope
        if len(self._endorsements) == pool.majority(self._size):
            endorsements, cluster = tuple(self._endorsements.values()), self._roster.cluster
            self._store(Certified(peer=self._out.name, at=now, cluster=cluster, endorsements=endorsements))

    def _current_choice(self) -> Choice | None:
        if not self._choice_is_current:
            self._choice, self._choice_is_current = self._best(self._minimum), True
        return self._choice

    def _best(self, minimum: int) -> Choice | None:
        if self._malicious:
            return best_pool(self._reaches, size=self._size, minimum=minimum)
        ready = sum(1 << place for place, reach in self._reaches.items() if reach)
        return Choice(ready, ready.bit_count()) if ready.bit_count() >= minimum else None

    def _fix(self, choice: Choice, now: float) -> None:
        bits = pool.bitmap(choice.members, self._size)
        self._store(Pooled(peer=self._out.name, at=now, cluster=self._roster.cluster, pool=bits))

    def tick(self, now: float, *, started: float, pause: float) -> None:
        """Stops waiting for missing members when their time is over.

        ``started`` is the time of the learner's last start, at which it knew no reach. ``pause`` is the one that it
        asks of the peers, whose news are that much later.
        """
        times = self.waiting
        if times.patience:
            self._tick_patiently(now, news_at=max(self.news_at, started), pause=pause)
            return
        if self._agreed_at is not None:
            self._given_up = now >= max(times.for_most, self._agreed_at, started) + times.for_reports
        if self._pool or now < times.for_all:
            return
        last_news = max(started, self._news_at) if now < times.latest else started
        if now < last_news + times.quiet + pause or (choice := self._current_choice()) is None:
            return
        if now >= times.for_most or choice.reporters >= pool.majority(self._size):
            self._fix(choice, now)

    def _tick_patiently(self, now: float, *, news_at: float, pause: float) -> None:
        times, quiet = self.waiting, now - news_at - pause
        gone = waiting.gone_after(times.patience)
        if quiet >= times.for_reports and self.is_hopeless():
            self._give_up(now)
        elif now < times.for_all or quiet < min(waiting.quiet_after(news_at - times.signed_at), max(gone, times.quiet)):
            return
        elif self.agreed:
            if (self._finished | self._left).bit_count() >= self._minimum and quiet >= times.for_reports:
                self._give_up(now)
        elif not self._pool and (choice := self._current_choice()) is not None:
            expected = min(self._minimum, self._size - self._left.bit_count())
            is_overdue = quiet >= gone and now >= times.for_most
            if choice.reporters >= expected or (is_overdue and self._can_certify(now - waiting.SLOW_SECONDS - pause)):
                self._fix(choice, now)

    def _can_certify(self, since: float) -> bool:
        """Whether enough members have polled recently. Otherwise a poor pool would only stop the calls for nothing."""
        return not self._malicious or sum(at >= since for at in self._polled_at.values()) >= pool.majority(self._size)

    def _give_up(self, now: float) -> None:
        self._store(GaveUp(peer=self._out.name, at=now, cluster=self._roster.cluster))

    def is_hopeless(self) -> bool:
        """Whether the cluster cannot agree on a pool, even if all members come back that have not left."""
        if self._pool:
            endorsed = sum(1 << self._places[member] for member in self._endorsements)
            return not self.agreed and self._size - (self._left & ~endorsed).bit_count() < pool.majority(self._size)
        if self._malicious and self._size - self._left.bit_count() < pool.majority(self._size):
            return True
        not_ready = sum(1 << place for place, reach in self._reaches.items() if not reach and not self._malicious)
        return self._size - (self._left | not_ready).bit_count() < self._minimum and self._current_choice() is None

    def settled(self, now: float) -> Settled:
        """Returns what the learner knows about the cluster at the end of the round."""
        if self._malicious and not self.agreed and (self._pool or len(self._reaches) < pool.majority(self._size)):
            best = 0  # no minimum helps if too few members endorse
        elif self._pool:
            best = pool.members_of(self._pool, self._size).bit_count()
        else:
            best = 0 if (choice := self._best(1)) is None else choice.members.bit_count()
        return Settled(
            peer=self._out.name,
            at=now,
            cluster=self._roster.cluster,
            present=pool.bitmap(self._present, self._size),
            finished=pool.bitmap(self._finished, self._size),
            agreed=self.agreed,
            best_pool=best,
            unreached=pool.bitmap(self._unreached(), self._size) if self._malicious else b"",
        )

    def _unreached(self) -> int:
        """Returns the members that have polled, but are in no other member's reach.

        Against a malicious learner every peer calls every member, so this shows no selection.
        """
        polled = reached = 0
        for place, reach in self._ever_reached.items():
            polled |= 1 << place
            reached |= reach & ~(1 << place)
        return polled & ~reached if polled.bit_count() > 1 else 0
