"""Runs the peers of one site in one round. They are ordinary peers whose messages travel between sites.

A site has the keys of all its peers, so it speaks for them: a message goes from site to site, and the addresses in peer
records are never used. While the peers run, nothing of theirs goes to the learner. Their reports wait for the vote.

Peers need not find each other. At the join deadline the site fetches the peer records from every other site, and only
then gives its peers their rosters. So no label is spent if a site has failed since the roll call.
"""

from __future__ import annotations

import asyncio
import dataclasses
import time
from collections.abc import Awaitable, Callable

import msgspec

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.events import Outcome, Reason
from p2p_labeldp.legacy.part import part_of
from p2p_labeldp.legacy.unused_methods import hasten
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.sites.endings import first_of
from p2p_labeldp.optional.sites.lobby import call_seconds
from p2p_labeldp.optional.sites.messages import Carry, Data, Declined, GetPeers, No, Peers
from p2p_labeldp.optional.sites.opening import Round
from p2p_labeldp.optional.sites.routes import Routes
from p2p_labeldp.optional.sites.services import FAILURES
from p2p_labeldp.optional.sites.site_state import Row, SiteState
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import AnyMessage, GetRoster, RosterReply
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Persist, Send
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http.client import TrafficCount

NOWHERE = "site.invalid", 1  # address in peer records
CHECK_SECONDS = 0.2


