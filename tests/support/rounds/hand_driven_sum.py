"""One masked sum without state machines: real members with known values, and a learner that the test controls.

As in the proof, a group has s members, a list needs m of them, c may be malicious, and q is the quorum.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

import msgspec
import numpy as np

from p2p_labeldp.crypto import pair_masks, secret_sharing
from p2p_labeldp.crypto.pair_masks import Vector
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.mechanisms.masked_counts import Group
from p2p_labeldp.protocol.messages import Confirmations, Dealers, GetDeal, Message, Summands
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing.adder import Adder, Step
from p2p_labeldp.protocol.summing.lists import BOX_BYTES, MaskedVector, MemberList, SumParameters, piece
from p2p_labeldp.protocol.summing.member import Member, channel_key, channels

LEARNER = transparent_keys(b"learner")
ROUND_KEYS = transparent_keys(b"round")
LENGTH = 3  # numbers in a vector, so that a guess is right by chance with probability 2^-96


class HandDrivenSum:
    """The members of one group, and what a learner has got from them. By default s = 5, m = 4, c = 1 and q = 4.

    Attributes:
        values: The secret vector of each member.
        masked_vectors: What each member has sent in its place.
        dealers_digests: Digest of the list of dealers that each member has accepted.
        opened_shares: The shares that each member has opened, one for each dealer.
    """

    def __init__(self, size: int = 5, *, tolerated_loss: float = 0.2, colluding_share: float = 0.2) -> None:
        self._secrets = [bytes([place]) * 32 for place in range(size)]
        self.terms = SumParameters(
            round_id=b"r" * 32,
            roster=b"l" * 32,
            members=tuple(transparent_keys(secret).peer_id for secret in self._secrets),
            group=Group(size, tolerated_loss, colluding_share),
            length=LENGTH,
            learner=LEARNER.peer_id,
            round_key=ROUND_KEYS.sealing_public,
        )
        channel_keys = [channel_key(secret, self.terms.round_id) for secret in self._secrets]
        public_keys = [key.public for key in channel_keys]
        self.channels = [channels(key, public_keys) for key in channel_keys]
        self.members = [self.new_member(place) for place in range(size)]
        self.values = np.random.default_rng(size).integers(-1000, 1000, (size, LENGTH))
        self.masked_vectors: dict[int, Vector] = {}
        self.dealers_digests: dict[int, bytes] = {}
        self.opened_shares: dict[int, bytes] = {}

    def new_member(self, place: int, **changed_terms: Any) -> Member:
        """Returns the member at this place of the roster, before it has accepted any list."""
        secret = self._secrets[place]
        terms = replace(self.terms, **changed_terms)
        return Member(terms, keys=transparent_keys(secret), secret=secret, channels=self.channels[place])

    def new_adder(self) -> Adder:
        return Adder(self.terms, keys=LEARNER, round_keys=ROUND_KEYS)

    def ask(self, place: int, request: GetDeal | Dealers | Summands | Confirmations) -> Message:
        """Returns a member's reply, and records what the learner can read in it."""
        member = self.members[place]
        match request:
            case GetDeal():
                return member.deal
            case Dealers():
                member.take_dealers(request)
                report = member.report(self.values[place])
                self.masked_vectors[place] = decode_vector(self._unseal("vector", place, report.sealed))
                self.dealers_digests[place] = lists.digest(request.listed)
                return report
            case Summands():
                member.take_summands(request)
                return member.confirm()
            case Confirmations():
                shares = member.open(request)
                self.opened_shares[place] = self._unseal("opened shares", place, shares.sealed)
                return shares

    def run(
        self,
        *,
        silent_from: Mapping[int, Step] | None = None,
        until: Step = Step.ENDED,
        tamper: Callable[[int, Message], Message] = lambda _place, reply: reply,
    ) -> Adder:
        """Runs a new honest learner, and returns it at the beginning of the step ``until``.

        Args:
            silent_from: For members that drop out, the first step in which they are not asked.
            tamper: Gets a member's place and its reply, and returns the reply that the learner receives.
        """
        silent_from = silent_from or {}
        adder = self.new_adder()
        while adder.step < until:
            for place in sorted(adder.waiting):
                is_silent = adder.step >= silent_from.get(place, Step.ENDED)
                if is_silent or place not in adder.waiting:  # the last step needs only a quorum
                    continue
                reply = self.ask(place, adder.request(place))
                with suppress(ProtocolError):  # the member then counts as missing
                    adder.take(place, tamper(place, reply))
            adder.end_step()
        return adder

    def dealers_request(self, places: Sequence[int], *, to: int = 0) -> Dealers:
        """Returns a signed list of dealers, with their encrypted shares for the member ``to``."""
        deals = [self.members[place].deal for place in places]
        mask_keys = tuple(deal.mask_key for deal in deals)
        member_list = MemberList(self.terms.roster, tuple(places), mask_keys)
        encrypted_shares = b"".join(piece(deal.boxes, to, BOX_BYTES) for deal in deals)
        return Dealers(lists.sign_list(lists.DEALERS, member_list, LEARNER), encrypted_shares)

    def summands_request(self, places: Sequence[int], *, to: int = 0) -> Summands:
        """Returns a signed list of summed members, which names the dealers that the member ``to`` has accepted."""
        member_list = MemberList(self.dealers_digests[to], tuple(places))
        return Summands(lists.sign_list(lists.SUMMED, member_list, LEARNER))

    def joined_secret(self, dealer: int, holders: Sequence[int] | None = None) -> bytes:
        """Joins the shares of a dealer's secret that ``holders`` have opened, by default all. All must have dealt."""
        holders = holders or list(self.opened_shares)
        shares = {holder + 1: piece(self.opened_shares[holder], dealer, SHARE_BYTES) for holder in holders}
        return secret_sharing.join(shares)

    def true_sum(self, places: Sequence[int]) -> list[int]:
        return self.values[list(places)].sum(axis=0).tolist()

    def is_value_of(self, place: int, guess: np.ndarray) -> bool:
        """Returns whether ``guess`` is a member's secret vector, modulo 2^32."""
        return pair_masks.signed(guess.astype(np.uint32)).tolist() == self.values[place].tolist()

    def seal_as(self, place: int, purpose: str, content: bytes) -> bytes:
        """Seals any content for the learner, as the member at this place would."""
        info = self.terms.info(purpose, self.terms.members[place])
        return LEARNER.seal(ROUND_KEYS.sealing_public, content, info=info)

    def _unseal(self, purpose: str, place: int, sealed: bytes) -> bytes:
        return ROUND_KEYS.open(sealed, info=self.terms.info(purpose, self.terms.members[place]))


def decode_vector(content: bytes) -> Vector:
    """Returns the masked numbers in the unsealed content of a member's report."""
    return np.frombuffer(msgspec.msgpack.decode(content, type=MaskedVector).numbers, "<u4")
