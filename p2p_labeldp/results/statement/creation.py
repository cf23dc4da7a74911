"""Creates a run's statement of its guarantee, and the evidence for it: signed manifest, rosters and receipts."""

import hashlib
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import msgspec
import numpy as np

from p2p_labeldp.config import Config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.protocol.round_outcome import CollectedRoster, Evidence
from p2p_labeldp.results.masked_rounds import group_of
from p2p_labeldp.results.result import NoisyReports, Result
from p2p_labeldp.results.statement import content, evidence_checks
from p2p_labeldp.results.statement.content import Engine, StatedCluster, Statement

UNSIGNED = {
    Engine.VIRTUAL: "run on an in-memory network without secret keys, by a user who had every label",
    Engine.POPULATION: "run as arrays without keys, by a user who had every label",
}
"""Why the statements of these engines are unsigned."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StatementInputs:
    """Data that is needed, besides a run's result, to write its ``guarantee.json``.

    Central mechanisms have no ``rosters``. Only a learner with secret ``keys`` has ``evidence``: what it signed.
    """

    engine: Engine
    num_classes: int
    rosters: Sequence[CollectedRoster]
    evidence: Evidence | None = None
    keys: Keys | None = None


def files(
    facts: str,
    *,
    result: Result,
    config: Config,
    noisy: NoisyReports,
    basis: StatementInputs,
    model: Mapping[str, str | bytes] | None = None,
) -> dict[str, str]:
    """Returns the texts of ``guarantee.json`` and, if there is evidence, of ``evidence.json``, by file name.

    A run of a user's mechanism has neither. ``model`` has the content of the files of the saved model, by name. The
    other arguments are those of :func:`state`.
    """
    if result.claim:  # nobody could verify it
        return {}
    digests = {name: _digest(data.encode() if isinstance(data, str) else data) for name, data in (model or {}).items()}
    statement = state(facts, result=result, config=config, noisy=noisy, basis=basis)
    statement = msgspec.structs.replace(statement, model=digests)
    contents = {content.NAME: content.to_file(statement, basis.keys)}
    if basis.evidence is not None:
        contents[evidence_checks.NAME] = evidence_checks.to_file(basis.evidence)
    return contents


def state(facts: str, *, result: Result, config: Config, noisy: NoisyReports, basis: StatementInputs) -> Statement:
    """Returns the unsigned statement of a run's guarantee. ``facts`` is the SHA-256 of the saved events, in hex."""
    evidence = basis.evidence
    keys = basis.keys
    digests = {} if evidence is None else {cluster: _digest(envelope) for cluster, envelope in evidence.rosters}
    minima = {roster.cluster: roster.holding_minimum for roster in basis.rosters}
    counts = Counter[int]()
    for cluster, reports in enumerate(np.bincount(noisy.clusters).tolist()):
        counts[group_of(cluster, minima) if result.groups else cluster] += reports
    statement = Statement(
        format=1,
        learner=None if keys is None else keys.peer_id.hex(),
        unsigned_because=UNSIGNED[basis.engine] if keys is None else None,
        engine=basis.engine,
        round=None if evidence is None else _digest(evidence.manifest),
        complete=result.complete,
        seed=result.seed,
        num_classes=basis.num_classes,
        exchange=config.exchange.kind,
        mechanism=config.mechanism,
        policy=config.policy,
        config_hash=result.config_hash,
        versions=result.versions,
        peers=result.peers,
        outcomes=result.outcomes,
        reports=len(noisy.labels),
        clusters=[
            StatedCluster(
                **msgspec.structs.asdict(cluster),
                holding_minimum=minima.get(cluster.id),
                reports=counts[cluster.id],
                roster=digests.get(cluster.id),
            )
            for cluster in result.groups or result.clusters
        ],
        views=content.as_signed(result.views),
        rule=result.rule,
        facts=facts,
        receipts=[] if evidence is None else sorted(_digest(receipt) for _, receipt in evidence.receipts),
    )
    # Converted once more, so that 1 becomes 1.0 in float fields, as when the file is read.
    return msgspec.convert(msgspec.to_builtins(statement), Statement)


def _digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()
