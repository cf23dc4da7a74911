"""What members and learner compute alike in secure aggregation: signed lists of members, masks, and sizes.

A member is named by its *place*, its index in the roster.
"""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated

import msgspec
import numpy as np
from msgspec import Meta

from p2p_labeldp.crypto import pair_masks
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.crypto.pair_masks import TAG_BYTES, PairKey, Vector
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, RosterMismatch
from p2p_labeldp.mechanisms.masked_counts import MAX_GROUP, Group
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.messages import MAX_GROUP_BYTES, Hash
from p2p_labeldp.protocol.wire import decode_payload

# Kinds of signed lists
DEALERS = "dealers"
SUMMED = "summed"
# Order of a dealer's two secrets, and of their shares
SEED = 0
MASK_KEY = 1
BOX_BYTES = 2 * SHARE_BYTES + TAG_BYTES


@dataclass(frozen=True, slots=True, kw_only=True)
class SumParameters:
    """Public parameters of one sum.

    Args:
        roster: Digest of the group's roster.
        members: The members' ids, in the roster's order.
        group: Size of the group, minimum number of summed members, and number of confirmations needed.
        length: Length of each member's vector.
        round_key: Public key for which vectors and opened shares are sealed, so that only the learner gets the sum.
    """

    round_id: bytes
    roster: bytes
    members: tuple[bytes, ...]
    group: Group
    length: int
    learner: bytes
    round_key: bytes

    def info(self, purpose: str, *parts: bytes) -> bytes:
        """Returns the context bytes that bind a mask, ciphertext or authentication tag to this sum and ``purpose``."""
        return box_info(purpose, self.round_id, self.roster, *parts)

    def own_mask(self, seed: bytes) -> Vector:
        """Returns the mask derived from a member's secret seed. Unlike pair masks, it does not cancel in the sum."""
        return pair_masks.mask(seed, info=self.info("own mask"), length=self.length)

    def pair_masks(self, place: int, key: PairKey, others: Mapping[int, bytes], *, dealers: bytes) -> Vector:
        """Returns the sum of the masks that a member shares with each other member.

        In each pair, the member with the lower index adds the mask and the other subtracts it, so the masks cancel.

        Args:
            place: The member's index in the roster.
            key: Its private key for agreeing on masks.
            others: Public mask keys of the other members, by roster index.
            dealers: Digest of the list of members that sent secret shares. Masks made with different lists do not
                cancel.
        """
        total = np.zeros(self.length, dtype=np.uint32)
        info = self.info("pair mask", dealers)
        for other, public in others.items():
            if other != place:
                pair = self.members[min(place, other)] + self.members[max(place, other)]
                mask = pair_masks.mask(key.shared(public), info=info + pair, length=self.length)
                total += mask if place < other else -mask
        return total


class MemberList(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Signed list of the members that sent secret shares (*dealers*), or of the dealers whose vectors are summed.

    ``part_of`` is the digest of the roster or of the dealers' list, respectively. Only a list of dealers has
    ``mask_keys``.
    """

    part_of: Hash
    places: Annotated[tuple[int, ...], Meta(max_length=MAX_GROUP)]
    mask_keys: Annotated[tuple[Hash, ...], Meta(max_length=MAX_GROUP)] = ()


class MaskedVector(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Sealed content of a member's report: its public features, and its masked numbers."""

    features: Annotated[tuple[float, ...], Meta(max_length=report.MAX_FEATURES)]
    numbers: bytes


_decoder = msgspec.msgpack.Decoder(MemberList)


def sign_list(kind: str, listed: MemberList, keys: KeyRing) -> bytes:
    """Returns the signed envelope of a list of members. ``kind`` is ``DEALERS`` or ``SUMMED``."""
    return keys.sign(kind, msgspec.msgpack.encode(listed))


def open_list(kind: str, envelope: bytes, *, part_of: bytes, keys: KeyRing, learner: bytes) -> MemberList:
    """Verifies and returns the learner's signed list of members for a masked sum.

    Raises:
        RemoteProtocolError: The learner did not sign it, it belongs to another sum, or it has a member twice.
    """
    signed = keys.verify(kind, envelope, max_bytes=MAX_GROUP_BYTES)
    if signed.peer_id != learner:
        raise AuthenticationFailed("the list is not signed by the learner")
    member_list = decode_payload(signed.payload, _decoder)
    if member_list.part_of != part_of:
        raise RosterMismatch("the list belongs to another roster, or to other dealers")
    if list(member_list.places) != sorted(set(member_list.places)):
        raise MalformedMessage("the list has a member twice, or is out of order")
    expected_keys = len(member_list.places) if kind == DEALERS else 0
    if len(member_list.mask_keys) != expected_keys:
        raise MalformedMessage("the list of members has the wrong number of mask keys")
    return member_list


def digest(data: bytes) -> bytes:
    """Returns the SHA-256 of a list, seed or share."""
    return hashlib.sha256(data).digest()


def check_length(data: bytes, *, size: int, count: int) -> None:
    """Raises ``MalformedMessage`` unless ``data`` consists of ``count`` pieces of ``size`` bytes."""
    if len(data) != size * count:
        raise MalformedMessage(f"{len(data)} bytes received; {count} pieces of {size} bytes are needed")


def piece(data: bytes, index: int, size: int) -> bytes:
    """Returns piece number ``index`` of ``data``, which consists of pieces of ``size`` bytes."""
    return data[index * size : (index + 1) * size]
