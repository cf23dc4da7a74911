"""Assigns peers to containers, creates their keys, and checks resource limits before any file is written.

The person who plans a deployment has every peer's key. So such a deployment suits only trials, or a single owner of all
examples. Peers with different owners run ``peer``, each with its own key.
"""

from __future__ import annotations

import math
import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from ipaddress import IPv4Network
from typing import TYPE_CHECKING

import numpy as np
from msgspec.structs import replace

from p2p_labeldp import experiment
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.public_features import UPDATES_SUFFIX
from p2p_labeldp.config.uses import Use
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.datasets.bundled import SOURCES
from p2p_labeldp.deployment import duration, first_contacts, needs, peer_limits
from p2p_labeldp.deployment.duration import START_SECONDS as START_SECONDS
from p2p_labeldp.deployment.example_file import class_named
from p2p_labeldp.deployment.needs import PEER_FILES as PEER_FILES
from p2p_labeldp.deployment.needs import SHARED_FILES as SHARED_FILES
from p2p_labeldp.deployment.shard import HostsBySize, Member, Shard, ShardContent, member_bytes
from p2p_labeldp.deployment.shard_losses import ShardLosses
from p2p_labeldp.engines import phase_lengths
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.experiment import (
    cluster_remarks,
    config_checks,
    fitted_clusters,
    public_round,
    single_cluster,
    suggested_clusters,
    tolerated_colluders,
)
from p2p_labeldp.network.learner import MAX_CONNECTIONS
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.round_parameters import MAX_JOIN_SECONDS
from p2p_labeldp.randomness import Secret, secure
from p2p_labeldp.reports import early_warnings
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address

if TYPE_CHECKING:
    from p2p_labeldp.results.peer_guarantee import PeerGuarantee

LEARNER_PORT = 7800
FIRST_PORT = 10_000
OPERATOR_PORT = 7900

# The names of our images, without a tag.
IMAGE = "p2p-labeldp"
SHARD_IMAGE = "p2p-labeldp-shard"


BRIDGE_PORTS = 1023  # ports of a Linux bridge: BR_MAX_PORTS - 1
COMPOSE_CONTAINERS = 100  # with more containers, Compose stalls
INDEXES = 100_000  # most shards in Kubernetes, which is designed for 150,000 pods of all its users together
SECRET_BYTES = 1 << 20  # maximum size of a Kubernetes Secret, and of a ConfigMap

ALLOWANCE = 2.0
"""Memory limit of a container, as a multiple of the measured memory."""

