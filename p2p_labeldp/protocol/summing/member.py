"""A member's four steps of secure aggregation, and its checks of the learner. No check depends on its vector.

A member has two keys. Others know its *channel key* from its signed peer record. This key encrypts and authenticates
what two members tell each other through the learner, and is never revealed. The member's pair masks derive from its
*mask key*, which the learner gets if the member drops out. Encrypted shares open only if the list of dealers has their
sender's true mask key, so the learner cannot replace a key.
"""

import hmac
from collections.abc import Container, Sequence
from contextlib import suppress
from functools import cached_property

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.crypto import pair_masks, secret_sharing
from p2p_labeldp.crypto.identity import derive_seed
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.crypto.pair_masks import TAG_BYTES, PairKey
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, RosterMismatch
from p2p_labeldp.protocol.messages import Confirmations, Deal, Dealers, Report, Shares, Summands
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing.lists import BOX_BYTES, MASK_KEY, SEED, MaskedVector, MemberList, SumParameters, piece


def channel_key(secret: bytes, round_id: bytes) -> PairKey:
    """Derives the key with which a peer encrypts and authenticates its messages to other members in this round."""
    return PairKey(derive_seed(secret, f"channel {round_id.hex()}"))


def channels(key: PairKey, others: Sequence[bytes]) -> dict[int, bytes]:
    """Returns the secret shared with each member, by roster index. Leaves out members with an invalid public key."""
    shared = {}
    for place, public in enumerate(others):
        with suppress(MalformedMessage):
            shared[place] = key.shared(public)
    return shared


