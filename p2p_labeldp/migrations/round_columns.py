"""Finds the columns of a round that a learner of version 0.14.0 to 0.17.0 began, and stored without its question."""

from collections.abc import Iterable
from contextlib import suppress

from p2p_labeldp.data.user_tables import column_description
from p2p_labeldp.data.user_tables.column_description import Columns
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Event
from p2p_labeldp.protocol.stored_events import Described


def in_log(log: Iterable[Event]) -> Columns | None:
    """Returns the columns in a learner's log; None if it has none."""
    for event in log:
        if isinstance(event, Described) and event.peer == "learner":
            with suppress(MalformedMessage):
                return column_description.decode_trusted(event.columns)
    return None
