"""The learner's side of the agreement on one cluster's pool. ``protocol.pool`` explains why the members need it.

Members poll the learner. At first each poll says whom the member has reached, and the learner collects these reachable
sets, or *reaches*. At some point it fixes the pool, stores it, and puts it into every reply, also to the polls that its
host holds open. This module has what both threat models share. What a reach means, and when the pool is final, is in
``certified_pool`` for a malicious learner and in ``ready_pool`` for an honest-but-curious one. ``cluster_phase`` has
the states.

The difficult part is when to fix the pool. That is easy if nothing better can come, for example when all members have
reached each other. But suppose that 19 of 20 members have reached each other, and the last one is silent. It may have
crashed, or it may only be slow. Peers stop calling when they get the pool, so a pool that is fixed too early costs
reports, while waiting for a crashed member delays everyone. The learner therefore asks for less as time goes on:

* From a first deadline, it accepts a pool with which more than half of the members may report. It needs a majority
  here, so that one fast or Byzantine member cannot stop the calls of all others.
* From a second deadline, it accepts a pool with which any member may report.

``pools`` sets these two deadlines for each threat model. After either, the learner goes on waiting while reachable sets
still grow, because the peers are then only slow, but not beyond the closing deadline of the manifest.

In a round with a grace period (``runtime.waiting``), the minimum pool size decides instead of these deadlines. The
learner goes on without the missing members if they are no more than the tolerated loss, and if nothing has happened for
a while. If more are missing, it waits for them: for a pool, and later for their reports. Only when they seem to be gone
does it take a pool with fewer reports, and only if enough members are there to agree on it. It gives up early if so
many members have left, or were not ready, that there can be no pool. Once the pool is final, waiting costs nobody a
report, so a real learner waits for each of its members for as long as a reboot can take.

These timeouts affect only liveness, that is, the number of reports. The guarantee holds for every pool.
"""

