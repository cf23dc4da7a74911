"""Computes the guarantees of one cluster size, audits its rounds, and measures the accuracy.

Upper bounds come from ``accounting``, the lower bound and the estimate from ``auditing``, which is independent of it.
Each size has its own round numbers or seeds, so sizes share no random choices.
"""

import dataclasses
import itertools
import math
from collections.abc import Callable
from contextlib import nullcontext
from typing import Any

import msgspec
import numpy as np

from p2p_labeldp import experiment
from p2p_labeldp._version import __version__
from p2p_labeldp.accounting import cluster, published_bounds, shuffle
from p2p_labeldp.accounting.planning import roster_delta
from p2p_labeldp.auditing.audit import default_delta
from p2p_labeldp.config import config_hash
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.data.clustering import Clustered, Clustering, Ids
from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS
from p2p_labeldp.data.datasets.split import image_order
from p2p_labeldp.engines.peer_source import unwatched
from p2p_labeldp.experiment import shared_work
from p2p_labeldp.measuring.computing import colluder, model_quality, suggested_run, variant_audit
from p2p_labeldp.measuring.computing.cluster_audit import ClusterAudit, silent
from p2p_labeldp.measuring.computing.settings import MeasureSettings, planned_flip
from p2p_labeldp.measuring.row import OF_MODELS, TOO_FEW_ROWS, Row, with_verdict
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.results import mechanism_guarantees

Playing = Callable[[int, int], None]
"""Called when a round of real peers begins, with its number and the number of rounds."""


def measure(
    question: MeasureSettings, size: int, playing: Playing = unwatched, progress: Callable[[str], None] = silent
) -> Row:
    """Returns the exact epsilons, the measured epsilon and the accuracy for clusters of ``size`` members.

    ``progress`` gets the state of the work as text, very often.

    Raises:
        ConfigurationError: The size is out of range, or the configuration is invalid.
        TransportError: The peer processes could not be started.
    """
    question.check_size(size)
    audit = _cluster_audit(question, size, lambda text: progress(f"size {size}: {text}"))
    with nullcontext() if question.code is None else own_mechanism.blaming(question.code):
        record = _audited(question, audit, playing)
    engine, peers, mechanism = question.measured
    record |= _of_models(question, size, audit.progress)
    record |= {"cluster_size": size, "trials": audit.trials, "engine": engine, "peers": peers}
    record["least_p_value"] = min(record["conformance"].values(), default=None)
    record["small_clusters"] = audit.small_clusters
    record |= {"config_hash": config_hash(question.config), "seed": question.seed, "version": __version__}
    claim = kinds.UNSTATED if math.isinf(record["epsilon"]) else kinds.CLAIMED
    record |= {"mechanism": mechanism, "claim": question.code and claim.format(question.code.name)}
    record |= {
        "classes": question.classes,
        "table": question.table_digest,
        "failed": " ".join(record["failed"]) or None,
    }
    values: dict[str, Any] = {name: record.get(name) for name in Row.__struct_fields__}
    return with_verdict(colluder.completed(question, Row(**values)))


def with_new_accuracy(settings: MeasureSettings, row: Row, progress: Callable[[str], None] = silent) -> Row:
    """Returns a saved row with its own audit, and with the models that these settings give."""
    size = row.cluster_size
    record = _of_models(settings, size, lambda text: progress(f"size {size}: {text}"))
    renewed = msgspec.structs.replace(row, **{name: record.get(name) for name in OF_MODELS})
    if settings.divides_equal_rows(size):  # only the version shows that these models are not those of undivided rows
        renewed = msgspec.structs.replace(renewed, version=__version__)
    return with_verdict(colluder.completed(settings, renewed))


def _cluster_audit(settings: MeasureSettings, size: int, progress: Callable[[str], None]) -> ClusterAudit:
    return ClusterAudit(
        size=size,
        trials=settings.trials_at(size),
        steps=settings.steps,
        seed=settings.seed,
        confidence=settings.confidence,
        pool=settings.pool_at(size),
        in_sweep=True,
        small_clusters=settings.small_clusters_at(size),
        progress=progress,
    )


def _audited(settings: MeasureSettings, audit: ClusterAudit, playing: Playing) -> dict[str, Any]:
    """Returns the fields about epsilon."""
    if settings.kind is not None:
        return _of_stated(settings, audit)
    flip = planned_flip(settings.config, audit.size, settings.classes)
    if settings.code is not None:
        return _of_variant(settings, audit, flip)
    if settings.classes == 2:
        peers = dataclasses.replace(settings.network(audit.size, flip), playing=playing) if settings.has_peers else None
        audited, record = audit.of_resampling(peers, flip)
    else:
        audited, record = audit.of_classes(flip, settings.classes)
        record["steps"] = audit.steps  # a saved row is recognised by its settings
    return record | {"counted": audited.trials} | _other_epsilons_of_resampling(settings, audit, flip)


def _other_epsilons_of_resampling(settings: MeasureSettings, audit: ClusterAudit, flip: float) -> dict[str, Any]:
    size = audit.size
    delta = roster_delta(size)
    with_colluder = colluder.guarantee(settings, size, flip)
    record = {"flip_probability": flip, "delta": delta, "local_epsilon": local_epsilon(flip, settings.classes)}
    record |= {"mate_epsilon": with_colluder.epsilon, "mate_delta": with_colluder.delta}
    if settings.classes == 2:
        record["paper_epsilon"] = published_bounds.paper_epsilon(cluster_size=size, flip_probability=flip)
        record["shuffle_epsilon"] = shuffle.epsilon(cluster_size=audit.pool or size, flip_probability=flip, delta=delta)
    return record


