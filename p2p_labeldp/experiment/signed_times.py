"""Gives a round that the learner has already signed the times of its manifest, wherever the user has set none.

The default times follow the number of cores and the sizes of the clusters, and some have changed with the version. A
learner that resumes would thus plan other times than its peers have accepted, although its user has changed nothing.
A time that the user has set stays as it is, so that the learner refuses the round if that time differs.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import msgspec

from p2p_labeldp.engines import phase_lengths
from p2p_labeldp.experiment.preparation import PreparedRun, SignedTimes
from p2p_labeldp.network import changed_settings
from p2p_labeldp.protocol.manifest import Manifest


def adopt(prepared: PreparedRun, signed: Manifest, say: Callable[[str], None]) -> PreparedRun:
    """Returns the round with the ``signed`` times. ``say`` hears which of them differ from today's defaults."""
    config = prepared.config
    planned = prepared.deployed_terms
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
        patience=signed.patience if config.exchange.patience is None else planned.patience,
    )
    if times == SignedTimes(planned.gossip_period, planned.deadlines, planned.patience):
        return prepared

    resumed = replace(prepared, pace=pace, signed_times=times)
    if not changed_settings.of_round(resumed.deployed_terms, signed):
        kept = ", ".join(f"{change.setting}={change.signed}" for change in changed_settings.of_times(planned, signed))
        if kept:
            say(f"note: the round keeps the times that it was signed with: {kept}")
    return resumed
