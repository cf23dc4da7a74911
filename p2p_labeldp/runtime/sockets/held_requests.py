"""Keeps requests open until there is news for their senders, which is known as long polling.

The state machine has replied to such a request already, so holding it changes nothing in the protocol. If the machine
has a better reply in time, the sender gets that one instead, and need not ask again.
"""

import asyncio
from contextlib import suppress

from p2p_labeldp.runtime.sockets.http.conventions import MAX_HELD_REQUESTS
from p2p_labeldp.runtime.waiting import HOLD_SECONDS


class HeldRequests:
    """The held requests of one server: at most one of each sender."""

    def __init__(self) -> None:
        self._news: dict[bytes, asyncio.Future[bytes | None]] = {}

    async def hold(self, sender: bytes, reply: bytes, seconds: float) -> bytes:
        """Returns the news for ``sender``, or else ``reply`` after ``seconds``, or at once if there is no room."""
        self.answer(sender)
        if len(self._news) >= MAX_HELD_REQUESTS:
            return reply
        news = self._news[sender] = asyncio.get_running_loop().create_future()
        try:
            with suppress(TimeoutError):
                return await asyncio.wait_for(news, min(seconds, HOLD_SECONDS)) or reply
            return reply
        finally:
            if self._news.get(sender) is news:
                del self._news[sender]

    def answer(self, sender: bytes, news: bytes | None = None) -> None:
        """Ends the held request of ``sender``, if there is one. Without ``news``, it gets its first reply."""
        held = self._news.pop(sender, None)
        if held is not None and not held.done():
            held.set_result(news)

    def answer_all(self) -> None:
        """Gives all held requests their first replies."""
        for sender in list(self._news):
            self.answer(sender)
