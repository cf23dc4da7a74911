"""The relay: forwards encrypted messages between admitted sites, so that a site can be outbound-only, as behind NAT.

Each site long-polls the relay for its messages (*letters*), and sends its replies with the next poll. A sender's
request stays open until the relay can return the reply. The relay only answers calls and stores nothing, so it can
restart at any time. It sees which sites exchange messages, when, and their padded lengths. Together with the learner's
view, such traffic analysis can show whose label is in which report.
"""

import asyncio
import os
import time
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import dataclass, field, replace

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.messages import (
    MAX_BATCH,
    CurrentList,
    EncodedReply,
    Fetch,
    Forward,
    No,
    Record,
    RelayedBatch,
)
from p2p_labeldp.optional.sites.services import ANSWER_SECONDS, CONNECTIONS
from p2p_labeldp.optional.sites.site_list import ForkedList, SiteList
from p2p_labeldp.runtime.sockets.http import HttpServer, Rate, ServerLimits

FETCH_SECONDS = 25.0  # proxies often close an idle connection after 30 s
BATCH_BYTES = 1_000_000  # limit for one batch, and for the messages that one sender has waiting
SITE_RATE = Rate(per_second=200.0, burst=4000.0)  # each of 200 rows sends about ten messages at a time
TOTAL_RATE = Rate(per_second=2000.0, burst=20_000.0)
NONCES = 1 << 18  # enough for the total rate
LETTER_LIMITS = ServerLimits(sender_rate=SITE_RATE, total_rate=TOTAL_RATE, nonce_capacity=NONCES)


@dataclass(slots=True)
class _Mailbox:
    letters: dict[bytes, bytes] = field(default_factory=dict)  # not fetched yet, by ticket
    replies: dict[bytes, asyncio.Future[bytes]] = field(default_factory=dict)
    news: asyncio.Event = field(default_factory=asyncio.Event)  # wakes the site's latest request
    there_until: float = 0.0


class Relay:
    """Passes encrypted messages between the sites of one study. Start ``server`` to run it."""

    def __init__(self, invitation: Invitation, keys: Keys) -> None:
        self.server = HttpServer(keys.signing_key, self._handle, replace(LETTER_LIMITS, max_connections=4096))
        self._sites = SiteList(invitation)
        self._mailboxes: defaultdict[bytes, _Mailbox] = defaultdict(_Mailbox)
        self._waiting: Counter[bytes] = Counter()  # bytes, by sender: one site cannot use up the room of others

    async def _handle(self, sender: bytes, body: bytes) -> bytes:
        return messages.encode(await self.reply(sender, messages.decode(body)))

    async def reply(self, sender: bytes, message: Record) -> Record:
        """Replies to a request of a verified sender."""
        match message:
            case CurrentList():
                with suppress(ForkedList):  # the sites find that out themselves
                    self._sites = self._sites.newest(message.sites)
                return CurrentList()
            case Fetch() if sender in self._sites.sites:
                return await self._fetch(self._mailboxes[sender], message)
            case Forward() if sender in self._sites.sites and message.to in self._sites.sites:
                return await self._forward(sender, self._mailboxes[message.to], message.letter)
            case _:
                return No("not in the relay's site list")

    async def _fetch(self, mailbox: _Mailbox, message: Fetch) -> Record:
        for ticket, reply in message.replies:
            if ticket in mailbox.replies and not mailbox.replies[ticket].done():
                mailbox.replies[ticket].set_result(reply)
        if message.number > self._sites.number:
            return No("the relay has an older site list")
        mailbox.news.set()  # ends an earlier request, whose connection can be dead
        mailbox.news = news = asyncio.Event()
        mailbox.there_until = time.monotonic() + FETCH_SECONDS + ANSWER_SECONDS
        if not mailbox.letters:
            with suppress(TimeoutError):
                await asyncio.wait_for(news.wait(), FETCH_SECONDS)
        if mailbox.news is not news:
            return RelayedBatch(())
        mailbox.there_until = time.monotonic() + ANSWER_SECONDS
        return RelayedBatch(take_batch(mailbox.letters))

    async def _forward(self, sender: bytes, mailbox: _Mailbox, letter: bytes) -> Record:
        cost = max(len(letter), BATCH_BYTES // CONNECTIONS)
        if time.monotonic() > mailbox.there_until:
            return No("not there")
        if self._waiting[sender] + cost > BATCH_BYTES:
            return No("too many waiting letters")
        ticket = os.urandom(16)
        mailbox.letters[ticket] = letter
        mailbox.replies[ticket] = asyncio.get_running_loop().create_future()
        self._waiting[sender] += cost
        mailbox.news.set()
        try:
            return EncodedReply(await asyncio.wait_for(mailbox.replies[ticket], ANSWER_SECONDS))
        except TimeoutError:
            return No("not there")
        finally:
            self._waiting[sender] -= cost
            mailbox.letters.pop(ticket, None)
            del mailbox.replies[ticket]


def take_batch(letters: dict[bytes, bytes]) -> tuple[tuple[bytes, bytes], ...]:
    """Removes and returns the oldest messages that fit into one batch, with their tickets."""
    batch = []
    free_bytes = BATCH_BYTES
    for ticket in list(letters)[:MAX_BATCH]:
        if len(letters[ticket]) <= free_bytes:
            free_bytes -= len(letters[ticket])
            batch.append((ticket, letters.pop(ticket)))
    return tuple(batch)
