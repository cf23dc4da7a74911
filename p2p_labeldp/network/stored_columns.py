"""Keeps the columns of a learner's table in its state file, so that a later version resumes the round with them."""

import hashlib
from contextlib import suppress

from p2p_labeldp.data.user_tables import column_description
from p2p_labeldp.data.user_tables.column_description import Columns
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.stored_events import Described


def save(store: Store | None, envelope: bytes, columns: Columns | None) -> None:
    """Stores the columns of the round that has just been opened with the manifest in ``envelope``."""
    if store is not None and columns:
        with suppress(UnicodeError):  # such columns cannot be sent to peers either
            description = column_description.encode(columns)
            store(Described(peer="learner", round_id=hashlib.sha256(envelope).digest(), columns=description))


def of_round(store: Store | None, envelope: bytes) -> Columns | None:
    """Returns the columns of the round with the manifest in ``envelope``; None if they were not stored."""
    round_id = hashlib.sha256(envelope).digest()
    for event in () if store is None else store.facts():
        if isinstance(event, Described) and event.round_id == round_id:
            with suppress(MalformedMessage):
                return column_description.decode_trusted(event.columns)
    return None
