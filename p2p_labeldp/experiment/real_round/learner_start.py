"""The start of a deployed learner, which the command ``learner`` and ``open_round`` share. It prints nothing.

Both first plan the round that their user describes. But the learner may have signed that round already, on another
computer or before an update, where the same input gave other columns, other clusters or other defaults. Peers may have
spent their labels on it, so the plan must follow the manifest: first ``with_signed_columns``, and then
``plan_or_resume``. What the user has changed stays in the plan, and the learner then refuses it.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, Protocol

import msgspec

from p2p_labeldp.config import Config
from p2p_labeldp.config.origins import ValueOrigin
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.user_tables import kept_reading
from p2p_labeldp.engines import phase_lengths
from p2p_labeldp.experiment import default_count
from p2p_labeldp.experiment.preparation import PreparedRun, SignedTimes, smallest_roster_of
from p2p_labeldp.experiment.real_round import signed_columns
from p2p_labeldp.experiment.real_round.public_round import PublicRound, prepare_deployed
from p2p_labeldp.experiment.real_round.signed_columns import SignedRound
from p2p_labeldp.network import changed_settings, stored_question
from p2p_labeldp.network.collector_host import LearnerSetup, pending_manifest_envelope
from p2p_labeldp.protocol.manifest import Manifest
from p2p_labeldp.user_io.wording import counted

_Say = Callable[[str], None]
_Labels = Config | PublicRound  # the plan of a round of labels


class RoundSource(Protocol):
    """The user's input: a file and options, or arrays and arguments."""

    def plan(self, clusters: int | None = None, *, signed: Clustering | None = None) -> Any:
        """Reads the input again and returns its plan, with this number of ``clusters`` if one is given.

        ``signed`` is as in ``prepare_deployed``.
        """

    def plan_with_warning(self, warning: str) -> Any:
        """Like ``plan``, but first warns the user that the table now gives other columns."""

    @property
    def resolved(self) -> Resolved:
        """Its settings."""


def stored_round_of(setup: LearnerSetup) -> SignedRound | None:
    """Returns the unfinished round or run in a learner's state file, or else its proposed round, or None."""
    envelope = pending_manifest_envelope(setup)
    if envelope is None:
        return None
    return SignedRound(envelope, setup.keys, stored_question.columns_in(setup.store))


@contextmanager
def with_signed_columns[Plan: Any](source: RoundSource, planned: Plan, signed: SignedRound | None) -> Iterator[Plan]:
    """Yields the plan with the columns of the ``signed`` round. The block reads its table in the same way."""
    found = None if signed is None else signed_columns.find_reading(signed, planned, source.plan)
    if found is None:
        yield planned
        return
    reading, warning = found
    with kept_reading.applied(reading):
        yield source.plan_with_warning(warning)


def plan_despite_table(source: RoundSource, signed: SignedRound | None) -> Any:
    """Returns the plan of the ``signed`` round, for a table about which today's rules ask or which they refuse.

    Returns None if there is no such round, or if the table does not fit it either.
    """
    found = None if signed is None else signed_columns.find_reading(signed, None, source.plan)
    if found is None:
        return None
    reading, warning = found
    with kept_reading.applied(reading):
        planned = source.plan()
        # A configuration's table is read again later, and ``with_signed_columns`` then warns.
        return planned if isinstance(planned, Config) else source.plan_with_warning(warning)


def with_signed_clusters(source: RoundSource, planned: _Labels, signed: Manifest | None) -> _Labels:
    """Returns the plan with the clusters that the learner has ``signed`` for these rows, if they can have changed.

    A suggested number can change with the version, and the centres with the processor. A configuration
    has no clusters yet, and gets the signed ones in ``prepare_deployed``.
    """
    if signed is None or isinstance(planned, Config) or signed.clustering == planned.clustering:
        return planned
    count = len(copies.removed(Clustering.from_payload(signed.clustering)).centroids)
    has_other_count = count != len(planned.clustering["centroids"])
    is_suggested = default_count.is_suggested(source.resolved, engine=None)
    takes_count = has_other_count and is_suggested and _has_same_table(planned, signed)
    replanned: _Labels = source.plan(count if takes_count else None, signed=clustering_of(signed))
    return replanned


