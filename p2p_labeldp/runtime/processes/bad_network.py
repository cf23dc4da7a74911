"""The network faults to inject, which the launcher passes to all processes of a run (``process_table``)."""

import random

import msgspec

from p2p_labeldp.runtime.virtual.faults import ConditionFault, Links


class BadNetwork(msgspec.Struct, frozen=True, kw_only=True):
    """What goes wrong between the processes of a local run.

    Args:
        faults: What happens to the messages. It is empty if peers only leave.
        seed: Seed of the losses, delays and outages.
        ids: Id of each peer, in the order of their indices. Any other party is the learner.
        leaving: Indices of the peers that leave.
        seconds: Planned length of the run. A peer that has not got into it by then gives up.
        clock_step: Step of the simulated clock, in seconds; 0 on the real clock.
    """

    faults: list[ConditionFault]
    seed: int
    ids: list[bytes]
    leaving: frozenset[int]
    seconds: float
    clock_step: float = 0.0

    def links(self, process: int | str) -> Links:
        """Returns the links of one process. Its name, such as that of its first peer, gives it draws of its own.

        The simulated clock rounds each timer up to a step, which would lengthen all delays. So a uniform part of a step
        is first taken from each. It is then rounded up or down at random, and keeps its mean.
        """
        rng = random.Random(f"{self.seed} {process}")  # noqa: S311  no secret
        latency = -self.clock_step, 0.0
        return Links(rng, latency, self.faults, dict(enumerate(self.ids)), outage_seed=self.seed)
