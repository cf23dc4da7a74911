"""Checks that refuse an impossible configuration before anything starts."""

import math
from collections.abc import Sequence

from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.config import Config, Updates, unused_keys
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.pipelines import not_for_labels
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.tolerated_loss import about_wasted_noise
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.defaults import LEAST_EXCHANGE_SECONDS
from p2p_labeldp.engines import table
from p2p_labeldp.engines.processes import fitting
from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError
from p2p_labeldp.mechanisms import kinds, no_privacy, randomized_response, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.masked_feature_sums import MaskedFeatureSums
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.protocol import letters, manifest_size, roster
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE
from p2p_labeldp.results import mechanism_guarantees
from p2p_labeldp.user_io.remedies import Wording, with_options

ENGINES = table.ENGINES
MAX_PROCESSES = table.MAX_PROCESSES

_MINIMUM_SIZE = Wording("--set clusters.minimum_size", python="set minimum_size")
_OR_SMALLER = ", or " + _MINIMUM_SIZE + " to a smaller size, which needs more noise"


def with_kind(config: Config, kind: Kind | None) -> Config:
    """Returns the configuration with the key of ``kind``, which is a user's mechanism or a built-in one."""
    if kind is None:
        return config
    if kind.key != kinds.OWN and kind != kinds.named(kind.key):
        raise ConfigurationError(f"this {kind.key!r} is not that of the table; use the key 'own'", field="kind")
    return with_value(config, "mechanism.kind", kind.key)


def about_unused_epsilon(resolved: Resolved, kind: Kind | None) -> list[str]:
    """Returns a warning if the user has given an epsilon to a variant that cannot follow it."""
    if kind is None or kind.uses_epsilon or EPSILON.key not in resolved.given:
        return []
    problem = f"{resolved.names.get(EPSILON.key, EPSILON.key)} has no effect on the reports of {kind.name}"
    return [f"{problem}; give its constructor a parameter flip_probability, or leave it out"]


def check_supported(config: Config, engine: str) -> None:
    """Refuses settings that the engine cannot run."""
    kind = config.mechanism.kind
    has_peers = table.named(engine).has_peers
    # A deployed learner prepares its round as a run of processes, and it does take an enrolment key.
    unused_keys.refuse(with_value(config, "policy.enrolment_key", None), Use("run", engine=engine))
    check_discovery(config, quorum=config.exchange.quorum != 0)
    if has_peers and kind not in mechanism_guarantees.RUN_BY_PEERS:
        keys = " and ".join(map(repr, mechanism_guarantees.RUN_BY_PEERS))
        others = with_options("for other kinds use {}", "--engine population")
        raise ConfigurationError(f"{kind!r} given; peers run only {keys}; " + others, field="mechanism.kind")
    if kind != kinds.RESAMPLING and config.exchange.kind == PERMUTE:
        raise ConfigurationError(
            f"{PERMUTE!r} given with mechanism.kind {kind!r}, which exchanges nothing; use kind 'resampling'",
            field="exchange.kind",
        )
    if config.exchange.kind == PERMUTE and has_peers:
        raise ConfigurationError(
            f"{PERMUTE!r} given; peers can only 'resample'; a trusted shuffler needs the population engine",
            field="exchange.kind",
        )


def check_discovery(config: Config, *, quorum: bool) -> None:
    """Refuses discovery through the learner without a ``quorum``, because peers then gossip until the join deadline.

    The quorum is no majority, but the number of peers after whose arrival the learner can end the join phase early.
    """
    if config.network.discovery == "learner" and not quorum:
        raise ConfigurationError(
            "'learner' given, but it has no effect without a quorum; set exchange.quorum, or leave it out",
            field="network.discovery",
        )


def check_manifest(count: int, split: Split, engine: str) -> None:
    """Refuses more clusters than fit into a manifest, if the engine has peers that receive one."""
    if table.named(engine).has_peers:
        manifest_size.check_count(count, split.train_features.shape[1], split.label_space.classes)


def check_cluster_size(config: Config, peers: int) -> None:
    """Checks that so many peers can form a cluster of ``clusters.size``, and would accept it."""
    size = config.clusters.size
    if size is not None and size > peers:
        raise ConfigurationError(
            f"{size} given, but there are only {peers:,} peers; choose a size of at most {peers}, or use more rows",
            field="clusters.size",
        )
    if size is not None and size < config.policy.minimum_size:
        raise ConfigurationError(
            f"{size} given, but peers refuse a cluster below policy.minimum_size; use {config.policy.minimum_size} or"
            " more",
            field="clusters.size",
        )


