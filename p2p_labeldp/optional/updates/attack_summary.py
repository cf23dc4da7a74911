"""Simulates a reconstruction attack on a named mechanism, and compares its success with the bound."""

import math
from dataclasses import replace
from typing import Any

from p2p_labeldp.auditing import verdicts
from p2p_labeldp.auditing.conformance import SIGNIFICANCE
from p2p_labeldp.auditing.lower_bound import CONFIDENCE
from p2p_labeldp.errors import ConfigurationError, check_choice
from p2p_labeldp.optional.updates.accounting.reconstruction import ReconstructionBound
from p2p_labeldp.optional.updates.mechanisms.privunit import PrivUnit2
from p2p_labeldp.optional.updates.mechanisms.privunit_gaussian import PrivUnitG
from p2p_labeldp.optional.updates.mechanisms.privunit_infinity import PrivUnitInfinity
from p2p_labeldp.optional.updates.reconstruction_attack import MAX_SETS, attack_dictionary, attack_direction
from p2p_labeldp.randomness import Stream, check_seed, numpy_generator

MAX_WORK = 5 * 10**8
"""Maximum number of random values, or of compared subsets, in one attack. That many take less than a minute."""


def simulate_attack(
    name: str, prior: dict[str, Any], bound: ReconstructionBound, trials: int, seed: int
) -> dict[str, Any]:
    """Attacks the mechanism ``name``, and returns the success rate and whether it is within ``bound``.

    ``prior`` describes the secret to guess. Its keys are ``dimension`` and ``alpha`` for a direction (see
    ``log_sphere_prior``), or ``size``, ``members`` and ``wrong`` for a set of words (see ``log_dictionary_prior``).
    """
    kinds: dict[str, Any] = {"privunit2": PrivUnit2, "privunit-g": PrivUnitG, "privunit-inf": PrivUnitInfinity}
    check_choice(name, "attack", kinds)
    if not prior:
        raise ConfigurationError(
            f"{name} given with --log-prior; the attack needs --dimension and --alpha, or --size, --members and"
            " --wrong",
            field="attack",
        )
    dimension: int = prior["dimension"] if "alpha" in prior else prior["size"]
    sets = 1 if "alpha" in prior else min(MAX_SETS, math.comb(dimension, prior["members"]))
    most = MAX_WORK // (max(dimension, sets) * max(1, bound.participations))
    if trials > most:
        possible = (
            f"it must be from 1 to {most} with these options"
            if most
            else "even 1 trial is too much work; use fewer dimensions or participations"
        )
        raise ConfigurationError(f"{trials} given; {possible}", field="trials")
    mechanism = kinds[name].calibrated(dimension=dimension, epsilon=bound.epsilon)
    settings: dict[str, Any] = {
        "trials": trials,
        "participations": bound.participations,
        "rng": numpy_generator(check_seed(seed), Stream.ATTACK),
    }
    if "alpha" in prior:
        attack = attack_direction(mechanism, alpha=prior["alpha"], **settings)
    else:
        attack = attack_dictionary(mechanism, members=prior["members"], wrong=prior["wrong"], **settings)
    above = attack.success_lower(1.0 - SIGNIFICANCE) > bound.success
    perfect_attack = replace(attack, breaches=attack.trials)
    could_fail = perfect_attack.success_lower(1.0 - SIGNIFICANCE) > bound.success
    caveat = {} if could_fail else {"caveat": "even an attack that always succeeds would not fail with these settings"}
    unless_above = verdicts.NOT_REFUTED if could_fail else verdicts.UNCLEAR
    return {
        "mechanism": name,
        "trials": attack.trials,
        "breaches": attack.breaches,
        "success": attack.success,
        "posterior": attack.posterior,
        "standard_error": attack.standard_error,
        "success_lower": attack.success_lower(),
        "confidence": CONFIDENCE,
        "seed": seed,
        "verdict": verdicts.FAIL if above else unless_above,
        **caveat,
    }
