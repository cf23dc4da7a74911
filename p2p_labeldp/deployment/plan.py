"""Plans a round of labels in containers: it creates all keys, and assigns the peers to shards.

The person who plans a deployment has every peer's key. So such a deployment suits only trials, or a single owner of all
examples. Peers with different owners run ``peer``, each with its own key.
"""

import dataclasses
import math
import random
from collections import Counter, defaultdict
from collections.abc import Sequence

import numpy as np
from msgspec.structs import replace

from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.changes import parsed
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.uses import Use
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data import copies
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.datasets.bundled import SOURCES
from p2p_labeldp.data.topology import through_seeds
from p2p_labeldp.deployment import peer_limits, timing
from p2p_labeldp.deployment.containers import FIRST_PORT, LEARNER_PORT, DeploymentPlan
from p2p_labeldp.deployment.example_file import class_named
from p2p_labeldp.deployment.shard import HostsBySize, Shard, ShardContent, ShardLimits, ShardPeer, member_bytes
from p2p_labeldp.deployment.shard_losses import ShardLosses
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.experiment import (
    PreparedRun,
    cluster_remarks,
    config_checks,
    division,
    effects_note,
    fitted_clusters,
    planned_margin,
    preparation,
    release_check,
    suggested_clusters,
)
from p2p_labeldp.experiment.division import PeerOrigin
from p2p_labeldp.experiment.real_round import public_round, tolerated_colluders
from p2p_labeldp.protocol import admission
from p2p_labeldp.randomness import Secret, secure
from p2p_labeldp.runtime.address import Address


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Hosting:
    """Where the containers of a deployment run.

    Args:
        hosts: Host name of each container of peers, or a function that chooses them.
        learner: Host name of the learner.
        cores: Number of cores that run the containers.
        shards_return: Whether the platform brings back a shard that is missing, so that waiting for it pays.
    """

    hosts: Sequence[str] | HostsBySize
    learner: str
    cores: float
    shards_return: bool = False


def make(
    chosen: Config,
    hosting: Hosting,
    *,
    peers: int,
    examples: Sequence[ShardContent] | None,
    settings: Sequence[str],
    has_fixed_count: bool = True,
    count_is_given: bool = False,
) -> DeploymentPlan:
    """Creates all keys and assigns the peers to containers.

    The peers are enrolled with a key that is forgotten at once. Otherwise the learner could add members of its own to a
    cluster, and request every flipped label through them.

    Args:
        chosen: The learner's configuration, with ``settings`` applied.
        peers: Number of all peers.
        examples: Features and label of each peer; by default rows of the configuration's data set.
        settings: Changes to the configuration file, as given on the command line.
        has_fixed_count: False if the number of clusters in ``chosen`` was suggested.
        count_is_given: Whether the user gave the number of clusters, which a bundled configuration also has.

    Raises:
        ConfigurationError: The deployment is impossible.
    """
    prepared = _prepare_round(chosen, peers, examples)
    examples = _shuffle_examples(prepared, examples)
    clusters = _assign_clusters(prepared, examples)
    sizes = tuple(sorted(Counter(clusters).values()))
    colluders = tolerated_colluders.threshold_for_known_peers(prepared)
    losses = _tolerated_losses(prepared, sizes, colluders)
    hosts = hosting.hosts
    if callable(hosts):
        hosts = hosts(_bytes_of_a_member(prepared, examples), losses.shards_needed())
    if not any(parsed(setting).key.endswith(".minimum_size") for setting in settings):
        prepared = peer_limits.with_raised_minimum(prepared, shards=len(hosts))
    limits = peer_limits.of_round(prepared, sizes, colluders)
    learner_key = secure().to_hex()
    address = Address(id_of(learner_key), hosting.learner, LEARNER_PORT)
    shards, enrolled_by = _deal_to_shards(prepared, examples, clusters[:peers], hosts, learner=address, limits=limits)
    effort = timing.effort_of(prepared, sizes, shards=len(hosts))
    times, longest = timing.choose(
        prepared, effort.calls, shards=len(hosts), cores=hosting.cores, shards_return=hosting.shards_return
    )
    fixed_settings = (*times, *_trust_settings(colluders, enrolled_by))
    # Another processor could find other clusters of a given size, so the learner gets these ones.
    has_size = chosen.clusters.size is not None or bool(prepared.division_note)
    in_image = chosen.data.name in SOURCES and chosen.topology.path is None and not has_size
    warnings = _warnings(prepared, sizes, colluders)
    margin = planned_margin.announcement(prepared)
    smallest = int(prepared.sizes.min())
    return DeploymentPlan(
        settings=_last_of_each((*settings, f"data.peers={peers}", *fixed_settings)) if in_image else fixed_settings,
        learner_key=learner_key,
        shards=shards,
        public_round=None if in_image else public_round.of(prepared).to_json(),
        smallest_cluster=smallest,
        cluster_sizes=sizes,
        tolerated_loss=losses.tolerated_loss,
        needs_majority=losses.needs_majority,
        masking=losses.masking,
        longest_seconds=longest,
        effort=effort,
        warnings=(*warnings, margin.warning) if margin.warning else warnings,
        about_margin=margin.short_note,
        fixed_count=chosen.clusters.count if has_fixed_count and chosen.clusters.size is None else None,
        minimum_size=chosen.clusters.minimum_size if chosen.resamples else None,
        guarantee=peer_limits.guarantee_of(limits),
        remark=str(prepared.division_note or cluster_remarks.of_round(prepared, count_is_given=count_is_given)),
        equal_size=suggested_clusters.size_to_save_calls(prepared.config, prepared.split, smallest),
        few_effects=effects_note.of_round(prepared),
    )


