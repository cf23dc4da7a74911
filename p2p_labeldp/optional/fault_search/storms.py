"""Detects a message storm, in which the parties keep each other sending, so that the search reports a failure.

If each message causes another one, virtual time hardly advances. Such a scenario would never reach its end, and would
fill the computer's memory before anyone learned its seed.
"""

from p2p_labeldp.protocol.messages import AnyMessage
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

MESSAGES_A_PARTY = 20_000  # ordinary scenarios need a few hundred, requests and replies together


def watch(network: VirtualNetwork, *, parties: int) -> None:
    """Makes ``network.run`` raise ``AssertionError`` when the parties have sent far more than any scenario needs."""
    limit = MESSAGES_A_PARTY * parties

    def count(_sender: bytes, _to: bytes, message: AnyMessage) -> AnyMessage:
        if network.messages > limit:
            raise AssertionError(f"a storm of more than {limit:,} messages among {parties} parties")
        return message

    network.taps.append(count)
