"""Released methods that the main code no longer calls.

``old_names.METHODS`` adds each one to the class of its ``self``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from p2p_labeldp.network.host import Host
    from p2p_labeldp.protocol.address import Address
    from p2p_labeldp.protocol.learner.early_endings import EarlyEndings
    from p2p_labeldp.protocol.peer.timeouts import RetryingMachine

# Shortest and longest pause before a failed request is repeated, as shares of ``repeat_seconds``.
FASTEST_AGAIN, SLOWEST_AGAIN = 0.25, 0.75


def address(self: Address) -> Address:
    """Returns this address unchanged. The addresses of a local run once had a type of their own."""
    return self


def hasten(self: Host, alarm: str) -> None:
    """Makes a timer of the running state machine due now."""
    if self._machine is not None and self._broken is None:
        self._machine.hasten_alarm(alarm, self.now)
        self._settle()


def on_deliver(self: EarlyEndings, now: float) -> None:
    """Sends the roster or timetable again to members that did not reply or were not ready."""
    self._retries.on_beat(now)


def answer_by(self: RetryingMachine, now: float) -> float:
    """Returns when the ``patience`` for a call that is sent ``now`` ends."""
    return min(self.deadlines.exchange, now + self.patience)


def again(self: RetryingMachine, alarm: str, now: float, until: float) -> None:
    """Sets the timer that repeats a failed request, unless this would be after ``until``."""
    at = now + self.repeat_seconds * (FASTEST_AGAIN + (SLOWEST_AGAIN - FASTEST_AGAIN) * self.rng.random())
    if at < until:
        self.set_alarm(alarm, at)
