"""The containers of a round: ports and images, and the ``DeploymentPlan`` with their settings, keys and needs."""

from dataclasses import dataclass, field

from p2p_labeldp.config.pipelines import UPDATES_SUFFIX
from p2p_labeldp.deployment import duration, needs
from p2p_labeldp.deployment.shard import Shard
from p2p_labeldp.deployment.shard_losses import ShardLosses
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network.collector_host import MAX_CONNECTIONS
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.results.peer_guarantee import PeerGuarantee

LEARNER_PORT = 7800
FIRST_PORT = 10_000
OPERATOR_PORT = 7900

# The names of our images, without a tag.
IMAGE = "p2p-labeldp"
SHARD_IMAGE = "p2p-labeldp-shard"

ALLOWANCE = 2.0
"""Memory limit of a container, as a multiple of the measured memory."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DeploymentPlan:
    """Settings and keys of all containers of one round.

    Args:
        settings: Changes to the configuration file for the learner, each as ``section.key=value``.
        learner_key: The learner's secret, in hex.
        shards: Settings of each container of peers.
        public_round: Text of the file that the learner gets in place of the configuration, with the clusters and
            without labels, or the public side of a run of private updates. None if the learner finds the same
            clusters in the data of its image.
        smallest_cluster: Number of members of the smallest cluster.
        cluster_sizes: Number of members of each cluster. They are spread evenly over the shards.
        tolerated_loss: Share of its members that a cluster may lose in this round.
        needs_majority: Whether more than half of a cluster's members must remain in any case, to vote for its pool.
        masking: The settings of the masked sums; None for resampling.
        longest_seconds: Time after which the learner has ended at the latest, if it is not interrupted.
        effort: Calls and time of the round if nothing fails.
        warnings: What the report of the round would warn of, as far as it is known already.
        fixed_count: The number of clusters, unless it was suggested and so follows the number of peers.
        minimum_size: Size below which clusters are merged; None unless delta depends on it.
        guarantee: What the limits of the peers guarantee in a round of labels, whichever rosters the learner signs.
        remark: Why the clusters are much larger than the user asked for, if they are.
        equal_size: A ``clusters.size`` that would save calls; None if there is none.
        few_effects: The note that the round can estimate few effects, if that is so.
        about_margin: How closely the round will show the share of each class, unless a warning says so.
    """

    settings: tuple[str, ...]
    learner_key: str
    shards: tuple[Shard, ...]
    public_round: str | None = None
    smallest_cluster: int = 0
    cluster_sizes: tuple[int, ...] = ()
    tolerated_loss: float = 0.0
    needs_majority: bool = False
    masking: Masking | None = None
    longest_seconds: float = 0.0
    effort: duration.Effort = field(default_factory=duration.Effort)
    warnings: tuple[str, ...] = ()
    fixed_count: int | None = None
    minimum_size: int | None = None
    guarantee: PeerGuarantee | None = None
    remark: str = ""
    equal_size: int | None = None
    few_effects: str = ""
    about_margin: str = ""

    @property
    def peers(self) -> int:
        return sum(len(shard.peers) for shard in self.shards)

    @property
    def tag(self) -> str:
        """The start of the learner's id, which tells this deployment from all others."""
        return self.shards[0].learner[:12]

    @property
    def updates(self) -> bool:
        """Whether the parties run private updates instead of a round of labels."""
        return bool(self.shards[0].updates)

    @property
    def learner_file(self) -> str:
        """Name of the file that describes the round to the learner."""
        if self.updates:
            return f"run{UPDATES_SUFFIX}"
        return "round.toml" if self.public_round is None else f"round{public_round.SUFFIX}"

    @property
    def largest(self) -> int:
        """Largest number of peers in one container."""
        return max(len(shard.peers) for shard in self.shards)

    @property
    def losses(self) -> ShardLosses:
        """What the loss of shards does to the round."""
        return ShardLosses(
            shards=len(self.shards),
            cluster_sizes=self.cluster_sizes,
            tolerated_loss=self.tolerated_loss,
            needs_majority=self.needs_majority,
            masking=self.masking,
        )

    @property
    def shards_needed(self) -> int | None:
        """Smallest number of shards with which every cluster can lose one of them; None if no number is enough."""
        return self.losses.shards_needed()

    @property
    def spare_shards(self) -> int:
        """Largest number of shards that every cluster can lose at once, whichever they are."""
        return max(filter(self.losses.outlasts, range(len(self.shards))))

    @property
    def shard_mib(self) -> int:
        """Memory limit of a container of peers, in MiB."""
        for_large_clusters = needs.large_clusters_mib(self.cluster_sizes) / len(self.shards)
        return round(ALLOWANCE * (needs.shard_mib(self.largest, updates=self.updates) + for_large_clusters))

    @property
    def total_mib(self) -> int:
        """Memory that all containers need together, in MiB."""
        return round((self.learner_mib + len(self.shards) * self.shard_mib) / ALLOWANCE)

    @property
    def empty_mib(self) -> int:
        """The part of ``total_mib`` that the containers would need without any peer."""
        return needs.total_mib(peers=0, shards=len(self.shards), updates=self.updates)

    def seconds_on(self, cores: float) -> float:
        """Returns roughly how long the round takes on so many cores. A shard can use only one."""
        return self.effort.seconds(min(cores, len(self.shards)))

    @property
    def learner_mib(self) -> int:
        """Memory limit of the learner, in MiB."""
        return round(ALLOWANCE * needs.learner_mib(self.peers, len(self.shards[0].peers[0].example.features)))

    @property
    def open_files(self) -> int:
        """Limit of open files of a container."""
        if self.updates:  # the learner's connections; a peer has no server, but a state file with its log
            return needs.SHARED_FILES + MAX_CONNECTIONS + needs.PEER_FILES * self.largest
        curious = self.masking is None and not self.needs_majority  # resampling without a vote on the pool
        return needs.most_files(peers=self.peers, shards=len(self.shards), curious=curious)
