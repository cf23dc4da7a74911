"""Takes a site through one round of an earlier invitation: the exchange of its peers, its vote, and its reports."""

import asyncio
import time

from p2p_labeldp.legacy.sites import votes
from p2p_labeldp.legacy.sites.site_round import SiteRound
from p2p_labeldp.legacy.sites.votes import Vote
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.endings import Changes, RoundEnd, Say
from p2p_labeldp.optional.sites.messages import Carry, Cast, Data, Decision, GetPeers, No, Record
from p2p_labeldp.optional.sites.opening import Round
from p2p_labeldp.optional.sites.routes import Routes
from p2p_labeldp.optional.sites.services import FAILURES, ServiceClient
from p2p_labeldp.optional.sites.site_state import SiteState
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import AnyMessage, Receipt, Refusal
from p2p_labeldp.user_io.wording import counted


class VotingSite:
    """One site in a round that it has verified. It has the methods of ``sites.site_host.SiteHost``."""

    def __init__(self, state: SiteState, agreed: Round, routes: Routes, learner: ServiceClient, say: Say) -> None:
        self._state, self._agreed, self._learner = state, agreed, learner
        self._study = state.sites.invitation.study
        self._peers = SiteRound(state, agreed, routes)
        self._show = Changes(say)

    def answer(self, sender: bytes, message: Record) -> Record:
        """Replies to the message of another site."""
        if isinstance(message, Carry):
            return self._peers.deliver(sender, message)
        return self._peers.records(message) if isinstance(message, GetPeers) else No("not in a round")

    async def run(self) -> RoundEnd:
        """Enters or resumes the round, and returns when it has ended for this site."""
        state, progress, agreed, peers = self._state, self._state.progress, self._agreed, self._peers
        why = "this site did not finish the exchange"
        if not progress.now.vote:
            end = time.strftime("%H:%M:%S %Z", time.localtime(progress.now.began + 3 * self._study.phase_seconds))
            sites, rows = len(agreed.line_up.members), counted(len(peers.rows), "row")
            self._show(f"in a round of {sites} sites with {rows} of this site, until {end}")
            cleared = await peers.exchange(progress.now.began)
            if cleared < len(peers.rows):
                why = peers.trouble()
                self._show(f"{cleared} of {rows} can report: {why}")
            send = cleared == len(peers.rows) or (cleared > 0 and state.attempts() >= self._study.attempts)
            progress.change(vote=messages.sign(Vote(agreed.opened.round_id, send), state.keys))
        decision, proof = await self._decision()
        receipts = await peers.report(self._deliver) if decision else 0
        peers.discard()
        if decision is False:
            progress.change(void=progress.now.void | {agreed.opened.round_id.hex(): proof})
        elif decision is None:
            why = "the study ended before this site saw enough votes"
        elif messages.verify(progress.now.vote, Vote)[1].send:
            why = "the learner did not accept the reports"
        else:
            why += ", and the other sites reported"
        return RoundEnd(decision is False, receipts, "" if receipts else why)

    async def _decision(self) -> tuple[bool | None, tuple[bytes, ...]]:
        agreed, members = self._agreed, self._agreed.line_up.members
        while time.time() < self._study.end:
            try:
                shown = (await self._learner.ask(Cast(self._state.progress.now.vote), Decision)).votes
                cast = votes.open_votes(shown, agreed.opened.round_id, members)
            except FAILURES as exc:
                self._show(f"no votes from the learner: {exc}. Trying again")
            else:
                if (decision := votes.decision(cast.values(), len(members))) is not None:
                    return decision, shown
                self._show(f"waiting for the votes of {agreed.line_up.sites.names(members.difference(cast))}")
            await asyncio.sleep(self._study.pulse)
        return None, ()

    async def _deliver(self, report: Carry) -> AnyMessage:
        while time.time() < self._study.end:
            try:
                reply = wire.decode((await self._learner.ask(report, Data)).body)
                if isinstance(reply, Receipt) or (isinstance(reply, Refusal) and not reply.retry):
                    return reply
            except FAILURES as exc:
                self._show(f"no receipt from the learner: {exc}. Trying again")
            await asyncio.sleep(self._study.pulse)
        return Refusal("too_late")