def check_largest_cluster(config: Config, sizes: Sequence[int], *, has_peers: bool, remedy: str) -> None:
    """Refuses a cluster that is too large for real peers, for a quorum certificate or for relaying."""
    largest = max(sizes)
    if has_peers and largest > MAX_CLUSTER_SIZE:
        key = "count" if config.clusters.size is None else "size"
        problem = f"{getattr(config.clusters, key)} gives a cluster of {largest} peers; real peers allow at most"
        raise ConfigurationError(
            f"{problem} {MAX_CLUSTER_SIZE}; " + remedy + ", or simulate it on the population engine",
            field=f"clusters.{key}",
            code=TOO_LARGE_FOR_PEERS,
        )
    roster.check_size(largest, config.exchange.adversary, remedy=remedy)
    expected = math.ceil((config.exchange.quorum or sum(sizes)) * largest / sum(sizes))
    if config.exchange.mail and expected > letters.MAX_MEMBERS:
        problem = f"{config.exchange.mail} given, which allows clusters of at most {letters.MAX_MEMBERS} members"
        raise ConfigurationError(f"{problem}, but one will have {expected}; " + remedy, field="exchange.mail")


def majority_notes(config: Config) -> list[str]:
    """Returns a note if the tolerated loss promises more than a round against a malicious learner can survive."""
    loss = config.mechanism.tolerated_loss
    if config.exchange.adversary != "malicious" or loss < 0.5:
        return []
    return [
        f"mechanism.tolerated_loss is {loss:g}, but against a malicious learner a cluster still reports only if more"
        " than half of its members endorse its pool"
    ]


def printed_majority_notes(config: Config) -> list[str]:
    """Returns that note for a deployed round, unless the warning of ``config.tolerated_loss`` has said more."""
    return [] if about_wasted_noise(config, deployed=True) else majority_notes(config)


def check_run_by_peers(config: Config) -> None:
    """Refuses to deploy a mechanism or an exchange that exists only as a simulation."""
    kind = config.mechanism.kind
    simulation = Wording("`p2p-labeldp run --engine population`", python="`simulate`")
    if kind not in mechanism_guarantees.RUN_BY_PEERS:
        keys = " and ".join(map(repr, mechanism_guarantees.RUN_BY_PEERS))
        advice: str = "choose one of them, or simulate this kind with " + simulation
        if kind == uniform_rr.KIND.key:
            advice = (
                "flipping alone needs no peers, because each person can randomize their own answer in any survey tool"
            )
        raise ConfigurationError(f"{kind!r} given; peers run only {keys}; " + advice, field="mechanism.kind")
    if config.exchange.kind == PERMUTE:
        raise ConfigurationError(
            f"{PERMUTE!r} given; peers can only 'resample'; leave it out, or simulate the shuffler with " + simulation,
            field="exchange.kind",
        )


def check_deployable(config: Config) -> None:
    """Refuses settings of private updates, and an exchange phase that deployed peers would refuse."""
    if config.updates != Updates():
        raise not_for_labels()
    seconds = config.exchange.deadlines.exchange
    if config.mechanism.kind == kinds.RESAMPLING and (seconds or math.inf) < LEAST_EXCHANGE_SECONDS:
        raise ConfigurationError(
            f"{seconds:g} given; deployed peers need {LEAST_EXCHANGE_SECONDS:g} seconds or more",
            field="exchange.deadlines.exchange",
        )


def check_shareable(config: Config, own: UserTable | None, seed: int | None) -> None:
    """Refuses to save a user's labels unchanged in a run without a seed, whose files may be shared.

    ``own`` is the user's table, or None for a built-in data set.
    """
    if own is not None and seed is None and config.mechanism.kind == no_privacy.KIND.key:
        raise ConfigurationError(
            "'none' given, which releases the labels of your table unchanged; choose another mechanism or set a seed",
            field="mechanism.kind",
        )


def check_flip(config: Config, num_classes: int) -> None:
    """Checks the flip probability against the number of classes."""
    flip = config.mechanism.flip_probability
    most = randomized_response.largest_flip(num_classes)
    if flip is not None and flip > most:
        raise ConfigurationError(
            f"{flip} given; with {num_classes} classes it must be 0 to {most:.6g}", field="mechanism.flip_probability"
        )


