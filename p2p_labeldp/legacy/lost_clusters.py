"""The tolerated loss that would have saved the lost clusters of a simulated round under the rule of 0.2.0.

That rule has no pool, so only the events of the peers show what was missing.
"""

import math
import statistics
from collections.abc import Sequence

from p2p_labeldp.accounting.planning import holding_minimum
from p2p_labeldp.accounting.remaining_pool import least_tolerated_loss
from p2p_labeldp.events import Event, Held, Name, Tallied
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.legacy.leaving import enough_hold


def tolerated_loss_needed(
    prepared: PreparedRun, events: Sequence[Event], rosters: list[set[Name]], left: set[Name]
) -> float | None:
    """Returns the smallest tolerated loss with which all these ``rosters`` would probably have reported, or None."""
    held = {event.peer for event in events if isinstance(event, Held)}
    tallies = {event.peer: int.from_bytes(event.holding).bit_count() for event in events if isinstance(event, Tallied)}

    def report_probability(members: set[Name], loss: float) -> float:
        size = len(members)
        if loss <= prepared.parameters.tolerated_loss:  # the round has failed with that much
            return 0.0
        # Lost messages also cost probes and ready records. The members' own counts include these.
        if prepared.config.conditions.affect_messages:
            counted = statistics.median_low([tallies[peer] for peer in members & tallies.keys()] or [0])
            if counted < holding_minimum(size, loss):
                return 0.0
        return float(enough_hold(size, loss, left=len(members & left), members=len(members & held)))

    return least_tolerated_loss(lambda loss: math.prod(report_probability(members, loss) for members in rosters))
