"""Says that the engine ``population`` is quicker, before a long run or sweep on ``virtual`` in which peers only leave.

Such rounds keep ``virtual`` as their default, because programs read their ``messages``. But most users want only the
reports and the accuracy, and these are the same on both engines.
"""

from collections.abc import Sequence
from typing import NamedTuple

from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.engines import round_costs, table
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.user_io.remedies import for_python, with_options

LONG_SECONDS = 60
_IF_CLUSTERS_ARE_LOST = 1.5  # their members poll until the round ends; measured with `benchmarks/leaving.py`
_QUICKER = with_options(
    "{} is much quicker and gives the same reports, accuracy and epsilon, but no messages, round times or gossip",
    "--engine population",
)


class RepeatedRounds(NamedTuple):
    """Rounds with the same settings: these settings, the expected size of each cluster, and the number of rounds."""

    resolved: Resolved
    sizes: Sequence[float]
    trials: int = 1


def announce(planned: Sequence[RepeatedRounds], *, engine: str, jobs: int = 1) -> None:
    """Warns if the rounds will take over a minute with so many ``jobs``, although ``population`` could run them all."""
    if not table.named(engine).has_virtual_network or not _peers_only_leave(planned):
        return
    seconds = sum(one.trials * virtual_seconds(one.resolved.config, one.sizes) for one in planned)
    if seconds / jobs > LONG_SECONDS:
        sentence = f"the virtual engine will take about {round_costs.roughly(seconds)} on one core; " + _QUICKER
        warn_caller([sentence if planned[0].resolved.entry.is_command else for_python(sentence)], UserWarning)


def virtual_seconds(config: Config, sizes: Sequence[float]) -> float:
    """Returns the rough CPU seconds of a round with clusters of these sizes, in which no message is lost."""
    adversary = config.exchange.adversary
    seconds = sum(round_costs.cluster_seconds(size, engine="virtual", adversary=adversary) for size in sizes)
    loses_clusters = config.conditions.leaving > config.mechanism.tolerated_loss
    return seconds * _IF_CLUSTERS_ARE_LOST if loses_clusters else seconds


def _peers_only_leave(planned: Sequence[RepeatedRounds]) -> bool:
    settings = [one.resolved for one in planned]
    if not any(one.config.conditions.leaving for one in settings):
        return False
    return not any(unused_keys.needing_peers(one.config, Use("run"), one.given) for one in settings)
