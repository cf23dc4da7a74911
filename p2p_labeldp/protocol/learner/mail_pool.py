"""The agreement on a cluster's pool in a round with ``mail``, in which members can be away for hours between two polls.

It is the agreement of ``cluster_pool``, with four changes:

* The polls carry letters, which go into the cluster's ``mailbox``.
* The learner stores reaches and endorsements. A member that only visits cannot repeat them after the learner's restart.
* It goes on without a missing member only after a ``silence`` of ``mail`` seconds, because the member may be between
  two visits. Near the end of the round it stops waiting, since the members need further visits after the pool is fixed.
* Hours can pass between the pool and its certificate. A member that accepted its roster in that time would spend its
  label although it cannot report, so it gets the roster only if its endorsement is needed.

A member can make the learner store at most 2 s + 1 events, for a roster of s members: one with its calls, one with its
endorsement, one for each answer, and one for each step by which its reach grows.
"""

from msgspec.structs import replace

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.events import Pooled
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.learner.cluster_pool import ClusterPool, Waiting
from p2p_labeldp.protocol.learner.cluster_roster import ClusterRoster
from p2p_labeldp.protocol.learner.mailbox import Mailbox
from p2p_labeldp.protocol.learner.silence import Silence
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.protocol.messages import GetPool, Message, PoolReply, Post
from p2p_labeldp.protocol.stored_events import Certified, GaveUp, Posted, Waited
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

VISITS_AFTER_POOL = 3  # one to endorse the pool, one to report, and one in reserve


class MailPool(ClusterPool):
    """Carries the letters of a cluster, and leads its members to a pool although they are rarely online."""

    def __init__(
        self, roster: ClusterRoster, times: Waiting, *, machine: Outbox, keys: KeyRing, manifest: Manifest
    ) -> None:
        super().__init__(roster, times, machine=machine, keys=keys)
        self._mailbox = Mailbox(self._size)
        self._absence = manifest.mail
        self._silence = Silence(machine, cluster=roster.cluster, longest=max(manifest.mail, waiting.GONE_SECONDS))
        self._pool_due = manifest.limit - VISITS_AFTER_POOL * manifest.mail
        self._endorsements_are_overdue = False

    def note_return(self, member: bytes, now: float) -> None:
        """A member that has polled before asks for the manifest at each visit, so that is no news."""
        if not self._present >> self._places[member] & 1:
            super().note_return(member, now)

    @property
    def takes_latecomers(self) -> bool:
        can_endorse = (self._present & ~self._left).bit_count()
        return not self._pool or can_endorse < pool.majority(self._size) or self._endorsements_are_overdue

    def recall(self, event: Pooled | Certified | GaveUp | Posted | Waited) -> None:
        if isinstance(event, Waited):
            self._silence.recall(event)
        elif isinstance(event, Posted):
            self._recall_poll(event)
        else:
            super().recall(event)
            if isinstance(event, Pooled):
                self._news_at = event.at

    def _recall_poll(self, event: Posted) -> None:
        self._mailbox.keep(event)
        self._present |= 1 << event.place
        self._news_at = self._polled_at[event.place] = event.at
        if event.reach:
            self._keep_reach(event.place, pool.members_of(event.reach, self._size), event.at)
        if event.endorsement:
            self._endorsements[self._roster.members[event.place]] = event.endorsement

    def reply(self, poll: GetPool, member: bytes, now: float, *, pause: float) -> Message:
        """Also stores what is new in the poll, and adds the member's letters to the reply."""
        place = self._places[member]
        try:
            claimed = pool.members_of(poll.reach, self._size)
            calls, answers = self._mailbox.new_in(poll, place) if isinstance(poll, Post) else (b"", b"")
        except ProtocolError as exc:
            return self._out.refusal_with("malformed", f"{type(poll).__name__}: {cause(exc)}")
        # Each visit begins with an empty reach. But answers that the member has found valid once are in this reply
        # again, and it takes them before any pool. So they still count, also if the visit breaks off.
        reach = pool.bitmap(claimed | self._reaches.get(place, 0) & self._mailbox.answerers(place), self._size)
        reached, had_endorsed = self._ever_reached.get(place), member in self._endorsements
        reply = super().reply(replace(poll, reach=reach), member, now, pause=pause)
        if not isinstance(reply, PoolReply):
            return reply
        news = {
            "reach": reach if self._ever_reached.get(place) != reached else b"",
            "endorsement": b"" if had_endorsed else self._endorsements.get(member, b""),
            "calls": calls,
            "answers": answers,
        }
        if any(news.values()):
            event = Posted(peer=self._out.name, at=now, cluster=self._roster.cluster, place=place, **news)
            self._out.persist(event)
            self._recall_poll(event)
        if not isinstance(poll, Post):
            return reply
        has_answers = pool.everyone(self._size) if poll.endorsement else claimed  # with a pool, it takes no more
        return self._mailbox.deliver(reply, place, has_answers=has_answers)

    def _can_certify(self, since: float) -> bool:
        return super()._can_certify(since - self._absence)

    def tick(self, now: float, *, started: float, pause: float) -> None:
        quiet = self._silence.measure(now, news_at=self.news_at, started=started) - pause
        self._endorsements_are_overdue |= bool(self._pool) and quiet >= self._absence
        if now >= self._pool_due and not self._pool and (choice := self._current_choice()) is not None:
            self._fix(choice, now)
        elif quiet >= self._absence or self.is_hopeless():
            self._tick_patiently(now, news_at=now - quiet, pause=0.0)
