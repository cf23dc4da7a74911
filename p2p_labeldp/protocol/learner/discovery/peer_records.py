"""Peer records of all clusters that a learner knows. They determine the members of each roster."""

from collections.abc import Iterator, Sequence

from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.protocol.gossip.directory import PeerEntry, PeerRecord
from p2p_labeldp.protocol.gossip.record_set import MAX_PROOFS, GossipSet
from p2p_labeldp.protocol.letters import MAX_MEMBERS
from p2p_labeldp.runtime.address import has_port


class PeerRecords:
    """Peer records by cluster.

    A peer belongs to one cluster for the whole round. A peer that signs records for two clusters has equivocated, and
    is left out of both rosters.

    In a round with relaying (``mail``), the records of outbound-only peers are kept apart. Nobody can gossip with such
    a peer, so ``of``, ``members`` and iterating leave them out, and the learner's gossip need not know of them.
    ``listed`` and all other methods cover both kinds.

    When joining ends, some peers can be moved to a union (``merging``), which counts as a further cluster. Only the
    methods that cover both kinds know of unions, because gossip is over by then.
    """

    def __init__(self, *, mail: bool = False) -> None:
        self._without_port = PeerRecords() if mail else None
        self.gone: set[bytes] = set()  # peers that have said that they leave
        self.left_out: set[bytes] = set()  # outbound-only peers that no roster lists
        self._clusters: dict[int, GossipSet[PeerRecord]] = {}
        self._first_cluster_of: dict[bytes, int] = {}  # the cluster in each signer's first record
        self._proofs: dict[int, tuple[bytes, ...]] = {}
        self._unions: dict[int, Sequence[bytes]] = {}
        self.union_of: dict[bytes, int] = {}

    def unite(self, union: int, members: Sequence[bytes]) -> None:
        """Moves these members to the new cluster ``union``."""
        self._unions[union] = members
        self.union_of.update(dict.fromkeys(members, union))

    def __len__(self) -> int:
        return sum(map(len, self._clusters.values())) + len(self._without_port or ())

    @property
    def present(self) -> int:
        """Number of peers that have neither left nor been left out."""
        return len(self) - len(self.left_out) - len(self.gone - self.left_out)

    def __iter__(self) -> Iterator[int]:
        """Iterates over the clusters for which a record has arrived, even if its signer is excluded now."""
        return iter(self._clusters)

    def of(self, cluster: int) -> GossipSet[PeerRecord] | None:
        """Returns the records of a cluster, or None."""
        return self._clusters.get(cluster)

    def members(self, cluster: int) -> list[PeerEntry]:
        """Returns the records of a cluster, in any order."""
        return list(self._clusters[cluster])

    @property
    def clusters(self) -> list[int]:
        """The clusters for which a record of either kind has arrived, in the order of their arrival."""
        return list(dict.fromkeys([*self, *(self._without_port or ()), *self._unions]))

    def without_port(self, cluster: int) -> list[PeerEntry]:
        """Returns the records of a cluster's outbound-only members, in the order of their arrival."""
        if cluster in self._unions:
            return [entry for entry in self._of_union(cluster) if not has_port(entry.content.host)]
        if self._without_port is None:
            return []
        records = self._without_port.of(cluster) or ()
        return [entry for entry in records if entry.signer not in self.union_of and entry.signer not in self.left_out]

    def left_out_of(self, cluster: int) -> set[bytes]:
        """Returns the ids of a cluster's outbound-only peers that its roster would not list."""
        records = None if self._without_port is None else self._without_port.of(cluster)
        return self.left_out.intersection(entry.signer for entry in records or ())

    def _of_union(self, union: int) -> list[PeerEntry]:
        entries = [self.get(member, union) for member in self._unions[union]]
        return [entry for entry in entries if entry is not None]

    def ids_without_port(self) -> set[bytes]:
        """Returns the ids of the outbound-only members in all clusters."""
        return {entry.signer for cluster in self.clusters for entry in self.without_port(cluster)}

    def has_no_port(self, peer_id: bytes) -> bool:
        """Whether there was an outbound-only record of this peer."""
        return self._without_port is not None and self._without_port.has(peer_id)

    def listed(self, cluster: int) -> list[PeerEntry]:
        """Returns the records of all members that a roster would list now.

        If they are too many for relaying, the last outbound-only ones are left out. Members that accept connections
        must stay, because the others know them from gossip and would refuse the roster.
        """
        if cluster in self._unions:
            return self._of_union(cluster)
        with_port = [entry for entry in self.of(cluster) or () if entry.signer not in self.union_of]
        room = max(MAX_MEMBERS - len(with_port), 0)
        return with_port + self.without_port(cluster)[:room]

    def by_cluster(self) -> dict[int, list[PeerEntry]]:
        """Returns ``listed`` for every cluster."""
        return {cluster: self.listed(cluster) for cluster in self.clusters}

    def get(self, peer_id: bytes, cluster: int) -> PeerEntry | None:
        """Returns the record of a member of this cluster, or None."""
        kept_in = self._without_port if self._without_port is not None and self._without_port.has(peer_id) else self
        if self.union_of.get(peer_id) == cluster:
            cluster = kept_in._first_cluster_of.get(peer_id, cluster)
        records = kept_in.of(cluster)
        return None if records is None else records.get(peer_id)

    def has_room_for(self, entry: PeerEntry) -> bool:
        """Whether a record can be added. Only a new outbound-only peer is turned away from a full cluster."""
        if self._without_port is None or has_port(entry.content.host) or self.has(entry.signer):
            return True
        return len(self.listed(entry.content.cluster)) < MAX_MEMBERS

    def proofs(self, cluster: int) -> tuple[bytes, ...]:
        """Returns pairs of conflicting records, which prove that their excluded signers have equivocated."""
        if cluster not in self._unions:
            return self._proofs.get(cluster, ())
        merged = sorted({entry.content.cluster for entry in self._of_union(cluster)})
        return tuple(envelope for part in merged for envelope in self.proofs(part))[: 2 * MAX_PROOFS]

    def find(self, peer_id: bytes) -> PeerEntry | None:
        """Returns the record of a peer with a port, or None."""
        cluster = self._first_cluster_of.get(peer_id)
        return None if cluster is None else self.get(peer_id, cluster)

    def has(self, peer_id: bytes) -> bool:
        """Whether there was a record of this peer, even if the peer is excluded now."""
        return peer_id in self._first_cluster_of or self.has_no_port(peer_id)

    def knows(self, entry: PeerEntry) -> bool:
        """Whether exactly this record is known."""
        if self._without_port is not None and not has_port(entry.content.host):
            return self._without_port.knows(entry)
        records = self._clusters.get(entry.content.cluster)
        return records is not None and records.knows(entry)

    def add(self, entry: PeerEntry) -> bool:
        """Adds a record. Returns False if it is known already.

        Raises:
            AuthenticationFailed: The peer has equivocated and is excluded. Both records are kept as a proof for members
                that know only one of them.
            MalformedMessage: The peer has gained or lost its port.
        """
        signer = entry.signer
        cluster = entry.content.cluster
        if self._without_port is not None:
            had_port = signer in self._first_cluster_of
            if self.has(signer) and has_port(entry.content.host) != had_port:
                raise MalformedMessage("a peer cannot gain or lose its port during a round")
            if not has_port(entry.content.host):
                return self._without_port.add(entry)

        first_cluster = self._first_cluster_of.get(signer, cluster)
        earlier_entry = None
        if first_cluster in self._clusters:
            earlier_entry = self._clusters[first_cluster].counterpart(entry)
        try:
            if first_cluster != cluster:
                self._clusters[first_cluster].strike(signer)
                raise AuthenticationFailed("the peer signed records for two clusters")
            is_new = self._clusters.setdefault(cluster, GossipSet()).add(entry)
        except AuthenticationFailed:
            if earlier_entry is not None:
                for affected_cluster in {first_cluster, cluster}:
                    self._keep_proof(affected_cluster, earlier_entry, entry)
            raise
        self._first_cluster_of[signer] = cluster
        return is_new

    def _keep_proof(self, cluster: int, first: PeerEntry, second: PeerEntry) -> None:
        proofs = self.proofs(cluster)
        if len(proofs) < 2 * MAX_PROOFS:  # the proofs are sent with every roster
            self._proofs[cluster] = (*proofs, first.envelope, second.envelope)
