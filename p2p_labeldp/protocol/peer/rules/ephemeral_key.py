"""The key of a member's channels in a round with relaying.

In such a round, the learner stores the encrypted calls. If they depended on a member's long-term key, someone who stole
that key years later could read whom the member had selected, and would know whose label its report holds. So the key in
the member's record is then an ephemeral one, which the member erases with the round. That gives forward secrecy.
"""

from p2p_labeldp.crypto.identity import derive_seed
from p2p_labeldp.crypto.sealing import SealingKey


class EphemeralKey:
    """A member's ephemeral channel key for one round. It derives only from the 32 random bytes ``round_secret``."""

    def __init__(self, peer_id: bytes, round_secret: bytes) -> None:
        self._key = SealingKey(derive_seed(round_secret, "channel"))
        self.peer_id = peer_id
        self.sealing_public = self._key.public

    def shared(self, public: bytes) -> bytes:
        return self._key.shared(public)
