"""A learner that equivocates: it gives a roster's members two pools, and seeks a quorum certificate for each.

It divides the members into two sides, and offers each side its own pool. A member that has voted for one pool is then
offered the other. At most one pool can get a real certificate, so the learner may also send forged ones. It cannot sign
for a member, so it builds them from the signed votes that it has received, and from those of keys outside the roster.

    two_pools         sends only real certificates
    repeated_signers  fills the certificate up with the same votes again
    outsiders         fills it up with votes by keys that are not in the roster
    other_votes       fills it up with the members' votes for the other pool
    half_the_votes    sends the votes of exactly half of the members, rounded down
"""

import hashlib
import random
from collections import Counter
from collections.abc import Collection

import msgspec

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import GetPool, PoolReply
from p2p_labeldp.protocol.roster import OpenedRoster

FORGERIES = ("repeated_signers", "outsiders", "other_votes", "half_the_votes")
LIES = ("two_pools", *FORGERIES)
FORGED_FIRST = 2  # forged certificates that a member gets before a real one
WAITS = (0.0, 1.0, 4.0, 4.0, 4.0)  # seconds from the first poll to the pools; with the short ones, calls are still open


class FalsePools:
    """Replies to the polls for one roster. Without any of ``LIES`` in ``lies``, all members get the whole roster."""

    def __init__(
        self, roster: OpenedRoster, lies: Collection[str], *, keys: KeyRing, rng: random.Random, now: float
    ) -> None:
        self._roster = roster
        self._size = len(roster.members)
        self._keys = keys
        self._forgery = next((how for how in FORGERIES if how in lies), None)
        self._from = now + rng.choice(WAITS)

        size = self._size
        everyone = pool.everyone(size)
        pools = [everyone, everyone]
        if any(how in lies for how in LIES):
            without_one = everyone & ~(1 << rng.randrange(size))
            pools[rng.randrange(2)] = without_one if rng.random() < 0.8 else without_one & rng.getrandbits(size)
        self._pools = [pool.bitmap(members, size) for members in pools]

        on_the_second_side = rng.choice((size // 2, size // 2, pool.majority(size), size - 1))
        self._second_side = set(rng.sample(roster.members, on_the_second_side))
        self._endorsed = {pool.Endorsement(roster.digest, hashlib.sha256(bits).digest()): bits for bits in self._pools}
        self._votes: dict[bytes, dict[bytes, bytes]] = {bits: {} for bits in self._pools}  # by pool and member
        self._forgeries_sent = Counter[bytes]()

    def reply(self, poll: GetPool, member: bytes, now: float) -> PoolReply:
        """Returns a pool that the member has not voted for, and a certificate for the one that it has."""
        if now < self._from:
            return PoolReply(0.0)
        sides = self._pools[::-1] if member in self._second_side else self._pools
        bits = self._endorsed_in(poll)
        if bits is None:  # if the member has voted before, it has forgotten that
            return PoolReply(0.0, sides[member in self._votes[sides[0]]])
        self._votes[bits][member] = poll.endorsement
        other = sides[bits == sides[0]]
        return PoolReply(0.0, other, tuple(self._certificate(bits, other, member)))

    def _endorsed_in(self, poll: GetPool) -> bytes | None:
        if not poll.endorsement:
            return None
        signed = self._keys.verify(pool.KIND, poll.endorsement)
        return self._endorsed.get(msgspec.msgpack.decode(signed.payload, type=pool.Endorsement))

    def _certificate(self, bits: bytes, other: bytes, member: bytes) -> list[bytes]:
        votes = list(self._votes[bits].values())
        needed = pool.majority(self._size)
        real = votes[:needed] if len(votes) >= needed else []
        if real and self._forgeries_sent[member] >= FORGED_FIRST:
            return real
        forged = self._forge(votes[: needed - 1], bits, other)
        self._forgeries_sent[member] += bool(forged)
        return forged or real

    def _forge(self, votes: list[bytes], bits: bytes, other: bytes) -> list[bytes]:
        """Makes a certificate of too few ``votes``. Returns an empty one if it lacks the signatures for that."""
        missing = pool.majority(self._size) - len(votes)
        match self._forgery:
            case "half_the_votes":
                return votes if missing == 1 else []
            case "repeated_signers":
                filling = votes[:1] * missing
            case "outsiders":
                outsiders = (transparent_keys(b"outsider %d" % i) for i in range(missing))
                filling = [pool.endorse(self._roster.digest, bits, keys=keys) for keys in outsiders]
            case "other_votes":
                filling = [vote for member, vote in self._votes[other].items() if member not in self._votes[bits]]
            case _:
                filling = []
        return votes + filling[:missing] if len(filling) >= missing else []
