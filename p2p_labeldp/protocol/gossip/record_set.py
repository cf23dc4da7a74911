"""A set of signed records, and the way in which two peers merge their sets (push-pull gossip, or anti-entropy).

Records reach a peer in any order, often more than once, and possibly from a malicious signer. All peers must still end
up with the same set. So a set accepts only verified records, holds at most one for each signer, and has two rules:

* A record with a higher sequence number replaces an older one. A peer uses this if it restarts at another address.
* A signer of two different records with the same sequence number has *equivocated*, and is excluded. Its record is
  removed, and later ones are refused. Otherwise each peer would keep whichever of the two it saw first.

The set remembers replaced records, so that it also detects equivocation against one of them. The result therefore does
not depend on the order of arrival: merging is commutative, associative and idempotent.

Sending all records in every exchange would be wasteful, because the partner has most of them. So a peer first sends a
*digest*, which has an id of three bytes for each record. With 100 records that is 300 bytes. The partner compares these
ids with its own, and then only the missing records travel.

Ids so short can collide, and one of the two records then stays missing in this exchange. To keep that from happening
again in the next one, the ids are *salted*: each exchange has a random odd number, the salt, and a record's id is the
highest bits of (hash * salt) mod 2^64. Two given records then collide with probability at most 2^-23 (multiply-shift
hashing; Dietzfelbinger et al., A reliable randomized algorithm for the closest-pair problem, 1997, lemma 2.5). To hide
the record of another peer behind its own, an attacker would have to know the salt before it creates its record.
"""

import hashlib
import random
import struct
from array import array
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import accumulate, filterfalse
from typing import Protocol

import msgspec
import numpy as np

from p2p_labeldp.crypto.envelope import KEPT_VERIFICATIONS, VerifiedEnvelope
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.protocol.messages import (
    MAX_CLUSTER_SIZE,
    MAX_OFFER_BYTES,
    MAX_OFFER_RECORDS,
    MAX_RECORD_BYTES,
    ROOT_BYTES,
    SALTED_ID_BYTES,
    Digest,
    Offer,
)
from p2p_labeldp.protocol.wire import decode_payload

MAX_PROOFS = 64  # proofs of equivocation that are kept for other members
WORD_BYTES = 8  # part of a name that is used for salted ids
# A record's name is this prefix of its SHA-256; even its signer cannot create two records with the same name.
NAME_BYTES = 16
MANY_IDS = 1024  # above it, the struct that splits the ids is not cached, because other peers choose the number
MAX_OLDER = 16  # replaced records of one signer, one for each restart in a round; with more, the signer is excluded


class Sequenced(Protocol):
    """Content of a gossip record. A signer's record with a higher ``sequence`` replaces its earlier one."""

    @property
    def sequence(self) -> int: ...


@dataclass(frozen=True, slots=True)
class Entry[Content: Sequenced]:
    """A verified record: its signer, its bytes and its decoded content.

    ``name`` is a hash that identifies the record. ``word`` is the start of this hash as an integer, from which the
    short ids in gossip digests derive. Both are computed only once, because thousands of sets can share an entry.
    """

    signer: bytes
    envelope: bytes
    content: Content
    name: bytes = field(init=False, compare=False)
    word: int = field(init=False, compare=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "name", short_id(self.envelope))
        object.__setattr__(self, "word", word_of(self.name))


def short_id(envelope: bytes) -> bytes:
    """Returns the first bytes of a record's SHA-256, which identify the record."""
    return hashlib.sha256(envelope).digest()[:NAME_BYTES]


