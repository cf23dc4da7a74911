"""The first step of the learner's round: it finds out who takes part, and decides when joining is over.

The flip probability of a cluster depends on its size, and each peer selects from a fixed list of members. So the
learner has to know the members before any label is used:

1. A new peer requests the signed manifest, and names its own address in the request.
2. The learner collects the signed record of each peer, which names the peer's cluster (``peer_discovery``). It first
   asks the peers that have requested the manifest.
3. At the join deadline, ``roster_signer`` turns the records into rosters.

If the manifest names the number of expected peers, its ``quorum``, the learner need not wait for the deadline. Suppose
that it expects 100 peers within ten minutes, and all have joined after one. It then lets gossip finish
(``gossip_survey``), signs the rosters, and sends them to the members itself (``early_endings``). A peer that comes
after that is told that joining is over. In a round with relaying, the learner's operator can also end joining without
the quorum (``early_start``).

In a round with relaying, the rosters leave out the outbound-only peers that have stopped coming (``attendance``). Until
it is clear who they are, the learner signs nothing, also after the join deadline (``postponement``).

After a restart the learner still has the addresses and records of the peers. It requests what it lacks. If the join
deadline has passed meanwhile, it signs the rosters a few gossip periods later.
"""

import math
import random
from collections.abc import Callable, Iterable

from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.learner.discovery.attendance import Attendance
from p2p_labeldp.protocol.learner.discovery.confirmations import RecordConfirmations
from p2p_labeldp.protocol.learner.discovery.gossip_survey import GossipSurvey
from p2p_labeldp.protocol.learner.discovery.peer_discovery import PeerDiscovery
from p2p_labeldp.protocol.learner.discovery.peer_records import PeerRecords
from p2p_labeldp.protocol.learner.discovery.postponement import DelayCause, Postponement, RosterDelay
from p2p_labeldp.protocol.messages import Digest, Done, GetManifest, ManifestReply, Message, Push
from p2p_labeldp.protocol.stored_events import Heard, Recorded, Visited
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.outbox import Outbox

RECOVERY_PERIODS = 3  # gossip periods after a restart in which the learner collects the peer records again