class Member:
    """A member's side of one masked sum. The same requests give the same replies, also after a restart.

    Each step raises a ``RemoteProtocolError`` if the learner's request must be refused.

    Args:
        secret: 32 bytes from which its mask key, seed and shares derive.
        channels: The secret that it shares with each member, by roster index.
    """

    def __init__(self, terms: SumParameters, *, keys: KeyRing, secret: bytes, channels: dict[int, bytes]) -> None:
        self.parameters = terms
        self._keys = keys
        self._channels = channels
        self._place = terms.members.index(keys.peer_id)

        # The secrets of this sum
        self._secret = derive_seed(secret, f"sum {terms.round_id.hex()} {terms.roster.hex()}")
        self._seed = derive_seed(self._secret, "seed")
        self._key_secret = derive_seed(self._secret, "mask key")
        self._mask_key = PairKey(self._key_secret)
        self._masks = terms.own_mask(self._seed)

        # What it has accepted from the learner
        self._accepted: dict[str, bytes] = {}  # digest of the one list of each kind
        self._held_shares: dict[int, bytes] = {}  # two shares of each dealer
        self._summed: tuple[int, ...] = ()

    @cached_property
    def deal(self) -> Deal:
        """Encrypted shares of this member's seed and mask key for each member, with digests by which the learner
        recognises false shares."""
        parameters = self.parameters
        me = self._keys.peer_id
        public = self._mask_key.public
        seed_shares = self._split(self._seed, SEED)
        key_shares = self._split(self._key_secret, MASK_KEY)
        encrypted_shares = [bytes(BOX_BYTES)] * parameters.group.size
        info = parameters.info("shares")
        for holder, shared in self._channels.items():
            binding = box_binding(info, me, parameters.members[holder], public)
            both_shares = seed_shares[holder] + key_shares[holder]
            encrypted_shares[holder] = pair_masks.encrypt(shared, both_shares, info=binding)
        share_digests = b"".join(map(lists.digest, seed_shares + key_shares))
        return Deal(public, lists.digest(self._seed), b"".join(encrypted_shares), share_digests)

    def _split(self, secret: bytes, kind: int) -> list[bytes]:
        """Returns one share of the secret for each member. ``kind`` is ``SEED`` or ``MASK_KEY``."""
        group = self.parameters.group
        randomness = derive_seed(self._secret, f"shares {kind}")
        return secret_sharing.split(secret, holders=group.size, threshold=group.quorum, randomness=randomness)

    def take_dealers(self, message: Dealers) -> bool:
        """Accepts the list of members that sent secret shares, and decrypts the shares. False for a repeated list."""
        parameters = self.parameters
        digest = lists.digest(message.listed)
        if self._accepted.get(lists.DEALERS) == digest:
            return False
        dealers = self._open(lists.DEALERS, message.listed, part_of=parameters.roster, among=self._channels)
        lists.check_length(message.boxes, size=BOX_BYTES, count=len(dealers.places))
        mask_keys = dict(zip(dealers.places, dealers.mask_keys, strict=True))
        held = {}
        info = parameters.info("shares")
        for index, (dealer, public) in enumerate(mask_keys.items()):
            encrypted_shares = piece(message.boxes, index, BOX_BYTES)
            binding = box_binding(info, parameters.members[dealer], self._keys.peer_id, public)
            try:
                held[dealer] = pair_masks.decrypt(self._channels[dealer], encrypted_shares, info=binding)
            except AuthenticationFailed as exc:
                name = parameters.members[dealer].hex()[:16]
                raise AuthenticationFailed(f"the shares or the mask key of member {name} are not authentic") from exc
        self._masks = self._masks + parameters.pair_masks(self._place, self._mask_key, mask_keys, dealers=digest)
        self._accepted[lists.DEALERS] = digest
        self._held_shares = held
        return True

    def report(self, values: npt.NDArray[np.int64], features: tuple[float, ...] = ()) -> Report:
        """Masks and seals the member's vector. Send only one vector per sum: two would reveal their difference."""
        assert self._held_shares  # otherwise there are no pair masks
        parameters = self.parameters
        numbers = (values.astype(np.uint32) + self._masks).astype("<u4").tobytes()
        content = msgspec.msgpack.encode(MaskedVector(features, numbers))
        return Report(parameters.round_id, parameters.roster, self._seal("vector", content))

    def take_summands(self, message: Summands) -> bool:
        """Accepts the list of summed members. Returns False if it had accepted this list before."""
        digest = lists.digest(message.listed)
        if self._accepted.get(lists.SUMMED) == digest:
            return False
        dealers = self._accepted.get(lists.DEALERS, b"")
        self._summed = self._open(lists.SUMMED, message.listed, part_of=dealers, among=self._held_shares).places
        self._accepted[lists.SUMMED] = digest
        return True

    def confirm(self) -> Confirmations:
        """Returns an authentication tag for each summed member, which confirms the accepted list of summed members."""
        return Confirmations(b"".join(self._compute_tags(outgoing=True)))

    def open(self, message: Confirmations) -> Shares:
        """Reveals the secret shares that unmask the sum, if a quorum has confirmed the same list of summed members.

        For each summed member, this is the share of its mask seed. For each member that dropped out after sending its
        shares, it is the share of its mask key.
        """
        lists.check_length(message.tags, size=TAG_BYTES, count=len(self._summed))
        confirmed = sum(
            hmac.compare_digest(expected_tag, piece(message.tags, index, TAG_BYTES))
            for index, expected_tag in enumerate(self._compute_tags(outgoing=False))
        )
        self._check_quorum(confirmed)
        summed = set(self._summed)
        shares = (
            piece(both, SEED if dealer in summed else MASK_KEY, SHARE_BYTES)
            for dealer, both in self._held_shares.items()
        )
        return Shares(self._seal("opened shares", b"".join(shares)))

    def _open(self, kind: str, envelope: bytes, *, part_of: bytes, among: Container[int]) -> MemberList:
        member_list = lists.open_list(kind, envelope, part_of=part_of, keys=self._keys, learner=self.parameters.learner)
        if not all(place in among for place in member_list.places):
            raise RosterMismatch("the list has a member that does not take part in the sum")
        if self._place not in member_list.places:
            raise RosterMismatch("this peer is not in the list")
        self._check_first(kind)
        self._check_minimum(len(member_list.places))
        return member_list

    def _check_first(self, kind: str) -> None:
        if kind in self._accepted:
            raise RosterMismatch("the learner signed two different lists")

    def _check_minimum(self, listed: int) -> None:
        if listed < self.parameters.group.minimum:
            raise RosterMismatch(
                f"the list has {listed} members, but the sum needs the noise of at least"
                f" {self.parameters.group.minimum}"
            )

    def _check_quorum(self, confirmed: int) -> None:
        if confirmed < self.parameters.group.quorum:
            raise RosterMismatch(f"{confirmed} members confirmed the list; {self.parameters.group.quorum} are needed")

    def _compute_tags(self, *, outgoing: bool) -> list[bytes]:
        """Returns the confirmation tags that this member sends to (``outgoing``) or expects from each summed member. A
        tag depends on its direction, so the learner cannot reflect a member's own tag back to it as a confirmation."""
        me = self._keys.peer_id
        members = self.parameters.members
        info = self.parameters.info("confirmation", self._accepted.get(lists.SUMMED, b""))
        tags = []
        for place in self._summed:
            direction = me + members[place] if outgoing else members[place] + me
            tags.append(pair_masks.tag(self._channels[place], info=info + direction))
        return tags

    def _seal(self, purpose: str, content: bytes) -> bytes:
        info = self.parameters.info(purpose, self._keys.peer_id)
        return self._keys.seal(self.parameters.round_key, content, info=info)


def box_binding(info: bytes, dealer: bytes, holder: bytes, mask_key: bytes) -> bytes:
    """Returns the context bytes that bind encrypted shares to their sender, recipient and the sender's mask key.

    ``dealer`` is the sender's id and ``holder`` the recipient's. Both ids and the key have 32 bytes.
    """
    return info + dealer + holder + mask_key
