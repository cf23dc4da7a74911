"""Fetches a round before the person decides about it, with a key that is used for nothing else.

With the person's own key, the organiser would see who has looked at the classes and then declined. That can reveal an
answer, for example if one class is missing. The organiser still sees the network address of the request.
"""

from collections.abc import Callable
from dataclasses import dataclass

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import MalformedMessage, ProtocolError
from p2p_labeldp.network.manifest_request import fetch_manifest, fetch_reading
from p2p_labeldp.protocol.manifest import OpenedManifest, open_manifest
from p2p_labeldp.randomness import secure
from p2p_labeldp.runtime.address import NOWHERE, Address
from p2p_labeldp.runtime.sockets.http import HttpClient
from p2p_labeldp.runtime.sockets.http.proxy import proxy_for
from p2p_labeldp.runtime.sockets.tls import Tls

TIMEOUT_SECONDS = 60.0  # enough for a learner to restart, and not too long for a person who has a wrong address


@dataclass(frozen=True, slots=True, kw_only=True)
class Preview:
    """What the learner has said about its round.

    Args:
        description: Its columns, still unchecked. It is empty if the learner does not describe them.
        is_late: Whether joining is over. A member of the round can still return.
    """

    opened: OpenedManifest
    description: bytes
    is_late: bool


async def fetch(learner: Address, tls: Tls | None, *, waiting: Callable[[str], None]) -> Preview:
    """Asks the learner for its round. ``waiting`` is called with the reason if that takes long.

    Raises:
        LabelDPError: The learner did not answer, its clock differs too much, or it has no round of labels.
    """
    keys = Keys(secure().identity())
    host, port = NOWHERE
    proxy = proxy_for(learner.host, port=learner.port, secure=tls is not None)
    context = None if tls is None else tls.client
    async with HttpClient(tls=context, proxy=None if proxy is None else str(proxy)) as client:
        reply = await fetch_manifest(
            client, keys.signing_key, learner, host=host, port=port, patience=TIMEOUT_SECONDS, waiting=waiting
        )
        try:
            opened = open_manifest(reply.manifest, keys=keys, learner=learner.peer_id)
            description = await fetch_reading(client, keys.signing_key, learner)
        except ProtocolError:  # its text could quote the organiser
            raise MalformedMessage("this learner has no round of labels that this version can read") from None
    return Preview(
        opened=opened,
        description=description or b"",
        is_late=description is None or reply.elapsed > opened.manifest.newcomers_until,
    )