_EXCHANGE_SECONDS = 10.0
_EXCHANGE_TIMES = 2.0
"""The exchange phase has a constant part and a multiple of a local run's length, because the peers of a container wait
for its disk in turn. Against a malicious learner it has the measured time of all calls instead, without a margin: if a
container is lost, the others wait for the whole phase, and if the calls take longer, the learner waits by itself."""
_LEAST_SECONDS = {"join": 300.0, "exchange": 30.0, "closing": 20.0, "report": 20.0}
"""Shortest default of each phase. Containers can take minutes to start, and a lost message takes seconds to repeat.
With a quorum, a round without faults does not wait for these deadlines."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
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
        equal_size: A ``clusters.size`` that would save calls without a larger delta; None if there is none.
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
            return SHARED_FILES + MAX_CONNECTIONS + PEER_FILES * self.largest
        return needs.most_files(peers=self.peers, shards=len(self.shards))


def check_sizes(*, peers: int, shards: int) -> None:
    """Refuses fewer than two peers, an empty shard, or more peers in a shard than it has ports for."""
    if peers < 2:
        raise ConfigurationError(f"{peers} given; at least 2 are needed", field="--peers")
    if not 1 <= shards <= peers:
        raise ConfigurationError(
            f"{shards} given; it must be from 1 to {peers}, because each shard needs a peer", field="--shards"
        )
    largest = -(-peers // shards)
    most = 65_535 - FIRST_PORT
    if largest > most:
        raise ConfigurationError(
            f"{shards} given, so one container would have {largest} peers; it has ports for {most}. Use"
            f" {-(-peers // most)} or more shards",
            field="--shards",
        )


def check_machine(
    *, peers: int, shards: int, memory_mib: int | None, subnet: IPv4Network | None, updates: bool = False
) -> None:
    """Refuses more containers than one computer's bridge, subnet, Compose or memory allows.

    The available memory and the subnet are not checked if they are None.
    """
    containers = shards + 1
    if containers > BRIDGE_PORTS:
        raise ConfigurationError(
            f"{shards} given; it must be at most {BRIDGE_PORTS - 1}, because a network bridge has {BRIDGE_PORTS} "
            "ports and the learner needs one",
            field="--shards",
        )
    if subnet is not None and containers > subnet.num_addresses - 3:  # network, broadcast, gateway
        raise ConfigurationError(
            f"{subnet} given; it has {max(subnet.num_addresses - 3, 0)} free addresses, and {containers} are needed",
            field="--subnet",
        )
    if containers > COMPOSE_CONTAINERS:
        raise ConfigurationError(
            f"{shards} given; it must be at most {COMPOSE_CONTAINERS - 1}, because Compose stalls with more than "
            f"{COMPOSE_CONTAINERS} containers and one is the learner. Put more peers into each container, or use "
            "Kubernetes",
            field="--shards",
        )
    needed = needs.total_mib(peers=peers, shards=shards, updates=updates)
    if memory_mib is not None and needed > memory_mib:
        raise ConfigurationError(
            f"{shards} given; {containers} containers need {needed} MiB, and {memory_mib} MiB are available. Put more "
            "peers into each container, or give the memory of a larger computer with --memory",
            field="--shards",
        )


def make(
    chosen: Config,
    *,
    peers: int,
    hosts: Sequence[str] | HostsBySize,
    learner: str,
    examples: Sequence[ShardContent] | None,
    settings: Sequence[str],
    cores: float,
    has_fixed_count: bool = True,
    shards_return: bool = False,
    count_is_given: bool = False,
) -> Plan:
    """Creates all keys and assigns the peers to containers.

    The peers are enrolled with a key that is forgotten at once. Otherwise the learner could add members of its own to a
    cluster, and request every flipped label through them.

    Args:
        chosen: The learner's configuration, with ``settings`` applied.
        peers: Number of all peers.
        hosts: Host name of each container of peers, or a function that chooses them.
        learner: Host name of the learner.
        examples: Features and label of each peer; by default rows of the configuration's data set.
        settings: Changes to the configuration file, as given on the command line.
        cores: Number of cores that run the containers.
        has_fixed_count: False if the number of clusters in ``chosen`` was suggested.
        shards_return: Whether the platform brings back a shard that is missing, so that waiting for it pays.
        count_is_given: Whether the user gave the number of clusters, which a bundled configuration also has.

    Raises:
        ConfigurationError: The deployment is impossible.
    """
    unused_keys.refuse(chosen, Use("deploy"))
    config_checks.check_deployable(chosen)
    if peers > config_checks.MAX_PROCESSES:  # that limit is for local runs; here a container is one process
        chosen = replace(chosen, network=replace(chosen.network, peers_per_process=peers))
    prepared = public_round.prepare_deployed(chosen)
    if examples is not None and chosen.clusters.size is not None:
        prepared = _with_clusters_of(examples, prepared, chosen.clusters.size)
    study = prepared.study
    parameters = study.terms
    smallest_cluster = int(prepared.sizes.min())
    if smallest_cluster < parameters.minimum_size:
        raise ConfigurationError(
            f"{peers} given; a cluster would have {smallest_cluster} members, and {parameters.minimum_size} are needed",
            field="--peers",
        )
    if examples is None:
        examples = [
            ShardContent(features=row.tolist(), label=parameters.classes[int(label)])
            for row, label in zip(study.features, study.labels, strict=True)
        ]
    examples = check_examples(examples, classes=parameters.classes, dimension=study.features.shape[1])
    # A peer's host and port are public and give its index, so the index must not show the order of the examples.
    examples = sorted(examples, key=lambda example: (example.features, example.label))
    random.SystemRandom().shuffle(examples)
    learner_key = secure().to_hex()
    learner_address = Address(id_of(learner_key), learner, LEARNER_PORT)
    keys = [secure().to_hex() for _ in range(peers)]
    with renaming_field({"features": "--examples"}):
        clustering = Clustering.from_payload(parameters.clustering)
        clusters = clustering.assign([example.features for example in examples]).tolist()
    colluders = tolerated_colluders.threshold_for_known_peers(prepared)
    sizes = tuple(sorted(Counter(clusters).values()))
    losses = ShardLosses(
        shards=1,  # the number that it needs does not depend on the number that it has
        cluster_sizes=sizes,
        tolerated_loss=prepared.deployed_terms.tolerated_loss,
        needs_majority=chosen.resamples and prepared.deployed_terms.adversary == "malicious",
        masking=None if parameters.masking is None else replace(parameters.masking, colluders=colluders),
    )
    if callable(hosts):
        # The mean, because the hub of a star would otherwise make every peer seem as large as itself.
        contacts = max(chosen.topology.degree, math.ceil(sum(map(len, study.neighbours)) / peers))
        rows = [example.features for example in examples]
        hosts = hosts(member_bytes(rows, classes=parameters.classes, contacts=contacts), losses.shards_needed())
    # The peers are dealt to the shards in turn, one cluster after the other. So each shard gets the same number of a
    # cluster's members, up to one. Clusters depend on features only, and the order within a cluster stays random.
    dealt = sorted(range(peers), key=clusters.__getitem__)
    addresses = {
        i: Address(id_of(keys[i]), hosts[turn % len(hosts)], FIRST_PORT + turn // len(hosts))
        for turn, i in enumerate(dealt)
    }
    has_own_minimum = any(setting.partition("=")[0].strip().endswith(".minimum_size") for setting in settings)
    if not has_own_minimum:
        prepared = peer_limits.with_raised_minimum(prepared, shards=len(hosts))
    limits = peer_limits.of_round(prepared, sizes, colluders)
    office = Keys(secure().identity())
    peers_by_shard = [dealt[shard :: len(hosts)] for shard in range(len(hosts))]
    neighbours = study.neighbours
    if chosen.topology.kind == "seeds":
        degree = chosen.topology.degree
        neighbours = first_contacts.through_seeds(peers_by_shard, degree=degree, rng=random.SystemRandom())

    def member(i: int) -> Member:
        contacts = [str(addresses[j]) for j in neighbours[i]]
        enrolment = admission.enrol(addresses[i].peer_id, office).hex()
        return Member(key=keys[i], port=addresses[i].port, example=examples[i], contacts=contacts, enrolment=enrolment)

    shards = tuple(
        Shard(
            learner=str(learner_address),
            classes=list(parameters.classes),
            host=host,
            limits=limits,
            peers=[member(i) for i in peers_by_shard[shard]],
        )
        for shard, host in enumerate(hosts)
    )
    effort = _effort(prepared, sizes, shards=len(hosts))
    start_seconds = START_SECONDS * len(hosts) / max(cores, 1.0)
    call_seconds = duration.CALL_SECONDS * effort.calls / min(max(cores, 1.0), len(hosts))
    timing, longest_seconds = _timing(
        prepared, start_seconds=start_seconds, call_seconds=call_seconds, shards_return=shards_return
    )
    colluder_settings = [f"mechanism.colluders={colluders}"] if colluders > 0 else []
    # The key is in quotes, because an id could be read as a number.
    fixed_settings = (*timing, *colluder_settings, f'policy.enrolment_key="{office.peer_id.hex()}"')
    # Another processor could find other clusters of a given size, so the learner gets these ones.
    in_image = chosen.data.name in SOURCES and chosen.topology.path is None and chosen.clusters.size is None
    warnings = [*peer_limits.refusal_warnings(prepared, sizes, colluders), *early_warnings.of_real_round(prepared)]
    if announcement := single_cluster.announcement(prepared):
        warnings.append(announcement)
    return Plan(
        settings=_last_of_each((*settings, f"data.peers={peers}", *fixed_settings)) if in_image else fixed_settings,
        learner_key=learner_key,
        shards=shards,
        public_round=None if in_image else public_round.of(prepared).to_json(),
        smallest_cluster=smallest_cluster,
        cluster_sizes=sizes,
        tolerated_loss=losses.tolerated_loss,
        needs_majority=losses.needs_majority,
        masking=losses.masking,
        longest_seconds=longest_seconds,
        effort=effort,
        warnings=tuple(map(str, warnings)),
        fixed_count=chosen.clusters.count if has_fixed_count and chosen.clusters.size is None else None,
        minimum_size=chosen.clusters.minimum_size if chosen.resamples else None,
        guarantee=peer_limits.guarantee_of(limits),
        remark=str(cluster_remarks.of_round(prepared, count_is_given=count_is_given)),
        equal_size=suggested_clusters.size_to_save_calls(prepared.config, prepared.split, smallest_cluster),
    )


def _with_clusters_of(
    examples: Sequence[ShardContent], prepared: experiment.PreparedRun, size: int
) -> experiment.PreparedRun:
    """Fits the clusters to the peers' own features, because clusters have their size only among the fitted rows."""
    split = prepared.split
    classes = split.label_space.classes
    check_examples(examples, classes=classes, dimension=split.train_features.shape[1])
    rows = np.array(sorted(example.features for example in examples))  # the order of the files could follow the labels
    with renaming_field({"features": "--examples"}):
        clustered = fitted_clusters.of_size(rows, size, classes)
    return experiment.prepare(prepared.config, engine="processes", seed=None, clustered=clustered)


