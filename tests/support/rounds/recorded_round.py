"""The record of messages and events that ``Cluster`` and ``MailRound`` keep, and the crashes that both can inject."""

import itertools
from collections import defaultdict
from collections.abc import Callable, Sequence
from types import UnionType
from typing import Any, Literal, NamedTuple

from p2p_labeldp.events import Ended, Event, Flipped, Outcome, Reason
from p2p_labeldp.runtime.effects import Effect, Persist
from support.rounds.round_setup import LEARNER

type Party = int | None
"""The number of a peer, or ``THE_LEARNER``."""
THE_LEARNER = None

type Kind = type | UnionType
type Moment = Literal["before", "after"]
type CrashRule = Callable[[Party, Effect], Moment | None]
"""Gets each effect of each party. It returns whether the party crashes before or after it, or None for no crash."""


class Transmission(NamedTuple):
    """A request or a reply."""

    at: float
    sender: Party
    to: Party
    message: Any


class RecordedRound:
    """Answers a test's questions about a round. A subclass runs the round, and fills ``messages``."""

    def __init__(self, peer_ids: Sequence[bytes]) -> None:
        self.ids = {THE_LEARNER: LEARNER.peer_id} | dict(enumerate(peer_ids))
        self.numbers = {peer_id: party for party, peer_id in self.ids.items()}
        self.messages: list[Transmission] = []
        self.events: dict[Party, list[Event]] = defaultdict(list)

    def events_of(self, party: Party, kind: Kind) -> list[Any]:
        return [event for event in self.events[party] if isinstance(event, kind)]

    def transmissions(self, kind: Kind) -> list[Transmission]:
        return [sent for sent in self.messages if isinstance(sent.message, kind)]

    def sent_by(self, party: Party, kind: Kind) -> list[Any]:
        return [sent.message for sent in self.transmissions(kind) if sent.sender == party]

    def sent_to(self, party: Party, kind: Kind) -> list[Any]:
        return [sent.message for sent in self.transmissions(kind) if sent.to == party]

    def outcome(self, peer: int) -> Outcome:
        """Returns the outcome with which the peer ended last."""
        return self.events_of(peer, Ended)[-1].outcome

    def reason(self, peer: int) -> Reason | None:
        """Returns the reason for that outcome."""
        return self.events_of(peer, Ended)[-1].reason

    def has_spent_label(self, peer: int) -> bool:
        return bool(self.events_of(peer, Flipped))

    def happened(self, peer_id: bytes, event: Event) -> None:
        """Called by the network with each event of each party."""
        self.events[self.numbers[peer_id]].append(event)


def is_write(effect: Effect, kind: Kind = object) -> bool:
    """Returns whether the effect stores an event of this kind."""
    return isinstance(effect, Persist) and isinstance(effect.event, kind)


def never_crash(_party: Party, _effect: Effect) -> None:
    return None


def crash_at_write(victim: Party, index: int, when: Moment, kind: Kind = object) -> CrashRule:
    """Returns the rule by which the victim crashes at one of its writes of this kind. The first has the index 0."""
    indices = itertools.count()

    def crash(party: Party, effect: Effect) -> Moment | None:
        if party != victim or not is_write(effect, kind):
            return None
        return when if next(indices) == index else None

    return crash
