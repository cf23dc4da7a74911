"""Turns the section ``[conditions]`` into faults of links, for the engines ``virtual`` and ``processes``."""

from collections.abc import Iterator

from p2p_labeldp.config.conditions import Conditions
from p2p_labeldp.runtime.virtual.faults import ConditionFault, Latency, Loss, Outages, Regions


def faults_of(conditions: Conditions) -> Iterator[ConditionFault]:
    """Yields the faults that the section asks for."""
    if conditions.message_loss:
        yield Loss(probability=conditions.message_loss)
    if conditions.delay:
        yield Latency(law="exponential", seconds=conditions.delay)
    if conditions.outage_share:
        yield Outages(share=conditions.outage_share, seconds=conditions.outage_seconds)
    if conditions.region_delay:
        yield Regions(count=conditions.regions, seconds=conditions.region_delay)
