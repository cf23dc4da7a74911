"""The peers that one peer knows: all members of its own cluster, and a few contacts in other clusters.

A round can have so many peers that no peer should store or verify them all. But a new peer knows only a few bootstrap
peers (``id@host:port``), which are usually in other clusters, and these must be able to refer it onwards. So a peer
keeps the signed record of each member of its own cluster, and only a few addresses for each other cluster.

Suppose that peer A, of cluster 3, asks peer B, of cluster 7. B remembers A's address for the next member of cluster 3
that asks. In its reply (``Directory.reply``), B names up to four peers:

* Two members of cluster 3, if it knows any.
* Two other peers that may know more members of cluster 3.

In each pair, one peer is the nearest that it knows to the rendezvous point of cluster 3 (``rendezvous``). All members
of the cluster are sent towards that point, so they find each other there. The other peer is random, because attackers
could choose ids near the point, and could otherwise block all paths in an eclipse attack.

Peer A need not trust B, because a contact is only an address. The peer at that address proves its id when it replies,
and A verifies the signature of its record. Peers send each other records only within their cluster, so no peer has a
list of all peers.
"""

import random
from contextlib import suppress
from typing import Annotated

import msgspec
from msgspec import Meta

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, ProtocolError, cause
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.admission import MAX_ENROLMENT_BYTES
from p2p_labeldp.protocol.gossip.record_set import Entry, GossipSet, open_entry
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point, nearest
from p2p_labeldp.protocol.messages import Cluster, Contact, Digest, Hash, Host, Offer, Place, Port
from p2p_labeldp.runtime.address import MERGEABLE, Address

KIND = "peer"
OWN = 2  # members of the asker's cluster that a reply names: the nearest to its rendezvous point, and a random one
NEAR = 1  # peers of other clusters that a reply names because they are nearest to that rendezvous point
FAR = 1  # random peers that a reply names; without these, parts of a cluster find each other late or never
CONTACTS_PER_CLUSTER = 8  # enough that one of them still runs, and few enough for many clusters
MAX_CONTACT_CLUSTERS = 1024
MAX_ELSEWHERE = 4096  # remembered signers of records of other clusters; honest peers do not send such records
ALLOWS_COPIES = 1 << 31
"""The ``ordinal`` of a deployed peer that also accepts a roster with the members of other copies of its cluster."""


