"""Makes the result of a finished run of private updates.

``finish`` gives the result that may be shared. ``conclude`` gives a fuller one, whose baselines come from the protected
rows, so it accepts only a seeded run on a built-in data set. ``guarantees`` computes two guarantees, each against its
own adversary.
"""

import hashlib

import numpy as np

from p2p_labeldp.config import config_hash
from p2p_labeldp.data.datasets.split import constant_accuracy
from p2p_labeldp.engines import table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import guarantees, masking
from p2p_labeldp.optional.updates.engines import population
from p2p_labeldp.optional.updates.engines.interface import PUBLIC_SEED, Trained, standardised
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.preparation import Prepared
from p2p_labeldp.optional.updates.result import Accuracy, FederatedResult
from p2p_labeldp.optional.updates.shared_result import Finished, finished
from p2p_labeldp.results.statement import Engine


def conclude(prepared: Prepared, played: Trained) -> FederatedResult:
    """Computes accuracy and guarantees of a finished run that has a seed and a built-in data set.

    This result has baselines from all rows, and the size of each cohort. So any other run is refused, and has a
    ``shared_result`` instead.
    """
    require_public_data(prepared)
    assert prepared.study.seed is not None
    chosen = prepared.config.updates
    central = guarantees.central(prepared.planned, prepared.noise, chosen=chosen)
    local = reconstruction = masks = None
    if prepared.masked is None:
        local, reconstruction = guarantees.of_peers(
            prepared.mechanism, played.model, peers=len(prepared.study), chosen=chosen
        )
    else:
        central, masks = masking.guarantees(central, prepared.masked, chosen)
    parameters = np.array(played.model.parameters)
    return FederatedResult(
        engine=prepared.engine,
        peers=len(prepared.study),
        model=chosen.model,
        dimension=prepared.model.dimension,
        rounds=len(played.model.cohorts),
        cohorts=list(played.model.cohorts),
        projection=prepared.planned.projection,
        shrunk_share=prepared.shrunk_share,
        accuracy=Accuracy(
            private=accuracy(prepared, parameters),
            non_private=accuracy(prepared, non_private(prepared)),
            majority=constant_accuracy(prepared.split.test_labels),
            held_out=len(prepared.split.test_labels),
        ),
        central=central,
        masks=masks,
        local=local,
        reconstruction=reconstruction,
        parameters_digest=hashlib.sha256(parameters.astype("<f8").tobytes()).hexdigest(),
        seconds=played.seconds,
        messages=played.messages,
        bytes=played.bytes,
        config_hash=config_hash(prepared.config),
        seed=prepared.study.seed,
        complete=played.model.complete,
        clock=prepared.config.network.clock if table.named(prepared.engine).has_processes else None,
    )


def require_public_data(prepared: Prepared) -> None:
    """Raises ``ConfigurationError`` unless the run has a seed and a built-in data set, as ``conclude`` needs."""
    if prepared.own is not None or prepared.study.seed is None:
        raise ConfigurationError(
            "this result would reveal protected rows; use `federate`, or a seed and data.name",
            field="seed" if prepared.own is None else "data.csv",
        )


def accuracy(prepared: Prepared, parameters: Vector) -> float:
    """Returns the share of held-out rows whose label a model predicts."""
    rows = standardised(prepared.split.test_features, prepared.study.terms)
    return float(np.mean(prepared.model.predict(parameters, rows) == prepared.split.test_labels))


def non_private(prepared: Prepared) -> Vector:
    """Trains the same model without privacy, as a baseline: clipped updates of the same cohorts, and no noise."""
    peers = population.SeededPeers(prepared.study)
    parameters = prepared.model.initial(PUBLIC_SEED)
    for number in range(prepared.planned.rounds):
        total = sum(peers.updates(peers.cohort(number), parameters), np.zeros_like(parameters))
        parameters = peers.manifest.step(parameters, total / prepared.planned.expected_cohort)
    return parameters


def finish(prepared: Prepared, played: Trained) -> Finished:
    """Returns the model and the result of a finished run, in the form that may be shared."""
    run = prepared.study
    engine = Engine(prepared.engine)
    masking.refuse_masks(prepared.config)
    return finished(prepared.config, prepared.public, run.terms, played.model, engine=engine, seed=run.seed)
