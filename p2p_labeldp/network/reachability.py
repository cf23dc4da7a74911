"""A deployed peer joins a round only after a request of the learner has reached it.

A peer behind a firewall can call others. If it joined, its members would spend their labels and wait for it in vain.
So it first asks the learner to call it back, and shows its record to nobody until then. The learner gains no power
by this: it could also keep a peer out by withholding the manifest.
"""

import asyncio
import logging
from contextlib import suppress

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import PeerUnreachable, ProtocolError, TransportError
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import CallBack, Done
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address, authority
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.http.client import HttpClient, Refused, fault_in
from p2p_labeldp.runtime.sockets.http.limited_log import LimitedLog

PAUSE_SECONDS = 1.0, 4.0  # first and longest pause between two requests for a call
REPLY_SECONDS = 5.0
SILENT_SECONDS = 5.0  # time without a call after which the user is told

_log = logging.getLogger(__name__)


async def is_reached(
    host: Host, client: HttpClient, key: SigningKey, *, own: Address, learner: Address, patience: float
) -> bool:
    """Asks the learner for a call to ``own`` until a request arrives, or until joining ends after ``patience`` seconds.

    Returns False if the learner has promised a call and none came. If it makes no promise, nothing is known against the
    address: learners of version 0.1.0 make none, and no learner makes one after joining.

    Raises:
        PeerUnreachable: The learner never replied.
    """
    loop = asyncio.get_running_loop()
    began = loop.time()
    request = wire.encode(CallBack(own.host, own.port))
    pause, longest = PAUSE_SECONDS
    promised = False
    warned = False
    faults = LimitedLog(_log.warning)
    host.awaited = learner.peer_id  # other peers can have a contact with another address than ``own``
    while not host.reached.is_set():
        if loop.time() - began >= patience:
            if promised:
                break
            raise PeerUnreachable("the learner did not reply until joining ended")
        try:
            reply = wire.decode(await client.post(key, learner, request, timeout=REPLY_SECONDS))
            if not isinstance(reply, Done):
                break
            promised = True
        except Refused:
            break
        except (TransportError, ProtocolError) as exc:  # the learner may be restarting
            if (fault := fault_in(exc)) is not None:
                faults.say(f"CallBack to the learner failed: {fault}")
        with suppress(TimeoutError):
            await asyncio.wait_for(host.reached.wait(), max(pause, waiting.pause_after(loop.time() - began)))
        pause = min(2 * pause, longest)
        if promised and not warned and not host.reached.is_set() and loop.time() - began >= SILENT_SECONDS:
            warned = True
            _log.warning("%s; still waiting, with the label free", not_reached(own))
    return host.reached.is_set() or not promised


def not_reached(own: Address) -> str:
    """Says which address has failed."""
    return f"the learner's calls do not reach this peer at {authority(own.host, own.port)}"
