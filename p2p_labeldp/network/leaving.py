"""Takes a deployed peer out of its round at its owner's request, and erases its secrets.

The peer does not resume the round for this. It erases first, so that neither an unreachable learner nor clock skew can
prevent that. Then it sends the notice of a peer that is stopped by SIGUSR1, so that its cluster need not wait for it.
The notice has no content, and is the same whether or not the peer would have reported. So it shows neither a label nor
a selection.
"""

import asyncio
from contextlib import suppress

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import ConfigurationError, ProtocolError, TransportError
from p2p_labeldp.events import Explained, Outcome, Reason
from p2p_labeldp.network import visits
from p2p_labeldp.network.manifest_request import RETRY_SECONDS, retry_until_reply
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Done, Refusal
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.host import Sink
from p2p_labeldp.runtime.sockets.http import HttpClient

NEVER_JOINED = "never joined"
"""Code of the ``ConfigurationError`` for a peer that is in no round of this learner, and so has none to leave."""
_LEFT_ROUND_TEXT = "this peer has left its round for good, and has erased the round's secrets"
_NOTIFICATION_TEXTS = {
    True: "the learner was told",
    False: "the learner could not be told, so others may wait for this peer; leave again to repeat the notice",
}


async def leave(setup: PeerSetup, client: HttpClient, key: SigningKey, sink: Sink) -> None:
    """Ends the peer's round, tells the learner, and publishes the outcome.

    Raises:
        ConfigurationError: The peer has joined no round of this learner.
    """
    assert setup.store is not None
    if setup.has_changed_learner:
        problem = "this peer's last round had another learner; give that one"
        raise ConfigurationError(problem, field="--learner", code=NEVER_JOINED)
    for event in setup.leave_events():
        setup.store(event)
    if (ended := setup.last_outcome()) is None:
        raise ConfigurationError(
            "given, but this key has joined no round; check the key", field="--leave", code=NEVER_JOINED
        )
    if ended.outcome is Outcome.REPORTED:
        sink(Explained(peer=setup.name, is_earlier=True))
    else:
        report = "; a report that it had sent may still count" if ended.reason is Reason.NO_RECEIPT else ""
        is_told = False
        try:
            is_told = await _notify_learner(client, key, setup.learner)
        finally:  # also after a signal, because the round cannot be continued
            cause = f"{_LEFT_ROUND_TEXT}{report}; {_NOTIFICATION_TEXTS[is_told]}"
            sink(Explained(peer=setup.name, cause=cause, is_unannounced=not is_told))
    sink(ended)


async def _notify_learner(client: HttpClient, key: SigningKey, learner: Address) -> bool:
    """Returns whether the learner has acknowledged the notice, or has said that the round is over."""
    loop = asyncio.get_running_loop()
    notice = wire.encode(Refusal("left"))
    end = loop.time() + visits.FIRST_ANSWER_SECONDS
    while loop.time() < end:
        with suppress(TransportError, ProtocolError):
            if wire.decode(await retry_until_reply(client, key, learner, notice, end=end)) in (
                Done(),
                Refusal("too_late"),
            ):
                return True
        await asyncio.sleep(RETRY_SECONDS[0])
    return False
