"""Records calls, signed votes, certificates and reports as they pass the network, for ``checks.pool_invariants``.

It reads the messages themselves, and not what a peer believes about them, so a peer with a fault cannot mislead it.
"""

from collections import defaultdict
from collections.abc import Callable

import msgspec

from p2p_labeldp.engines.virtual import Cast
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Name
from p2p_labeldp.optional.fault_search.checks.witnessed import Conduct, SeenEndorsement
from p2p_labeldp.protocol import pool, report
from p2p_labeldp.protocol.messages import AnyMessage, Call, CallReply, GetPool, PoolReply, Report


class PoolWitness:
    """Collects the ``conduct`` of each peer. ``name_of`` returns the name of the party with an id."""

    def __init__(self, cast: Cast, name_of: Callable[[bytes], Name]) -> None:
        self.conduct: dict[Name, Conduct] = defaultdict(Conduct)
        self._cast = cast
        self._name_of = name_of
        self._with_pool: set[bytes] = set()
        self._stored: dict[bytes, tuple[set[Name], set[Name]]] = {}  # whom a peer had called and reached at a claim
        self._resumed: set[bytes] = set()  # peers that only repeat the calls of a stored claim

    def _of(self, party: bytes) -> Conduct:
        return self.conduct[self._name_of(party)]

    def started(self, peer: bytes) -> None:
        """Notes a start of a peer. Unless it has a pool, only the calls and answers of a stored claim still count."""
        if peer not in self._with_pool:
            called, reached = self._stored.get(peer, (set(), set()))
            self._of(peer).called = set(called)
            self._of(peer).reached = set(reached)
            if peer in self._stored:
                self._resumed.add(peer)

    def stored_claim(self, peer: bytes) -> None:
        """Notes that a peer has stored the outcome of its calls so far."""
        self._stored[peer] = set(self._of(peer).called), set(self._of(peer).reached)

    def took_pool(self, peer: bytes) -> None:
        """Notes that a peer has stored its pool. Later answers do not count."""
        self._with_pool.add(peer)

    def sent(self, party: bytes, to: bytes, message: AnyMessage) -> None:
        """Notes a request, whether it arrives or not."""
        if isinstance(message, Call) and party not in self._with_pool and party not in self._resumed:
            self._of(party).called.add(self._name_of(to))
        elif isinstance(message, GetPool) and message.endorsement:
            self._of(party).votes.add(self._vote(message.endorsement))
        elif isinstance(message, Report) and message.sealed:
            self._of(party).labels.add(self._label(message, party))

    def replied(self, party: bytes, to: bytes, message: AnyMessage, reply: AnyMessage) -> None:
        """Notes a reply, whether it arrives or not."""
        if isinstance(message, Call) and isinstance(reply, CallReply):
            self._of(party).answered.add((self._name_of(to), message.roster))

    def delivered(self, sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage:
        """Notes a message that was neither lost nor blocked, and lets it pass. This is a ``Tap``."""
        if isinstance(message, CallReply) and to not in self._with_pool:
            self._of(to).reached.add(self._name_of(sender))
        elif isinstance(message, PoolReply) and message.endorsements and not self._of(to).labels:
            self._of(to).certificates.add(frozenset(map(self._vote, message.endorsements)))
        return message

    def _vote(self, envelope: bytes) -> SeenEndorsement:
        signed = self._cast.learner_keys.verify(pool.KIND, envelope)
        return SeenEndorsement(self._name_of(signed.peer_id), *msgspec.msgpack.decode(signed.payload))

    def _label(self, message: Report, reporter: bytes) -> int | None:
        keys = self._cast.round_keys
        opened = self._cast.opened
        try:
            dimension = opened.clustering.dimension
            classes = len(opened.label_space)
            return report.open_report(message, reporter, keys=keys, dimension=dimension, num_classes=classes).label
        except ProtocolError:
            return None
