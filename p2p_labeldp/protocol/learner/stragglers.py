"""Limits how long the learner waits for the members of clusters that form no pool.

A cluster with a pool decides by itself when it is done (``cluster_pool``). Two kinds of members have no such cluster:
those under the rule of 0.2.0, who report without a pool, and those of a cluster that is too small, who only have to
fetch their roster. One of them could hold up a round with a grace period until its limit, so the wait for them has its
own alarm.
"""

from collections.abc import Iterable

from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.outbox import Outbox

_ALARM = "stragglers"


class Stragglers:
    """Knows whose reports are missing from the rosters without a pool, and whether the wait for them is over."""

    def __init__(self, out: Outbox, *, deadlines: Deadlines) -> None:
        self._out = out
        self._deadlines = deadlines
        self._unreported: set[bytes] = set()
        self.are_given_up = False
        out.on_alarm(_ALARM, self._give_up)

    @property
    def have_all_reported(self) -> bool:
        """Whether no report is missing from a roster without a pool."""
        return not self._unreported

    @property
    def awaited(self) -> frozenset[bytes]:
        """The members for whose reports the learner still waits."""
        return frozenset(() if self.are_given_up else self._unreported)

    def expect(self, members: Iterable[bytes]) -> None:
        """Waits for the reports of these members."""
        self._unreported.update(members)

    def forget(self, member: bytes) -> None:
        """Stops waiting for a member, because it has reported or left."""
        self._unreported.discard(member)

    def start_alarm(self) -> None:
        """Waits until shortly after the report deadline at most. Only a grace period makes a round last longer."""
        self._out.set_alarm(_ALARM, self._deadlines.report + GRACE_SECONDS)

    def shorten_wait(self, now: float, *, has_timetable: bool) -> None:
        """Shortens the wait if the last step of these members has begun. Call it only after the rosters are signed.

        That step is the timetable or, for a cluster that is too small, the delivery of its roster.
        """
        if self.have_all_reported or has_timetable:
            self._out.hasten_alarm(_ALARM, now + waiting.GONE_SECONDS)

    def _give_up(self, _now: float) -> None:
        self.are_given_up = True