def check_method(config: Config, num_classes: int, mechanism: object = None) -> None:
    """Refuses a method with which the learner cannot train. ``mechanism`` is None for resampling."""
    if config.learner.method == "corrected":
        _check_corrected_loss(config, mechanism)
    if config.learner.method != "risk":
        return
    if num_classes > 2 and isinstance(mechanism, MaskedCounts | MaskedFeatureSums):
        raise ConfigurationError(
            f"'risk' given, which needs two classes with this mechanism, but there are {num_classes}; use 'means' or"
            " 'plain'",
            field="learner.method",
        )
    if not isinstance(mechanism, UniformRR | no_privacy.NoPrivacy | MaskedCounts | MaskedFeatureSums | None):
        raise risk_method_error()


def has_corrected_loss(mechanism: object) -> bool:
    """Returns whether a mechanism releases a loss that undoes its noise. ``mechanism`` is None for resampling."""
    return isinstance(mechanism, UniformRR) or getattr(mechanism, "correction", 0) > 0


def _check_corrected_loss(config: Config, mechanism: object) -> None:
    if (model := config.learner.model) != "logistic_regression":
        problem = f"'corrected' given, but the model {model} has no corrected loss; use logistic_regression, or 'plain'"
        raise ConfigurationError(problem, field="learner.method")
    if not has_corrected_loss(mechanism):
        problem = "'corrected' given, but only the mechanism uniform_rr has a corrected loss; use it, or 'plain'"
        raise ConfigurationError(problem, field="learner.method")


def risk_method_error() -> ConfigurationError:
    """Returns the error for the method ``risk`` with a mechanism whose noise the learner cannot correct for."""
    return ConfigurationError(
        "'risk' given, which cannot correct for the noise of this mechanism; use 'plain', or one of the mechanisms"
        " resampling, uniform_rr and, with two classes, masked_counts and masked_feature_sums",
        field="learner.method",
    )


def check_one_cluster(peers: int, least: int) -> None:
    """Checks that a user's table has enough rows for one cluster of the size ``least``."""
    if peers < least:
        problem = f"{peers} rows are left for training, fewer than the {least} that one cluster needs"
        raise ConfigurationError(f"{problem}; add rows" + _OR_SMALLER, field="data.csv")


def check_peers(config: Config, peers: int) -> None:
    """Checks that ``data.peers``, if it is set, leaves enough rows of a built-in data set for the clusters."""
    if config.data.peers is None or config.clusters.size is not None:
        return
    count = config.clusters.count
    minimum_size = config.clusters.minimum_size
    needed = max(count, minimum_size)
    if peers < minimum_size:
        one_cluster = Wording(f", or --cluster-size {peers}", python=f", or a cluster size of {peers}")
        raise ConfigurationError(
            f"{peers} is too few for clusters of at least {minimum_size}; use {needed} peers or more"
            + (one_cluster if peers >= config.policy.minimum_size else ""),
            field="data.peers",
        )
    if peers < count:
        raise ConfigurationError(
            f"{count} given; it must be from 1 to {peers}, the number of peers; or use {count} peers or more",
            field="clusters.count",
        )


def check_rows(config: Config, peers: int, engine: str) -> None:
    """Checks that a user's table has enough rows for the clusters, and not too many for the engine."""
    if config.data.groups is None:  # ``grouped_clusters`` checks the size of each group
        _check_rows_for_clusters(config, peers)
    per_process = config.network.peers_per_process
    needs_peers = bool(unused_keys.needing_peers(config, Use("run"), Resolved.guessed(config).given))
    fitting.check_processes(engine, peers=peers, packed=per_process, most=MAX_PROCESSES, needs_peers=needs_peers)


def _check_rows_for_clusters(config: Config, peers: int) -> None:
    minimum_size = config.clusters.minimum_size
    count = config.clusters.count
    if peers == config.data.peers and peers < minimum_size:
        check_peers(config, peers)
    check_one_cluster(peers, minimum_size)
    max_clusters = peers // minimum_size
    if config.clusters.size is None and count > max(1, max_clusters):
        raise ConfigurationError(
            f"{count} given; {peers} rows for training allow at most {max_clusters}, with {minimum_size} or more each;"
            " use fewer clusters" + _OR_SMALLER,
            field="clusters.count",
        )
