"""One row of a site's table in a round. It is a member of a roster, but its site sends and receives its messages."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import SHORT_ID, Event, Outcome, Reason
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, OpenedManifest
from p2p_labeldp.protocol.messages import Report
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.stored_events import EndedIn, JoinedAs
from p2p_labeldp.randomness import Randomness


@dataclass(frozen=True, slots=True, kw_only=True)
class RowSetup:
    """What a row brings to a round. ``ledger`` has all earlier releases of its label."""

    example: Example
    keys: KeyRing
    randomness: Randomness
    ledger: Ledger


class RowMember:
    """A row that has its roster. Events with its ``name`` belong into the row's own state file."""

    def __init__(self, row: RowSetup, roster: OpenedRoster, opened: OpenedManifest) -> None:
        self.name = row.keys.peer_id.hex()
        self.roster = roster
        self._row = row
        self._opened = opened
        self._label_id = row.example.label_id
        self.exchange = Exchange(
            roster=roster,
            example=row.example,
            num_classes=len(opened.label_space),
            keys=row.keys,
            randomness=row.randomness,
            round_key=opened.manifest.round_key,
            flipped=row.ledger.flipped(self._label_id),
        )

    @property
    def released_here(self) -> bool:
        """Whether the label was spent in this roster before the site started."""
        return self._row.ledger.holds(self._label_id, round_id=self._opened.round_id, roster=self.roster.digest)

    def objection(self, *, void: Collection[bytes], state_id: bytes) -> str | None:
        """Returns why the row must not take part, or None. ``void`` has the ids of rounds known to be aborted.

        A site that has lost its state has also forgotten its vote, and could equivocate by signing a second one. Its
        new state has another id than the one in the roster.
        """
        if self.roster.adversary != "malicious" or self.roster.listed_state_id(self._row.keys.peer_id) != state_id:
            return "the roster was made for another state of this site, which may have voted already"
        allowed = {round_id.hex() for round_id in void}
        if self.released_here:
            allowed.add(self._opened.round_id.hex())
        if self._row.ledger.rounds(self._label_id) - allowed:
            return "this site has exchanged labels in another round, and has no proof that the sites voted to cancel it"
        earlier = self._row.ledger.flip_probability(self._label_id)
        flip = self.roster.flip_probability
        if earlier not in (None, flip):
            return f"this site has flipped its labels with probability {earlier:g}, but the round has {flip:g}"
        return None

    def release(self, now: float, *, void: Collection[bytes]) -> Iterator[Event]:
        """Yields the events that spend the label in this roster, unless they are stored already."""
        if self.released_here:
            return
        manifest = self._opened.manifest
        yield JoinedAs(
            peer=self.name,
            at=now,
            cluster=self.roster.cluster,
            id=self.name[:SHORT_ID],
            round_id=self._opened.round_id,
            label_id=self._label_id,
            host="",
            port=0,
            sequence=0,
            over_by=manifest.opened + manifest.deadlines.report + GRACE_SECONDS,
            void=tuple(sorted(void)),
        )
        yield self.exchange.release(peer=self.name, now=now, label_space=self._opened.label_space.digest)

    def report(self, sealed_label: bytes) -> bytes:
        """Returns the row's sealed report with the sealed label of its selected member."""
        features = self._row.example.features
        key = self._opened.manifest.round_key
        return report.make(features, sealed_label, roster=self.roster, keys=self._row.keys, round_key=key).sealed

    def ending(self, *, sealed: bytes, receipt: bytes, reason: Reason, now: float) -> EndedIn:
        """Returns the row's outcome. ``sealed`` is its report, if it has sent one; ``reason`` says why it has not."""
        round_id = self._opened.round_id
        outcome = Outcome.ABSTAINED
        why: Reason | None = reason
        if sealed:
            sent = Report(round_id, self.roster.digest, sealed)
            try:
                report.check_receipt(receipt, sent, keys=self._row.keys, learner=self._opened.learner)
                outcome = Outcome.REPORTED
                why = None
            except ProtocolError:
                outcome = Outcome.FAILED
                why = Reason.NO_RECEIPT
        kept = receipt if outcome is Outcome.REPORTED else b""
        return EndedIn(peer=self.name, at=now, outcome=outcome, reason=why, round_id=round_id, receipt=kept)
