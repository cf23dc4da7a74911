"""A deployed peer joins a round only after a request of the learner has reached it.

A peer behind NAT or a firewall can open connections but not accept them. If it joined, the other members would spend
their labels and wait for it in vain. So it first asks the learner for a callback, and shows its record to nobody until
then. The learner gains no power by this: it could also keep a peer out by withholding the manifest.

When thousands of peers start together, the learner needs a minute for their callbacks. As long as these arrive for
other peers of the same process, a peer is probably just waiting for its turn. So it neither asks again nor warns.
"""

import asyncio
import logging
import math
from contextlib import suppress
from functools import partial
from weakref import WeakKeyDictionary

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import PeerUnreachable, ProtocolError, TransportError
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import CallBack, Done
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, authority
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http.client import HttpClient, Refused, describe_remote_fault
from p2p_labeldp.runtime.sockets.http.limited_log import LimitedLog

PAUSE_SECONDS = 1.0, 4.0  # initial and maximum retry interval
REPLY_SECONDS = 5.0
SILENT_SECONDS = 5.0  # time without a callback after which the user is told
_REPLY_TIME_FACTOR = (
    20.0  # multiple of the time of the learner's reply, if that is longer: a busy learner also calls late
)

_log = logging.getLogger(__name__)
_last_call_at: WeakKeyDictionary[asyncio.AbstractEventLoop, float] = WeakKeyDictionary()  # to any peer of the loop


async def is_reached(
    host: Host, client: HttpClient, key: SigningKey, *, own: Address, learner: Address, patience: float
) -> bool:
    """Requests a callback to ``own`` until any request arrives, or until joining ends after ``patience`` seconds.

    Returns False if the learner has promised a callback and none came. If it makes no promise, nothing is known against
    the address: a learner need not offer callbacks, and none makes one after joining.

    Raises:
        PeerUnreachable: The learner never replied.
    """
    loop = asyncio.get_running_loop()
    began = loop.time()
    request = wire.encode(CallBack(own.host, own.port))
    pause, longest = PAUSE_SECONDS
    post = partial(client.post, on_move=lambda _transit: None)
    promised_at: float | None = None
    silent_seconds = SILENT_SECONDS
    is_in_line = False
    warned = False
    faults = LimitedLog(_log.warning)
    host.awaited = learner.peer_id  # other peers can have a contact with another address than ``own``
    while not host.reached.is_set():
        if loop.time() - began >= patience:
            if promised_at is not None:
                break
            raise PeerUnreachable("the learner did not reply until joining ended")
        try:
            if not is_in_line:
                asked_at = loop.time()
                reply = wire.decode(await post(key, learner, request, timeout=REPLY_SECONDS))
                if not isinstance(reply, Done):
                    break
                silent_seconds = max(silent_seconds, _REPLY_TIME_FACTOR * (loop.time() - asked_at))
                if promised_at is None:
                    promised_at = loop.time()
        except Refused:
            break
        except (TransportError, ProtocolError) as exc:  # the learner may be restarting
            if (fault := describe_remote_fault(exc)) is not None:
                faults.say(f"CallBack to the learner failed: {fault}")
        with suppress(TimeoutError):
            await asyncio.wait_for(host.reached.wait(), max(pause, waiting.retry_backoff(loop.time() - began)))
        pause = min(2 * pause, longest)
        if promised_at is None or host.reached.is_set():
            continue
        last_call_at = _last_call_at.get(loop, -math.inf)
        is_in_line = loop.time() - last_call_at < pause / 2
        if not warned and loop.time() - max(promised_at, last_call_at) >= silent_seconds:
            warned = True
            _log.warning("%s; still waiting, with the label free", not_reached(own))
    if host.reached.is_set():
        _last_call_at[loop] = loop.time()
    return host.reached.is_set() or promised_at is None


def not_reached(own: Address) -> str:
    """Says which address has failed."""
    return f"the learner's calls do not reach this peer at {authority(own.host, own.port)}"
