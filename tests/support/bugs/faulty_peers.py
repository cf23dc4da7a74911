"""Faults of real peers that occur only under the malicious rule. ``benchmarks/measuring.py`` uses them too.

Each one replaces a method of ``Exchange``. Where ``planted_faults`` has the same fault for arrays, it has that name.
"""

import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from unittest import mock

from p2p_labeldp.protocol.peer.resampling import Exchange

WORDS = 2**64


def _flip_word(exchange: Exchange) -> float:
    probability = exchange.roster.flip_probability
    return exchange._randomness.flip_word(label_id=exchange._example.label_id, flip_probability=probability) / WORDS


def _own_place(exchange: Exchange) -> int:
    return exchange.roster.places[exchange._keys.peer_id]


def _selecting(place_of: Callable[[Exchange, float], int]) -> tuple[str, Callable[..., Any]]:
    def draw(exchange: Exchange) -> bytes:
        roster = exchange.roster
        word = exchange._randomness.mate_word(
            label_id=exchange._example.label_id, round_id=roster.round_id, roster=roster.digest
        )
        selected = roster.members[place_of(exchange, word / WORDS)]
        exchange._select(selected)
        return selected

    return "draw", draw


def _flipping(flips: Callable[[Exchange], bool]) -> tuple[str, Callable[..., Any]]:
    return "flip", lambda exchange: int(exchange._example.label) ^ flips(exchange)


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
    "ReportsTheFirstAnswer": ("select_in_constant_time", lambda exchange, sealed_labels: sealed_labels[0]),
}


@contextmanager
def planted(name: str) -> Iterator[None]:
    """Gives the peers in this process one of the ``FAULTS``. Under the curious rule they stay correct."""
    method, faulty = FAULTS[name]
    correct = getattr(Exchange, method)

    def replacement(exchange: Exchange, *arguments: Any) -> Any:
        is_malicious = bool(exchange.roster.roster.states)  # only such a roster names the members' state files
        return (faulty if is_malicious else correct)(exchange, *arguments)

    _anew.seed(1)
    with mock.patch.object(Exchange, method, replacement):
        yield
