"""The votes of the sites in one round, and what they decide.

A vote is a signed ``pool.Endorsement`` that names the digest of all rosters. A site votes *for* a pool by signing it,
and *against* the round by signing the empty pool. It votes only once, so among n sites:

- two pools cannot both have more than n/2 votes, and
- no pool can have more than n/2 votes if at least n/2 sites have voted against the round.

The first makes a quorum certificate unique. The second proves that nobody will ever report in an aborted (*void*)
round, which is why its labels may be used in another one. Whoever relays votes can withhold some, but that only keeps a
site waiting.
"""

from collections import Counter

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import RosterMismatch
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.protocol import pool


def sign(rosters: SiteRosters, sites: int, *, keys: KeyRing) -> bytes:
    """Signs a vote for the pool ``sites``. If that is empty, it is a vote against the round."""
    return pool.endorse(rosters.digest, pool.bitmap(sites, len(rosters.sites)), keys=keys)


class Votes:
    """The valid votes that a party has seen, at most one of each site."""

    def __init__(self, rosters: SiteRosters, keys: KeyRing) -> None:
        self.signed: dict[bytes, bytes] = {}  # by site
        self._rosters = rosters
        self._keys = keys
        self._size = len(rosters.sites)
        self._counts = Counter[bytes]()  # by the digest of the pool

    def add(self, envelope: bytes) -> bool:
        """Counts a vote, unless its site has one already. Returns whether it is new.

        Raises:
            ProtocolError: No site of this round signed it for these rosters.
        """
        if envelope in self.signed.values():  # every reply repeats the earlier votes, and verifying is slow
            return False
        site, vote = pool.open_endorsement(envelope, verify=self._keys.verify)
        if site not in self._rosters.places or vote.roster != self._rosters.digest:
            raise RosterMismatch("the vote belongs to another round or other rosters")
        if site in self.signed:
            return False
        self.signed[site] = envelope
        self._counts[vote.pool] += 1
        return True

    def _for(self, sites: int) -> int:
        return self._counts[pool.digest_of(pool.bitmap(sites, self._size))]

    def certify(self, sites: int) -> bool:
        """Whether more than half of all sites have voted for this pool. The empty pool has no certificate."""
        return bool(sites) and self._for(sites) >= pool.majority(self._size)

    @property
    def void(self) -> bool:
        """Whether the round is aborted: so many sites have voted against it that no pool can get a certificate."""
        return self._size - self._for(0) < pool.majority(self._size)