@lru_cache(maxsize=2 * KEPT_VERIFICATIONS)
def open_entry[Content: Sequenced](
    envelope: bytes, kind: str, decoder: msgspec.msgpack.Decoder[Content], verify: Callable[..., VerifiedEnvelope]
) -> Entry[Content]:
    """Verifies and decodes a record. Valid records are cached, so that all peers of a process share one copy.

    Args:
        kind: Record type that the signature must name, such as ``peer`` or ``ready``.
        verify: ``KeyRing.verify`` of any peer.

    Raises:
        AuthenticationFailed: The signature is invalid.
        MalformedMessage: The record is too long or has an invalid content.
    """
    signed = verify(kind, envelope, max_bytes=MAX_RECORD_BYTES)
    return Entry(signed.peer_id, envelope, decode_payload(signed.payload, decoder))


def draw_salt(rng: random.Random) -> int:
    """Draws the salt for the record ids of one gossip exchange.

    Real peers need an unpredictable ``rng`` (``Randomness.gossip``).
    """
    return rng.getrandbits(63)


def word_of(name: bytes) -> int:
    """Returns the first 8 bytes of a record's name (its hash) as an integer, from which its salted ids derive."""
    return int.from_bytes(name[:WORD_BYTES], "big")


def salted_id(name: bytes, salt: int) -> bytes:
    """Returns a record's id in one exchange: the highest bits of ``word_of(name) * (2 * salt + 1)`` mod 2^64."""
    word = word_of(name) * (2 * salt + 1) & 0xFFFFFFFFFFFFFFFF
    return word.to_bytes(WORD_BYTES, "big")[:SALTED_ID_BYTES]


def salted_ids(words: bytes | memoryview, salt: int) -> tuple[bytes, ...]:
    """Returns the ``salted_id`` of many records at once. For 100 records this is ten times as fast as single calls.

    ``words`` has the ``word_of`` each record as a 64-bit integer, in native byte order.
    """
    salted = np.frombuffer(words, dtype=np.uint64) * np.uint64(2 * salt + 1)  # uint64 wraps modulo 2^64
    return _ids_at_stride(salted.astype(">u8").tobytes(), WORD_BYTES)


def split_ids(ids: bytes) -> tuple[bytes, ...]:
    """Splits the salted ids of a digest. Raises ``MalformedMessage`` if the last one is incomplete."""
    if len(ids) % SALTED_ID_BYTES:
        raise MalformedMessage(f"{len(ids)} bytes of salted ids; a multiple of {SALTED_ID_BYTES} is needed")
    return _ids_at_stride(ids, SALTED_ID_BYTES)


def _ids_at_stride(data: bytes, width: int) -> tuple[bytes, ...]:
    """Splits ``data`` into pieces of ``width`` bytes, and returns the salted id at the start of each piece."""
    count = len(data) // width
    if count > MANY_IDS:
        return tuple(data[i : i + SALTED_ID_BYTES] for i in range(0, len(data), width))
    return _compile_layout(count, width).unpack(data)


@lru_cache(maxsize=512)
def _compile_layout(count: int, width: int) -> struct.Struct:
    return struct.Struct(f"{SALTED_ID_BYTES}s{width - SALTED_ID_BYTES}x" * count)


