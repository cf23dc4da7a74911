"""Lets the operator of a round with relaying end joining before all expected peers (the ``quorum``) have joined.

One student of twelve who stays away would otherwise hold up the round for two hours. The manifest stays as it is,
because an outbound-only peer accepts its roster whenever the learner has one. Two things must be ruled out first, since
joining cannot be opened again:

* At least one roster must have the minimum size. Otherwise every member would refuse, and the round would be lost.
* A peer that accepts connections takes an early roster only in a round with a quorum, and in a single cluster only if
  that quorum is there (``peer.joining.early_phases``). The other members would wait for it until the join deadline.

Peers that have fallen silent (``attendance``) are left out, and keep their labels. A roster that listed them would wait
for them, and would fail if they were too many. Peers that are away, but still have time to return, stay in it.
"""

from collections.abc import Callable
from dataclasses import dataclass

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol.gossip.directory import PeerEntry
from p2p_labeldp.protocol.learner.discovery.attendance import Attendance
from p2p_labeldp.protocol.learner.discovery.peer_records import PeerRecords
from p2p_labeldp.protocol.learner.rosters import merging
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.user_io.wording import counted


@dataclass(frozen=True, slots=True, kw_only=True)
class Presence:
    """Who has joined a round.

    Args:
        present: Ids of the peers that count as joined, because they are online or may still be away.
        silent: Ids of the peers without which an early start would go on. A closed window that is not late yet is also
            in ``present``.
        away: Ids of the other peers of ``present`` that stayed online and have been closed.
        expected: The number of expected peers; 0 if the manifest names none.
    """

    present: tuple[bytes, ...] = ()
    silent: tuple[bytes, ...] = ()
    away: tuple[bytes, ...] = ()
    expected: int = 0

    @property
    def starting(self) -> int:
        """Number of peers with which an early start would go on."""
        return len(set(self.present).difference(self.silent))


class EarlyStartControl:
    """Says who has joined, and ends joining on request.

    Args:
        is_joining: Whether new peers are still admitted.
        end_joining: Called with ``now``. It does what the learner does when all expected peers have joined.
    """

    def __init__(
        self,
        *,
        opened: OpenedManifest,
        records: PeerRecords,
        attendance: Attendance,
        is_joining: Callable[[], bool],
        end_joining: Callable[[float], None],
    ) -> None:
        self._manifest = opened.manifest
        self._clustering = opened.clustering
        self._records = records
        self._attendance = attendance
        self._end_joining = end_joining
        self.is_joining = is_joining

    def presence(self, now: float) -> Presence:
        """Returns who has joined. Once joining is over, nobody counts as silent or away."""
        listed = (entry.signer for entries in self._records.by_cluster().values() for entry in entries)
        present = [peer_id for peer_id in listed if peer_id not in self._records.gone]
        if not self.is_joining():
            return Presence(present=tuple(present), expected=self._manifest.quorum)
        late = self._attendance.update_late(now)
        silent = self._silent_peers(now)
        return Presence(
            present=tuple(peer_id for peer_id in present if peer_id not in late),
            silent=tuple(sorted(silent)),
            away=tuple(sorted(self._attendance.update_stopped(now) - silent)),
            expected=self._manifest.quorum,
        )

    def grouping(self, now: float) -> merging.Grouping:
        """Returns the rosters that ``start`` would give."""
        return merging.group(self._present_records(now), self._clustering, self._manifest.minimum_size)

    def check(self, now: float) -> None:
        """Raises ``ConfigurationError`` if the round cannot start now. Call it only while joining lasts."""
        if not self._manifest.mail:
            raise ConfigurationError("only a round with exchange.mail can start before its quorum or its deadline")

        peer_count = self.presence(now).starting
        grouping = self.grouping(now)
        if not grouping.usable_sizes:
            why = self._why_no_roster(grouping, peer_count)
            raise ConfigurationError(f"too early to start with {counted(peer_count, 'peer')}: {why}; wait for more")

        with_port = sum(len(self._records.members(cluster)) for cluster in self._records)
        lacks_quorum = self._clustering.count == 1 and peer_count < self._manifest.quorum
        if with_port and (lacks_quorum or not self._manifest.quorum):
            raise ConfigurationError(
                f"the round cannot start early, because {counted(with_port, 'peer')} with an open port would refuse the"
                " roster; wait until joining ends"
            )

    def _why_no_roster(self, grouping: merging.Grouping, peer_count: int) -> str:
        minimum_size = self._manifest.minimum_size
        if grouping.is_declined:
            return f"no cluster has {minimum_size} members, and merging them would leave a single roster"
        if peer_count >= minimum_size:
            return f"no cluster has {minimum_size} members"
        return f"a roster needs {minimum_size} members"

    def start(self, now: float) -> None:
        """Ends joining without the silent peers, unless it is over already. Raises what ``check`` raises."""
        if not self.is_joining():
            return
        self.check(now)
        for peer_id in self._silent_peers(now):
            self._attendance.leave_out(peer_id)
        self._end_joining(now)

    def _silent_peers(self, now: float) -> set[bytes]:
        if not self.is_joining():
            return set()
        return (self._attendance.find_silent_peers(now) | self._records.left_out) - self._records.gone

    def _present_records(self, now: float) -> dict[int, list[PeerEntry]]:
        missing = self._silent_peers(now) | self._records.gone
        return {
            cluster: [entry for entry in entries if entry.signer not in missing]
            for cluster, entries in self._records.by_cluster().items()
        }
