"""Peer records of all clusters that a learner knows. They determine the members of each roster."""

from collections.abc import Iterator

from p2p_labeldp.errors import AuthenticationFailed
from p2p_labeldp.protocol.gossip.directory import PeerEntry, PeerRecord
from p2p_labeldp.protocol.gossip.record_set import MAX_PROOFS, GossipSet


class PeerRecords:
    """Peer records by cluster.

    A peer belongs to one cluster for the whole round. A peer that signs records for two clusters is left out of both
    rosters.
    """

    def __init__(self) -> None:
        self.gone: set[bytes] = set()  # peers that have left; the roster still lists them, because members know them
        self._clusters: dict[int, GossipSet[PeerRecord]] = {}
        self._cluster_named: dict[bytes, int] = {}  # signer -> cluster of its first record
        self._proofs: dict[int, tuple[bytes, ...]] = {}

    def __len__(self) -> int:
        return sum(map(len, self._clusters.values()))

    def __iter__(self) -> Iterator[int]:
        """Iterates over the clusters for which a record has arrived, even if its signer is excluded now."""
        return iter(self._clusters)

    def of(self, cluster: int) -> GossipSet[PeerRecord] | None:
        """Returns the records of a cluster, or None."""
        return self._clusters.get(cluster)

    def members(self, cluster: int) -> list[PeerEntry]:
        """Returns the records of a cluster, in any order."""
        return list(self._clusters[cluster])

    def proofs(self, cluster: int) -> tuple[bytes, ...]:
        """Returns pairs of contradictory records, which prove why their signers are excluded."""
        return self._proofs.get(cluster, ())

    def has(self, peer_id: bytes) -> bool:
        """Whether there was a record of this peer, even if the peer is excluded now."""
        return peer_id in self._cluster_named

    def knows(self, entry: PeerEntry) -> bool:
        """Whether exactly this record is known."""
        known = self._clusters.get(entry.content.cluster)
        return known is not None and known.knows(entry)

    def add(self, entry: PeerEntry) -> bool:
        """Adds a record. Returns False if it is known already.

        Raises:
            AuthenticationFailed: The peer has signed contradictory records and is excluded. Both records are kept as a
                proof for members that know only one of them.
        """
        signer, cluster = entry.signer, entry.content.cluster
        named = self._cluster_named.get(signer, cluster)
        known = self._clusters[named].counterpart(entry) if named in self._clusters else None
        try:
            if named != cluster:
                self._clusters[named].strike(signer)
                raise AuthenticationFailed("the peer signed records for two clusters")
            added = self._clusters.setdefault(cluster, GossipSet()).add(entry)
        except AuthenticationFailed:
            if known is not None:
                for affected in {named, cluster}:
                    proofs = self._proofs.setdefault(affected, ())
                    if len(proofs) < 2 * MAX_PROOFS:  # the proofs are sent with every roster
                        self._proofs[affected] = (*proofs, known.envelope, entry.envelope)
            raise
        self._cluster_named[signer] = cluster
        return added