class GossipSet[Content: Sequenced]:
    """Verified records of one cluster, at most one per signer.

    Args:
        capacity: Maximum number of signers, including excluded ones. When it is reached, new signers are refused, but
            known ones can still update their records.
    """

    def __init__(self, capacity: int = MAX_CLUSTER_SIZE) -> None:
        self._entries: list[Entry[Content]] = []
        self._words = array("Q")  # ``word`` of each entry, in the same order
        self._by_signer: dict[bytes, Entry[Content]] = {}
        self._envelopes: set[bytes] = set()
        self._sorted_names: bytes | None = None  # all names; None after a change
        self._older: dict[bytes, dict[int, Entry[Content]]] = {}  # signer -> sequence -> replaced record
        self._excluded: set[bytes] = set()
        self._refused: set[bytes] = set()  # names of conflicting or older records, which are not requested again
        self._equivocation_proofs: dict[bytes, list[bytes]] = {}  # name of a record -> the proof that its holders lack
        self._capacity = capacity

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[Entry[Content]]:
        return iter(self._entries)

    def __contains__(self, signer: bytes) -> bool:
        return signer in self._by_signer

    @property
    def signers(self) -> Iterable[bytes]:
        """Ids of all signers in the set."""
        return self._by_signer.keys()

    def get(self, signer: bytes) -> Entry[Content] | None:
        """Returns the record of ``signer``, or None."""
        return self._by_signer.get(signer)

    def newest(self, count: int) -> list[Entry[Content]]:
        """Returns the ``count`` records that were added last."""
        return self._entries[max(0, len(self._entries) - count) :]

    def counterpart(self, entry: Entry[Content]) -> Entry[Content] | None:
        """Returns the signer's record with the sequence number of ``entry``, or otherwise its current record."""
        return self._older.get(entry.signer, {}).get(entry.content.sequence) or self.get(entry.signer)

    def any_but(self, signer: bytes, rng: random.Random) -> Entry[Content] | None:
        """Draws a record uniformly from those of other signers. None if there is none."""
        has_only_signer = len(self._entries) == 1 and signer in self._by_signer
        if not self._entries or has_only_signer:
            return None
        entry = rng.choice(self._entries)
        while entry.signer == signer:
            entry = rng.choice(self._entries)
        return entry

    @property
    def proofs(self) -> list[bytes]:
        """Proofs of equivocation: conflicting records, which make every other member exclude their signers too."""
        return list(dict.fromkeys(envelope for proof in self._equivocation_proofs.values() for envelope in proof))

    @property
    def excluded(self) -> int:
        """Number of excluded signers."""
        return len(self._excluded)

    def has_struck(self, signer: bytes) -> bool:
        """Whether the signer is excluded."""
        return signer in self._excluded

    def filter_unknown(self, envelopes: Iterable[bytes]) -> Iterator[bytes]:
        """Yields the signed records that are not in the set. The others need not be verified again."""
        return filterfalse(self._envelopes.__contains__, envelopes)

    def knows(self, entry: Entry[Content]) -> bool:
        """Whether exactly this record is in the set or was refused by it."""
        return entry.envelope in self._envelopes or entry.name in self._refused

    def add(self, entry: Entry[Content]) -> bool:
        """Adds a verified record. Returns whether the set changed.

        Raises:
            AuthenticationFailed: The signer has equivocated with this record, or is already excluded.
            MalformedMessage: The set is full, or it has a newer record of the signer.
        """
        signer = entry.signer
        if signer in self._excluded:
            self._refuse(entry.name)
            raise AuthenticationFailed("the signer is excluded because it signed contradictory records")
        known = self._by_signer.get(signer)
        if known is not None:
            if entry.envelope == known.envelope:
                return False
            self._replace(known, entry)
        elif len(self._entries) + len(self._excluded) >= self._capacity:
            raise MalformedMessage(f"more than {self._capacity} records for one cluster")
        self._by_signer[signer] = entry
        self._entries.append(entry)
        self._envelopes.add(entry.envelope)
        self._words.append(entry.word)
        self._sorted_names = None
        return True

    def _replace(self, known: Entry[Content], entry: Entry[Content]) -> None:
        """Removes the known record if ``entry`` is newer."""
        self._check_history(entry, known)
        older, newer = sorted((entry, known), key=lambda record: record.content.sequence)
        self._older.setdefault(entry.signer, {})[older.content.sequence] = older
        self._refuse(older.name)
        if newer is known:
            raise MalformedMessage("the record is older than the known one")
        self._drop(known)

    def _check_history(self, entry: Entry[Content], known: Entry[Content]) -> None:
        """Excludes the signer if ``entry`` proves equivocation, or if it has replaced too many records."""
        history = {**self._older.get(entry.signer, {}), known.content.sequence: known}
        earlier = history.get(entry.content.sequence, entry)
        equivocates = earlier.name != entry.name
        if not equivocates and (entry.content.sequence in history or len(history) <= MAX_OLDER):
            return
        self._refuse(entry.name)
        if equivocates and len(self._equivocation_proofs) < 2 * MAX_PROOFS:
            for held in (known, earlier, entry):
                self._equivocation_proofs[held.name] = [
                    record.envelope for record in (earlier, entry) if record is not held
                ]
        self.strike(entry.signer)
        if equivocates:
            raise AuthenticationFailed("two different records with the same sequence number")
        raise AuthenticationFailed(f"more than {MAX_OLDER} records replaced")

    def strike(self, signer: bytes) -> None:
        """Excludes a signer: removes its record and refuses later ones."""
        self._excluded.add(signer)
        self._older.pop(signer, None)
        known = self.get(signer)
        if known is not None:
            self._refuse(known.name)
            self._drop(known)

    def _drop(self, entry: Entry[Content]) -> None:
        del self._by_signer[entry.signer]
        self._entries.remove(entry)
        self._envelopes.remove(entry.envelope)
        self._words = array("Q", [remaining.word for remaining in self])
        self._sorted_names = None

    def _refuse(self, name: bytes) -> None:
        if len(self._refused) < 4 * self._capacity:  # further ones are only verified again
            self._refused.add(name)

    def have(self, salt: int) -> bytes:
        """Returns the salted ids of all records, for a digest."""
        return b"".join(salted_ids(self._words.tobytes(), salt))

    def root(self, salt: int) -> bytes:
        """Returns a salted hash of the whole set. Two sets with the same root are equal."""
        if self._sorted_names is None:
            self._sorted_names = b"".join(sorted([entry.name for entry in self]))
        return hashlib.sha256(salt.to_bytes(8, "big") + self._sorted_names).digest()[:ROOT_BYTES]

    def answer(self, digest: Digest) -> Offer:
        """Returns the reply to a digest: the records that its sender lacks, and the salted ids that this set lacks.

        Raises:
            MalformedMessage: The digest has an incomplete id.
        """
        if digest.root:
            return Offer((), b"", differs=digest.root != self.root(digest.salt))
        return Offer(*self.missing_from(digest.have, digest.salt))

    def missing_from(self, have: bytes, salt: int) -> tuple[tuple[bytes, ...], bytes]:
        """Compares this set with another peer's, whose salted record ids are in ``have``.

        Returns the records that the other set lacks, as many as fit into a message, and the ids that this set lacks.

        If the other set has one of two conflicting records, it gets the second too, and so also excludes the signer.
        """
        their_ids = set(split_ids(have))
        our_ids = salted_ids(self._words.tobytes(), salt)
        proofs = [proof for name, proof in self._equivocation_proofs.items() if salted_id(name, salt) in their_ids]
        lacking = [envelope for proof in proofs for envelope in proof]
        if not their_ids.issuperset(our_ids):
            lacking += [self._entries[i].envelope for i, record_id in enumerate(our_ids) if record_id not in their_ids]
        wanted = their_ids.difference(our_ids)
        if wanted:
            wanted.difference_update([salted_id(name, salt) for name in self._refused])
        return bounded(lacking), b"".join(sorted(wanted))

    def select(self, ids: bytes, salt: int) -> tuple[bytes, ...]:
        """Returns the records with these salted ids, as many as fit into a message."""
        wanted = set(split_ids(ids))
        if not wanted:
            return ()
        our_ids = salted_ids(self._words.tobytes(), salt)
        return bounded([self._entries[i].envelope for i, record_id in enumerate(our_ids) if record_id in wanted])


def bounded(envelopes: list[bytes]) -> tuple[bytes, ...]:
    """Returns the first records, as many as fit into one message."""
    sizes = list(accumulate(map(len, envelopes[:MAX_OFFER_RECORDS])))
    return tuple(envelopes[: bisect_right(sizes, MAX_OFFER_BYTES)])