def _prepare_round(chosen: Config, peers: int, examples: Sequence[ShardContent] | None) -> PreparedRun:
    """Prepares the round as its learner will. Refuses settings that cannot be deployed, and too few peers."""
    unused_keys.refuse(chosen, Use("deploy"))
    config_checks.check_deployable(chosen)
    if peers > config_checks.MAX_PROCESSES:  # that limit is for local runs; here a container is one process
        chosen = with_value(chosen, "network.peers_per_process", peers)
    prepared = public_round.prepare_deployed(chosen, origin=PeerOrigin.DEPLOYED)
    if examples is not None and chosen.clusters.size is not None:
        prepared = _with_clusters_of(examples, prepared, chosen.clusters.size)
    smallest = int(prepared.sizes.min())
    if smallest < (needed := prepared.parameters.minimum_size):
        raise ConfigurationError(
            f"{peers} given; a cluster would have {smallest} members, and {needed} are needed", field="--peers"
        )
    return prepared


def _with_clusters_of(examples: Sequence[ShardContent], prepared: PreparedRun, size: int) -> PreparedRun:
    """Fits the clusters to the peers' own features, because clusters have their size only among the fitted rows."""
    split = prepared.split
    classes = split.label_space.classes
    check_examples(examples, classes=classes, dimension=split.train_features.shape[1])
    rows = np.array(sorted(example.features for example in examples))  # the order of the files could follow the labels
    config = prepared.config
    of_size = division.of_given_size(config, rows=len(rows), origin=PeerOrigin.DEPLOYED, seed=None)
    with renaming_field({"features": "--examples"}):
        clustered = fitted_clusters.of_size(rows, size, classes, rescale=not config.clusters.pixels, division=of_size)
    given = preparation.GivenRows(clustered=clustered)
    return preparation.prepare_for(PeerOrigin.DEPLOYED, config, given, engine="processes", seed=None)


def _shuffle_examples(prepared: PreparedRun, examples: Sequence[ShardContent] | None) -> list[ShardContent]:
    """Returns the checked examples, by default the rows of the data, in a secret random order."""
    local = prepared.local_round
    classes = local.parameters.classes
    if examples is None:
        rows = zip(local.features, local.labels, strict=True)
        examples = [ShardContent(features=row.tolist(), label=classes[int(label)]) for row, label in rows]
    examples = check_examples(examples, classes=classes, dimension=local.features.shape[1])
    # A peer's host and port are public and give its index, so the index must not show the order of the examples.
    examples = sorted(examples, key=lambda example: (example.features, example.label))
    random.SystemRandom().shuffle(examples)
    return examples


def _assign_clusters(prepared: PreparedRun, examples: Sequence[ShardContent]) -> list[int]:
    with renaming_field({"features": "--examples"}):
        clustering = Clustering.from_payload(prepared.parameters.clustering)
        originals = clustering.assign([example.features for example in examples])
    return list(map(int, copies.dealt(clustering, originals, seed=None)))


def _keys_for(prepared: PreparedRun, clusters: Sequence[int]) -> list[tuple[str, bytes]]:
    """Returns a new key and its id for each peer. The id names the peer's copy, so that the copies are even."""
    original_of = copies.originals(Clustering.from_payload(prepared.parameters.clustering)).tolist()
    copies_of: defaultdict[int, list[int]] = defaultdict(list)
    for cluster, original in enumerate(original_of):
        copies_of[original].append(cluster)

    spare_keys: defaultdict[int, list[tuple[str, bytes]]] = defaultdict(list)  # by the copy that they name
    keys = []
    for cluster in clusters:
        while not spare_keys[cluster]:
            key = secure().to_hex()
            peer_id = id_of(key)
            spare_keys[copies.for_peer(copies_of[original_of[cluster]], peer_id)].append((key, peer_id))
        keys.append(spare_keys[cluster].pop())
    return keys


