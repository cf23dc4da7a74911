"""Plans the rounds of real peers in an audit: their rule, their number, and the time that they will take.

Real rounds run the malicious rule, so an audit should test that rule. But under it every member calls every other, so
the cost of a cluster grows with the square of its size. Large clusters therefore run the curious rule by default.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from p2p_labeldp.auditing import pools
from p2p_labeldp.auditing.audit import EVEN_ROWS
from p2p_labeldp.auditing.epsilon_estimates.flip_rate import members_needed
from p2p_labeldp.engines import round_costs, table
from p2p_labeldp.engines.peer_source import PEERS, NetworkSource
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.events import Adversary
from p2p_labeldp.measuring.computing import small_clusters

LEAST_TRIALS = 3
"""Smallest number of audited clusters: one each in which no member, one member and all members have label 1."""
FEW_PEERS = 32
"""Default number of peers in each of many virtual rounds. Gossip among 256 peers needs twice as many messages for each
peer, and smaller rounds are no cheaper, because each has its own learner."""
LARGE_CLUSTER = 1000
"""Above this size, the time is always announced."""
LONG_SECONDS = 120
"""For smaller clusters, the time is announced from this length."""
MOST_DEFAULT_SECONDS = 900
"""The default number of trials is raised for an interval only if one size then takes no longer than this."""
_BYTES_A_PAIR = 250  # every member keeps the record of every other; a virtual round of 2,048 members needs 1.1 GB
# The largest clusters whose three trials take a few minutes at most under the malicious rule.
_LARGEST_MALICIOUS = {"virtual": 256, "processes": 128}


def default_peers(engine: str, trials: int | None) -> int:
    """Returns the number of peers in a round, if the user gives none. Many trials are cheaper in small rounds."""
    has_many_trials = trials is not None and trials > EVEN_ROWS
    return FEW_PEERS if has_many_trials and table.named(engine).has_virtual_network else PEERS


def default_adversary(engine: str, size: int, pool: int | None) -> Adversary:
    """Returns the rule of the peers, if the user gives none."""
    return "curious" if why_curious(engine, size, pool) else "malicious"


def why_curious(engine: str, size: int, pool: int | None) -> str | None:
    """Returns why a cluster runs the curious rule by default, as the end of a sentence; None if it does not."""
    if pool is not None and 2 * pool <= size:
        return "because the malicious rule needs more than half of the members"
    largest = _LARGEST_MALICIOUS[engine]
    if size > largest:
        return f"to save time above {largest} members"
    return None


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerPlan:
    """The rounds that audit one cluster size.

    Args:
        given_trials: Number of clusters that the user wants audited, or None for the default.
        confidence: Confidence of the interval.
    """

    source: NetworkSource
    given_trials: int | None
    confidence: float

    @property
    def trials(self) -> int:
        """Number of audited clusters. They fill whole rounds, and by default they are enough for an interval."""
        wanted = self.given_trials
        if wanted is None and self._seconds_of(self.needed_trials, self.source.cluster_size) <= MOST_DEFAULT_SECONDS:
            wanted = self.needed_trials
        return self.source.whole_rounds(max(wanted or 0, LEAST_TRIALS))

    @property
    def small_clusters(self) -> int:
        """Number of small clusters after the trials. A user who gives the number of trials gets only those."""
        if self.given_trials is not None:
            return 0
        return small_clusters.source_beside(self.source).whole_rounds(small_clusters.COUNT)

    @property
    def needed_trials(self) -> int:
        """Number of clusters that show enough flips for an interval. Without flips no number does, so it is 0."""
        source = self.source
        if source.flip_probability == 0:
            return 0
        pool = source.pool or source.cluster_size
        shown = pools.expected_shown_members(cluster_size=source.cluster_size, pool=pool)
        return math.ceil(members_needed(source.flip_probability, self.confidence) / shown)

    @property
    def seconds(self) -> float:
        """Rough length of the rounds. A busy or slow computer can take twice as long."""
        size = self.source.cluster_size
        return self._seconds_of(self.trials, size) + self._seconds_of(self.small_clusters, small_clusters.SIZE)

    def _seconds_of(self, trials: int, size: int) -> float:
        return trials * round_costs.cluster_seconds(size, engine=self.source.engine, adversary=self.source.adversary)


def announce(plans: Sequence[PeerPlan]) -> None:
    """Warns, before the rounds begin, if they are too few for an interval or will take long."""
    warn_caller(_warnings(plans), UserWarning)


def _warnings(plans: Sequence[PeerPlan]) -> Iterator[str]:
    if short := [plan for plan in plans if plan.trials < plan.needed_trials]:
        sizes = ", ".join(str(plan.source.cluster_size) for plan in short)
        needed = max(plan.needed_trials for plan in short)
        yield f"at size {sizes}, the trials may show too few flips for an interval; {needed} trials would be enough"
    seconds = sum(plan.seconds for plan in plans)
    largest = max((plan.source.cluster_size for plan in plans), default=0)
    if seconds >= LONG_SECONDS or largest > LARGE_CLUSTER:
        gigabytes = largest**2 * _BYTES_A_PAIR / 1e9
        memory = f", and need at least {gigabytes:.0f} GB of memory" if gigabytes >= 1 else ""
        yield f"the rounds of real peers will take about {round_costs.roughly(seconds)} on one core{memory}"
