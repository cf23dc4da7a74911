"""Computes the central and local guarantees of a run from its noise and participations."""

import math

from p2p_labeldp.config import Updates
from p2p_labeldp.updates.accounting.epsilon import PeerLedger, Rounds, SideBySide
from p2p_labeldp.updates.accounting.reconstruction import log_sphere_prior
from p2p_labeldp.updates.engines.interface import TrainedModel
from p2p_labeldp.updates.mechanisms.separated import Separated
from p2p_labeldp.updates.result import Central, Local, Reconstruction


def central(planned: Rounds, noise: SideBySide, *, chosen: Updates) -> Central:
    """Returns the central guarantee of the noise that was added, together with the noise that the target requires."""
    return Central(
        epsilon=noise.stated.epsilon,
        delta=chosen.delta,
        method=noise.stated.method,
        sigma=noise.sigma,
        noise_multiplier=noise.sigma * planned.expected_cohort / planned.projection,
        target_epsilon=chosen.central_epsilon,
        honest_sigma=noise.honest_sigma,
        reduced=noise.reduced,
    )


def of_peers(mechanism: Separated, model: TrainedModel, *, peers: int, chosen: Updates) -> tuple[Local, Reconstruction]:
    """Returns the local guarantee of the peer that reported most often, and the bound for a uniform direction."""
    counts = model.participations.values()
    ledger = PeerLedger(epsilon=mechanism.epsilon, participations=max(counts, default=0), budget=chosen.budget)
    log_prior = log_sphere_prior(dimension=mechanism.dimension, alpha=chosen.breach_distance)
    return (
        Local(
            epsilon=ledger.local_epsilon,
            epsilon_report=ledger.epsilon,
            participations=ledger.participations,
            participations_mean=sum(counts) / peers,
            budget=chosen.budget,
        ),
        Reconstruction(
            breach_distance=chosen.breach_distance,
            success=ledger.reconstruction(log_prior).success,
            prior=math.exp(log_prior),
            epsilon_report=ledger.epsilon,
            participations=ledger.participations,
        ),
    )
