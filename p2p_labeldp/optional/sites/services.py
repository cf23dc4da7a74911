"""Calls the learner or a relay, at the invitation's address, through the proxy that the environment names."""

import time

from yarl import URL

from p2p_labeldp.crypto.http_signatures import ClockSkew
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import (
    AuthenticationFailed,
    DeadlineExceeded,
    PeerUnreachable,
    RemoteProtocolError,
    TransportError,
)
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.messages import Record
from p2p_labeldp.optional.sites.study import Service
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import ClientLimits, connection_errors
from p2p_labeldp.runtime.sockets.http import proxy as proxies
from p2p_labeldp.runtime.sockets.http.client import HttpClient, Refused
from p2p_labeldp.runtime.sockets.tls import create_system_context

ANSWER_SECONDS = 10.0
CONNECTIONS = 128  # a request to a relay stays open until the other site has replied
FAILURES = (TransportError, RemoteProtocolError)
"""Errors of a call, after which it can be tried again."""


class ServiceClient(HttpClient):
    """Client for the learner or a relay. Use it with ``async with``. It trusts the system's certificate authorities.

    If the service refuses a request for clock skew, requests are signed with the service's time from then on. So a site
    with a wrong clock can still reach the learner, which then reports the skew.

    The attribute ``ahead`` holds the seconds by which this computer's clock is ahead of the service's. It is negative
    if the clock is behind, and 0 until the service has refused its time.

    Raises:
        ConfigurationError: The environment names a proxy that cannot be used.
    """

    def __init__(self, service: Service, peer_id: bytes, keys: Keys) -> None:
        proxy = proxy_for(service)
        super().__init__(
            ClientLimits(max_connections=CONNECTIONS, to_one=CONNECTIONS),
            wall_clock=lambda: time.time() - self.ahead,
            tls=create_system_context() if service.secure else None,
            proxy=None if proxy is None else str(proxy),
        )
        self.ahead = 0.0  # seconds; the service's time is `time.time() - self.ahead`
        self.route = service.address + ("" if proxy is None else f" through the proxy {proxy.host}:{proxy.port}")
        self._to = Address(peer_id, *service.place())
        self._keys = keys
        self._proxy_advice = proxies.advice_for(self._to.host, port=self._to.port, secure=service.secure)

    async def ask[R: Record](self, message: Record, kind: type[R], *, timeout: float = ANSWER_SECONDS) -> R:
        """Sends a request and returns its reply, or raises one of ``FAILURES``."""
        body = messages.encode(message)
        try:
            reply = await self._post_and_correct_clock(body, timeout)
        except FAILURES as exc:
            reason = _explain_failure(exc, has_proxy=bool(self._proxy_advice))
            raise PeerUnreachable(proxies.with_advice(f"{self.route}: {reason}", self._proxy_advice)) from exc
        return messages.expect(reply, kind)

    async def _post_and_correct_clock(self, body: bytes, timeout: float) -> bytes:
        """Posts a request. If the service refuses it for clock skew, posts it once more with the service's time."""
        key = self._keys.signing_key
        try:
            return await self.post(key, self._to, body, timeout=timeout)
        except ClockSkew as skew:
            self.ahead = time.time() - skew.theirs - 0.5  # its time is rounded down to seconds
            return await self.post(key, self._to, body, timeout=timeout)


def proxy_for(service: Service) -> URL | None:
    """Returns the proxy through which to call a service, or None."""
    host, port = service.place()
    return proxies.proxy_for(host, port=port, secure=service.secure)


def _explain_failure(error: Exception, *, has_proxy: bool) -> str:
    """Says why a call has failed. Unless the error itself tells, the exception that caused it does."""
    if isinstance(error, DeadlineExceeded):
        return "no answer" if has_proxy else "no answer (firewall? set HTTPS_PROXY if this network needs a proxy)"
    if isinstance(error, Refused) and error.word == "authentication_failed":
        return "the request was changed on its way; a proxy must keep the field Host"
    if isinstance(error.__cause__, AuthenticationFailed):
        return "another computer, study or proxy answers"
    return connection_errors.explain(error.__cause__ or error)
