"""The learner of a study that is started again after it has saved its result, for the sites that have missed the end.

A site leaves its round only with the signed votes that decide it, and would otherwise ask until the study's last day.
So this learner shows it those votes again, and the receipts of its rows if there are any. It accepts no report, because
the key of the round is erased.
"""

import asyncio
import time

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.optional.sites import messages, opening, relay
from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.learner import Progress
from p2p_labeldp.optional.sites.messages import Apply, Data, Hello, InRound, Leave, Listed, No, Record, Status
from p2p_labeldp.optional.sites.saved import Saved
from p2p_labeldp.optional.sites.site_list import SiteList
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import PoolReply, SiteReceipts, SiteReports
from p2p_labeldp.protocol.round_outcome import Evidence
from p2p_labeldp.runtime.sockets.http import HttpServer


class EndedStudy:
    """Tells returning sites how the study has ended. Start ``server``, then await ``run``."""

    def __init__(self, invitation: Invitation, keys: Keys, progress: Saved[Progress], evidence: Evidence) -> None:
        assert progress.now.opening is not None
        self.server = HttpServer(keys.signing_key, self._handle, sender_rate=relay.SITE_RATE)
        self._study = invitation.study
        self._progress = progress
        self._sites = SiteList(invitation).newest(progress.now.sites)
        self._round = opening.verify(progress.now.opening, self._sites, keys)
        self._receipts = dict(evidence.receipts)

    @property
    def missing(self) -> str:
        """The names of the round's sites that have not said that they know their outcome; empty if there are none."""
        line_up = self._round.line_up
        return line_up.sites.names(line_up.members - self._progress.now.left)

    async def run(self) -> None:
        """Returns when no site of the round can be waiting any more."""
        while self.missing and time.time() < self._study.end:  # noqa: ASYNC110  changes a few times a day
            await asyncio.sleep(self._study.pulse)

    def _handle(self, sender: bytes, body: bytes) -> bytes:
        try:
            return messages.encode(self._reply(sender, messages.decode(body)))
        except (MalformedMessage, OSError) as exc:
            return messages.encode(No(str(exc) if isinstance(exc, MalformedMessage) else "it cannot write to its disk"))

    def _reply(self, sender: bytes, message: Record) -> Record:
        saved = self._progress.now
        is_member = sender in self._round.line_up.members
        match message:
            case Apply() | Listed():
                return Listed(self._sites.envelope)
            case Hello():
                return Status((), self._sites.number, over=True, ahead=message.clock - time.time())
            case InRound() if proof := saved.void.get(message.round_id.hex()):
                return Data(wire.encode(PoolReply(0.0, b"", proof)))
            case InRound() if is_member and message.round_id == self._round.opened.round_id:
                is_report = isinstance(wire.decode(message.body), SiteReports)
                return Data(wire.encode(self._receipts_of(sender)) if is_report else saved.decision)
            case Leave() if is_member:
                self._progress.change(left=saved.left | {sender})
                return Data()
            case _:
                return No("the study has ended")

    def _receipts_of(self, site: bytes) -> SiteReceipts:
        rosters = self._round.sites
        assert rosters is not None  # only such a round has a saved decision
        return SiteReceipts(tuple(self._receipts.get(row.hex(), b"") for row in rosters.rows[rosters.places[site]]))