import math
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Pooled, Settled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement.calling_pauses import CallingPauses
from p2p_labeldp.protocol.learner.agreement.cluster_phase import ClusterPhase, ClusterState, ClusterTransition
from p2p_labeldp.protocol.learner.agreement.outlook import Outlook, Prospect, longest_absence, stuck_from
from p2p_labeldp.protocol.learner.agreement.pool_choice import PoolChoice
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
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
        for_pool_members: Seconds of silence for which it waits at least for a member of the final pool that has not
            ended, in a round with a grace period.
        signed_at: Time at which it signed the roster.
        grace_period: That of the manifest, in seconds.
        polls_from: Time at which the members begin to poll, unless they do so as soon as they have the roster.
    """

    for_all: float
    for_most: float
    latest: float
    quiet: float
    for_reports: float
    signed_at: float
    grace_period: float
    polls_from: float = 0.0
    for_pool_members: float = 0.0


class ClusterPool(ABC):
    """Collects the reachable sets of a cluster's members, fixes their pool, and waits for their reports.

    A member's *place* is its index in the roster. A set of members is an integer with one bit for each place.
    """

    def __init__(self, roster: ClusterRoster, waiting: Waiting, *, machine: Outbox) -> None:
        self.waiting = waiting
        self._roster = roster
        self._out = machine
        self._size = len(roster.members)
        self._minimum = roster.plan.holding_minimum
        self._places = {member: place for place, member in enumerate(roster.members)}

        # The reachable sets, and the pool that they would give
        self._reaches: dict[int, int] = {}  # the latest claims; a restarted member can claim less than before
        self._ever_reached: dict[int, int] = {}  # all that each member has claimed, to tell progress from repeats
        self._final: set[int] = set()  # members whose claim cannot get better
        self._choice: PoolChoice | None = None
        self._choice_is_current = True

        # The agreement
        self.phase = ClusterPhase()
        self._pool = b""
        self._pooled_at = -math.inf
        self._certificate: tuple[bytes, ...] = ()  # the votes that prove the agreement, if the members need any
        self._agreed_at = 0.0

        # Sets of members
        self._present = 0  # have polled or finished
        self._awaited = 0  # are in the pool, or have polled since it was fixed
        self._finished = 0  # have reported, or have said that they abstain
        self._leavers = 0  # have said that they take no further part

        # The members whose last reply had no news, each with the pause in it. The latest is last.
        self._awaiting_news: dict[bytes, float] = {}

        # Signs of progress
        self._news_at = 0.0
        self._returns: Counter[bytes] = Counter()
        self._told_pauses: dict[bytes, float] = {}  # the usual poll interval at the last poll of each unfinished member
        self.calling_pauses = CallingPauses(self._size)

    # -- what the threat model decides -----------------------------------------------------------------------------

    @abstractmethod
    def is_hopeless(self) -> bool:
        """Whether the cluster cannot agree on a pool, even if all members come back that have not left."""

    @abstractmethod
    def _is_final(self, reach: int) -> bool:
        """Whether no later poll of a member can improve on this reachable set."""

    @abstractmethod
    def _best_choice(self, minimum: int) -> PoolChoice | None:
        """Returns the best pool of at least ``minimum`` members that the reachable sets allow."""

    @abstractmethod
    def _can_agree(self, since: float) -> bool:
        """Whether a pool could become final, judging by the members that have polled after ``since``."""

    @abstractmethod
    def _done_before_agreement(self, heard_since: float) -> int:
        """Returns the members that have sent what the cluster needs next on its way to a final pool.

        Where members must keep polling, one that has not done so since ``heard_since`` does not count.
        """

    # -- what both threat models share -----------------------------------------------------------------------------

    @property
    def has_pool(self) -> bool:
        """Whether the pool is fixed."""
        return bool(self._pool)

    @property
    def agreed(self) -> bool:
        """Whether the pool is final, so that members may report."""
        return self.phase.state in (ClusterState.REPORTING, ClusterState.OVERDUE)

    @property
    def done(self) -> bool:
        """Whether the learner expects nothing more from this cluster."""
        if self.phase.state is ClusterState.REPORTING:
            outstanding = self._awaited & ~self._finished & ~self._leavers
            return not outstanding
        return self.phase.state in (ClusterState.OVERDUE, ClusterState.FAILED)

    @property
    def unfinished(self) -> int:
        """Number of members that may still poll."""
        return 0 if self.done else self._size - self._finished.bit_count()

    @property
    def news_at(self) -> float:
        """Time of the last progress. It is later while members poll slowly at the learner's request."""
        return max(self._news_at, self.calling_pauses.excused_until, self.waiting.signed_at, self._agreed_at)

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
        if self.waiting.grace_period and self._returns[member] <= _MAX_RETURNS:
            self._news_at = now

    def note_pause(self, member: bytes, usual: float) -> None:
        """Notes the usual poll interval at a member's poll. ``calling_pauses`` allows for what it adds to that."""
        self._told_pauses[member] = usual

    def longest_pause(self, usual: float) -> float:
        """Returns the poll interval for which the timeouts must allow.

        The ``usual`` one shrinks as other clusters finish, but a member learns that only with its next poll.
        """
        return max([usual, *self._told_pauses.values()])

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
        self._told_pauses.pop(member, None)
        self._finished |= bit
        self._present |= bit
        if is_new:
            self._news_at = now
        return is_new

    def recall(self, event: Pooled | Certified | GaveUp) -> None:
        """Applies a stored event, now or after a restart."""
        if isinstance(event, GaveUp):
            self.phase.go(ClusterTransition.GIVEN_UP)
        elif isinstance(event, Pooled):
            self._pool = event.pool
            self._pooled_at = event.at
            self._awaited |= pool.decode_bitmap(event.pool, self._size)

    def _store(self, event: Pooled | Certified | GaveUp) -> None:
        self._out.persist(event)  # before any member gets it, so that a restarted learner fixes no second pool
        self.recall(event)
        for member in self._members_to_notify():
            self._out.notify(member, self._state_of_agreement(self._awaiting_news.pop(member)))

    def _members_to_notify(self) -> list[bytes]:
        """Returns the members whose held polls get the step of the agreement that was just stored."""
        return list(self._awaiting_news)

    def _state_of_agreement(self, pause: float) -> PoolReply | Refusal:
        if self.phase.state is ClusterState.FAILED:
            return Refusal("no_pool")
        return PoolReply(pause, self._pool, self._certificate)

    def reply(self, poll: GetPool, member: bytes, now: float, *, pause: float) -> Message:
        """Takes the poll of a member, and returns as much of the agreement as there is."""
        if self.phase.state is ClusterState.FAILED:
            return self._state_of_agreement(pause)
        self._awaiting_news.pop(member, None)
        refusal = self._take_poll(poll, member, now)
        if refusal is not None:
            return refusal
        if self._pool and not self.done:
            self._awaited |= 1 << self._places[member]  # a member outside the pool also needs replies until it can end
        reply = self._state_of_agreement(pause)
        if poll._awaits_news(reply):
            self._awaiting_news[member] = pause
        return reply

    def _take_poll(self, poll: GetPool, member: bytes, now: float) -> Refusal | None:
        """Takes a member's reachable set, unless the pool is fixed. Returns a refusal if the poll is malformed."""
        try:
            reach = pool.decode_bitmap(poll.reach, self._size)
        except ProtocolError as exc:
            return self._out.refusal_with("malformed", f"GetPool.reach: {cause(exc)}")
        place = self._places[member]
        self._present |= 1 << place
        if self.phase.state is ClusterState.CALLING:
            self._take_reach(place, reach, now)
        return None

    def _take_reach(self, place: int, reach: int, now: float) -> None:
        self._keep_reach(place, reach, now)
        if len(self._final) == self._size:
            choice = self._current_choice()
            if choice is not None:
                self._fix_pool(choice, now)

    def _keep_reach(self, place: int, reach: int, now: float) -> None:
        is_news = place not in self._reaches or reach & ~self._ever_reached[place]
        if is_news:
            self._ever_reached[place] = self._ever_reached.get(place, 0) | reach
            self._news_at = now
        if self._reaches.get(place) != reach:
            self._reaches[place] = reach
            self._choice_is_current = False
        if self._is_final(reach):
            self._final.add(place)
        else:
            self._final.discard(place)

    def _current_choice(self) -> PoolChoice | None:
        if not self._choice_is_current:
            self._choice = self._best_choice(self._minimum)
            self._choice_is_current = True
        return self._choice

    def _fix_pool(self, choice: PoolChoice, now: float) -> None:
        bitmap = pool.bitmap(choice.members, self._size)
        self._store(Pooled(peer=self._out.name, at=now, cluster=self._roster.cluster, pool=bitmap))

    def tick(self, now: float, *, started: float, pause: float) -> None:
        """Stops waiting for missing members when their time is over. Call it only while the cluster is not ``done``.

        ``started`` is the time of the learner's last start, at which it knew no reachable set. ``pause`` is the
        ``longest_pause``, by which the members' updates are delayed.
        """
        times = self.waiting
        if times.grace_period:
            self._tick_patiently(now, news_at=max(self.news_at, started), pause=pause)
            return
        if self.phase.state is ClusterState.REPORTING:
            reports_due = max(times.for_most, self._agreed_at, started) + times.for_reports
            if now >= reports_due:
                self.phase.go(ClusterTransition.GIVEN_UP)
        if self.phase.state is not ClusterState.CALLING or now < times.for_all:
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

        if now < times.for_all or quiet_seconds < self._quiet_timeout(news_at):
            return
        if self.phase.state is ClusterState.REPORTING:
            if self._have_enough_ended() and quiet_seconds >= self._report_timeout():
                self._give_up(now)
        elif self.phase.state is ClusterState.CALLING:
            is_overdue = quiet_seconds >= waiting.gone_timeout(times.grace_period) and now >= times.for_most
            heard_since = self._heard_since(now, started=news_at, pause=pause)
            self._fix_pool_if_good_enough(now, is_overdue=is_overdue, heard_since=heard_since, pause=pause)

    def _quiet_timeout(self, news_at: float) -> float:
        """Returns how long the cluster waits for members that it can do without."""
        times = self.waiting
        longest = max(waiting.gone_timeout(times.grace_period), times.quiet)
        return min(waiting.quiet_timeout(news_at - times.signed_at), longest)

    def _report_timeout(self) -> float:
        """A missing member of the pool has spent its label, and only a reboot may keep its report away."""
        times = self.waiting
        is_pool_member_missing = int.from_bytes(self._pool, "little") & ~self._finished & ~self._leavers
        return max(times.for_reports, times.for_pool_members) if is_pool_member_missing else times.for_reports

    def _have_enough_ended(self) -> bool:
        return (self._finished | self._leavers).bit_count() >= self._minimum

    def _has_expected_reports(self, choice: PoolChoice) -> bool:
        return choice.reporters >= min(self._minimum, self._size - self._leavers.bit_count())

    def _fix_pool_if_good_enough(self, now: float, *, is_overdue: bool, heard_since: float, pause: float) -> None:
        """Takes a pool with the expected number of reports or, once the missing members are overdue, a poorer one.

        The reports are expected only if enough members are there. Until they are back, a better pool costs no time.
        """
        choice = self._current_choice()
        if choice is None:
            return
        polled_since = now - waiting.SLOW_SECONDS - pause
        is_good = self._has_expected_reports(choice) and self._are_enough_there(heard_since)
        if is_good or (is_overdue and self._can_agree(polled_since)):
            self._fix_pool(choice, now)

    def _give_up(self, now: float) -> None:
        self._store(GaveUp(peer=self._out.name, at=now, cluster=self._roster.cluster))

    def _has_no_pool_without(self, lost: int) -> bool:
        """Whether too few members remain for a pool, and the reachable sets so far give none either."""
        return self._size - lost.bit_count() < self._minimum and self._current_choice() is None

    # -- what the learner tells its operator; ``started`` and ``pause`` are those of ``tick`` ------------------------

    def find_missing(
        self, now: float, *, started: float, pause: float, without_roster: Collection[bytes]
    ) -> list[bytes]:
        """Returns the members for which the cluster waits, if it has made no progress for a while.

        Whether a member is among them does not depend on its selection. ``without_roster`` has the peers to which the
        learner could not send their roster. Until the members begin to poll, it knows of no other missing ones.
        """
        has_stalled = now >= self._idle_since(started) + waiting.QUIET_SECONDS + pause  # progress shows with a poll
        if self.done or not has_stalled:
            return []
        if self.agreed:
            done_members = self._finished | ~self._awaited
        elif self._awaits_first_polls(now, pause):
            done_members = self._with_roster(without_roster)
        else:
            heard_since = self._heard_since(now, started=started, pause=pause)
            backoff = 2 * waiting.idle_backoff(self._idle_since(started) - self.waiting.signed_at)  # polls and calls
            done_members = self._done_before_agreement(min(heard_since, now - backoff - waiting.PAUSE_SECONDS - pause))
        return self._members_outside(done_members | self._leavers)

    def foresee(self, now: float, *, started: float, pause: float, without_roster: Collection[bytes]) -> Outlook:
        """Returns what ``_tick_patiently`` will do if the members of ``find_missing`` stay away."""
        if self.is_hopeless():
            return Outlook(Prospect.GIVES_UP, max(self.news_at, started) + pause + self.waiting.for_reports)
        idle_since = self._idle_since(started)
        all_heard_at = idle_since + self._longest_absence(idle_since) + pause
        if self._awaits_first_polls(now, pause):
            if (self._with_roster(without_roster) & ~self._leavers).bit_count() < self._minimum:
                return stuck_from(all_heard_at, now)
            return Outlook(Prospect.UNCLEAR, self.waiting.polls_from + waiting.SLOW_SECONDS + pause)
        due = self._time_to_go_on(now, started=started, pause=pause)
        if due is not None:
            return Outlook(Prospect.GOES_ON, due)
        return stuck_from(max(all_heard_at, self.waiting.polls_from + waiting.SLOW_SECONDS + pause), now)

    def _time_to_go_on(self, now: float, *, started: float, pause: float) -> float | None:
        """Returns when the cluster stops waiting for the missing members; None if it needs some of them."""
        times = self.waiting
        news_at = self._silent_since(now, started)
        due = max(times.for_all, news_at + pause + max(self._quiet_timeout(news_at), self._shortest_wait()))
        if self.agreed:
            return max(due, news_at + pause + self._report_timeout()) if self._have_enough_ended() else None
        choice = None if self._pool else self._current_choice()  # votes for a fixed pool come at once, or are missing
        heard_since = self._heard_since(now, started=started, pause=pause)
        if choice is None or not self._has_voters(heard_since):
            return None
        if self._has_expected_reports(choice) and self._are_enough_there(heard_since):
            return due
        return max(due, times.for_most, news_at + pause + waiting.gone_timeout(times.grace_period))

    def _idle_since(self, started: float) -> float:
        """Returns the time of the last progress. Members that have waited long need time to see a new pool."""
        return max(self.news_at, started, self._pooled_at + waiting.QUIET_SECONDS)

    def _awaits_first_polls(self, now: float, pause: float) -> bool:
        polls_from = self.waiting.polls_from
        return bool(polls_from) and not self._pool and now < polls_from + waiting.QUIET_SECONDS + pause

    def _with_roster(self, without_roster: Collection[bytes]) -> int:
        places = (place for member, place in self._places.items() if member not in without_roster)
        return to_bitset(places) | self._present

    def _heard_since(self, now: float, *, started: float, pause: float) -> float:
        """Returns the time since which a member must have polled to count as present.

        Members that have just been lost were heard until about the last progress, so that time does not count.
        """
        after_last_progress = max(self.news_at, started) + waiting.QUIET_SECONDS / 2
        return max(now - self._longest_absence(now) - pause, after_last_progress)

    def _has_voters(self, since: float) -> bool:
        """Whether the members that have polled after ``since`` are enough to make a pool final."""
        return self._can_agree(since)

    def _are_enough_there(self, since: float) -> bool:
        """Whether the members that have polled after ``since`` could go on at once with a pool."""
        return self._has_voters(since)

    def _silent_since(self, _now: float, started: float) -> float:
        """Returns the time from which the timeouts count."""
        return max(self.news_at, started)

    def _shortest_wait(self) -> float:
        """Returns the seconds for which the cluster waits in any case."""
        return 0.0

    def _longest_absence(self, at: float) -> float:
        """Returns the seconds within which every member polls that is still there at this time."""
        return longest_absence(at - self.waiting.signed_at)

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
        )

    def _size_of_best_pool(self) -> int:
        """Returns the size of the fixed pool, or else of the one that the cluster would have had without a minimum."""
        if self._pool:
            return pool.decode_bitmap(self._pool, self._size).bit_count()
        choice = self._best_choice(minimum=1)
        return 0 if choice is None else choice.members.bit_count()


def to_bitset(places: Iterable[int]) -> int:
    """Returns the set of the members at these places, which must all differ."""
    return sum(1 << place for place in places)
