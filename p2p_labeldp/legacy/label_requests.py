"""Label requests under the rule of 0.2.0: the messages ``Ask`` and ``Answer``.

Today a call and its reply are encrypted between the two members, and each reply has a newly sealed label. Under the
rule of 0.2.0 a peer sends ``Ask``, and the ``Answer`` is the sealed label itself. The answering peer therefore seals
its label once for each member and repeats the same bytes, and it refuses a second request with another id.
"""

import hashlib
from collections.abc import Mapping
from enum import Enum, auto
from functools import partial
from typing import Literal

from p2p_labeldp.protocol.messages import Answer, Ask, Refusal
from p2p_labeldp.protocol.peer.replaced_flip import follow_replaced_flip
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.runtime.machine import after


class Asking(Enum):
    """State of the peer's own label request."""

    IDLE = auto()
    ASKING = auto()
    HOLDING = auto()
    EMPTY = auto()


TRANSITIONS = {
    (Asking.IDLE, "drawn"): Asking.ASKING,
    (Asking.ASKING, "box"): Asking.HOLDING,
    (Asking.ASKING, "deadline"): Asking.EMPTY,
    (Asking.IDLE, "deadline"): Asking.EMPTY,
    (Asking.HOLDING, "deadline"): Asking.HOLDING,
}


class LabelRequests:
    """The request of the peer with the id ``me``, and its answers to others. They wrap the peer's ``exchange``."""

    def __init__(self, exchange: Exchange, me: bytes) -> None:
        self._exchange, self._me = exchange, me
        self.sealed_label: bytes | None = None  # of the selected member
        self._result: Asking | None = None  # HOLDING or EMPTY, once the peer's own request is over
        self._given: dict[bytes, tuple[bytes, bytes]] = {}  # member -> (id of its request or b"", sealed label)

    # -- answering -------------------------------------------------------------------------------------------------

    def has_answered(self, asker: bytes) -> bool:
        """Whether this peer has already answered the label request of ``asker``."""
        return asker in self._given and bool(self._given[asker][0])

    def answer(self, asker: bytes, ask: Ask) -> Answer | Refusal:
        """Answers a label request. The caller must persist the flip before it sends the answer."""
        refusal = self._exchange.refusal(asker, ask.roster)
        if refusal is not None:
            return refusal
        self.prepare(asker)
        ask_id, sealed = self._given[asker]
        if ask_id and ask_id != ask.ask_id:
            return Refusal("second_ask")
        self._given[asker] = (ask.ask_id, sealed)
        return Answer(sealed)

    def prepare(self, asker: bytes) -> bytes | None:
        """Seals the flipped label for a member and returns it. Returns None if it was sealed before."""
        if asker in self._given:
            return None
        follow_replaced_flip(self._exchange)  # a released program can make an exchange without a peer
        sealed = self._exchange.seal(asker, wanted=True)
        self._given[asker] = (b"", sealed)
        return sealed

    # -- requesting ------------------------------------------------------------------------------------------------

    @property
    def mate(self) -> bytes | None:
        """The id of the selected member. Released programs may set it again, and to any bytes."""
        return self._exchange.selected

    @mate.setter
    def mate(self, member: bytes | None) -> None:
        exchange = self._exchange
        exchange._selected = member
        exchange._selection[:] = 0
        if member is not None and len(member) == len(exchange.roster.members[0]):
            exchange._set_selection(member)

    @property
    def state(self) -> Asking:
        """State of the peer's own label request."""
        return self._result or (Asking.IDLE if self._exchange.may_select else Asking.ASKING)

    @state.setter
    def state(self, state: Asking) -> None:
        self._result = None if state in (Asking.IDLE, Asking.ASKING) else state
        self._exchange.may_select = state is Asking.IDLE

    def _go(self, event: Literal["box", "deadline"]) -> None:
        self._result = after(event, state=self.state, table=TRANSITIONS)
        self._exchange.may_select = False

    @property
    def holding(self) -> bool:
        """Whether the peer has the answer of the selected member."""
        return self.state is Asking.HOLDING

    def ask(self) -> Ask:
        """Returns the label request for the selected member. It is the same at each repetition."""
        round_id, digest = self._exchange.roster.round_id, self._exchange.roster.digest
        ask_id = hashlib.sha256(b"p2p-labeldp ask" + round_id + digest + self._me).digest()[:16]
        return Ask(round_id, digest, ask_id)

    def take(self, answer: Answer) -> None:
        """Keeps the sealed label of the selected member."""
        self._go("box")
        self.sealed_label = answer.box

    def deadline(self) -> None:
        """Ends the exchange. Later answers are ignored."""
        self._go("deadline")

    # -- after a restart, and at the end ---------------------------------------------------------------------------

    def resume(self, sealed_label: bytes | None, given: Mapping[bytes, tuple[bytes, bytes]]) -> None:
        """Restores the sealed label of the selected member, if it was stored, and the answers to others.

        ``given`` has the request id and sealed label of each answer that was sent, by the id of the requesting member.
        The request id is empty if the answer was only prepared.
        """
        if sealed_label is not None:
            self._go("box")
            self.sealed_label = sealed_label
        self._given.update(given)

    def erase(self) -> None:
        """Forgets all sealed labels."""
        self.sealed_label = None
        self._given.clear()


def requests_of(exchange: Exchange) -> LabelRequests:
    """Returns the label requests of an exchange. The first call adds them to it, so that they are erased with it."""
    attributes = vars(exchange)
    if "_requests" not in attributes:
        attributes["_requests"] = LabelRequests(exchange, exchange._keys.peer_id)
        attributes["erase"] = partial(_erase_with_requests, exchange)
    requests: LabelRequests = attributes["_requests"]
    return requests


def _erase_with_requests(exchange: Exchange) -> None:
    type(exchange).erase(exchange)
    requests_of(exchange).erase()
