"""Chooses the rule of each roster, from what its members said when they requested the manifest.

A peer of version 0.2.0 cannot read a roster that names an adversary, so it would leave with its label unspent. A peer
whose limits *insist* on a malicious learner refuses a roster without one. The learner serves both where it can:

    members of the cluster                                   rule
    all know the agreed pool                                 the configured one
    one insists, and enough know it to certify a pool        against a malicious learner, if that is configured
    otherwise                                                the rule of 0.2.0

So older peers still take part where nobody insists, and a few of them cannot make a whole cluster refuse. A round with
mail has no older peers, and every member insists.
"""

from collections.abc import Sequence

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.events import Adversary
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import STATE_BYTES, FlipLimits, GetManifest
from p2p_labeldp.protocol.stored_events import Introduced
from p2p_labeldp.runtime.outbox import Outbox

# Anyone can request the manifest, and each request is stored. A round has far fewer peers, and at the server's rate a
# stranger needs over ten minutes to fill this.
CAPACITY = 300_000


class RuleChoice:
    """Remembers the state ids and limits of the peers, and who insists. ``adversary`` is the configured one."""

    def __init__(
        self, *, machine: Outbox, adversary: Adversary | None, tolerated_loss: float, mail: bool = False
    ) -> None:
        self.adversary = adversary
        self._out = machine
        self._tolerated_loss, self._mail = tolerated_loss, mail
        self._known: dict[bytes, tuple[bytes, bool]] = {}
        self._limits: dict[bytes, FlipLimits | None] = {}
        self._stored = 0

    def note(self, request: GetManifest, sender: bytes, now: float) -> None:
        """Stores what a peer says, before it gets the manifest. It does not ask again after the learner's restart."""
        if self.adversary is None or len(request.state) != STATE_BYTES or self._stored >= CAPACITY:
            return
        state, insist, limits = request.state, request.insist, request.limits
        if self._known.get(sender) != (state, insist) or self._limits.get(sender) != limits:
            event = Introduced(peer=self._out.name, at=now, peer_id=sender, state=state, insist=insist, limits=limits)
            self._out.persist(event)
            self.recall(event)

    def recall(self, event: Introduced) -> None:
        """Applies a stored event, now or after a restart."""
        self._known[event.peer_id] = event.state, event.insist
        self._limits[event.peer_id] = event.limits
        self._stored += 1

    def limits_of(self, members: Sequence[bytes]) -> set[FlipLimits | None]:
        """Returns the limits on flips that these members have sent, and None if one of them has sent none."""
        return {self._limits.get(member) for member in members}

    def of(self, members: Sequence[bytes]) -> tuple[Adversary | None, bytes]:
        """Returns the fields ``adversary`` and ``states`` of the roster of these members."""
        insist = [self._known[member][1] for member in members if member in self._known]
        size = max(len(members), 1)
        enough = len(insist) >= max(holding_minimum(size, self._tolerated_loss), pool.majority(size))
        if self.adversary == "malicious" and (self._mail or len(insist) == len(members) or (enough and any(insist))):
            return "malicious", b"".join(self._known.get(member, (bytes(STATE_BYTES),))[0] for member in members)
        return "curious" if self.adversary == "curious" and len(insist) == len(members) else None, b""
