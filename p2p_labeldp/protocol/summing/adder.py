"""The learner's four steps of secure aggregation: what it sends to each member, and how it removes the masks."""

from enum import IntEnum

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.crypto import pair_masks, secret_sharing
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.crypto.pair_masks import NUMBER_BYTES, TAG_BYTES, PairKey
from p2p_labeldp.crypto.sealing import check_public
from p2p_labeldp.crypto.secret_sharing import SHARE_BYTES
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Reason
from p2p_labeldp.protocol.messages import (
    DIGEST_BYTES,
    Confirmations,
    Deal,
    Dealers,
    GetDeal,
    Message,
    Report,
    Shares,
    Summands,
)
from p2p_labeldp.protocol.report import check_features
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing.lists import BOX_BYTES, MASK_KEY, SEED, MaskedVector, MemberList, SumParameters, piece
from p2p_labeldp.protocol.wire import decode_payload
from p2p_labeldp.runtime.transitions import PhaseTracker

_decoder = msgspec.msgpack.Decoder(MaskedVector)


class Step(IntEnum):
    """Step of a sum. The package's docstring explains each one. Each leads to the next, or to the end."""

    DEALING = 0
    MASKING = 1
    CONFIRMING = 2
    OPENING = 3
    ENDED = 4


TRANSITIONS: dict[tuple[Step, str], Step] = {
    **{(step, "enough replies"): Step(step + 1) for step in Step if step is not Step.ENDED},
    **{(step, "too few replies"): Step.ENDED for step in Step if step is not Step.ENDED},
}


