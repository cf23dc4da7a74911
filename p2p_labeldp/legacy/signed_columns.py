"""Lets a learner finish a round with the columns that a version up to 0.7.0 found in its table.

A small table now gives other features. But peers may have spent their labels on the round, so the same command must
still finish it. A manifest names no columns. It has the mean of each feature, which shows how the table was read.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TypeAlias

import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.earlier_rules import EARLIER_RULES
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.experiment import public_round
from p2p_labeldp.experiment.public_round import PublicRound
from p2p_labeldp.optional.updates.protocol.manifest import open_federation
from p2p_labeldp.optional.updates.public_run import PublicRun
from p2p_labeldp.protocol.manifest import open_manifest

Source: TypeAlias = Config | PublicRound | PublicRun


@contextmanager
def earlier_rules() -> Iterator[None]:
    """Reads tables as version 0.7.0 did, in this thread or task and in the tasks that it starts."""
    token = EARLIER_RULES.set(True)
    try:
        yield
    finally:
        EARLIER_RULES.reset(token)


def warning_if_earlier(planned: Source, envelope: bytes, keys: Keys, plan_again: Callable[[], Source]) -> str | None:
    """Returns a warning if the manifest in ``envelope`` needs the ``earlier_rules``, and otherwise None.

    ``plan_again`` repeats the steps that gave ``planned``, including the reading of the table.
    """
    if isinstance(planned, Config) and planned.data.csv is None:
        return None
    with suppress(ConfigurationError, ProtocolError):  # the learner then refuses the round, and says why
        signed_means = _signed_means(envelope, keys, is_run=isinstance(planned, PublicRun))
        means, reading = _means_and_reading(planned)
        if _are_close(means, signed_means):
            return None
        with earlier_rules():
            earlier_means, earlier_reading = _means_and_reading(plan_again())
        if _are_close(earlier_means, signed_means):
            return _warning(earlier_reading, reading)
    return None


def _are_close(means: list[float], signed_means: list[float]) -> bool:
    """Returns whether the means are equal, apart from the rounding of another computer."""
    return len(means) == len(signed_means) and np.allclose(means, signed_means, rtol=1e-9, atol=1e-12)


def _signed_means(envelope: bytes, keys: Keys, *, is_run: bool) -> list[float]:
    if is_run:
        return list(open_federation(envelope, keys=keys, learner=keys.peer_id).manifest.shift)
    return list(open_manifest(envelope, keys=keys, learner=keys.peer_id).manifest.clustering["mean"])


def _means_and_reading(source: Source) -> tuple[list[float], TableReading]:
    if isinstance(source, PublicRun):
        return list(source.public.shift), source.public.reading
    if isinstance(source, Config):
        source = public_round.of(public_round.prepare_deployed(source))
    return list(source.clustering["mean"]), source.reading


def _warning(earlier: TableReading, today: TableReading) -> str:
    names = [column.name for column in earlier.columns]
    todays_names = {column.name for column in today.columns}
    text = f"an earlier version began this round, so it keeps that version's columns after all: {quote_list(names)}"
    if left_out_today := [name for name in names if name not in todays_names]:
        text += (
            f"; everybody who has the learner's address can still see cells of {quote_list(left_out_today)},"
            " which may be personal"
        )
    return text
