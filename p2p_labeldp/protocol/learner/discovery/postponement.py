"""Decides whether the rosters must wait although joining could end, in a round with relaying.

Members spend their labels when they accept a roster, so it should list no peers that have gone for good. The learner
therefore puts the rosters off in three cases, until the peers in question have returned or are absent (``attendance``):

* Some peer has been away long enough to be absent, but an outage of the learner's network may be the reason.
* So many members of a cluster are silent that it could not report without them.
* The quorum has joined, but a silent peer will be absent within three minutes. Each missing member costs the others
  about one report, so this short wait is worth it, for example for a closed window in a seminar.

One absent peer can also leave its cluster below the minimum size, so that none of its members could report. The rosters
then wait for it too, until it has been away twice as long as an absent peer.

Among people who come and go, somebody is always missing, so the learner could find a new reason for ever. It therefore
waits only for the peers that it has not heard since the wait began. As long as others get through, each of those soon
returns or is absent, however long the grace period is.
"""

import math
from collections.abc import Callable
from enum import Enum, auto
from typing import NamedTuple

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.protocol.learner.discovery.attendance import ABSENT_AFTER_INTERVALS, SOON_LATE_SECONDS, Attendance
from p2p_labeldp.protocol.learner.discovery.peer_records import PeerRecords
from p2p_labeldp.protocol.manifest import Manifest

_SHORT_WAIT_SECONDS = ABSENT_AFTER_INTERVALS * SOON_LATE_SECONDS


class DelayCause(Enum):
    """Why the rosters wait."""

    OUTAGE = auto()  # peers are overdue, but the learner may have been unreachable
    SILENCE = auto()  # a roster that listed the silent peers would lose reports
    SIZE = auto()  # a cluster has the minimum size only with peers that are absent
    QUORUM = auto()  # all expected peers have joined, but some of them are late, so joining goes on


class RosterDelay(NamedTuple):
    """For how many ``peers`` the rosters wait, and ``until`` when if others keep coming. It is for the operator."""

    cause: DelayCause
    peers: int
    until: float


class Postponement:
    """Knows since when the rosters have waited, and finds the peers for which they still do."""

    def __init__(
        self, attendance: Attendance, records: PeerRecords, manifest: Manifest, *, has_quorum: Callable[[float], bool]
    ) -> None:
        self._has_quorum = has_quorum
        self._attendance = attendance
        self._records = records
        self._tolerated_loss = manifest.tolerated_loss
        self._minimum_size = manifest.minimum_size
        self._began_at: float | None = None

    def holds_rosters(self, now: float) -> bool:
        """Whether the rosters must wait. Call it whenever joining could end; the first call begins the wait."""
        if self._began_at is None:
            self._began_at = now
        # After an outage all peers are in doubt, and listing them at the return of each would take quadratic time.
        longest_away = next(iter(self._attendance.update_late(now)), None)
        if longest_away and self._is_unheard(longest_away) and self._attendance.is_in_doubt(longest_away, now):
            return True
        return self.find_delay(now) is not None

    def cancel(self) -> None:
        """Forgets the wait, because joining cannot end now anyway."""
        self._began_at = None

    def find_delay(self, now: float) -> RosterDelay | None:
        """Returns why the rosters wait, or None if they do not."""
        if self._began_at is None:
            return None
        attendance = self._attendance
        unheard = set(filter(self._is_unheard, attendance.find_silent_peers(now)))

        in_doubt = {peer_id for peer_id in unheard if attendance.is_in_doubt(peer_id, now)}
        soon = self._began_at + _SHORT_WAIT_SECONDS if self._has_quorum(now) else -math.inf
        soon_absent = {peer_id for peer_id in unheard if attendance.foresee_absence(peer_id) <= soon}
        awaited = in_doubt or soon_absent or self._find_needed_peers(unheard)
        if not awaited:
            return self._find_delay_for_size(attendance.find_recently_absent(now, heard_before=self._began_at))
        cause = DelayCause.OUTAGE if in_doubt else DelayCause.SILENCE
        return RosterDelay(cause, len(awaited), until=max(map(attendance.foresee_absence, awaited)))

    def _find_delay_for_size(self, absent: dict[bytes, float]) -> RosterDelay | None:
        """Returns the wait for those of the ``absent`` peers that would bring their cluster to the minimum size."""
        if not absent:
            return None
        awaited: set[bytes] = set()
        for cluster, entries in self._records.by_cluster().items():
            absent_members = self._records.left_out_of(cluster).intersection(absent)
            if 0 < len(entries) < self._minimum_size <= len(entries) + len(absent_members):
                awaited |= absent_members
        if not awaited:
            return None
        return RosterDelay(DelayCause.SIZE, len(awaited), until=max(absent[peer_id] for peer_id in awaited))

    def _is_unheard(self, peer_id: bytes) -> bool:
        """Whether a peer has made no request since the wait began."""
        return self._began_at is not None and self._attendance.last_heard(peer_id) < self._began_at

    def _find_needed_peers(self, missing: set[bytes]) -> set[bytes]:
        """Returns those of the missing peers whose cluster lacks more members than its roster could lose."""
        needed: set[bytes] = set()
        if not missing:
            return needed
        for entries in self._records.by_cluster().values():
            size = len(entries)
            missing_members = missing.intersection(entry.signer for entry in entries)
            if missing_members and size - len(missing_members) < holding_minimum(size, self._tolerated_loss):
                needed |= missing_members
        return needed
