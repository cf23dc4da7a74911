"""Determines the features of a deployed peer after it has the manifest, and before it joins.

A manifest has only the number of features. So the peer asks the learner to describe its columns, and converts or checks
its owner's row with them (``own_row``). What follows from a value that does not fit depends on whether the features are
secret:

* In a round of labels they are public. The peer stops and names the value, so that its owner can correct it before the
  label is spent.
* In private updates the learner must not find out. It could describe the ages 0 to 40, and see who stops. So the peer
  treats the value as missing, and only warns its owner. The conversion is also padded to a fixed duration, as a defence
  against a timing side channel.

The numbers of an encoded row are used as they are in both cases, with a warning. A peer that has joined never asks
again, because a learner could then change its features in the middle of a round.
"""

import asyncio
import hashlib
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Protocol

from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.data.user_tables import column_description, own_row
from p2p_labeldp.data.user_tables.column_description import Columns
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.own_row import Converted, OtherNames, OwnRow
from p2p_labeldp.errors import ConfigurationError, LabelDPError, MalformedMessage
from p2p_labeldp.events import Name
from p2p_labeldp.network.manifest_request import SILENT_SECONDS, fetch_columns, fetch_reading
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import messages, wire
from p2p_labeldp.protocol.stored_events import Described
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http import HttpClient
from p2p_labeldp.user_io.remedies import joined

# The duration to which the conversion of a secret row is padded. It grows with the description, because a learner could
# otherwise make the conversion outlast it. It is about ten times what the slowest descriptions that we know need on one
# core.
_BASE_SECONDS = 0.25
_SECONDS_PER_COLUMN = 0.01
_SECONDS_PER_TEXT = 0.001
_SECONDS_PER_CHARACTER = 0.0002
_MAX_LISTED_MISTAKES = 3  # mistakes in one line
_LIST_REQUIRED_ERROR = (
    "the learner does not describe its columns, for example because its table is too wide; give the features as a list"
    " of numbers, in the order that the learner has printed"
)
_CONTINUES_NOTE = (
    ". The peer goes on and treats the value as unknown, because stopping, also by hand, could tell the learner"
    " something about it. For the same reason, keep this warning to yourself"
)
_PRIVACY_CAUTION = (
    ". Keep this warning to yourself, and do not stop the peer, because either could show a private value"
)
_FEATURES_KEPT_WARNING = (
    "this peer keeps the features with which it joined the round, although its example now has other values"
)


@dataclass(frozen=True, slots=True)
class GivenRow:
    """The row that a peer's owner has given, and a function that warns the owner. That function must never raise."""

    row: OwnRow
    warn: Callable[[str], None]


class RowOwner(Protocol):
    """What this module needs from a peer of labels or updates."""

    @property
    def name(self) -> Name: ...
    @property
    def learner(self) -> Address: ...
    @property
    def store(self) -> Store | None: ...
    def has_joined(self, round_id: bytes) -> bool: ...


class RoundIsOver(LabelDPError):
    """The learner has finished its round, and only tells its members how it has ended."""


def replies(columns: Columns | None) -> dict[type[messages.Message], bytes]:
    """Returns a learner's encoded replies to the requests for its columns. What peers would refuse is left empty.

    Without ``columns``, the learner's state machine refuses ``GetReading``, and so says whether its round is over.
    """
    encoded_replies: dict[type[messages.Message], bytes] = {messages.GetColumns: wire.encode(messages.Columns(()))}
    if columns is None:
        return encoded_replies
    names = messages.Columns(own_row.real_names(column_description.list_feature_names(columns)))
    with suppress(MalformedMessage, UnicodeError):
        encoded_names = wire.encode(names)
        wire.decode(encoded_names)  # as a peer would
        encoded_replies[messages.GetColumns] = encoded_names
    encoded_replies[messages.GetReading] = wire.encode(messages.Reading(encode_description(columns)))
    return encoded_replies


def encode_description(columns: Columns) -> bytes:
    """Returns the description that a learner sends; empty if it exceeds the limits of a peer."""
    with suppress(MalformedMessage, UnicodeError):
        description = column_description.encode(columns)
        if len(description) <= messages.MAX_READING_BYTES:
            column_description.decode_and_validate(description)
            return description
    return b""


