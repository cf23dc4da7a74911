"""Audits a user's class with ``sample``, for both ``audit`` and ``measure``.

Every class gets the learned attack, and fails if the bound is above its claim. Its attributes say what it claims:

| the class has | its claim | the tests of resampling |
|---|---|---|
| no ``epsilon`` and no ``flip_probability`` | none | do not run |
| only ``epsilon`` | that epsilon | do not run |
| only ``flip_probability`` | it is resampling, and has the epsilon of that | must pass |
| both | that epsilon | only decide whether it gets an estimate, without which it cannot pass |

Umbrella sampling looks where resampling leaks most. On another mechanism its estimate would be too small and yet look
precise, so a class gets it only if it passes these tests, and if the learned attack has not found more.
"""

from dataclasses import replace
from typing import Any

import numpy as np

from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing import audit as audits
from p2p_labeldp.auditing import caveats, report_order
from p2p_labeldp.auditing.lower_bound import LowerBound, lower_bound
from p2p_labeldp.auditing.mechanism import AuditedMechanism, RoundSampler, ShowsRounds, claim_of
from p2p_labeldp.measuring.computing.cluster_audit import ClusterAudit, judged
from p2p_labeldp.mechanisms.randomized_response import check_flip_probability
from p2p_labeldp.own_code import own_mechanism

NOT_RESAMPLING = "only resampling gets an estimate"
_ATTACK_ON_RESAMPLING = (
    "member 0 has label 0 or 1, and all others have label 0; the guess rests on the number of reports of 1"
)
_COUNTS = ("ones_at_zero", "ones_at_size", "ones_between")


def audited(settings: ClusterAudit, own: AuditedMechanism) -> dict[str, Any]:
    """Returns the record of the audit. Its key ``is_resampling`` says whether the rounds have passed as resampling."""
    stated, delta = _claim_at(settings, own)
    bound, attack = settings.attacked(own, delta)
    unlike_resampling = {"attack": attack, "no_interval": NOT_RESAMPLING, "is_resampling": False}
    if not own_mechanism.flips(own):
        return judged(bound, stated) | unlike_resampling

    flip = check_flip_probability(own.flip_probability)  # type: ignore[attr-defined]  # it flips
    rng = np.random.default_rng([settings.seed, settings.size if settings.in_sweep else 6])
    source = RoundSampler(mechanism=own, cluster_size=settings.size, rng=rng)
    settings.progress("comparing with resampling")
    plain = settings.of_plain_rounds(source.ones, source.rounds, flip, delta)
    order = report_order.p_value(own, cluster_size=settings.size, rng=rng)
    plain = plain.with_tests({"report_order": order})
    bound, is_learned = _better_of(bound, plain.bound)
    if not is_learned:
        unlike_resampling["attack"] = attack = _ATTACK_ON_RESAMPLING
    claims_resampling = claim_of(own, settings.size)[0] is None
    exact = cluster.epsilon(cluster_size=settings.size, flip_probability=flip, delta=delta)
    if claims_resampling:
        stated = exact
    record = judged(bound, stated)
    if plain.conformance.failed:
        return record | unlike_resampling | (_failure_as_resampling(record, plain, own) if claims_resampling else {})

    estimate, caveat = settings.estimated(own, replace(plain, bound=bound), flip)
    record |= estimate.record() | {"conformance": plain.conformance.p_values, "threshold": plain.conformance.threshold}
    record |= {"attack": estimate.attack or attack, "steps": settings.steps}
    if stated is not None and estimate.certain > stated:
        record |= {"verdict": "fail", "failed": ["epsilon"]}
    record["is_resampling"] = claims_resampling and record["verdict"] == "pass"
    if stated is not None and stated < exact:
        caveat = caveats.BELOW_RESAMPLING
    elif estimate.no_interval:  # only the bound has tested the claim
        caveat = caveat or record["caveat"]
    return record | {"caveat": caveat}


def _claim_at(settings: ClusterAudit, own: AuditedMechanism) -> tuple[float | None, float]:
    """Returns the stated epsilon and the delta of the audit. A claim says nothing about a smaller delta."""
    stated, stated_delta = claim_of(own, settings.size)
    if settings.delta is not None:
        return (stated if settings.delta >= (stated_delta or 0.0) else None), settings.delta
    if stated_delta is not None:
        return stated, stated_delta
    return stated, 0.0 if settings.size == 1 and not own_mechanism.flips(own) else audits.default_delta(settings.size)


def _better_of(learned: LowerBound, plain: LowerBound) -> tuple[LowerBound, bool]:
    """Returns the larger bound, which costs half of the confidence of each, and whether it is the learned one."""
    assert learned.tally is not None
    assert plain.tally is not None
    bound = lower_bound(learned.tally, plain.tally, delta=learned.delta, confidence=learned.confidence)
    return bound, bound.tally is learned.tally


def _failure_as_resampling(record: dict[str, Any], plain: audits.Audit, own: AuditedMechanism) -> dict[str, Any]:
    """Returns the fields of a class that is not the resampling which it claims to be.

    Each test assumes all the rest of resampling. So unless a class shows its flips and selections, we know only that
    it differs, and not how. For the same reason, the test of successive rounds means nothing if the counts are wrong.
    """
    tests = plain.conformance
    p_values = dict(tests.p_values)
    if set(_COUNTS) & set(tests.failed):
        p_values.pop("serial_ones", None)
    named = [name for name in tests.failed if name in p_values] if isinstance(own, ShowsRounds) else ["conformance"]
    failure = {"verdict": "fail", "failed": [*record["failed"], *named]}
    return failure | {"conformance": p_values, "threshold": tests.threshold}
