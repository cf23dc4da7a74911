"""Rounds that differ only in their secrets, on a network that treats them alike. Each records what its learner sees.

Every message takes the same time, and whether it is lost follows from its link and its number on that link. Calls are
numbered apart from other messages. So a difference between two views is the doing of the peers, and not of the network.
"""

import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Call, GetPool, Report
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Effect, Send
from p2p_labeldp.runtime.virtual.network import VirtualNetwork
from support.rounds.every_restart import PEERS, LabelRound
from support.rounds.recorded_round import THE_LEARNER, Moment, Party

LATENCY_SECONDS = 0.0101

type AbsenceKind = Literal["restart", "outage", "suspension"]
KINDS: Sequence[AbsenceKind] = ("restart", "outage", "suspension")


class Absence(NamedTuple):
    """A party is away for some ``seconds``."""

    kind: AbsenceKind
    party: Party
    start: float
    seconds: float


@dataclass(frozen=True, slots=True)
class Disturbance:
    """All that goes wrong in a round. ``seed`` decides which messages are lost."""

    absences: Sequence[Absence] = ()
    loss: float = 0.0
    seed: int = 0


class Seen(NamedTuple):
    """A message to the learner. Of a report or an abstention, only the time is kept."""

    at: float
    sender: Party
    kind: str
    content: object = None


def draw_disturbance(seed: int, *, until: float, kinds: Sequence[AbsenceKind] = KINDS) -> Disturbance:
    """Returns up to five absences, and in half of the cases a loss of messages.

    An absence begins before ``until``, or soon after the end of the one before it, when the round recovers.
    """
    rng = random.Random(seed)
    absences: list[Absence] = []
    for _ in range(rng.randint(1, 5)):
        start = rng.uniform(0, until)
        if absences and rng.random() < 0.5:
            start = absences[-1].start + absences[-1].seconds + start / 2
        absences.append(Absence(rng.choice(kinds), rng.choice([THE_LEARNER, *PEERS]), start, 2 ** rng.uniform(-1, 6.5)))
    return Disturbance(absences, loss=rng.choice([0.0, 0.0, 0.1, 0.3]), seed=seed)


class _InOrder(random.Random):
    """Lets a process that was suspended handle its backlog in order, because calls would change any other one."""

    def shuffle(self, x: Any) -> None:
        pass


class _LateTimers:
    """A party whose timers fire late by ``seconds``."""

    def __init__(self, machine: Any, seconds: float) -> None:
        self._machine = machine
        self._seconds = seconds

    def __getattr__(self, name: str) -> Any:
        return getattr(self._machine, name)

    def wake_at(self) -> float | None:
        due = self._machine.wake_at()
        return None if due is None else due + self._seconds


class _NetworkWithoutTies(VirtualNetwork):
    """Delays the timers of each party a little differently.

    Timers of the same instant fire in the order in which they were set, and that order depends on the calls.
    """

    def begin(self, machine: Any, address: Address, **options: Any) -> None:
        super().begin(_LateTimers(machine, 1e-8 * random.Random(address.peer_id).uniform(1, 100)), address, **options)


class TwinRound(LabelRound):
    """A round with given selections and labels. ``view`` has all that reaches its learner, up to the round's end."""

    def __init__(
        self, parameters: RoundParameters, disturbance: Disturbance, *, selections: Sequence[int], labels: Sequence[int]
    ) -> None:
        super().__init__(parameters, selections=selections)
        self.labels = list(labels)
        self.view: list[Seen] = []
        self._disturbance = disturbance
        self._sent: Counter[tuple[Party, Party, bool]] = Counter()
        self._concerns_call = False  # the message that is about to be carried

        self.network = _NetworkWithoutTies(rng=_InOrder(0), latency=(LATENCY_SECONDS,) * 2, watcher=self, traced=False)
        self.network.taps.append(self._carry)
        for kind, party, start, seconds in disturbance.absences:
            if kind == "restart":
                self.network.at(start, self.restart, {party: seconds})
            elif kind == "suspension":
                self.network.at(start, self.network.stop, self.ids[party], seconds)

    def start_peer(self, peer: int) -> bool:
        return not (self._is_cut_off(peer) or self._is_cut_off(THE_LEARNER)) and super().start_peer(peer)

    def _is_cut_off(self, party: Party) -> bool:
        return any(
            absence.kind == "outage"
            and absence.party == party
            and 0 <= self.network.now - absence.start < absence.seconds
            for absence in self._disturbance.absences
        )

    def _see(self, sender: Party, kind: str, content: object = None) -> None:
        self.view.append(Seen(round(self.network.now, 3), sender, kind, content))

    # -- called by the network -------------------------------------------------------------------------------------

    def dies(self, party_id: bytes, effect: Effect) -> Moment | None:
        if isinstance(effect, Send) and effect.hold:
            self._see(self._parties[party_id], "hold", effect.hold)
        return super().dies(party_id, effect)

    def sent(self, party_id: bytes, to: bytes, message: Any, now: float) -> None:
        super().sent(party_id, to, message, now)
        self._concerns_call = isinstance(message, Call)

    def replied(self, party_id: bytes, to: bytes, message: Any, reply: Any, now: float) -> None:
        super().replied(party_id, to, message, reply, now)
        self._concerns_call = isinstance(message, Call)

    def _carry(self, sender_id: bytes, to_id: bytes, message: Any) -> Any:
        sender, to = self._parties[sender_id], self._parties[to_id]
        link = sender, to, self._concerns_call
        self._sent[link] += 1
        draw = random.Random(repr((self._disturbance.seed, link, self._sent[link]))).random()
        if draw < self._disturbance.loss or self._is_cut_off(sender) or self._is_cut_off(to):
            return None
        if to is THE_LEARNER:
            content = message.reach if isinstance(message, GetPool) else len(wire.encode(message))
            self._see(sender, type(message).__name__, None if isinstance(message, Report) else content)
        return message