async def resolve_features(
    given: GivenRow, peer: RowOwner, manifest: bytes, *, client: HttpClient, key: SigningKey, is_secret: bool
) -> tuple[float, ...]:
    """Returns the features with which a peer takes part in the round of ``manifest``.

    Raises:
        OtherNames: The names of the row are not those of the round.
        ConfigurationError: A value does not fit and is not secret, or the row needs a description and gets none.
        RoundIsOver: The row needs a description, and the round is over.
        TransportError: The learner did not answer.
    """
    row = given.row
    round_id = hashlib.sha256(manifest).digest()
    log = () if peer.store is None else peer.store.facts()
    past = next((event for event in log if isinstance(event, Described) and event.round_id == round_id), None)
    if peer.has_joined(round_id):
        if past is not None:
            if is_secret:
                return await _convert_with_fixed_delay(given, column_description.decode_trusted(past.columns))
            return _features_as_joined(given, past)
        if not row.names:
            return row.numbers

    columns = await _request_columns(given, peer.learner, client, key, is_secret=is_secret)
    features = await _convert_with_fixed_delay(given, columns) if is_secret else _convert_or_refuse(given, columns)
    if peer.store is not None and (row.names or past is not None):  # a list replaces what an earlier start has stored
        description = column_description.encode(columns)
        public_features = () if is_secret else features
        peer.store(Described(peer=peer.name, round_id=round_id, columns=description, features=public_features))
    return features


async def _request_columns(
    given: GivenRow, learner: Address, client: HttpClient, key: SigningKey, *, is_secret: bool
) -> Columns:
    """Asks for the columns. Without a description, they are plain numbers with the names of the features, or none."""
    row = given.row
    if not row.names:  # the description would only be used for warnings, so the peer does not wait for it
        with suppress(LabelDPError, TimeoutError):
            async with asyncio.timeout(SILENT_SECONDS):
                return column_description.decode_and_validate(await fetch_reading(client, key, learner) or b"")
        return ()
    problem = _LIST_REQUIRED_ERROR
    try:
        description = await fetch_reading(client, key, learner)
        if description:
            return column_description.decode_and_validate(description)
        if description is None and not row.is_numeric and (row.is_raw or not is_secret):
            raise RoundIsOver("the round is over")
    except MalformedMessage:
        problem = "the learner's description of its columns is invalid; ask its operator, or give a list of numbers"
    if row.is_raw or not (is_secret or row.is_numeric):  # a secret row must not show whether it has only numbers
        raise ConfigurationError(problem, field="features")
    return tuple(NumberColumn(name=name) for name in await fetch_columns(client, key, learner))


def _convert_or_refuse(given: GivenRow, columns: Columns) -> tuple[float, ...]:
    converted = own_row.converted(given.row, columns)
    if mistakes := (*converted.mistakes, *converted.guesses):  # a wrong guess would be off by a factor of 1,000
        sentences = [mistake.sentence(with_value=True) for mistake in mistakes[:_MAX_LISTED_MISTAKES]]
        if len(mistakes) > _MAX_LISTED_MISTAKES:
            sentences.append(f"{len(mistakes) - _MAX_LISTED_MISTAKES} more do not fit")
        sentences.append("The peer has not joined, and has released nothing")
        raise ConfigurationError(joined(". ", sentences), field="features")
    _warn_of_doubts(given, converted, with_values=True)
    return converted.features


async def _convert_with_fixed_delay(given: GivenRow, columns: Columns) -> tuple[float, ...]:
    """Converts a secret row. Whether it returns, and when, depends only on the columns and on the row's names."""
    texts = [text for column in columns for text in column_description.iter_texts(column)]
    seconds = _BASE_SECONDS + _SECONDS_PER_COLUMN * len(columns)
    seconds += _SECONDS_PER_TEXT * len(texts) + _SECONDS_PER_CHARACTER * sum(map(len, texts))
    loop = asyncio.get_running_loop()
    began = loop.time()
    converted = own_row.converted(given.row, columns)
    for mistake in converted.mistakes:
        given.warn(mistake.sentence(with_value=False) + _CONTINUES_NOTE)
    for guess in converted.guesses:
        given.warn(guess.sentence(with_value=False) + ". The peer uses the likelier meaning" + _PRIVACY_CAUTION)
    _warn_of_doubts(given, converted, with_values=False)
    if columns or given.row.names:  # otherwise nothing was examined
        await asyncio.sleep(seconds - (loop.time() - began) % seconds)
    return converted.features


def _warn_of_doubts(given: GivenRow, converted: Converted, *, with_values: bool) -> None:
    caution = "" if with_values else _PRIVACY_CAUTION
    for note in converted.notes:
        given.warn(note)
    if converted.doubts:
        sentences = [doubt.sentence(with_value=with_values) for doubt in converted.doubts[:_MAX_LISTED_MISTAKES]]
        if len(converted.doubts) > _MAX_LISTED_MISTAKES:
            sentences.append(f"{len(converted.doubts) - _MAX_LISTED_MISTAKES} more are unlikely")
        given.warn(joined("; ", sentences) + ". The peer uses its numbers as they are" + caution)


def _features_as_joined(given: GivenRow, past: Described) -> tuple[float, ...]:
    columns = column_description.decode_trusted(past.columns)
    names = tuple(column.name for column in columns)
    row = replace(given.row, keep=names)  # an unusual value has been accepted before
    with suppress(OtherNames):
        converted = own_row.converted(row, columns)
        if converted.features == past.features and not converted.mistakes:
            return past.features
    given.warn(_FEATURES_KEPT_WARNING)
    return past.features
