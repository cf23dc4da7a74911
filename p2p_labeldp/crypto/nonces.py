"""Replay protection: rejects a request whose nonce was used before, for as long as the request could still be valid."""

from collections import OrderedDict

from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS, VALIDITY_SECONDS
from p2p_labeldp.errors import ConfigurationError, RemoteProtocolError, ReplayedMessage

DEFAULT_CAPACITY = 1 << 16  # 546 requests a second, sustained; 13 MB when full, 200 bytes when empty


class NonceCacheFull(RemoteProtocolError):
    """There are too many recent requests. This one was not processed and can be sent again later."""


class NonceCache:
    """Nonces of recent requests to one peer.

    A request is accepted from ``created - skew`` to ``expires + skew`` by this computer's clock. Each nonce is
    therefore kept for ``VALIDITY_SECONDS`` plus twice the skew after it arrived, and never shorter: a full cache
    refuses new requests instead of forgetting old ones. Nonces are stored oldest first, so the search for expired
    nonces stops at the first unexpired nonce. If the clock is set back, some nonces are kept longer.

    A restart empties the cache, and a replay is not detected after the clock was set back. Actions that must never
    happen twice are therefore also recorded in the peer's ledger.

    Args:
        capacity: Maximum number of nonces. Divided by the time they are kept, it is the highest sustained rate of
            requests.
        allowed_skew_seconds: Clock difference that the verification of requests allows.
    """

    def __init__(self, capacity: int = DEFAULT_CAPACITY, *, allowed_skew_seconds: float = ALLOWED_SKEW_SECONDS) -> None:
        if capacity < 1:
            raise ConfigurationError(f"{capacity} given; at least 1 is needed", field="nonce capacity")
        self._capacity = capacity
        self._kept_seconds = VALIDITY_SECONDS + 2 * allowed_skew_seconds
        self._accepted_at: OrderedDict[bytes, float] = OrderedDict()  # public key and nonce -> arrival time

    def __len__(self) -> int:
        return len(self._accepted_at)

    def accept(self, public: bytes, nonce: bytes, *, now: float) -> None:
        """Records a request's nonce, or rejects the request as a replay.

        Verify the request first; otherwise anyone could fill the cache. ``public`` is its sender's key, and ``now`` the
        time of the verification, in Unix seconds.

        Raises:
            ReplayedMessage: This sender has used the nonce before.
            NonceCacheFull: The nonce is new, but there is no room for it.
        """
        accepted_at = self._accepted_at
        horizon = now - self._kept_seconds
        while accepted_at and next(iter(accepted_at.values())) < horizon:
            accepted_at.popitem(last=False)
        key = public + nonce
        if key in accepted_at:
            raise ReplayedMessage("nonce seen before")
        if len(accepted_at) >= self._capacity:
            raise NonceCacheFull("too many requests")
        accepted_at[key] = now
