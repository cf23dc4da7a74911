"""Carries out the learner's steps for one group: sends requests, retries them, and ends each step.

A step ends when all members have replied or left, at the latest at its deadline. Replies and ends of steps are stored
before the next request, so that a restarted learner signs the same lists.

In a round with a grace period (``runtime.waiting``), a step has no deadline. It ends without the missing members once
enough others have replied and nothing has happened for a while. Otherwise it waits, because ending it would fail the
sum.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import pairwise

from p2p_labeldp.errors import ProtocolError, cause
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.learner.agreement.outlook import Outlook, Prospect, longest_absence, stuck_from
from p2p_labeldp.protocol.messages import AnyMessage, Refusal
from p2p_labeldp.protocol.stored_events import Replied, StepEnded
from p2p_labeldp.protocol.summing.adder import Adder, Step
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try, is_final

# Requests of one group that are in flight. Members of a local run share a few cores, and with hundreds of them at work
# at once, each would need longer than a request may take.
AT_ONCE = 48
TRIES = 3  # retry timeouts that fit into the shortest step


class GroupSum:
    """Sends the learner's requests for the masked sum of one group. Call ``tick`` a few times in each protocol step.

    Args:
        group: Number of the group, in stored events.
        addresses: Current address of each member, by id.
        deadlines: Latest end of each of the four steps.
        ended: Called with ``now`` when the adder has its total or has failed.
        beat: The retry interval: seconds until a failed request is retried.
        has_grace_period: Whether the round can outlast its deadlines.
        signed_at: When the roster was signed, from which the first step counts.
    """

    def __init__(
        self,
        adder: Adder,
        *,
        machine: Outbox,
        group: int,
        addresses: Mapping[bytes, Address],
        deadlines: Sequence[float],
        ended: Callable[[float], None],
        beat: float = 0.5,
        has_grace_period: bool = False,
        signed_at: float = 0.0,
    ) -> None:
        self.adder = adder
        self._out = machine
        self._group = group
        self._addresses = addresses
        self._deadlines = deadlines
        self._on_ended = ended
        retry_timeout = min(end - start for start, end in pairwise(deadlines)) / TRIES
        self._retry_policy = RetryPolicy(beat=beat, patience=retry_timeout, at_once=AT_ONCE, kinds=has_grace_period)
        self._has_grace_period = has_grace_period
        self._retry_interval = beat
        self._left_places: set[int] = set()

        # The current step
        self._started_at = signed_at  # a restart does not renew it, because the members have backed off meanwhile
        self._news_at = 0.0
        self._ticked_at = 0.0
        self._retries: Retries | None = None  # None until the step has begun

    def recall(self, event: Replied | StepEnded) -> None:
        """Applies a stored reply or end of a step to the sum, to restore its state after a restart."""
        if isinstance(event, Replied):
            self.adder.take(event.place, wire.decode(event.reply))
        else:
            self.adder.end_step()
            self._started_at = event.at

    def tick(self, now: float) -> None:
        """Ends the current step of the sum if it is complete or overdue, and begins the next one."""
        adder = self.adder
        if adder.step is not Step.ENDED and (not adder.waiting or self._is_overdue(now)):
            self._out.persist(StepEnded(peer=self._out.name, at=now, group=self._group))
            adder.end_step()
            self._started_at = now
            if self._retries is not None:
                self._retries.stop()
            self._retries = None
        if adder.step is Step.ENDED:
            self._on_ended(now)
        elif self._retries is None:
            self._retries = Retries(self._out, f"sum {self._group}", self._retry_policy)
            self._news_at = now
            self._ticked_at = now
            for place in sorted(adder.waiting):
                self._retries.add(partial(self._make_attempt, place), now)

    def _is_overdue(self, now: float) -> bool:
        if self.adder.waiting <= self._left_places:
            return True
        if not self._has_grace_period:
            return now >= self._deadlines[self.adder.step]
        if self._retries is None or now > self._ticked_at + self._retry_interval + waiting.PAUSE_SECONDS:
            self._news_at = now  # the learner itself was down or suspended
        self._ticked_at = now
        return self.adder.has_enough and now >= self._end_of_wait()

    def _end_of_wait(self) -> float:
        """Returns when a step with enough replies ends, in a round with a grace period."""
        return self._news_at + waiting.quiet_timeout(self._news_at - self._started_at)

    def note_return(self, now: float) -> None:
        """Retries the open requests soon, because a member has asked for the manifest or its roster."""
        if self._retries is not None:
            self._retries.note_progress(now)

    def note_leaver(self, member: bytes, *, is_gone: bool) -> None:
        """Stops waiting for a member that has left, or waits for it again."""
        place = self.adder.parameters.members.index(member)
        if is_gone:
            self._left_places.add(place)
        else:
            self._left_places.discard(place)

    @property
    def missing_replies(self) -> int:
        """Number of replies that this step and the later ones still need, at most."""
        adder = self.adder
        if adder.step is Step.ENDED:
            return 0
        later_steps = Step.OPENING - adder.step
        return len(adder.waiting) + later_steps * len(adder.parameters.members)

    def find_blocking_members(self, now: float) -> list[bytes]:
        """Returns the members whose reply is missing, if no other has come for a while."""
        is_stalled = self._retries is not None and now >= self._news_at + waiting.QUIET_SECONDS
        if not is_stalled:
            return []
        return [self.adder.parameters.members[place] for place in sorted(self.adder.waiting)]

    def foresee(self, now: float) -> Outlook:
        """Returns what this step will do if the missing members stay away, in a round with a grace period."""
        if self.adder.has_enough:
            return Outlook(Prospect.GOES_ON, self._end_of_wait())
        if self.adder.waiting <= self._left_places:
            return Outlook(Prospect.GIVES_UP, now)
        return stuck_from(self._news_at + longest_absence(self._news_at - self._started_at), now)

    def _make_attempt(self, place: int) -> Try:
        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if reply is not None and is_final(reply) and not self._out.over:
                self._take_reply(place, reply, now)
                if not self.adder.waiting:
                    self.tick(now)

        member = self.adder.parameters.members[place]
        return self._addresses[member], self.adder.request(place), on_reply

    def _take_reply(self, place: int, reply: AnyMessage, now: float) -> None:
        machine = self._out
        self._news_at = now
        try:
            self.adder.take(place, reply)
        except ProtocolError as exc:
            why = reply.reason if isinstance(reply, Refusal) else cause(exc)
            machine.reject(f"member {self.adder.parameters.members[place].hex()[:16]} counts as missing: {why}", now)
        else:
            machine.persist(
                Replied(peer=machine.name, at=now, group=self._group, place=place, reply=wire.encode(reply))
            )
