"""Sends each member its roster, and notes what it has replied and when.

A member gets one message at a time, which is repeated until it has a final reply. The first is its roster. A timetable
can follow, unless the member has refused that roster. ``early_endings`` says when the deliveries begin and end.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass
from functools import partial

import msgspec

from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.protocol.messages import AnyMessage, Done, Message, Refusal, RosterReply
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try, is_final

# The retry interval, in gossip periods. A roster must list every member that a peer has known for half a period. After
# a longer interval, this includes the members that the peer learned of just after the first message.
AGAIN_PERIODS = 0.6
# The gossip period of a large local run is almost a minute. With a period above 2 s, peers may therefore check their
# roster without the members that they just learned of. The interval is not a defence: a malicious learner can skip it.
MAX_AGAIN_SECONDS = 1.0
MAX_PENDING = 512  # messages in flight; further ones would time out while they wait for a connection
DELIVERY_ALARM = "deliver"


@dataclass(slots=True)
class _MemberQueue:
    """What a member has still to get."""

    messages: list[Message]  # the next one first
    has_records: bool = False  # whether its roster can go without the records of its cluster
    is_untried: bool = False  # whether its roster was never sent


@dataclass(slots=True)
class DeliveryTimes:
    """How fast the members have replied. The durations count from ``started_at``."""

    started_at: float = 0.0
    news_at: float = 0.0  # the latest final reply
    first_reply_seconds: float = 0.0  # until the last member replied to its first attempt; lost ones do not count


class RosterDelivery:
    """Owns the messages that members have still to get, and their replies.

    Args:
        addresses: Where the members are now, by id, as far as the learner knows. One can move in a restart.
        is_wanted: Says whether the member with this id can still make use of its roster.
        on_attempt: Called after each reply, with the member's id, whether it has accepted a roster without records, and
            ``now``.
        on_refusal: Called with the id of each member that refuses its roster, and ``now``.
        on_finished: Called with ``now`` when the last message has its final reply.
    """

    def __init__(
        self,
        out: Outbox,
        manifest: Manifest,
        *,
        addresses: Mapping[bytes, Address],
        is_wanted: Callable[[bytes], bool],
        on_attempt: Callable[[bytes, bool, float], None],
        on_refusal: Callable[[bytes, float], None],
        on_finished: Callable[[float], None],
    ) -> None:
        self._addresses = addresses
        self._is_wanted = is_wanted
        self._on_attempt = on_attempt
        self._on_refusal = on_refusal
        self._on_finished = on_finished
        interval = min(AGAIN_PERIODS * manifest.gossip_period, MAX_AGAIN_SECONDS)
        self._retries = Retries(
            out, DELIVERY_ALARM, RetryPolicy(beat=interval, at_once=MAX_PENDING, kinds=bool(manifest.grace_period))
        )

        self._queues: dict[Address, _MemberQueue] = {}
        self.informed: set[bytes] = set()  # ids of the members that have given a final reply
        self.accepted: dict[Address, float] = {}  # seconds until each member accepted its roster, ascending
        self.refused: set[bytes] = set()
        self.times = DeliveryTimes()

    def start(self, rosters: Mapping[Address, Message], now: float, *, have_records: Collection[bytes]) -> None:
        """Sends each member with a port its roster, or the refusal that says that it has none.

        The members whose ids are in ``have_records`` get the roster without records at first.
        """
        self.times = DeliveryTimes(started_at=now, news_at=now)
        for member, message in rosters.items():
            if has_port(member.host):
                self._queues[member] = _MemberQueue(
                    [message], has_records=member.peer_id in have_records, is_untried=True
                )
        self._send_next(self._queues, now)

    def follow_with(self, message: Message, now: float, *, except_to: Collection[Address]) -> None:
        """Sends a message to the members that have accepted their roster, and queues it for those that still may."""
        for member, queue in self._queues.items():
            if member not in except_to:
                queue.messages.append(message)
        ready = [member for member in self.accepted if member not in except_to]
        self._queues.update({member: _MemberQueue([message]) for member in ready})
        self._send_next(ready, now)

    def stop(self) -> None:
        """Gives up all messages."""
        self._queues.clear()
        self._retries.stop()

    def note_progress(self, now: float) -> None:
        """Lets the silence of the members count from ``now``."""
        self.times.news_at = now

    @property
    def is_finished(self) -> bool:
        """Whether no member has a message still to get."""
        return not self._queues

    @property
    def without_roster(self) -> set[bytes]:
        """The ids of the members that have not yet replied to their roster, while the learner still sends it."""
        return {member.peer_id for member in self._queues} - self.informed

    def is_progressing(self, now: float) -> bool:
        """Whether a member has taken its roster or timetable a short while ago."""
        return bool(self.informed) and now < self.times.news_at + waiting.QUIET_SECONDS

    def _send_next(self, members: Iterable[Address], now: float) -> None:
        for member in members:
            self._retries.add(partial(self._make_attempt, member), now)

    def _make_attempt(self, member: Address) -> Try | None:
        """Returns the next attempt to deliver a member's message, or None if the member has no more use for it."""
        if not self._is_wanted(member.peer_id):
            return None
        queue = self._queues[member]
        message = queue.messages[0]
        is_first_attempt = queue.is_untried
        queue.is_untried = False
        omits_records = isinstance(message, RosterReply) and queue.has_records
        if isinstance(message, RosterReply) and omits_records:
            message = msgspec.structs.replace(message, records=())

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if reply is None:
                return
            is_accepted = reply == Done()
            if is_first_attempt:
                self.times.first_reply_seconds = now - self.times.started_at
            self._on_attempt(member.peer_id, is_accepted and omits_records, now)
            if is_final(reply):
                self._note_final_reply(member, message, now, is_accepted=is_accepted)
            elif omits_records:  # it may have lost them in a restart
                queue.has_records = False
            elif reply == Refusal("not_yet", retry=True):
                queue.has_records = True

        return self._addresses.get(member.peer_id, member), message, on_reply

    def _note_final_reply(self, member: Address, message: Message, now: float, *, is_accepted: bool) -> None:
        if isinstance(message, RosterReply):
            if is_accepted:
                self.accepted[member] = now - self.times.started_at
            else:
                self.refused.add(member.peer_id)
                self._on_refusal(member.peer_id, now)
        self.note_progress(now)
        self.informed.add(member.peer_id)
        self._advance_queue(member, now, is_accepted=is_accepted)

    def _advance_queue(self, member: Address, now: float, *, is_accepted: bool) -> None:
        """Moves on to a member's next message. After a permanent refusal, drops all its messages."""
        messages = self._queues[member].messages
        del messages[0]
        if messages and is_accepted:
            self._send_next([member], now)
            return
        del self._queues[member]
        if self.is_finished:
            self._on_finished(now)
