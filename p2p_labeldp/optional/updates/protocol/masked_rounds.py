"""State machines for updates with secure aggregation. Each round is one sum over all peers (``protocol.summing``).

The learner's first request of a round contains the model. The round's id is the digest of this opening, so masks cancel
only among peers that updated the same model. Each round has new mask keys, because a missing peer's key is revealed.

Only the virtual engine can run this protocol, because it has no exchange of public keys and saves no state.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

import msgspec
import numpy as np

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import MalformedMessage, ProtocolError
from p2p_labeldp.events import Averaged, Name
from p2p_labeldp.mechanisms.rounded_gaussian import Integers
from p2p_labeldp.optional.updates.mechanisms.masked_average import MaskedAverage
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.protocol.manifest import FederationManifest, RoundOpening
from p2p_labeldp.protocol.messages import AnyMessage, Confirmations, Dealers, Message, Refusal, RoundReply, Summands
from p2p_labeldp.protocol.summing import lists
from p2p_labeldp.protocol.summing.adder import Adder, Step
from p2p_labeldp.protocol.summing.group_sum import GroupSum
from p2p_labeldp.protocol.summing.lists import SumParameters
from p2p_labeldp.protocol.summing.member import Member, channel_key, channels
from p2p_labeldp.protocol.wire import decode_payload
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine

_decoder = msgspec.msgpack.Decoder(RoundOpening)


class MaskedContributor(StateMachine):
    """State machine of a peer in a run of masked updates. It contributes to each round at most once.

    Args:
        run: Parameters that all rounds' masked sums share. Its ``round_id`` holds the id of the run.
        rounds: Number of rounds that the guarantee is for.
        secret: Secret from which the peer's masks derive. It unmasks every update of the run, so it must not outlive
            the run or derive from a key that does.
        others: Each member's public key for encrypted messages between peers.
        values: Gets a round's number and model, and returns the peer's noisy update as integers.
    """

    def __init__(
        self,
        run: SumParameters,
        *,
        rounds: int,
        keys: KeyRing,
        secret: bytes,
        others: Sequence[bytes],
        values: Callable[[int, Vector], Integers],
    ) -> None:
        super().__init__()
        self.name: Name = run.members.index(keys.peer_id)
        self._run = run
        self._rounds = rounds
        self._keys = keys
        self._secret = secret
        self._values = values
        self._channels = channels(channel_key(secret, run.round_id), others)
        self._number = -1
        self._round: tuple[Member, Integers] | None = None
        self._closed = False

    @property
    def over(self) -> bool:
        return self._closed

    def start(self, now: float) -> None:
        """Does nothing, because this peer only answers the learner's requests."""

    def close(self, now: float) -> None:
        self._closed = True
        self._round = None

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        if sender != self._run.learner or self._closed:
            return Refusal("takes_no_part")
        try:
            return (
                self._enter_round(message.opening).deal
                if isinstance(message, RoundReply)
                else self._make_reply(message)
            )
        except ProtocolError:
            return Refusal("refused")

    def _make_reply(self, message: AnyMessage) -> Message:
        if self._round is not None:
            member, values = self._round
            match message:
                case Dealers():
                    member.take_dealers(message)
                    return member.report(values)
                case Summands():
                    member.take_summands(message)
                    return member.confirm()
                case Confirmations():
                    return member.open(message)
        return Refusal("out_of_turn")

    def _enter_round(self, data: bytes) -> Member:
        this_round = replace(self._run, round_id=lists.digest(data))
        if self._round is None or self._round[0].parameters != this_round:
            opening = decode_payload(data, _decoder)
            lists.check_length(opening.parameters, size=8, count=this_round.length)
            if opening.run_id != self._run.round_id or not self._number < opening.number < self._rounds:
                raise MalformedMessage("the round is over, or does not belong to this run")
            member = Member(this_round, keys=self._keys, secret=self._secret, channels=self._channels)
            self._number = opening.number
            self._round = member, self._values(opening.number, np.frombuffer(opening.parameters, dtype="<f8"))
        return self._round[0]


class _RoundAdder(Adder):
    def __init__(self, run: SumParameters, opening: bytes, keys: KeyRing) -> None:
        super().__init__(replace(run, round_id=lists.digest(opening)), keys=keys, round_keys=keys)
        self._opening = opening

    def request(self, place: int) -> Message:
        return RoundReply(self._opening, answered=False) if self.step is Step.DEALING else super().request(place)


class MaskedAggregator(StateMachine):
    """State machine of the learner in a run of masked updates. A failed sum leaves the model unchanged.

    Args:
        run: As for ``MaskedContributor``.
        manifest: Number and length of the rounds, and the learning rate.
        average: Turns a sum into an average.
        keys: The learner's keys, which also open the peers' vectors.
        addresses: Address of each peer, by id.
    """

    def __init__(
        self,
        run: SumParameters,
        *,
        manifest: FederationManifest,
        average: MaskedAverage,
        initial: Vector,
        keys: KeyRing,
        addresses: Mapping[bytes, Address],
    ) -> None:
        super().__init__()
        self.name: Name = "learner"
        self.parameters = initial
        self._run = run
        self._manifest = manifest
        self._average = average
        self._keys = keys
        self._addresses = addresses
        self._number = 0
        self._handlers = {"tick": self._on_tick}

    @property
    def over(self) -> bool:
        return self._number == self._manifest.rounds

    def start(self, now: float) -> None:
        """Opens the next round."""
        opening = RoundOpening(self._run.round_id, self._number, self.parameters.astype("<f8").tobytes())
        self._sum = GroupSum(
            _RoundAdder(self._run, msgspec.msgpack.encode(opening), self._keys),
            machine=self,
            group=0,
            addresses=self._addresses,
            deadlines=[now + self._manifest.round_seconds * step / 4 for step in range(1, 5)],
            ended=self._on_sum,
        )
        self.set_alarm("tick", now)

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        return Refusal("not_for_a_learner")

    def close(self, now: float) -> None:
        self._number = self._manifest.rounds

    def _on_tick(self, now: float) -> None:
        self.set_alarm("tick", now + self._manifest.poll_seconds)
        self._sum.tick(now)

    def _on_sum(self, now: float) -> None:
        adder = self._sum.adder
        if adder.total is not None:
            self.parameters = self._manifest.step(self.parameters, self._average.of(adder.total))
            self.observe(Averaged(peer=self.name, at=now, round=self._number, answers=len(adder.reports)))
        self._number += 1
        if not self.over:
            self.start(now)