def _has_same_table(planned: PublicRound, signed: Manifest) -> bool:
    now, before = planned.clustering, signed.clustering
    return not changed_settings.of_features(now["mean"], now["scale"], before["mean"], before["scale"])


def plan_or_resume(source: RoundSource, planned: _Labels, signed: Manifest | None, say: _Say) -> PreparedRun:
    """Prepares a new round of labels, or the ``signed`` one. ``say`` hears which defaults that keeps."""
    planned = with_signed_clusters(source, planned, signed)
    loss_is_given = source.resolved.origins["mechanism.tolerated_loss"] is not ValueOrigin.DEFAULT
    prepared = with_signed_defaults(planned, signed, say, loss_is_given=loss_is_given)
    has_size = prepared.config.clusters.size is not None
    if has_size and signed is not None and signed.clustering == prepared.parameters.clustering:
        clusters = counted(len(prepared.sizes), "cluster")
        size = prepared.sizes.min()
        members = f"about {size:,}" if smallest_roster_of(prepared).is_by_chance else f"{size:,}"
        say(f"note: the round keeps the {clusters} of {members} or more that it was signed with")
    return prepared


def clustering_of(signed: Manifest | None) -> Clustering | None:
    """Returns the clusters of a manifest, if there is one."""
    return None if signed is None else Clustering.from_payload(signed.clustering)


def with_signed_defaults(planned: _Labels, signed: Manifest | None, say: _Say, *, loss_is_given: bool) -> PreparedRun:
    """Prepares a round, with the defaults of the computer and the version that have ``signed`` it."""
    prepared = prepare_deployed(planned, signed=clustering_of(signed))
    if signed is None:
        return prepared
    if not signed.grace_period and _has_other_loss_or_split(prepared, planned, signed):
        from p2p_labeldp.migrations import signed_rounds  # migration: versions up to 0.3.0 signed no grace period

        prepared = signed_rounds.as_signed(prepared, planned, signed, loss_is_given=loss_is_given, say=say)
    return _adopt_signed_times(prepared, signed, say)


def _has_other_loss_or_split(prepared: PreparedRun, planned: _Labels, signed: Manifest) -> bool:
    """Returns whether the tolerated loss, or the clusters that a labelled table gives, are not the ``signed`` ones."""
    if prepared.parameters.tolerated_loss != signed.tolerated_loss:
        return True
    has_table = isinstance(planned, Config) and planned.data.csv is not None
    return has_table and prepare_deployed(planned).parameters.clustering != signed.clustering


def _adopt_signed_times(prepared: PreparedRun, signed: Manifest, say: Callable[[str], None]) -> PreparedRun:
    """Gives a round that the learner has already signed the times of its manifest, wherever the user has set none.

    The default times follow the number of cores and the sizes of the clusters, and some have changed with the version.
    A learner that resumes would thus plan other times than its peers have accepted, although its user has changed
    nothing. A time that the user has set stays as it is, so that the learner refuses the round if that time differs.

    Returns the round with the ``signed`` times. ``say`` hears which of them differ from today's defaults.
    """
    config = prepared.config
    planned = prepared.deployed_parameters
    given_lengths = {
        phase: seconds
        for phase, seconds in msgspec.structs.asdict(config.exchange.deadlines).items()
        if seconds is not None
    }
    lengths = signed.deadlines.lengths() | given_lengths
    period = signed.gossip_period if config.network.gossip_period is None else planned.gossip_period
    pace = phase_lengths.Pace(
        gossip_period=period, **lengths, clock=prepared.pace.clock, processes=prepared.pace.processes
    )
    has_other_length = bool(changed_settings.of_deadlines(pace.deadlines(), signed.deadlines))
    times = SignedTimes(
        gossip_period=period,
        deadlines=pace.deadlines() if has_other_length else signed.deadlines,  # a sum of lengths rounds differently
        grace_period=signed.grace_period if config.exchange.patience is None else planned.grace_period,
    )
    if times == SignedTimes(planned.gossip_period, planned.deadlines, planned.grace_period):
        return prepared

    resumed = replace(prepared, pace=pace, signed_times=times)
    if not changed_settings.of_round(resumed.deployed_parameters, signed):
        kept = ", ".join(f"{change.setting}={change.signed}" for change in changed_settings.of_times(planned, signed))
        if kept:
            say(f"note: the round keeps the times that it was signed with: {kept}")
    return resumed