class PeerRecord(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Address and encryption key of a peer in this round. Its id derives from the key that signs the record.

    ``sequence`` is larger in each new record of a peer. ``expires`` is the end of the record's validity, in seconds
    since the round opened. ``ordinal`` is the peer's index in a local run, and in a deployment 0 or
    ``ALLOWS_COPIES``. ``enrolment`` is only checked in rounds that need one.
    """

    round_id: Hash
    cluster: Cluster
    host: Host
    port: Port
    sealing_key: Hash
    sequence: Annotated[int, Meta(ge=0)]
    expires: float
    ordinal: Annotated[int, Meta(ge=0)]
    enrolment: Annotated[bytes, Meta(max_length=MAX_ENROLMENT_BYTES)] = b""

    @property
    def is_mergeable(self) -> bool:
        """Whether the peer accepts a roster with members of other clusters (``learner.rosters.merging``)."""
        return (self.host, self.port) == MERGEABLE

    @property
    def allows_copies(self) -> bool:
        """Whether the peer accepts a roster with members of other copies of its cluster, even if they have ports."""
        return self.ordinal == ALLOWS_COPIES

    def sort_key(self, peer_id: bytes) -> tuple[int, bytes]:
        """Returns the key by which members are sorted in a roster."""
        return (self.ordinal, peer_id)


_decoder = msgspec.msgpack.Decoder(PeerRecord)


PeerEntry = Entry[PeerRecord]


def address_of(entry: PeerEntry) -> Address:
    """Returns the address of a record's signer."""
    return Address(entry.signer, entry.content.host, entry.content.port)


def address_at(contact: Contact) -> Address:
    """Returns the address of a contact."""
    return Address(contact.peer_id, contact.at.host, contact.at.port)


def contact_of(entry: PeerEntry) -> Contact:
    """Returns the signer of a record as a contact for other peers."""
    return Contact(entry.signer, entry.content.cluster, Place(entry.content.host, entry.content.port))


def sign_record(record: PeerRecord, keys: KeyRing) -> bytes:
    """Returns the signed envelope of a record."""
    return keys.sign(KIND, msgspec.msgpack.encode(record))


def open_record(
    envelope: bytes,
    *,
    keys: KeyRing,
    round_id: bytes,
    expires_by: float,
    now: float,
    enrolment_key: bytes | None = None,
) -> PeerEntry:
    """Verifies and decodes a peer record.

    ``expires_by`` is the latest allowed expiry, in seconds since the round opened, as is ``now``. ``enrolment_key`` is
    the id of the key that must have enrolled the signer; None for open rounds.

    Raises:
        AuthenticationFailed: The signature is invalid, or the signer is not admitted.
        MalformedMessage: The record is for another round, has expired, or is valid for longer than the round.
    """
    entry = open_entry(envelope, KIND, _decoder, keys.verify)
    record = entry.content
    if record.round_id != round_id:
        raise MalformedMessage("the record is for another round")
    if not now < record.expires <= expires_by:
        raise MalformedMessage("the record has expired, or is valid for longer than the round")
    if enrolment_key is not None:
        admission.check(record.enrolment, peer_id=entry.signer, enrolment_key=enrolment_key, keys=keys)
    return entry


class Directory:
    """All peers that one peer knows: every record of its ``cluster``, and contacts in the round's other ``clusters``.

    Records stay valid for ``grace_period`` seconds after their expiry, because the protocol allows no record
    that expires after the report deadline. The other arguments are those of ``open_record``.
    """

    def __init__(
        self,
        *,
        cluster: int,
        clusters: int,
        keys: KeyRing,
        round_id: bytes,
        expires_by: float,
        enrolment_key: bytes | None = None,
        grace_period: float = 0.0,
    ) -> None:
        self.cluster = cluster
        self.mates: GossipSet[PeerRecord] = GossipSet()
        self.contacts: dict[int, dict[bytes, Contact]] = {}
        self.clusters = clusters
        self._keys = keys
        self._round_id = round_id
        self._expires_by = expires_by
        self._grace_period = grace_period
        self._enrolment_key = enrolment_key
        self._own_key = b""
        self.is_mergeable = False  # as the peer's own record says
        self.other_copies: frozenset[int] = frozenset()  # of its cluster, if its record allows them
        self._member_clusters = frozenset({cluster})  # whose records it takes
        self._signers_in_other_clusters: set[bytes] = set()  # signers of records of other clusters

    def add_own(self, envelope: bytes) -> None:
        """Adds the peer's own record. That needs no enrolment, because a peer without one never shows its record."""
        own = open_entry(envelope, KIND, _decoder, self._keys.verify)
        self._own_key = own.content.sealing_key
        self.is_mergeable = own.content.is_mergeable
        self.mates.add(own)

    @property
    def accepts_union(self) -> bool:
        """Whether the peer's record lets the learner merge its cluster with others."""
        return self.is_mergeable or bool(self.other_copies)

    def note_roster(self, cluster: int) -> None:
        """From now on takes the records of the other copies too, if the roster for ``cluster`` is a merged one.

        It must not take them earlier. It would then insist on members that an honest learner lists elsewhere.
        """
        if cluster >= self.clusters:
            self._member_clusters |= self.other_copies

    def has_another_own_key(self, envelopes: tuple[bytes, ...]) -> bool:
        """Whether one of these records is the peer's own, but names another key for its calls than it has now."""
        for envelope in envelopes:
            with suppress(ProtocolError):
                entry = open_entry(envelope, KIND, _decoder, self._keys.verify)
                if entry.signer == self._keys.peer_id and entry.content.sealing_key != self._own_key:
                    return True
        return False

    def absorb(self, envelopes: tuple[bytes, ...], now: float) -> tuple[int, list[str]]:
        """Adds received records. Returns the number of new ones and the reasons for refused ones."""
        new_count = 0
        refusal_reasons = []
        for envelope in self.mates.filter_unknown(envelopes):
            try:
                entry = open_record(
                    envelope,
                    keys=self._keys,
                    round_id=self._round_id,
                    expires_by=self._expires_by,
                    now=now - self._grace_period,
                    enrolment_key=self._enrolment_key,
                )
                if self.mates.knows(entry):
                    continue
                if not (self.is_mergeable and entry.content.is_mergeable):
                    self._check_one_cluster(entry)
                    if entry.content.cluster not in self._member_clusters:
                        raise MalformedMessage("the record is for another cluster")
                new_count += self.mates.add(entry)
            except ProtocolError as exc:
                refusal_reasons.append(cause(exc))
        return new_count, refusal_reasons

    def _check_one_cluster(self, entry: PeerEntry) -> None:
        """Excludes a peer that signs records for two clusters, also with different sequence numbers."""
        signer = entry.signer
        if entry.content.cluster == self.cluster:
            contradicts = signer in self._signers_in_other_clusters
        else:
            known = self.mates.get(signer)
            contradicts = known is not None and known.content.cluster != entry.content.cluster
            if len(self._signers_in_other_clusters) < MAX_ELSEWHERE:
                self._signers_in_other_clusters.add(signer)
        if contradicts:
            self.mates.strike(signer)
            raise AuthenticationFailed("the peer signed records for two clusters")

    def meet(self, peer_id: bytes, cluster: int, at: Place) -> None:
        """Remembers the address of a peer of another cluster.

        The address must come from this peer itself, so that others cannot misdirect requests to it. For each cluster,
        the latest few contacts are kept, and the one nearest to its rendezvous point.
        """
        if cluster == self.cluster or cluster >= self.clusters:
            return
        if cluster not in self.contacts and len(self.contacts) >= MAX_CONTACT_CLUSTERS:
            return
        cluster_contacts = self.contacts.setdefault(cluster, {})
        cluster_contacts.pop(peer_id, None)
        cluster_contacts[peer_id] = Contact(peer_id, cluster, at)
        if len(cluster_contacts) > CONTACTS_PER_CLUSTER:
            kept = nearest(cluster_contacts, meeting_point(self._round_id, cluster))
            oldest = next(other for other in cluster_contacts if other != kept)
            del cluster_contacts[oldest]

    def reply(self, digest: Digest, sender: bytes, rng: random.Random) -> Offer:
        """Replies to a gossip digest, in which the sender lists the records that it has.

        A member of the same cluster gets the records that it lacks, and the salted ids of those that this peer lacks. A
        peer of another cluster is remembered, and gets contacts of its own cluster and a few other peers to ask.
        Without the latter, it might never find its cluster.

        Raises:
            MalformedMessage: The digest is invalid, or for a cluster that does not exist.
        """
        if digest.cluster == self.cluster:
            return self.mates.answer(digest)
        if digest.cluster >= self.clusters:
            raise MalformedMessage(
                f"the digest is for cluster {digest.cluster}, but the round has only {self.clusters} clusters"
            )
        point = meeting_point(self._round_id, digest.cluster)
        contacts = self.contacts.get(digest.cluster, {})
        member_ids = _pick_nearest_and_random(list(contacts), OWN - 1, sender, point, rng)
        named_peers = [contacts[peer_id] for peer_id in member_ids]
        named_peers += self._choose_referrals(digest.cluster, sender, point, rng)
        if digest.at is not None:
            self.meet(sender, digest.cluster, digest.at)
        return Offer((), b"", tuple(named_peers), cluster=self.cluster)

    def _choose_referrals(self, cluster: int, sender: bytes, point: bytes, rng: random.Random) -> list[Contact]:
        """Chooses peers that may know members of ``cluster``: the nearest to its rendezvous point, and random ones."""
        others: dict[bytes, Contact] = {}
        for other_cluster, contacts in self.contacts.items():
            if other_cluster != cluster:
                others |= contacts
        chosen = _pick_nearest_and_random([*self.mates.signers, *others], FAR, sender, point, rng)
        to_ask = []
        for peer_id in chosen:
            if peer_id in others:
                to_ask.append(others[peer_id])
            elif entry := self.mates.get(peer_id):
                to_ask.append(contact_of(entry))
        return to_ask

    def some_contact(self, rng: random.Random) -> Contact | None:
        """Returns a random contact of a random other cluster, or None."""
        if not self.contacts:
            return None
        cluster_contacts = self.contacts[rng.choice(sorted(self.contacts))]
        return cluster_contacts[rng.choice(sorted(cluster_contacts))]

    def find(self, peer_id: bytes) -> PeerEntry | None:
        """Returns the record of a member of this peer's cluster, or None."""
        return self.mates.get(peer_id)


def _pick_nearest_and_random(
    ids: list[bytes], others: int, sender: bytes, point: bytes, rng: random.Random
) -> list[bytes]:
    """Takes the id that is nearest to ``point`` out of ``ids``, and some random ``others``, but not ``sender``."""
    while sender in ids:
        ids.remove(sender)
    if not ids:
        return []
    nearest_id = nearest(ids, point)
    ids.remove(nearest_id)
    return [nearest_id, *rng.sample(ids, min(others, len(ids)))]