def _tolerated_losses(prepared: PreparedRun, sizes: tuple[int, ...], colluders: int) -> ShardLosses:
    masking = prepared.parameters.masking
    return ShardLosses(
        shards=1,  # the number that it needs does not depend on the number that it has
        cluster_sizes=sizes,
        tolerated_loss=prepared.deployed_parameters.tolerated_loss,
        needs_majority=prepared.config.resamples and prepared.deployed_parameters.adversary == "malicious",
        masking=None if masking is None else replace(masking, colluders=colluders),
    )


def _bytes_of_a_member(prepared: PreparedRun, examples: Sequence[ShardContent]) -> int:
    # The mean, because the hub of a star would otherwise make every peer seem as large as itself.
    mean_contacts = math.ceil(sum(map(len, prepared.local_round.neighbours)) / len(examples))
    contacts = max(prepared.config.topology.degree, mean_contacts)
    rows = [example.features for example in examples]
    return member_bytes(rows, classes=prepared.parameters.classes, contacts=contacts)


def _deal_to_shards(
    prepared: PreparedRun,
    examples: Sequence[ShardContent],
    clusters: Sequence[int],
    hosts: Sequence[str],
    *,
    learner: Address,
    limits: ShardLimits,
) -> tuple[tuple[Shard, ...], bytes]:
    """Returns the shards with each peer's key, address and first contacts, and the id of the key that enrolled them."""
    keys, ids = zip(*_keys_for(prepared, clusters), strict=True)
    # The peers are dealt to the shards in turn, one cluster after the other. So each shard gets the same number of a
    # cluster's members, up to one. No cluster depends on a label, and the order within a cluster stays random.
    dealt = sorted(range(len(clusters)), key=clusters.__getitem__)
    addresses = {
        i: Address(ids[i], hosts[turn % len(hosts)], FIRST_PORT + turn // len(hosts)) for turn, i in enumerate(dealt)
    }
    written = {i: str(address) for i, address in addresses.items()}
    office = Keys(secure().identity())
    peers_by_shard = [dealt[shard :: len(hosts)] for shard in range(len(hosts))]
    neighbours = prepared.local_round.neighbours
    topology = prepared.config.topology
    if topology.kind == "seeds":
        neighbours = through_seeds(peers_by_shard, degree=topology.degree, rng=random.SystemRandom())

    def member(i: int) -> ShardPeer:
        contacts = [written[j] for j in neighbours[i]]
        enrolment = admission.enrol(addresses[i].peer_id, office).hex()
        return ShardPeer(
            key=keys[i], port=addresses[i].port, example=examples[i], contacts=contacts, enrolment=enrolment
        )

    classes = prepared.parameters.classes
    shards = tuple(
        Shard(learner=str(learner), classes=list(classes), host=host, limits=limits, peers=list(map(member, peers)))
        for host, peers in zip(hosts, peers_by_shard, strict=True)
    )
    return shards, office.peer_id


def _trust_settings(colluders: int, enrolment_key: bytes) -> list[str]:
    """Returns the learner's settings for how many members may collude, and for who may join."""
    tolerated = [f"mechanism.colluders={colluders}"] if colluders > 0 else []
    return [*tolerated, f'policy.enrolment_key="{enrolment_key.hex()}"']  # without quotes, an id could be a number


def _warnings(prepared: PreparedRun, sizes: Sequence[int], colluders: int) -> tuple[str, ...]:
    with_real_sizes = dataclasses.replace(prepared, sizes=np.array(sizes))  # those of given examples can differ
    early = release_check.check(with_real_sizes)
    warnings = [*peer_limits.refusal_warnings(prepared, sizes, colluders), *early]
    return tuple(map(str, warnings))


def _last_of_each(settings: Sequence[str]) -> tuple[str, ...]:
    """Returns the settings without those that a later one for the same key replaces."""
    last = {parsed(setting).key: place for place, setting in enumerate(settings)}
    return tuple(settings[place] for place in sorted(last.values()))


def id_of(key: str) -> bytes:
    """Returns the id of the party whose secret is ``key``, in hex."""
    return Keys(Secret(bytes.fromhex(key)).identity()).peer_id


def check_examples(examples: Sequence[ShardContent], *, classes: Sequence[str], dimension: int) -> list[ShardContent]:
    """Returns the examples with each label spelt as its class. Refuses another class or number of features."""
    checked = []
    for i, example in enumerate(examples):
        label = None if example.label is None else class_named(example.label, classes)
        if label is None:  # the message names the file, never the label
            raise ConfigurationError(f"the label in {i}.json is not one of {', '.join(classes)}", field="--examples")
        if len(example.features) != dimension:
            raise ConfigurationError(
                f"{i}.json has {len(example.features)} features; {dimension} are needed", field="--examples"
            )
        checked.append(ShardContent(features=example.features, label=label))
    return checked