def _of_variant(settings: MeasureSettings, audit: ClusterAudit, planned: float) -> dict[str, Any]:
    """Audits a class with ``sample``. The formulas of resampling say nothing about it unless it has passed as that."""
    assert settings.code is not None
    own = own_mechanism.load(settings.code, flip_probability=planned)
    flip = getattr(own, "flip_probability", planned if settings.code.takes("flip_probability") else None)
    record = variant_audit.audited(audit, own)
    record |= {"flip_probability": flip, "local_epsilon": math.inf, "counted": audit.trials, "steps": audit.steps}
    if record["epsilon"] is None:
        record["epsilon"] = math.inf
    if record["is_resampling"] and record["delta"] == default_delta(audit.size):
        assert flip is not None
        return record | _other_epsilons_of_resampling(settings, audit, flip)
    return record | _beside_variant(audit, planned if flip is None else flip, settings.classes, record["delta"])


def _beside_variant(audit: ClusterAudit, flip: float, classes: int, delta: float) -> dict[str, Any]:
    """Returns the fields about resampling in place of a variant.

    An attack finds only a part of epsilon, so a variant's bound can be below the exact epsilon of resampling although
    it leaks more. Therefore resampling gets the same attack.
    """
    if not 0 <= flip <= 1 - 1 / classes:  # a class can give its attribute any value
        return {}
    record = {"resampling_epsilon_lower": audit.attacked_resampling(flip, classes, delta).epsilon_lower}
    if classes == 2:
        record["resampling_epsilon"] = cluster.epsilon(cluster_size=audit.size, flip_probability=flip, delta=delta)
    return record


def _of_stated(settings: MeasureSettings, audit: ClusterAudit) -> dict[str, Any]:
    assert settings.kind is not None
    mechanism = mechanism_guarantees.of_labels(settings.kind, settings.config.mechanism, settings.classes)
    local = mechanism_guarantees.of_clusters(mechanism, [audit.size])[0].local_epsilon
    return audit.of_stated(mechanism) | {"local_epsilon": local, "counted": audit.trials, "steps": audit.steps}


def _of_models(settings: MeasureSettings, size: int, show: Callable[[str], None]) -> dict[str, Any]:
    """Returns the fields ``OF_MODELS`` that have a value."""
    loss = settings.tolerated_loss_at(size)
    record: dict[str, Any] = {"tolerated_loss": loss, "runs_without_model": 0}
    with shared_work.sharing():
        record |= _accuracy(settings, size, show)
    if record["runs_without_model"]:
        assert loss is not None  # all peers report unless some leave
        remedy = suggested_run.remedy_for_losses(settings.config, size, loss)
        record["no_accuracy"] = f"too many peers left, so that none reported; {remedy}"
    return record


def _accuracy(settings: MeasureSettings, size: int, show: Callable[[str], None]) -> dict[str, Any]:
    """Returns the fields of ``Row`` about accuracy and AUC, or the reason why there are none."""
    if not settings.accuracy:
        return {}
    config = settings.config
    table = settings.table
    kind = settings.kind if settings.code is None else own_mechanism.kind_of(settings.code)
    peers, held_out = _count_rows(settings)
    if size > peers:
        return {"no_accuracy": f"the data have only {peers:,} rows for training, {TOO_FEW_ROWS}"}
    if size < config.policy.minimum_size:
        return {"no_accuracy": f"peers refuse a cluster below policy.minimum_size, {config.policy.minimum_size}"}
    if not held_out:
        return {"no_accuracy": "no rows are held out to test a model; set data.test_share above 0"}
    sized = suggested_run.config_for(config, size, settings.tolerated_loss_at(size))
    if kind is not None and not kind.uses_epsilon:  # a variant with its own noise, which a run would give no flips
        sized = with_value(sized, "mechanism.flip_probability", None)
    has_whole_image_set = config.data.name in IMAGE_SETS and config.data.peers is None
    image_clusters: Clustered | None = None  # in the order of the published files
    run_numbers = itertools.count(1)

    def prepare(seed: int) -> experiment.PreparedRun:
        nonlocal image_clusters
        show(f"training, run {next(run_numbers)} of {model_quality.ACCURACY_ROUNDS}")
        known = None if image_clusters is None else _reordered(image_clusters, image_order(peers, seed))
        prepared = experiment.prepare(
            sized, engine=suggested_run.ENGINE, seed=seed, table=table, kind=kind, clustered=known
        )
        if has_whole_image_set and known is None:  # its split is fixed, so another seed only shuffles the rows
            clustering = Clustering.from_payload(prepared.parameters.clustering)
            fitted = Clustered(clustering=clustering, clusters=prepared.clusters)
            image_clusters = _reordered(fitted, np.argsort(image_order(peers, seed)))
        return prepared

    return model_quality.measured(prepare, seed=settings.seed)


def _count_rows(settings: MeasureSettings) -> tuple[int, int]:
    """Returns the numbers of training rows and of held-out rows."""
    split = experiment.split_of(settings.config, seed=settings.seed, table=settings.table)
    return len(split.train_labels), len(split.test_labels)


def _reordered(clustered: Clustered, order: Ids) -> Clustered:
    return Clustered(clustering=clustered.clustering, clusters=clustered.clusters[order])
