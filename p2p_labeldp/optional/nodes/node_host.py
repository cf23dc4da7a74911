"""The host of a user's node on sockets."""

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.runtime.codec import Codec
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.sockets.host import Host, Sender
from p2p_labeldp.runtime.sockets.http import Rate, ServerLimits
from p2p_labeldp.runtime.sockets.http.client import RateExceeded
from p2p_labeldp.runtime.sockets.http.server import TOTAL_RATE
from p2p_labeldp.runtime.sockets.shared_clock import SharedClock

NODE_RATE = Rate(per_second=100.0, burst=1000.0)  # of each sender; heartbeats alone are often 20 a second


class NodeHost(Host):
    """A host that accepts more requests than a peer's, and logs a warning if one of its own exceeds such a limit.

    A peer says nothing in that case, because it retries the request. A node sends a request once, and the virtual
    network has no limit, so the same protocol would behave differently on sockets without any sign of the reason.
    """

    def __init__(self, *, key: SigningKey, client: Sender, codec: Codec, clock: SharedClock | None = None) -> None:
        limits = ServerLimits(sender_rate=NODE_RATE)
        super().__init__(key=key, client=client, sink=lambda _event: None, clock=clock, codec=codec, limits=limits)

    def _log_failure(self, send: Send, error: Exception) -> None:
        if not isinstance(error, RateExceeded):
            super()._log_failure(send, error)
            return
        in_all = f" and {TOTAL_RATE.per_second:g} from all" if self._clock is None else ""
        limit = f"a node accepts {NODE_RATE.per_second:g} requests a second from each sender{in_all}"
        self._faults.say(f"{type(send.message).__name__} to {send.to.host}:{send.to.port} failed: {limit}; send fewer")
