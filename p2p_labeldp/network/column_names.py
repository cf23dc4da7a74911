"""Matches the named features of a peer with those of the round, before the peer joins.

A manifest has only the number of features, and peers of earlier versions would refuse one with more fields. So a peer
whose features have names asks the learner for its names, and puts its values into that order. If either side has no
names, the order is all that is known, and the values stay as they are.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Columns

_SHOWN = 40  # characters of a name in a refusal; the learner could choose very long ones


def real(names: Sequence[object]) -> tuple[str, ...]:
    """Returns names as texts. It returns none if they only count the columns, as 0, 1, ... or x0, x1, ... do."""
    texts = tuple(map(str, names))
    return () if all(text in (str(i), f"x{i}") for i, text in enumerate(texts)) else texts


def reply(names: Sequence[str]) -> bytes:
    """Returns the learner's reply to ``GetColumns``. It has no names if they do not fit a message."""
    with suppress(MalformedMessage, UnicodeError):
        wire.decode(encoded := wire.encode(Columns(real(names))))
        return encoded
    return wire.encode(Columns(()))


def difference(ours: Sequence[str], theirs: Sequence[str]) -> str | None:
    """Returns why the peer's columns cannot be matched with those of the round, or None if they can."""
    if not theirs or tuple(ours) == tuple(theirs):
        return None
    known, given = set(theirs), set(ours)
    faults = [f"the row lacks the feature {name[:_SHOWN]!r}" for name in theirs if name not in given][:1]
    faults += [f"the round has no feature {name[:_SHOWN]!r}" for name in ours if name not in known][:1]
    if not faults and (len(given) < len(ours) or len(known) < len(theirs)):
        return "two features have the same name, so they cannot be matched"
    return ", and ".join(faults) or None


def ordered(example: Example, ours: Sequence[str], theirs: Sequence[str]) -> Example:
    """Returns the example with its features in the order of the round. The names must have no ``difference``."""
    if not theirs or tuple(ours) == tuple(theirs):
        return example
    values = dict(zip(ours, example.features, strict=True))
    return replace(example, features=tuple(values[name] for name in theirs))