def _effort(prepared: experiment.PreparedRun, sizes: Sequence[int], *, shards: int) -> duration.Effort:
    """Returns the effort of a round with clusters of these sizes."""
    parameters = prepared.study.terms
    peers = sum(sizes)
    calls = 0
    pairs = 0
    timed_seconds = 0.0
    if parameters.masking is not None:
        pairs = phase_lengths.calls_among([peers] if parameters.masking.one_group else sizes)
    elif parameters.adversary == "malicious":
        calls = phase_lengths.calls_among(sizes)
    else:
        calls = peers
        timed_seconds = prepared.pace.exchange
    if not parameters.quorum:  # joining then lasts until its deadline
        timed_seconds += prepared.config.exchange.deadlines.join or max(prepared.pace.join, _LEAST_SECONDS["join"])
    period = prepared.pace.gossip_period
    return duration.of_labels(
        peers=peers, shards=shards, calls=calls, pairs=pairs, gossip_period=period, timed_seconds=timed_seconds
    )


def _timing(
    prepared: experiment.PreparedRun, *, start_seconds: float, call_seconds: float, shards_return: bool
) -> tuple[tuple[str, ...], float]:
    """Returns the settings of the round's timing, and the seconds that it can last at most.

    A value of the configuration is kept. The learner's own defaults would depend on its cores, and it may have to
    resume its round on another computer.
    """
    pace = prepared.pace
    configured = prepared.config.exchange.deadlines
    quorum = prepared.study.terms.quorum
    patience = prepared.deployed_terms.patience
    exchange_seconds = _EXCHANGE_TIMES * pace.exchange
    if prepared.deployed_terms.adversary == "malicious":
        without_calls = phase_lengths.phases(peers=int(prepared.sizes.sum()), engine="processes")
        exchange_seconds = without_calls.exchange + call_seconds
        if shards_return and quorum and prepared.config.resamples:
            # The learner goes on without a few members only after this phase, and their labels are then spent for
            # nothing. A round in which nobody is missing does not wait for the end of the phase.
            exchange_seconds += waiting.gone_timeout(patience)
    needed = {
        "join": pace.join + start_seconds,
        "exchange": _EXCHANGE_SECONDS + exchange_seconds,
        "closing": pace.closing,
        "report": pace.report,
    }
    lengths = {
        name: getattr(configured, name) or round(max(needed[name], minimum)) for name, minimum in _LEAST_SECONDS.items()
    }
    longest = sum(lengths.values()) + patience
    longest_join = min(patience, MAX_JOIN_SECONDS)
    if configured.join is None and quorum and lengths["join"] < longest_join:
        # The deadline is left to the learner, which then ends joining when nobody else comes.
        longest += longest_join - lengths.pop("join")
    deadlines = (f"exchange.deadlines.{name}={seconds}" for name, seconds in lengths.items())
    settings = (
        f"exchange.quorum={quorum}",
        f"exchange.patience={patience}",
        f"network.gossip_period={pace.gossip_period}",
    )
    return (*settings, *deadlines), longest


def _last_of_each(settings: Sequence[str]) -> tuple[str, ...]:
    """Returns the settings without those that a later one for the same key replaces."""
    last = {setting.partition("=")[0].strip(): place for place, setting in enumerate(settings)}
    return tuple(settings[place] for place in sorted(last.values()))


def id_of(key: str) -> bytes:
    """Returns the id of the party whose secret is ``key``, in hex."""
    return Keys(Secret(bytes.fromhex(key)).identity()).peer_id


def check_examples(examples: Sequence[ShardContent], *, classes: Sequence[str], dimension: int) -> list[ShardContent]:
    """Returns the examples with each label spelt as its class. Refuses another class or number of features."""
    checked = []
    for i, example in enumerate(examples):
        if (label := class_named(example.label, classes)) is None:  # the message names the file, never the label
            raise ConfigurationError(f"the label in {i}.json is not one of {', '.join(classes)}", field="--examples")
        if len(example.features) != dimension:
            raise ConfigurationError(
                f"{i}.json has {len(example.features)} features; {dimension} are needed", field="--examples"
            )
        checked.append(ShardContent(features=example.features, label=label))
    return checked
