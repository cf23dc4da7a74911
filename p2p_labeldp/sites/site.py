"""Runs one site of a study: it applies, waits in the lobby, takes part in a round, votes and sends its reports.

If the sites vote to repeat the round, the site returns to the lobby. Each step is on disk before the next begins, so
the same command continues after a crash or a signal.
"""

import asyncio
import time
from collections.abc import Sequence
from contextlib import AsyncExitStack, suppress

import msgspec

from p2p_labeldp.errors import LabelAlreadyReleased, PrivacyError
from p2p_labeldp.network.http import HttpClient
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import AnyMessage, Place, Receipt, Refusal
from p2p_labeldp.sites import messages, opening, votes
from p2p_labeldp.sites.endings import Changes, Ending, Exit, Say, counted, first_of
from p2p_labeldp.sites.messages import Carry, Cast, Data, Decision, GetPeers, Leave, No, Ping, Record
from p2p_labeldp.sites.opening import Round
from p2p_labeldp.sites.routes import Routes
from p2p_labeldp.sites.services import FAILURES, ServiceClient
from p2p_labeldp.sites.site_list import Application
from p2p_labeldp.sites.site_lobby import SiteLobby
from p2p_labeldp.sites.site_round import SiteRound
from p2p_labeldp.sites.site_state import SiteState
from p2p_labeldp.sites.votes import Vote


async def take_part(
    state: SiteState, *, name: str, place: Place | None, bind: str | None = None, say: Say, stopped: asyncio.Event
) -> Ending:
    """Runs a site until the study has ended for it, or until ``stopped``.

    Args:
        state: The site's state, with its rows.
        name: Its name in the invitation.
        place: Address at which other sites reach it; None if it has no open port.
        bind: Address to listen on. By default this is the host of ``place``.
        say: Shows progress.
        stopped: Interrupts the site. The next start continues.
    """
    invitation, keys = state.sites.invitation, state.keys
    study, peers = invitation.study, tuple((row.keys.peer_id, row.cluster) for row in state.rows)
    application = Application(invitation.digest, name, keys.sealing_public, place, peers)
    admitted = state.sites.sites.get(keys.peer_id)
    if admitted is not None and msgspec.structs.replace(admitted, peers=tuple(sorted(admitted.peers))) == application:
        application = admitted  # version 0.1.0 did not sort the peers, and the site must stay admitted
    for warning in state.warnings:
        say(f"warning: {warning}")
    async with AsyncExitStack() as stack:
        services = [(study.learner, invitation.learner), *zip(study.relays, invitation.relays, strict=True)]
        learner, *relays = [await stack.enter_async_context(ServiceClient(*service, keys)) for service in services]
        # Fetching has separate clients: otherwise outgoing letters could use up all connections, and none is fetched.
        mailboxes = [await stack.enter_async_context(ServiceClient(*service, keys)) for service in services[1:]]
        client = await stack.enter_async_context(HttpClient())
        site = Site(state, application, learner=learner, relays=relays, client=client, say=say)
        stack.push_async_callback(site.routes.server.close)
        if place is not None:
            await site.routes.server.start(bind or place.host, place.port)
        try:
            ending = await first_of(site.run(), stopped.wait(), *map(site.fetch, mailboxes))
        except PrivacyError as exc:
            return Ending(Exit.REFUSED, f"refused: {exc}. {site.labels()}. Tell the office")
        except OSError as exc:
            return Ending(Exit.FAULT, f"failed: {exc}. {site.labels()}. Repair that, and run the same command")
        interrupted = Ending(Exit.STOPPED, f"stopped by a signal. {site.labels()}. The same command continues")
        return ending or state.progress.now.ending or interrupted


class Site:
    """One running site. ``take_part`` creates it."""

    def __init__(
        self,
        state: SiteState,
        application: Application,
        *,
        learner: ServiceClient,
        relays: Sequence[ServiceClient],
        client: HttpClient,
        say: Say,
    ) -> None:
        self.routes = Routes(
            keys=state.keys, sites=lambda: state.sites, answer=self._answer, client=client, relays=relays
        )
        self._state = state
        self._study = state.sites.invitation.study
        self._learner = learner
        self._show = Changes(say)
        self._lobby = SiteLobby(state, application, learner, self.routes, say)
        self._round: SiteRound | None = None

    def _answer(self, sender: bytes, message: Record) -> Record:
        if isinstance(message, Ping):
            return self._lobby.pong(message)
        if isinstance(message, Carry) and self._round is not None:
            return self._round.deliver(sender, message)
        if isinstance(message, GetPeers) and self._round is not None:
            return self._round.records(message)
        return No("not in a round")

    async def fetch(self, relay: ServiceClient) -> None:
        """Waits until this site is admitted, then fetches and answers the letters that the relay receives for it."""
        while self._state.keys.peer_id not in self._state.sites.sites:  # noqa: ASYNC110  changes once a pulse at most
            await asyncio.sleep(self._study.pulse / 10)
        await self.routes.fetch(relay)

    def labels(self, *, final: bool = False) -> str:
        """Returns a sentence on whether the site's labels are spent. Set ``final`` once the round's vote is over."""
        state = self._state
        if state.progress.now.opening is not None and not final:
            return "Labels stay in the current round"
        if spent := state.spent():
            return f"{spent} of {counted(len(state.rows), 'label')} spent"
        return "Labels free for this study" if state.attempts() else "Labels free"

    async def run(self) -> Ending:
        """Takes part in rounds until the sites vote to send their reports, or no further round is possible."""
        state, progress = self._state, self._state.progress
        while progress.now.ending is None:
            if progress.now.opening is not None:
                agreed = opening.verify(progress.now.opening, state.sites, state.keys)
                self._round = SiteRound(state, agreed, self.routes)
                await self._run_round(self._round)
            elif state.spent():
                raise LabelAlreadyReleased(
                    "this site cannot join another round: it already exchanged labels, and has no proof that the "
                    "sites voted to cancel that round"
                )
            elif state.attempts() >= self._study.attempts:
                void = counted(state.attempts(), "void round")
                return Ending(Exit.SPENT, f"no report after {void}, the most that the study allows. Labels spent")
            elif (why := await self._lobby.wait()) is not None:
                return Ending(Exit.FREE, f"no report: {why}. {self.labels()}")
        with suppress(*FAILURES):
            await self._learner.ask(Leave(), Data)
        return progress.now.ending

    async def _run_round(self, peers: SiteRound) -> None:
        state, progress, agreed = self._state, self._state.progress, peers.agreed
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
        decision, proof = await self._decision(agreed)
        receipts = await peers.report(self._deliver) if decision else 0
        peers.discard()
        labels = self.labels(final=True)
        if decision is False:
            void = progress.now.void | {agreed.opened.round_id.hex(): proof}
            progress.change(opening=None, vote=b"", void=void, attempts=state.attempts())
            self._show(f"the sites voted the round void: the learner has no report. {self.labels()}")
        elif receipts:
            reported = f"{receipts} of {counted(len(state.rows), 'row')}"
            progress.change(ending=Ending(Exit.REPORTED, f"reported {reported}, with receipts. {labels}"))
        else:
            if decision is None:
                why = "the study ended before this site saw enough votes"
            elif messages.verify(progress.now.vote, Vote)[1].send:
                why = "the learner did not accept the reports"
            else:
                why += ", and the other sites reported"
            status = Exit.SPENT if state.spent() else Exit.FREE
            progress.change(ending=Ending(status, f"no report: {why}. {labels}. There is no further round"))

    async def _decision(self, agreed: Round) -> tuple[bool | None, tuple[bytes, ...]]:
        members = agreed.line_up.members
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
