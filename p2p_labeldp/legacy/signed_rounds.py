"""Lets a deployed learner finish a round that version 0.1.0 or 0.2.0 has signed, or one with earlier columns.

A learner refuses a manifest or a state file that differs from its configuration. But real parties now tolerate a larger
loss by default. And version 0.1.0 did not sort a table before it split it, so it found other clusters. The same command
must still finish the round that it began before the update, so the learner keeps what was signed wherever that is what
the earlier version would have chosen. ``real_round.learner_start`` keeps the times of a round of any version.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from typing import TypeAlias

import msgspec

from p2p_labeldp.config import Config
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.earlier_rules import EARLIER_RULES, EARLIER_SURVEY_RULES
from p2p_labeldp.defaults import LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.real_round import public_round, signed_columns
from p2p_labeldp.experiment.real_round.public_round import PublicRound, prepare_deployed
from p2p_labeldp.optional.updates.public_run import PublicRun
from p2p_labeldp.protocol.manifest import Manifest

Source: TypeAlias = Config | PublicRound | PublicRun

_SWITCHES_OF_VERSION = {"0.12.0": (EARLIER_SURVEY_RULES,), "0.7.0": (EARLIER_SURVEY_RULES, EARLIER_RULES)}


def as_signed(
    planned: PreparedRun,
    source: Config | PublicRound,
    signed: Manifest,
    *,
    loss_is_given: bool,
    say: Callable[[str], None],
) -> PreparedRun:
    """Returns ``planned`` with the split of a table and the tolerated loss that an earlier version has ``signed``."""
    if isinstance(source, Config) and source.data.csv is not None:
        planned = _with_unsorted_rows(planned, source, signed, say)
    return planned if loss_is_given else _with_earlier_loss(planned, signed, say)


def _with_unsorted_rows(
    planned: PreparedRun, source: Config, signed: Manifest, say: Callable[[str], None]
) -> PreparedRun:
    """Returns the round with the split of version 0.1.0, if only that split gives the ``signed`` clusters."""
    if prepare_deployed(source).study.terms.clustering == signed.clustering:
        return planned
    # If no rows are held out, both splits fit the signed clusters, and only the centres themselves tell them apart.
    fits_today = planned.study.terms.clustering == signed.clustering
    kept = None if fits_today else Clustering.from_payload(signed.clustering)
    earlier = prepare_deployed(source, seed=configured_data.PUBLIC_SEED, signed=kept)
    if earlier.study.terms.clustering != signed.clustering:
        return planned
    say(
        "warning: version 0.1.0 began this round, so its clusters and held-out rows depend on the order of the rows"
        f" in {planned.config.data.csv!r}; if that order follows the labels, it can show them"
    )
    return replace(earlier, study=replace(earlier.study, seed=None))


def _with_earlier_loss(planned: PreparedRun, signed: Manifest, say: Callable[[str], None]) -> PreparedRun:
    """Returns the round with the ``signed`` tolerated loss, if that is the default of version 0.2.0."""
    change = LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE
    if not planned.config.resamples or (signed.tolerated_loss, planned.study.terms.tolerated_loss) != change:
        return planned
    loss = signed.tolerated_loss
    config = with_value(planned.config, "mechanism.tolerated_loss", loss)
    parameters = msgspec.structs.replace(planned.study.terms, tolerated_loss=loss)
    say(f"note: this round was signed with the defaults of version 0.2.0, so it keeps its tolerated loss of {loss:g}")
    return replace(planned, config=config, study=replace(planned.study, terms=parameters))


@contextmanager
def earlier_rules(version: str = "0.7.0") -> Iterator[None]:
    """Reads tables as this version did, in this thread or task and in the tasks that it starts."""
    with ExitStack() as resets:
        for switch in _SWITCHES_OF_VERSION[version]:
            resets.callback(switch.reset, switch.set(True))
        yield


def earlier_version(
    planned: Source, envelope: bytes, keys: Keys, plan_again: Callable[[], Source]
) -> tuple[str, str] | None:
    """Lets a learner finish a round with the columns that an earlier version found in its table.

    A small table or a survey can now give other features. But peers may have spent their labels on the round, so the
    same command must still finish it.

    Returns the version whose ``earlier_rules`` the manifest in ``envelope`` needs, and a warning; or None.

    ``planned`` has other columns than that manifest. ``plan_again`` repeats the steps that gave it, including the
    reading of the table.
    """
    for version in _SWITCHES_OF_VERSION:
        with suppress(ConfigurationError, ProtocolError):  # the learner then refuses the round, and says why
            reading = _reading_of(planned)
            with earlier_rules(version):
                earlier = plan_again()
                if signed_columns.are_the_same(earlier, envelope, keys):
                    return version, _warning(_reading_of(earlier), reading)
    return None


def _reading_of(source: Source) -> TableReading:
    if isinstance(source, PublicRun):
        return source.public.reading
    return (public_round.of(prepare_deployed(source)) if isinstance(source, Config) else source).reading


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
