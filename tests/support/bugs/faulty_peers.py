"""Faults of real peers that occur only under the malicious rule. ``benchmarks/measuring.py`` uses them too.

Each one replaces a method of the peer. Where ``planted_faults`` has the same fault for arrays, it has that name.
"""

import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from unittest import mock

from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.calls import MemberCalls
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule

WORDS = 2**64
Fault = tuple[type, str, Callable[..., Any]]  # a class, the name of its method, and the replacement
_begin = MemberCalls.begin
_whom_to_call = MemberCalls._whom_to_call
_seal = Exchange.seal


def _flip_word(exchange: Exchange) -> float:
    probability = exchange.roster.flip_probability
    return exchange._randomness.flip_word(label_id=exchange._example.label_id, flip_probability=probability) / WORDS


def _own_place(exchange: Exchange) -> int:
    return exchange.roster.places[exchange._keys.peer_id]


def _selecting(place_of: Callable[[Exchange, float], int]) -> Fault:
    def draw(exchange: Exchange) -> bytes:
        roster = exchange.roster
        word = exchange._randomness.mate_word(
            label_id=exchange._example.label_id, round_id=roster.round_id, roster=roster.digest
        )
        selected = roster.members[place_of(exchange, word / WORDS)]
        exchange.select(selected)
        return selected

    return Exchange, "draw", draw


def _flipping(flips: Callable[[Exchange], bool]) -> Fault:
    return Exchange, "flip", lambda exchange: int(exchange._example.label) ^ flips(exchange)


def _flipping_half_as_often(label: int) -> Fault:
    def flips(exchange: Exchange) -> bool:
        factor = 0.5 if exchange._example.label == label else 1
        return _flip_word(exchange) < factor * exchange.roster.flip_probability

    return _flipping(flips)


def calling(keep: Callable[[Exchange, list[bytes]], list[bytes]]) -> Fault:
    """Returns the fault of calling only the selected member, and those others that ``keep`` returns."""

    def whom_to_call(calls: MemberCalls) -> list[bytes]:
        due = _whom_to_call(calls)
        kept = {*keep(calls._exchange, due), calls._exchange.selected}
        return [member for member in due if member in kept] or due[:1]

    return MemberCalls, "_whom_to_call", whom_to_call


def _seal_own_true_label(calls: MemberCalls, now: float) -> None:
    with mock.patch.object(Exchange, "flip", lambda exchange: exchange._example.label):
        _begin(calls, now)
    calls._exchange._flipped_byte = None


def _answer_dummies_truly(exchange: Exchange, asker: bytes, *, wanted: bool | bytes) -> bytes:
    if wanted in (True, b"\1"):
        return _seal(exchange, asker, wanted=True)
    exchange._flipped_byte = None
    with mock.patch.object(Exchange, "flip", lambda exchange: exchange._example.label):
        sealed_label = _seal(exchange, asker, wanted=True)
    exchange._flipped_byte = None
    return sealed_label


def _report_own_label(rule: PoolRule, reason: Any, now: float) -> None:
    rule._delivery.send(rule.exchange.seal(rule._context.keys.peer_id, wanted=True), rule.roster, now)


def _favour_the_last(exchange: Exchange, word: float) -> int:
    size = len(exchange.roster.members)
    return min(int(word * (size + 1)), size - 1)


def _often_itself(exchange: Exchange, word: float) -> int:
    return _own_place(exchange) if word < 0.1 else int((word - 0.1) / 0.9 * len(exchange.roster.members))


def _never_itself(exchange: Exchange, word: float) -> int:
    size = len(exchange.roster.members)
    place = int(word * size)
    return (place + 1) % size if place == _own_place(exchange) else place


def _coin_of_the_pair(exchange: Exchange) -> bool:
    pair = exchange.roster.digest + bytes([_own_place(exchange) // 2])
    return random.Random(pair).random() < exchange.roster.flip_probability


_anew = random.Random(1)

FAULTS = {
    "FlipsTooSeldom": _flipping(lambda exchange: _flip_word(exchange) < 0.8 * exchange.roster.flip_probability),
    "FavouredMember": _selecting(_favour_the_last),
    "SelectsItself": _selecting(_often_itself),
    "FlipsForEachRequest": _flipping(lambda exchange: _anew.random() < exchange.roster.flip_probability),
    "PairsShareACoin": _flipping(_coin_of_the_pair),
    "SelectsTheFirst": _selecting(lambda exchange, word: 0),
    "NeverSelectsItself": _selecting(_never_itself),
    "KeepsEveryOne": _flipping(
        lambda exchange: exchange._example.label == 0 and _flip_word(exchange) < exchange.roster.flip_probability
    ),
    "ReportsTheFirstAnswer": (Exchange, "select_in_constant_time", lambda exchange, sealed_labels: sealed_labels[0]),
    "FlipsOnesHalfAsOften": _flipping_half_as_often(1),
    "FlipsZerosHalfAsOften": _flipping_half_as_often(0),
    "TrueLabelForItself": (MemberCalls, "begin", _seal_own_true_label),
    "OwnLabelForAnAbstention": (PoolRule, "_abstain", _report_own_label),
    "NoDummyCalls": calling(lambda exchange, due: []),
    "OnePeerSkipsOneCall": calling(lambda exchange, due: due[1:] if exchange._example.label_id == "1" else due),
    "TrueLabelForDummyCalls": (Exchange, "seal", _answer_dummies_truly),
}


@contextmanager
def planted(name: str) -> Iterator[None]:
    """Gives the peers in this process one of the ``FAULTS``. Under the curious rule they stay correct."""
    part, method, faulty = FAULTS[name]
    correct = getattr(part, method)

    def replacement(self: Any, *arguments: Any, **keywords: Any) -> Any:
        roster = self._roster if part is MemberCalls else self.roster
        return (faulty if roster.adversary == "malicious" else correct)(self, *arguments, **keywords)

    _anew.seed(1)
    with mock.patch.object(part, method, replacement):
        yield
