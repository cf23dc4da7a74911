"""What a peer of a local run does differently on a bad network: it may leave, and its first request can be lost."""

from p2p_labeldp import events
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import PeerUnreachable
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import ManifestReply
from p2p_labeldp.runtime.sockets.host import SimulatedCrash, Sink
from p2p_labeldp.runtime.sockets.lossy_sender import LossySender


def publish_until_leaving(sink: Sink, event: events.Event) -> None:
    """Passes on the events of a peer that leaves, and stops its host at the moment when it accepts its roster."""
    if not isinstance(event, events.Committed):
        sink(event)
        return
    for last_event in events.of_leaving(event.peer, event.at):
        sink(last_event)
    raise SimulatedCrash


async def fetch_manifest(
    sender: LossySender, key: SigningKey, setup: PeerSetup, *, timeout_seconds: float
) -> ManifestReply:
    """Requests the manifest of an open round. Unlike ``manifest_request``, this can wait on the simulated clock.

    Raises:
        TransportError: The peer got no manifest within ``timeout_seconds``.
    """
    request = wire.encode(setup.manifest_request())
    body = await sender.retry_until_reply(key, setup.learner, request, timeout=timeout_seconds)
    reply = wire.decode(body)
    if not isinstance(reply, ManifestReply):
        raise PeerUnreachable("the learner has no round open")
    return reply
