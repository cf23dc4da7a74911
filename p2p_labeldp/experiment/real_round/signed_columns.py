"""Lets a learner read its table as it did when it signed its round.

The learner stores its columns with the round. A manifest names no columns, but it has the mean of each feature, which
confirms that the stored ones still fit the table.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import kept_reading
from p2p_labeldp.data.user_tables.column_description import Columns, quote_list
from p2p_labeldp.data.user_tables.kept_reading import KeptReading, StoredColumns
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.experiment.real_round.public_round import PublicRound, prepare_deployed
from p2p_labeldp.protocol.manifest import open_manifest


class SignedRound(NamedTuple):
    """A round that the learner with these ``keys`` has signed. Its ``columns`` are None if it has not stored them."""

    envelope: bytes
    keys: Keys
    columns: Columns | None


def find_reading(signed: SignedRound, planned: Any, plan_again: Callable[[], Any]) -> tuple[KeptReading, str] | None:
    """Returns the reading that the ``signed`` round needs in place of today's rules, and a warning about that.

    ``planned`` is the plan under today's rules, or None if they refuse the table. ``plan_again`` repeats its steps,
    including the reading of the table.

    Returns None if the plan is right, or if no reading helps. In that case the learner refuses the round, and says why.
    """
    if isinstance(planned, Config) and planned.data.csv is None:
        return None
    today: Columns = ()
    with suppress(ConfigurationError):
        today = () if planned is None else _columns_of(planned)
    if today and (today == signed.columns if signed.columns else _may_be_signed(planned, signed)):
        return None

    def is_signed(reading: KeptReading) -> bool:
        with suppress(ConfigurationError, ProtocolError), kept_reading.applied(reading):
            plan = plan_again()  # no reading applies to an array of numbers, which keeps today's columns
            return signed.columns in (None, _columns_of(plan)) and _has_signed_means(plan, signed)
        return False

    if signed.columns:
        stored = StoredColumns(signed.columns)
        cause = "the table would now be read differently, but the round keeps the columns that it has stored"
        return (stored, _warning(cause, signed.columns, today)) if is_signed(stored) else None

    from p2p_labeldp.migrations import earlier_columns  # migration: up to 0.13.0, a round did not store its columns

    if (earlier := earlier_columns.reading_of_round(is_signed)) is None:
        return None
    with kept_reading.applied(earlier):
        columns = _columns_of(plan_again())
    cause = "an earlier version began this round, so it keeps that version's columns after all"
    return earlier, _warning(cause, columns, today)


def _columns_of(planned: Any) -> Columns:
    table = configured_data.own_table(planned) if isinstance(planned, Config) else planned
    assert table is not None
    assert table.reading is not None
    return table.reading.columns


def _warning(cause: str, kept: Columns, today: Columns) -> str:
    names = [column.name for column in kept]
    text = f"{cause}: {quote_list(names)}"
    todays_names = {column.name for column in today}
    if today and (left_out := [name for name in names if name not in todays_names]):
        text += f"; everybody who has the learner's address can still see cells of {quote_list(left_out)}"
        text += ", which may be personal"
    return text


def _may_be_signed(planned: Any, signed: SignedRound) -> bool:
    try:
        return _has_signed_means(planned, signed)
    except ProtocolError:  # no reading changes that
        return True
    except ConfigurationError:
        return False


def _has_signed_means(planned: Any, signed: SignedRound) -> bool:
    """Returns whether a plan has the means of the ``signed`` manifest.

    ``planned`` can also be the ``PublicRun`` of private updates, which this layer cannot import.

    Raises:
        ConfigurationError: The round cannot be prepared.
        ProtocolError: The manifest is not this learner's, or is of the other pipeline.
    """
    envelope, keys, _ = signed
    if not isinstance(planned, Config | PublicRound):
        return _are_close(planned.public.shift, planned.signed_means(envelope, keys))
    manifest = open_manifest(envelope, keys=keys, learner=keys.peer_id).manifest
    public = public_round.of(prepare_deployed(planned)) if isinstance(planned, Config) else planned
    return _are_close(public.clustering["mean"], manifest.clustering["mean"])


def _are_close(means: Sequence[float], signed_means: Sequence[float]) -> bool:
    """Returns whether the means are equal, apart from the rounding of another computer."""
    return len(means) == len(signed_means) and np.allclose(means, signed_means, rtol=1e-9, atol=1e-12)