class Adder:
    """The learner's side of one masked sum. At the end, ``total`` has the sum, or ``failure`` says why there is none.

    Args:
        keys: The learner's keys, which sign the lists of members.
        round_keys: Keys of this round, which decrypt masked vectors and secret shares.
        dimension: Number of public features that each member sends beside its masked vector.
    """

    def __init__(self, terms: SumParameters, *, keys: KeyRing, round_keys: KeyRing, dimension: int = 0) -> None:
        self.parameters = terms
        self._phase: PhaseTracker[Step, str] = PhaseTracker(Step.DEALING, TRANSITIONS)
        self.waiting = set(range(terms.group.size))  # members whose reply in this step is missing
        self.reports: dict[int, Report] = {}  # of the summed members
        self.features: dict[int, tuple[float, ...]] = {}
        self.total: npt.NDArray[np.int64] | None = None
        self.failure: Reason | None = None
        self._keys = keys
        self._round_keys = round_keys
        self._dimension = dimension

        # What the steps have collected
        self._masked = np.zeros(terms.length, dtype=np.uint32)
        self._deals: dict[int, Deal] = {}
        self._tags: dict[int, bytes] = {}
        self._shares: dict[int, bytes] = {}

        # The signed lists
        self._dealers = b""
        self._summed = b""

    @property
    def step(self) -> Step:
        """The step that the sum is in."""
        return self._phase.state

    def request(self, place: int) -> Message:
        """Returns the current step's request to the member with the roster index ``place``."""
        match self.step:
            case Step.DEALING:
                return GetDeal(self.parameters.roster)
            case Step.MASKING:
                encrypted_shares = (piece(deal.boxes, place, BOX_BYTES) for deal in self._deals.values())
                return Dealers(self._dealers, b"".join(encrypted_shares))
            case Step.CONFIRMING:
                return Summands(self._summed)
            case _:
                index = list(self.reports).index(place)
                no_tag = bytes(TAG_BYTES)
                tags = (piece(self._tags.get(member, b""), index, TAG_BYTES) or no_tag for member in self.reports)
                return Confirmations(b"".join(tags))

    def take(self, place: int, reply: Message) -> None:
        """Checks and records the reply of the member with the roster index ``place`` in the current step.

        Raises:
            RemoteProtocolError: The reply is invalid. The member then counts as missing.
        """
        self.waiting.remove(place)
        match reply:
            case Deal() if self.step is Step.DEALING:
                lists.check_length(reply.boxes, size=BOX_BYTES, count=self.parameters.group.size)
                lists.check_length(reply.share_digests, size=DIGEST_BYTES, count=2 * self.parameters.group.size)
                check_public(reply.mask_key)
                self._deals[place] = reply
            case Report() if self.step is Step.MASKING:
                self._take_vector(place, reply)
            case Confirmations() if self.step is Step.CONFIRMING:
                lists.check_length(reply.tags, size=TAG_BYTES, count=len(self.reports))
                self._tags[place] = reply.tags
            case Shares() if self.step is Step.OPENING:
                self._take_shares(place, reply)
            case _:
                raise MalformedMessage(f"{type(reply).__name__} is not expected while {self.step.name.lower()}")

    @property
    def has_enough(self) -> bool:
        """Whether the sum could go on without the members that have not replied in this step."""
        replied, needed, _ = self._turnout()
        return len(replied) >= needed

    def _turnout(self) -> tuple[set[int], int, Reason]:
        """Returns the members that have replied in this step, how many it needs, and why the sum fails with fewer."""
        group = self.parameters.group
        return (
            (set(self._deals), group.minimum, Reason.TOO_FEW_DEALT),
            (set(self.reports), group.minimum, Reason.TOO_FEW_SUMMED),
            (set(self._tags), group.quorum, Reason.NOT_CONFIRMED),
            (set(self._shares), group.quorum, Reason.NOT_CONFIRMED),
        )[min(self.step, Step.OPENING)]  # after the end, the table of transitions refuses a further step

    def end_step(self) -> None:
        """Starts the next step with the members that have replied. If too few have, the sum ends with a ``failure``."""
        replied, needed, failure = self._turnout()
        if len(replied) < needed:
            self._phase.go("too few replies")
            self.waiting = set()
            self.failure = failure
            return
        self._phase.go("enough replies")
        self.waiting = replied
        if self.step is Step.MASKING:
            self._deals = dict(sorted(self._deals.items()))
            mask_keys = tuple(deal.mask_key for deal in self._deals.values())
            member_list = MemberList(self.parameters.roster, tuple(self._deals), mask_keys)
            self._dealers = lists.sign_list(lists.DEALERS, member_list, self._keys)
        elif self.step is Step.CONFIRMING:
            self.reports = dict(sorted(self.reports.items()))
            member_list = MemberList(lists.digest(self._dealers), tuple(self.reports))
            self._summed = lists.sign_list(lists.SUMMED, member_list, self._keys)
        elif self.step is Step.ENDED:
            self.waiting = set()
            try:
                self.total = self._unmask_sum()
            except MalformedMessage:
                self.failure = Reason.BAD_SUM

    def _take_vector(self, place: int, report: Report) -> None:
        if (report.round_id, report.roster) != (self.parameters.round_id, self.parameters.roster):
            raise MalformedMessage("the vector is for another round or roster")
        content = decode_payload(self._open("vector", place, report.sealed), _decoder)
        check_features(content.features, self._dimension)
        lists.check_length(content.numbers, size=NUMBER_BYTES, count=self.parameters.length)
        self._masked += np.frombuffer(content.numbers, dtype="<u4")
        self.reports[place] = report
        self.features[place] = content.features

    def _take_shares(self, place: int, reply: Shares) -> None:
        shares = self._open("opened shares", place, reply.sealed)
        lists.check_length(shares, size=SHARE_BYTES, count=len(self._deals))
        for index, (dealer, deal) in enumerate(self._deals.items()):
            secret_kind = SEED if dealer in self.reports else MASK_KEY
            digest_index = secret_kind * self.parameters.group.size + place
            expected_digest = piece(deal.share_digests, digest_index, DIGEST_BYTES)
            if lists.digest(piece(shares, index, SHARE_BYTES)) != expected_digest:
                name = self.parameters.members[dealer].hex()[:16]
                raise MalformedMessage(f"the share of member {name}'s secret does not match that member's digest")
        self._shares[place] = shares
        if len(self._shares) == self.parameters.group.quorum:
            self.waiting.clear()

    def _unmask_sum(self) -> npt.NDArray[np.int64]:
        """Returns the sum without masks: subtracts each summed member's own mask, and cancels the pair masks shared
        with members that dealt shares but are not in the sum."""
        total = self._masked.copy()
        parameters = self.parameters
        summed = {place: self._deals[place].mask_key for place in self.reports}
        for index, (dealer, deal) in enumerate(self._deals.items()):
            shares = {holder + 1: piece(held, index, SHARE_BYTES) for holder, held in self._shares.items()}
            secret = secret_sharing.join(shares)
            if dealer in summed and lists.digest(secret) == deal.seed_digest:
                total -= parameters.own_mask(secret)
            elif dealer not in summed and (key := PairKey(secret)).public == deal.mask_key:
                total += parameters.pair_masks(dealer, key, summed, dealers=lists.digest(self._dealers))
            else:
                raise MalformedMessage("the shares that a member dealt do not match the secret that it committed to")
        return pair_masks.signed(total)

    def _open(self, purpose: str, place: int, sealed: bytes) -> bytes:
        return self._round_keys.open(sealed, info=self.parameters.info(purpose, self.parameters.members[place]))