class LearnerJoining:
    """Lets peers join, and owns their records and the alarms. ``Collector`` explains the arguments that are not listed.

    Args:
        is_gathering: Whether peers can still join, which ends with the rosters or with the round.
        on_newcomer: Called with the request of a peer that may still join, before the peer gets the manifest.
        on_deadline: Called when joining is over, so that the rosters are signed.
    """

    def __init__(
        self,
        out: Outbox,
        context: LearnerRoundContext,
        *,
        rng: random.Random,
        is_gathering: Callable[[], bool],
        on_newcomer: Callable[[GetManifest, bytes, float], None],
        on_deadline: Callable[[float], None],
    ) -> None:
        opened = context.opened
        self._out = out
        self._envelope = context.envelope
        self._opened = opened
        self.is_gathering = is_gathering
        self._on_newcomer = on_newcomer
        self._on_deadline = on_deadline
        manifest = opened.manifest
        self._deadlines = manifest.deadlines
        self._period = manifest.gossip_period
        self.fan_out = context.fan_out
        self._join_due = self._deadlines.join
        self._last_signing = manifest.last_roster_at - manifest.mail  # so that every member still connects in time
        self._is_overdue = False  # whether the join deadline has passed while the rosters are put off

        self.records = PeerRecords(mail=bool(manifest.mail))
        self.attendance = Attendance(out, mail=manifest.mail, absent=self.records.left_out)
        self.survey = GossipSurvey(
            machine=out,
            records=self.records,
            opened=opened,
            rng=rng,
            finished=self._on_gossip_finished,
            overdue=self._on_gossip_overdue,
            known=self._on_known_by_gossip,
        )
        self._confirmations = RecordConfirmations(out, period=self._period, on_progress=self.survey.note_progress)
        self.discovery = PeerDiscovery(
            out,
            context,
            census=self.records,
            rng=rng,
            all_there=self.end_early,
            late=lambda now: len(self.attendance.update_late(now)),
            stored=self._confirmations.add if context.fan_out else lambda _entries, _now: None,
        )
        self._postponement = Postponement(self.attendance, self.records, manifest, has_quorum=self.discovery.has_quorum)

        out.on_alarm("pull", self.discovery.on_pull)
        out.on_alarm("final pull", self._on_final_pull)
        out.on_alarm("join", self._on_join_alarm)

    def admits_newcomers(self) -> bool:
        """Whether joining is open, and does not merely wait for gossip to finish."""
        return self.is_gathering() and self.survey.began is None

    def recall(self, event: Heard | Recorded | Visited) -> None:
        """Applies a stored event of joining after a restart."""
        match event:
            case Heard():
                self.discovery.recall(event)
            case Recorded():
                self.discovery.recall_records(event)
            case Visited():
                self.attendance.recall(event)

    def end(self) -> None:
        """Stops all requests, because joining or the whole round is over."""
        self.discovery.end()
        self._confirmations.end()

    def start(self, now: float, *, restarted: bool, listened: float = 0.0) -> None:
        """Begins joining, or continues it after a restart. ``Collector`` explains ``listened``."""
        if restarted:
            self.attendance.resume(self.records.ids_without_port() - self.records.gone)
            self.discovery.resume(now, listened=listened)
            self._confirmations.begin_wait(now)
        if self.fan_out:  # restored records, whose peers may have missed the reply and now retry only rarely
            self._confirmations.add([entry for cluster in self.records for entry in self.records.members(cluster)], now)
        self._set_alarms(now, restarted=restarted)

    def _set_alarms(self, now: float, *, restarted: bool) -> None:
        if restarted:
            first_pull = now
            self._join_due = max(self._deadlines.join, now + RECOVERY_PERIODS * self._period)
        else:
            first_pull = now + self._period
            self._join_due = self._deadlines.join
        self._out.set_alarm("pull", first_pull)
        self._out.set_alarm("final pull", self._join_due - self._period / 2)
        self._out.set_alarm("join", self._join_due)

    def reply_with_manifest(self, message: GetManifest, sender: bytes, now: float, *, is_rostered: bool) -> Message:
        """Admits peers until all expected ones have joined. A later one is told a time at which joining is over."""
        if self.is_gathering():
            has_quorum = self.survey.began is not None
            is_late = has_quorum and not self.records.has(sender)
            if not is_late:
                self._on_newcomer(message, sender, now)
                self.discovery.note(Address(sender, message.host, message.port), now)
        else:
            is_late = not is_rostered

        elapsed = max(now, self._deadlines.join) if is_late else now
        return ManifestReply(self._envelope, elapsed, self.fan_out)

    def take_record(self, message: Push, sender: bytes, now: float) -> Message:
        """Takes a peer's own record. In a round with a grace period, ``Done`` says that the learner has stored it."""
        reply = self.discovery.take_record(message, now)
        if self.records.has_no_port(sender):
            self.attendance.note_record(sender, now)
        elif self.fan_out and self.records.has(sender):
            self.survey.note_progress(now)  # the sender was still hidden
            entry = self.records.find(sender)
            if self._opened.manifest.grace_period and reply == Done() and entry is not None:
                self._confirmations.add([entry], now)  # also if it has restarted with the same record
        self._note_presence(sender, now)
        return reply

    def introduce(self, digest: Digest, sender: bytes) -> Message:
        """Names members to a peer that has begun to gossip without a bootstrap peer."""
        self._confirmations.note_visible(sender)
        return self.discovery.introduce(digest, sender)

    def note_roster_request(self, sender: bytes, now: float) -> None:
        """Notes that a peer has asked for its roster, which shows that it is still there."""
        self._confirmations.note_visible(sender)
        if self.records.has_no_port(sender):
            self.attendance.note_poll(sender, now)
        self._note_presence(sender, now)

    def _note_presence(self, peer_id: bytes, now: float) -> None:
        """Notes that a peer waits for its roster. That can complete the quorum, or show who else is absent."""
        waits_for_roster = self.is_gathering() and self.records.has(peer_id)
        if not (self._opened.manifest.mail and waits_for_roster):
            return
        if self.records.has_no_port(peer_id):
            self.attendance.note_visit(peer_id, now)
        else:
            self.attendance.note_request(peer_id, now)
        if self._is_overdue:
            if not self._postponement.holds_rosters(now):
                self._out.clear_alarm("join")
                self._on_deadline(now)
        elif self.discovery.can_end_early(now):
            self.end_early(now)
        elif now < self._deadlines.join:
            self._postponement.cancel()

    def find_delay(self, now: float) -> RosterDelay | None:
        """Returns why there are no rosters yet, if the reason is that peers are missing which have joined."""
        if not self.admits_newcomers():
            return None
        delay = self._postponement.find_delay(now)
        if delay is not None:
            latest = max(self._last_signing, self._deadlines.join)
            is_anybody_coming = now < delay.until + self._opened.manifest.mail
            return delay._replace(until=min(delay.until, latest) if is_anybody_coming else latest)
        lacking = self.discovery.count_lacking_returns(now)
        if not lacking:
            return None
        goes_on_at = min(self.discovery.foresee_early_end() or math.inf, self._deadlines.join)
        return RosterDelay(DelayCause.QUORUM, lacking, until=goes_on_at)

    def _on_final_pull(self, now: float) -> None:
        self.discovery.on_final_pull(now)
        if self.fan_out:
            self.survey.ask_all(now)

    def end_early(self, now: float) -> None:
        """Ends the join phase before its deadline, because all expected peers have joined, or lets gossip finish."""
        if not self.admits_newcomers() or self._postponement.holds_rosters(now):
            return
        if self.fan_out and list(self.records):  # there is no gossip if all peers are outbound-only
            self.survey.begin(now)
            self._confirmations.begin_wait(now)
        else:
            self._out.clear_alarm("final pull")
            self._out.hasten_alarm("join", now)

    def _on_known_by_gossip(self, members: Iterable[bytes]) -> None:
        for member in members:
            self._confirmations.note_visible(member)

    def _on_gossip_finished(self, now: float) -> None:
        """Signs the rosters in half a period, because a peer checks them only for members that it has known so long."""
        if self.survey.began is not None:
            self._out.clear_alarm("final pull")
            self._out.hasten_alarm("join", now + self._period / 2)

    def _on_gossip_overdue(self, now: float) -> None:
        self._out.hasten_alarm("final pull", now)
        self._out.hasten_alarm("join", now + self._period / 2)

    def _on_join_alarm(self, now: float) -> None:
        """Ends joining. A learner that was suspended first catches up with the members, as it does after a restart."""
        was_frozen = now > self._join_due + waiting.PAUSE_SECONDS
        if self._opened.manifest.grace_period and was_frozen:
            self._is_overdue = False
            self._set_alarms(now, restarted=True)
        elif self._deadlines.join <= now < self._last_signing and self._postponement.holds_rosters(now):
            self._is_overdue = True
            self._join_due = self._last_signing
            self._out.set_alarm("join", self._last_signing)
        else:
            self._on_deadline(now)
