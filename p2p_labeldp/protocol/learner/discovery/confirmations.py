"""On a network that loses messages, the learner tells each peer again that it has the peer's record.

In a round with a grace period, a peer stays hidden from the others until the learner has confirmed its record
(``peer.joining.own_record``). If the record or the reply is lost, the peer waits for 10 s, then for 20 s, and so on,
because it cannot tell a loss from a learner with a long queue. The learner has the record by then and waits for gossip,
but no member of that cluster can know all others as long as one of them is hidden.

The learner knows its own queue, so it is the one to repeat. It sends the peer its own record in a ``Push`` until the
peer replies.

The learner cannot know which of its replies were lost. These rules keep a learner that is merely slow from making more
work for itself:

* It waits for ``TRUSTING_PERIODS``, in which gossip usually ends. They count from the moment when the last peer has
  joined, unless a request has timed out or the learner has restarted. Once a confirmation has had to be retried, it
  waits only for one period. That does not apply to the long periods of a large round, because there the peer's own
  retry comes sooner anyway.
* It leaves out every peer that has made a later request of the round by then, or that its whole cluster knows.
* ``Retries`` makes no further attempt while the learner's send queue is full.
"""

import math
from collections import deque
from collections.abc import Callable

from p2p_labeldp.protocol.gossip.directory import PeerEntry, address_of
from p2p_labeldp.protocol.messages import TOPIC, AnyMessage, Push
from p2p_labeldp.runtime.address import has_port
from p2p_labeldp.runtime.machine import MAX_SECONDS_A_SEND
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try, is_final

TRUSTING_PERIODS = 5
TRIES = 8  # a limit, because a record can name the address of a host that is not in the round
MAX_PENDING = 512  # pushes in flight; a lost one keeps its place until it is retried
_DUE_ALARM = "confirm"
_RETRY_ALARM = "confirm again"


class RecordConfirmations:
    """Sends stored records back to their signers.

    Args:
        period: Seconds of a gossip period.
        on_progress: Called with ``now`` when a peer may only just have come out of hiding.
    """

    def __init__(self, machine: Outbox, *, period: float, on_progress: Callable[[float], None]) -> None:
        self._machine = machine
        self._period = period
        self._on_progress = on_progress
        self._retries = Retries(
            machine, _RETRY_ALARM, RetryPolicy(beat=period / 2, patience=2 * period, at_once=MAX_PENDING)
        )
        self._waiting: deque[tuple[float, PeerEntry]] = deque()  # records and when they were stored, in that order
        self._pending: set[bytes] = set()  # records that wait, or are being sent
        self._maybe_hidden: set[bytes] = set()
        self._wait_periods = TRUSTING_PERIODS
        self._waits_from = math.inf  # as long as no request has timed out

    def begin_wait(self, now: float) -> None:
        """Confirms records from now on even without a sign of loss, because a hidden peer would hold up the round."""
        self._waits_from = min(self._waits_from, now)
        self._send_due(now)

    def add(self, entries: list[PeerEntry], now: float) -> None:
        """Takes records that are new or were sent again. They must be stored, because their peers will rely on that."""
        for entry in entries:
            if has_port(entry.content.host):
                self._maybe_hidden.add(entry.signer)
                if entry.envelope not in self._pending:
                    self._pending.add(entry.envelope)
                    self._waiting.append((now, entry))
        self._send_due(now)

    def note_visible(self, peer_id: bytes) -> None:
        """Notes that a peer is not hidden: it has made a request which no hidden peer makes, or others know it."""
        self._maybe_hidden.discard(peer_id)

    def end(self) -> None:
        """Stops, because the roster confirms the record too."""
        self._waiting.clear()
        self._machine.clear_alarm(_DUE_ALARM)
        self._retries.stop()

    def _send_due(self, now: float) -> None:
        while self._waiting:
            stored_at, entry = self._waiting[0]
            waits_from = stored_at if self._machine.has_seen_loss else max(stored_at, self._waits_from)
            due_at = waits_from + self._wait_periods * self._period
            if now < due_at:
                look_again_at = now + max(self._period, (now - stored_at) / 2)
                self._machine.set_alarm(_DUE_ALARM, min(due_at, look_again_at), self._send_due)
                return
            self._waiting.popleft()
            self._confirm(entry, now)

    def _shorten_wait(self) -> None:
        if self._wait_periods > 1 and self._period < MAX_SECONDS_A_SEND:
            self._wait_periods = 1
            self._machine.hasten_alarm(_DUE_ALARM, 0.0)  # at once

    def _confirm(self, entry: PeerEntry, now: float) -> None:
        tries_left = TRIES

        def on_reply(reply: AnyMessage | None, _reason: str, now: float) -> None:
            if is_final(reply):
                self._pending.discard(entry.envelope)
            if reply is not None:
                self._on_progress(now)

        def make_attempt() -> Try | None:
            nonlocal tries_left
            if not tries_left or entry.signer not in self._maybe_hidden:
                self._pending.discard(entry.envelope)
                return None
            if tries_left < TRIES:
                self._shorten_wait()
            tries_left -= 1
            return address_of(entry), Push(entry.content.round_id, TOPIC, (entry.envelope,)), on_reply

        self._retries.add(make_attempt, now)
