"""The agreement on a pool in a round with relaying (``mail``), whose members can be offline for hours.

Such a member may connect only briefly, for a *visit*, and is expected back within ``mail`` seconds. This is the
agreement of ``certified_pool``, with four changes:

* The polls carry relayed messages (*letters*), which go into the cluster's ``mailbox``.
* The learner persists reachable sets and signed votes. A member that only visits cannot repeat them after the learner's
  restart.
* It goes on without a missing member only after a ``silence`` of ``mail`` seconds, because the member may be between
  two visits. Near the end of the round it stops waiting, since the members need further visits after the pool is fixed.
* Hours can pass between the pool and its quorum certificate. A member that accepted its roster in that time would spend
  its label although it cannot report, so it gets the roster only if its vote is needed.

A cluster is just as silent if the learner's network is down. So the silence shows that a member has gone only if others
got through meanwhile, and four rules make sure of that:

* The learner goes on only when a member polls that has nothing to add, and never because some time has passed.
* A member that returns late restarts the wait, because whatever kept it away may have kept the others away too.
* It also waits anew after an outage, but only after the first two since the last progress, because a night in which all
  members are closed looks the same (``outages``).
* A pool with few reports also needs a majority of the members to have polled during the silence.

The learner stores what these rules need together with the silence. So a restart neither renews their limits, nor hides
an outage, although a restart is just what an operator tries when the network is down.

The wait for the last reports is the exception, because the members that have reported do not come again to show that
the network works. The learner cannot know why the rest is missing, so it waits much longer there.

These rules use only the times of polls and whose relayed messages they carry, which depend on no label and on no
selection.

A member can make the learner store at most 2 s + 1 events, for a roster of s members: one with its calls, one with its
vote, one for each answer, and one for each step by which its reachable set grows.
"""

import math
from collections import Counter

from msgspec.structs import replace

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.agreement.certified_pool import CertifiedPool
from p2p_labeldp.protocol.learner.agreement.cluster_pool import Waiting
from p2p_labeldp.protocol.learner.agreement.mailbox import Mailbox
from p2p_labeldp.protocol.learner.outages import OutageTracker
from p2p_labeldp.protocol.learner.rosters.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.silence import Silence
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.protocol.messages import GetPool, Message, PoolReply, Post, Refusal
from p2p_labeldp.protocol.stored_events import Certified, GaveUp, Posted, Waited
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

VISITS_AFTER_POOL = 3  # one to vote for the pool, one to report, and one in reserve
VISITS_FOR_LAST_REPORTS = 12  # a night if the visits are hourly, and 24 minutes if the peers stay online
MAX_LATE_RETURNS = 4  # per member that restart the wait; one that is always late must not hold up its cluster