class SiteRound:
    """Runs the peers of those rows of a site that are in a roster."""

    def __init__(self, state: SiteState, agreed: Round, routes: Routes) -> None:
        self.traffic = TrafficCount()
        self.agreed = agreed
        self.rows = [row for row in state.rows if row.cluster in agreed.rosters]
        self._me = state.keys.peer_id
        self._routes = routes
        self._site_of = agreed.line_up.sites.site_of
        self._hosts: dict[bytes, Host] = {}
        self._peers: dict[bytes, Peer] = {}
        self._records: dict[bytes, Peers] = {}  # by site

    def _setup(self, row: Row) -> PeerSetup:
        opened = self.agreed.opened
        return PeerSetup(
            keys=row.keys,
            coins=row.randomness,
            example=row.example,
            label_space=opened.label_space,
            host=NOWHERE[0],
            port=NOWHERE[1],
            learner=Address(opened.learner, *NOWHERE),
            contacts=(),
            store=row.store,
        )

    def _peer(self, row: Row) -> Peer:
        """Creates or restores the peer of a row.

        A peer could refuse the phases and the flip probability of an earlier invitation. The site has checked both by
        the earlier rules, so the peer only compares the roster's flip probability with the invitation's.
        """
        setup, opened, invitation = self._setup(row), self.agreed.opened, self.agreed.line_up.sites.invitation
        if invitation.earlier:
            flip = invitation.flip_probability
            manifest = msgspec.structs.replace(opened.manifest, target_epsilon=None, flip_probability=flip)
            opened = dataclasses.replace(opened, manifest=manifest)
            setup = dataclasses.replace(setup, policy=Policy(least_exchange_seconds=0.0))
        return setup.peer(opened)

    async def exchange(self, began: float) -> int:
        """Runs or resumes the round up to the reports, and returns how many peers may report.

        ``began`` is the opening time by this computer's clock, in Unix seconds. Raises ``OSError`` if writing fails.
        """
        opened = self.agreed.opened
        try:
            for row in self.rows:
                # Events are discarded: a log of them could reveal which member the peer selected.
                host = Host(key=row.keys.signing_key, client=self, sink=lambda _event: None, store=row.store)
                self._hosts[row.keys.peer_id] = host
                self._peers[row.keys.peer_id] = peer = self._peer(row)
                host.start(peer, elapsed=min(max(time.time() - began, 0), opened.manifest.deadlines.closing))
            await first_of(self._watch(), self._collect(began + opened.manifest.deadlines.join))
            return sum(peer.state is PeerState.REPORTING for peer in self._peers.values())
        finally:
            hosts, self._hosts = self._hosts, {}
            await asyncio.gather(*(host.close() for host in hosts.values()))

    async def _watch(self) -> None:
        """Waits until all peers have finished the exchange.

        Peers with a roster run until the closing deadline, because other members need their ready records.
        """
        while True:
            busy = False
            for peer_id, peer in self._peers.items():
                host = self._hosts[peer_id]
                if host.broken:
                    await host.finished()
                if peer.state is PeerState.CLOSING and part_of(peer).closing.complete:
                    hasten(host, "closing")  # stores now that it may report, so that an outage does not cost the report
                busy |= peer.state not in (PeerState.REPORTING, PeerState.ENDED)
                busy |= peer.rule is not None and host.now < peer.deadlines.closing
            if not busy:
                return
            await asyncio.sleep(CHECK_SECONDS)

    async def _collect(self, start: float) -> None:
        """Fetches the peer records of all sites from the time ``start`` on, until it is cancelled."""
        request, study = GetPeers(self.agreed.opened.round_id), self.agreed.line_up.sites.invitation.study

        async def fetch(site: bytes) -> None:
            while site not in self._records:
                try:
                    self._records[site] = await self._routes.ask(site, request, Peers, timeout=call_seconds(study))
                except FAILURES:
                    await asyncio.sleep(study.pulse)

        await asyncio.sleep(start - time.time())
        if isinstance(own := self.records(request), Peers):
            self._records[self._me] = own
        await asyncio.gather(*map(fetch, self.agreed.line_up.members - {self._me}), asyncio.Future())

    def records(self, request: GetPeers) -> Peers | No:
        """Returns the records of this site's peers, if all of them take part in this round."""
        running = self._hosts and not any(peer.over for peer in self._peers.values())
        if request.round_id != self.agreed.opened.round_id or not running:
            return No("not in this round")
        own = (peer.directory.find(peer_id) for peer_id, peer in self._peers.items())
        return Peers(tuple((entry.content.cluster, entry.envelope) for entry in own if entry is not None))

    def trouble(self) -> str:
        """Returns why peers cannot report, after ``exchange``. The text hides whose label a peer requested."""
        line_up, silent = self.agreed.line_up, set()
        for peer in self._peers.values():
            if peer.outcome is None:
                continue
            if peer.outcome.outcome is Outcome.LATE or peer.outcome.reason is Reason.CRASHED:
                return "this site was away for too long"
            if peer.rule is None and (missing := line_up.members.difference(self._records)):
                return f"{line_up.sites.names(missing)} did not answer before the roster"
            heard = peer.directory.mates if peer.rule is None else part_of(peer).closing.records
            silent |= {self._site_of[member] for member in line_up.rosters[peer.cluster] if member not in heard}
        if silent == line_up.members:
            return "no site finished the exchange; are the phases too short, or is a relay overloaded?"
        return f"{line_up.sites.names(silent)} did not finish the exchange" if silent else "answers were lost"

    async def post(self, key: SigningKey, to: Address, body: bytes, *, timeout: float) -> bytes:
        """Delivers a request of one of this site's peers and returns the reply. Replaces ``HttpClient.post``."""
        if to.peer_id == self.agreed.opened.learner:
            if not isinstance(wire.decode(body), GetRoster) or self._records.keys() != self.agreed.line_up.members:
                raise PeerUnreachable("too early: a roster needs the records of all sites, and a report needs the vote")
            peer = self._peers[key.peer_id]
            known = (one for site in self._records.values() for cluster, one in site.records if cluster == peer.cluster)
            peer.directory.absorb(tuple(known), 0.0)
            return wire.encode(RosterReply(self.agreed.rosters[peer.cluster]))
        site, carry = self._site_of.get(to.peer_id), Carry(key.peer_id, to.peer_id, body)
        if site == self._me and isinstance(reply := self.deliver(site, carry), Data):
            return reply.body
        if site is None or site == self._me or site not in self.agreed.line_up.members:
            raise PeerUnreachable("not a peer of this round")
        try:
            return (await self._routes.ask(site, carry, Data, timeout=timeout)).body
        except Declined as exc:  # usually the site has not entered the round yet, which is not worth logging
            raise PeerUnreachable(str(exc)) from None

    def deliver(self, site: bytes, message: Carry) -> Data | No:
        """Returns the reply of one of this site's peers to a peer of ``site``."""
        host = self._hosts.get(message.recipient)
        if host is None or self._site_of.get(message.sender) != site or site not in self.agreed.line_up.members:
            return No("not a peer of this round")
        try:
            return Data(bytes(host.handle(message.sender, message.body)))
        except OSError:  # ``exchange`` raises it
            return No("the site cannot store its state")

    async def report(self, deliver: Callable[[Carry], Awaitable[AnyMessage]]) -> int:
        """Sends the reports, and returns how many rows have a receipt. Call it only if the sites voted to send them.

        Each peer is restored from its log, at the report deadline, so that it sends at once. Reports leave in the order
        of the peers' ids, and their times do not depend on whose label a peer requested.
        ``deliver`` sends a report to the learner, with retries, and returns the final reply.
        """
        opened, receipts = self.agreed.opened, 0
        now = opened.manifest.deadlines.report
        for row in self.rows:
            peer = self._peer(row)
            peer.start(now)
            peer.wake(now)
            while effects := peer.effects():
                for effect in effects:
                    if isinstance(effect, Persist):
                        row.store(effect.fact)
                    elif isinstance(effect, Send) and effect.to.peer_id == opened.learner:
                        reply = await deliver(Carry(row.keys.peer_id, opened.learner, wire.encode(effect.message)))
                        peer.answered(effect.send_id, reply, now)
            receipts += peer.outcome is not None and peer.outcome.outcome is Outcome.REPORTED
        return receipts

    def discard(self) -> None:
        """Erases the sealed labels that were not reported."""
        for row in self.rows:
            for event in self._setup(row).gives_up(Outcome.ABSTAINED, Reason.TOO_FEW_HOLDING):
                row.store(event)
