"""The calls of a peer against an honest-but-curious learner, which follows the protocol and does not watch the network.

Nobody sees whom such a peer calls, so it calls only its selected member. A peer that selected itself would need no call
at all, but that would open a leak. Suppose that A's network is broken, so that all its calls fail. It could then report
only if it had selected itself, and its report would reveal its own flipped label. So a peer that selected itself sends
dummy requests to a few random members, its *decoys*. It needs their answers just as another peer needs the answer of
its selected member.

The calls are made, answered and checked by the same code as against a malicious learner (``calls``).
"""

import math
import random

from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.protocol.peer.rules.calls import MemberCalls
from p2p_labeldp.runtime import waiting


class CuriousCalls(MemberCalls):
    """Calls the selected member or decoys, and logs nothing about them."""

    # A single call cannot be overtaken by another one, so only a timeout shows that it is lost.
    RETRY_TIMEOUT_FRACTION = 1 / 8

    def _choose_among(self, others: list[bytes], rng: random.Random) -> list[bytes]:
        selected = self._exchange.selected
        assert selected is not None
        if selected != self._me:
            return [selected]
        decoy_count = math.ceil(math.log2(len(self._roster.members)))
        return rng.sample(others, decoy_count)

    def _longest_backoff(self) -> float:
        """It is shorter than usual, because a member that is ready just in time counts on one more attempt."""
        before_last_attempt = self._schedule.between_tries - waiting.FIRST_PAUSE_SECONDS
        return max(0.0, min(super()._longest_backoff(), before_last_attempt))

    def _note_invalid_reply(self, member: bytes, error: ProtocolError, now: float) -> None:
        """Does nothing, because the log would show whom the peer has called, and so whom it has selected."""
