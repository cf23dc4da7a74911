"""The state machine of a learner after its round, for the peers that have missed the end.

A peer cannot tell a learner that has finished from one that is down. So if it was asleep or switched off when the round
ended, it would wait until the round's limit. This machine gives such a peer its outcome. It needs only what the saved
result has, signs nothing new and stores nothing:

    the peer sends       the reply is
    GetManifest          the manifest, with a time at which joining is over for anybody who is not a member
    Report               the receipt that the learner has signed for this very report, if there is one
    any other request    a final refusal

In a masked sum the learner begins every step, so a member that has the manifest asks for nothing more. Therefore the
machine also sends each returning member a notice: its receipt, or that the round is over.
"""

from collections.abc import Collection, Mapping
from functools import partial

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    GetManifest,
    GetRound,
    ManifestReply,
    Message,
    Receipt,
    Refusal,
    Report,
    RosterReply,
)
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try

LINGER_SECONDS = 10.0  # after the last missing member has asked; enough for its further requests, and for lost receipts
_END = "end"


class RoundOver(StateMachine):
    """Tells returning peers that a round of labels, or a run of private updates, is over.

    Args:
        manifest: The signed manifest.
        until: When to stop at the latest, in seconds since the round opened.
        missing: The members that may not know their outcome. The machine stops soon after all have asked. None means
            that they are unknown, as in private updates, where the result names no peer.
        members: All members of the rosters.
        receipts: The signed receipts, by member.
        join_deadline: That of the manifest.
        is_sum: Whether the round had masked sums.
    """

    def __init__(
        self,
        manifest: bytes,
        *,
        keys: KeyRing,
        until: float,
        missing: Collection[bytes] | None = None,
        members: Collection[bytes] = (),
        receipts: Mapping[bytes, bytes] | None = None,
        join_deadline: float = 0.0,
        is_sum: bool = False,
    ) -> None:
        super().__init__()
        self.name = "learner"
        self.missing = None if missing is None else set(missing)
        self.until = until

        self._manifest = manifest
        self._keys = keys
        self._join_deadline = join_deadline
        self._is_sum = is_sum
        self._members = frozenset(members)
        self._receipts = receipts or {}

        self._notices = Retries(self, "notices", RetryPolicy(beat=waiting.FIRST_PAUSE_SECONDS))
        self._notify_at: dict[bytes, Address] = {}
        self._is_over = False

    @property
    def over(self) -> bool:
        return self._is_over

    def start(self, now: float) -> None:
        """Begins to answer."""
        self.set_alarm(_END, self.until, self.close)
        self._end_soon_if_all_know(now)

    def close(self, now: float) -> None:
        """Stops answering."""
        self._is_over = True

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Replies to a message of an authenticated sender."""
        if self.missing and sender in self.missing:
            self.missing.remove(sender)
            self._end_soon_if_all_know(now)
        match message:
            case GetManifest() if sender in self._members:
                if has_port(message.host):
                    self._notify(Address(sender, message.host, message.port), now)
                return ManifestReply(self._manifest, now)
            case GetManifest():
                return ManifestReply(self._manifest, max(now, self._join_deadline))
            case Report() if self._has_accepted(message, sender):
                return Receipt(self._receipts[sender])
            case GetRound():
                return Refusal("another_run")  # a peer of private updates takes this refusal as final
            case _:
                return Refusal("too_late")

    def _has_accepted(self, message: Report, sender: bytes) -> bool:
        if sender not in self._receipts:
            return False
        _, content = report.open_receipt(self._receipts[sender], keys=self._keys)
        return content.report == report.digest(message)

    def _notify(self, member: Address, now: float) -> None:
        """Sends a member one notice, and retries it until the member has started and takes it."""
        receipt = self._receipts.get(member.peer_id)
        is_new = member.peer_id not in self._notify_at
        if receipt is not None and not self._is_sum:
            return  # it sends its report again, and a notice would make it give up the receipt
        self._notify_at[member.peer_id] = member
        if is_new:
            notice = Refusal("too_late") if receipt is None else Receipt(receipt)
            self._notices.add(partial(self._make_notice_attempt, member.peer_id, notice), now)

    def _make_notice_attempt(self, member: bytes, notice: Message) -> Try:
        return self._notify_at[member], notice, lambda *_: None

    def _end_soon_if_all_know(self, now: float) -> None:
        if self.missing is not None and not self.missing:
            self.hasten_alarm(_END, now + LINGER_SECONDS)


class MissingVisitors:
    """Finds the outbound-only peers that do not know their outcome. Call it with each reply of ``collector``.

    The learner cannot call these peers when its round ends, so it has to stay until they connect.
    """

    def __init__(self, collector: Collector) -> None:
        self._collector = collector
        self._dismissed: set[bytes] = set()
        self._with_roster: set[bytes] = set()

    def __call__(self, sender: bytes, reply: Message) -> None:
        if sender not in self._collector.addresses:
            return
        if isinstance(reply, RosterReply):
            self._with_roster.add(sender)
        elif isinstance(reply, Refusal) and not reply.retry:
            self._dismissed.add(sender)

    def round_over(self, keys: KeyRing) -> RoundOver | None:
        """Returns the machine that tells them, once the round is over; None if nobody is missing."""
        collector = self._collector
        manifest = collector.opened.manifest
        missing = {peer.peer_id for peer in collector.unfinished if not has_port(peer.host)} - self._dismissed
        for roster in collector.rosters.values():
            if len(roster.members) < manifest.minimum_size:  # its members end when they see it, and send no notice
                missing -= self._with_roster.intersection(roster.members)
        if not missing:
            return None
        return RoundOver(
            collector.envelope,
            keys=keys,
            until=manifest.limit,
            missing=missing,
            members=[member for roster in collector.rosters.values() for member in roster.members],
            receipts={member: collector.receipt_of(member) for member in collector.reports},
            join_deadline=manifest.deadlines.join,
        )