class MailPool(CertifiedPool):
    """Relays the messages of a cluster, and leads its members to a pool although they are rarely online."""

    def __init__(
        self, roster: ClusterRoster, times: Waiting, *, machine: Outbox, keys: KeyRing, manifest: Manifest
    ) -> None:
        super().__init__(roster, times, machine=machine, keys=keys)
        self._mailbox = Mailbox(self._size)

        # How long it waits
        self._visit_interval = manifest.mail
        self._last_reports_timeout = VISITS_FOR_LAST_REPORTS * manifest.mail
        self._pool_due = manifest.limit - VISITS_AFTER_POOL * manifest.mail

        # What the silence of the members means
        usual_silence = max(manifest.mail, waiting.GONE_SECONDS)
        longest_silence = max(usual_silence, self._last_reports_timeout)
        self._silence = Silence(self._store_silence, usual=usual_silence, longest=longest_silence)
        self._outages = OutageTracker(math.inf)  # after a long gap, each member is late itself
        self._late_returns: Counter[int] = Counter()  # by place
        self._endorsements_are_overdue = False

        # When the learner itself was there
        self._running_since = 0.0  # it has run without a break from then until ``_ticked_at``
        self._ticked_at = 0.0
        self._recalled_at = 0.0  # the last poll that it knows of from before a restart, whoever has sent it

    def note_return(self, member: bytes, now: float) -> None:
        """A member asks for the manifest at each visit, which is progress only before its first poll and the pool."""
        has_polled = self._present >> self._places[member] & 1
        if not self._pool and not has_polled:
            super().note_return(member, now)

    def screen_latecomer(self) -> Refusal | None:
        possible_endorsers = (self._present & ~self._leavers).bit_count()
        lacks_endorsers = possible_endorsers < self._majority
        is_needed = not self._pool or lacks_endorsers or self._endorsements_are_overdue
        if is_needed or self.agreed or self.done:
            return super().screen_latecomer()
        may_be_needed = self._ticked_at >= self.news_at + self._visit_interval  # unless an outage explains the silence
        return Refusal("not_yet", retry=True) if may_be_needed else Refusal("too_late")

    def recall(self, event: Pooled | Certified | GaveUp | Posted | Waited) -> None:
        match event:
            case Waited():
                self._silence.recall(event.seconds, event.at)
                self._news_at = max(self._news_at, event.news_at)
                self._late_returns = Counter(dict(enumerate(event.late_returns)))
                self._recall_outages(event.at if event.heard_at is None else event.heard_at, event.outages)
            case Posted():
                self._recall_outages(event.at, self._outages.ends)
                self._recall_poll(event)
            case Pooled():
                super().recall(event)
                self._news_at = event.at
            case _:
                super().recall(event)

    def _recall_outages(self, heard_at: float, ends: tuple[float, ...]) -> None:
        """A restart forgets the members' paces, and the polls of up to one step of the silence."""
        self._recalled_at = heard_at
        self._outages.recall(heard_at=heard_at, ends=ends)
        self._outages.doubt_next_gap(max(2 * self._silence.longest_step, waiting.SLOW_SECONDS))

    def _store_silence(self, seconds: float, now: float) -> None:
        late_returns = (min(self._late_returns[place], MAX_LATE_RETURNS) for place in range(self._size))
        waited = Waited(
            peer=self._out.name,
            at=now,
            cluster=self._roster.cluster,
            seconds=seconds,
            heard_at=max(self._outages.heard_at, self.waiting.signed_at),
            news_at=self._news_at,
            outages=self._outages.ends,
            late_returns=bytes(late_returns).rstrip(b"\0"),
        )
        self._out.persist(waited)

    def _recall_poll(self, event: Posted) -> None:
        self._mailbox.keep(event)
        self._present |= 1 << event.place
        self._news_at = event.at
        self._polled_at[event.place] = event.at
        if event.reach:
            self._keep_reach(event.place, pool.decode_bitmap(event.reach, self._size), event.at)
        if event.endorsement:
            self._endorsements[self._roster.members[event.place]] = event.endorsement

    def reply(self, poll: GetPool, member: bytes, now: float, *, pause: float) -> Message:
        """Also stores what is new in the poll, and adds the member's undelivered messages to the reply."""
        place = self._places[member]
        calls = b""
        answers = b""
        try:
            claimed_reach = pool.decode_bitmap(poll.reach, self._size)
            if isinstance(poll, Post):
                calls, answers = self._mailbox.extract_new_letters(poll, place)
        except ProtocolError as exc:
            return self._out.refusal_with("malformed", f"{type(poll).__name__}: {cause(exc)}")

        # A member need not store its reachable set between visits. Answers that it has found valid once are in this
        # reply again, and it takes them before any pool. So they still count, also if the visit breaks off.
        still_reached = self._reaches.get(place, 0) & self._mailbox.answerers(place)
        reach = pool.bitmap(claimed_reach | still_reached, self._size)

        reached_before = self._ever_reached.get(place)
        had_endorsed = member in self._endorsements
        last_poll = self._polled_at.get(place)
        self._outages.detect_recovery(member, now)
        reply = super().reply(replace(poll, reach=reach), member, now, pause=pause)
        if not isinstance(reply, PoolReply):
            return reply

        news = {
            "reach": b"" if self._ever_reached.get(place) == reached_before else reach,
            "endorsement": b"" if had_endorsed else self._endorsements.get(member, b""),
            "calls": calls,
            "answers": answers,
        }
        if any(news.values()):
            event = Posted(peer=self._out.name, at=now, cluster=self._roster.cluster, place=place, **news)
            self._out.persist(event)
            self._recall_poll(event)
        elif last_poll is not None and not self.agreed:
            seconds_away = now - max(last_poll, self._recalled_at)
            if seconds_away > waiting.late_timeout(self._visit_interval) + pause:
                self._note_late_return(place, now)
            self._note_poll_without_news(now, last_poll=last_poll, pause=self.longest_pause(pause))
            reply = replace(reply, pool=self._pool)

        if not isinstance(poll, Post):
            return reply
        has_answers = pool.everyone(self._size) if poll.endorsement else claimed_reach  # with a pool, it takes no more
        return self._mailbox.deliver(reply, place, has_answers=has_answers)

    def _note_late_return(self, place: int, now: float) -> None:
        self._late_returns[place] += 1
        if self._late_returns[place] <= MAX_LATE_RETURNS:
            self._news_at = now

    def _note_poll_without_news(self, now: float, *, last_poll: float, pause: float) -> None:
        """Goes on without the missing members, if this poll shows that they could have come."""
        quiet_seconds = self._silence.measure(now, news_at=self.news_at, started=self._running_since) - pause
        has_seen_all_news = last_poll >= self.news_at  # otherwise the reply can bring it new messages
        if quiet_seconds >= self._visit_interval and has_seen_all_news and not self._is_excused(now):
            if self._pool:
                self._endorsements_are_overdue = True
            self._tick_patiently(now, news_at=now - quiet_seconds, pause=0.0)

    def _is_excused(self, now: float) -> bool:
        """Whether a recent outage can explain why the missing members have not come since the last progress."""
        gone_before = now - self._visit_interval
        return self._outages.excuse(gone_before) < min(self.news_at, gone_before)

    def _can_agree(self, since: float) -> bool:
        return super()._can_agree(max(since - self._visit_interval, self.news_at + waiting.QUIET_SECONDS))

    def _are_enough_there(self, since: float) -> bool:
        """The members are rarely there at once, so the silence alone decides."""
        return True

    def tick(self, now: float, *, started: float, pause: float) -> None:
        self._running_since = started
        self._ticked_at = now
        quiet_seconds = self._silence.measure(now, news_at=self.news_at, started=started) - pause
        if self.agreed:
            if quiet_seconds >= self._last_reports_timeout:
                self._tick_patiently(now, news_at=now - quiet_seconds, pause=0.0)
            return

        is_pool_due = now >= self._pool_due and not self._pool
        choice = self._current_choice() if is_pool_due else None
        if choice is not None:
            self._fix_pool(choice, now)
        elif self.is_hopeless():  # members have said that they leave, so this does not rest on their silence
            super().tick(now, started=started, pause=pause)

    # -- what the learner tells its operator -----------------------------------------------------------------------

    def _time_to_go_on(self, now: float, *, started: float, pause: float) -> float | None:
        due = super()._time_to_go_on(now, started=started, pause=pause)
        return due if due is None or self.agreed else min(due, self._pool_due)

    def _heard_since(self, now: float, *, started: float, pause: float) -> float:
        """A member counts as present between two visits. After a restart, its last visit may be forgotten."""
        since = now - self._longest_absence(now) - pause
        return since if since >= started else -math.inf

    def _silent_since(self, now: float, started: float) -> float:
        silent_since = self._silence.began_at(self.news_at, started)
        is_excused = not self.agreed and self._is_excused(now)
        return max(silent_since, self._outages.last_ended_at) if is_excused else silent_since

    def _shortest_wait(self) -> float:
        return self._last_reports_timeout if self.agreed else self._visit_interval

    def _longest_absence(self, at: float) -> float:
        return self._visit_interval + super()._longest_absence(at)
