"""Runs a user's variant, a class with ``sample``, in a round: each cluster is one call, with one row of labels.

The class is read as in an audit, so that the audited mechanism is the one that runs. If its constructor takes a
``flip_probability``, each size of cluster gets an object of its own, with the flips that resampling would need there.
Its ``epsilon`` and ``delta`` are only a claim, and a class without an ``epsilon`` has no guarantee at all.
"""

import math
import random
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import NamedTuple

import numpy as np

from p2p_labeldp.accounting import targets
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.auditing.mechanism import AuditedMechanism, checked_sample, claim_of
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.interface import Labels, Released, members_of

_FIELD = "--mechanism"
_ANY_FLIP = 0.1  # for an object that only shows its number of classes
_SEED_BITS = 256


class VariantCode(NamedTuple):
    """The user's class: its ``name``, how to ``load`` an object, and a block for ``blaming`` it for its exceptions."""

    name: str
    load: Callable[..., AuditedMechanism]
    blaming: Callable[[], AbstractContextManager[None]]
    takes_flip: bool


class SampledClusters:
    """The ``LabelMechanism`` of a variant. It gets a ``flip_probability``, or the ``epsilon`` to plan one for."""

    epsilon = math.inf  # only ``claim_at`` states one
    needs_curator = False

    def __init__(
        self, code: VariantCode, *, num_classes: int, epsilon: float | None, flip_probability: float | None = None
    ) -> None:
        self.num_classes = num_classes
        self._code = code
        self._target = epsilon
        self._given_flip = flip_probability
        self._flips: dict[int, float] = {}
        self._objects: dict[float | None, AuditedMechanism] = {}
        first = self._with_flip(_ANY_FLIP if code.takes_flip and flip_probability is None else flip_probability)
        if first.classes != num_classes:
            problem = f"{code.name} has {first.classes} classes, but the data have {num_classes}"
            remedy = f"write it for {num_classes}, or join classes of your table in data.classes, as in 'yes,(other)'"
            raise ConfigurationError(f"{problem}; {remedy}", field=_FIELD)

    def claim_at(self, size: int) -> tuple[float, float]:
        """Returns the epsilon and the delta that the class states; see ``ClaimsBySize``."""
        flip = self._flip_at(size)
        with self._code.blaming():
            epsilon, delta = claim_of(self._with_flip(flip), size)
        if epsilon is None or math.isinf(epsilon):
            return math.inf, 0.0
        return epsilon, delta or 0.0

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Returns the reports of all clusters; see ``LabelMechanism``."""
        reports = np.empty(len(labels), dtype=np.int64)
        for members in members_of(labels, clusters, num_classes=self.num_classes, count=count):
            if len(members):
                reports[members] = self._sampled(labels[members], np.random.default_rng(rng.getrandbits(_SEED_BITS)))
        return Released(labels=reports, distributions=None, correction=0.0)

    def _sampled(self, labels: Labels, rng: np.random.Generator) -> Labels:
        own = self._with_flip(self._flip_at(len(labels)))
        try:
            with self._code.blaming():
                return np.asarray(checked_sample(own, labels[None, :].astype(np.int64), rng)[0])
        except ConfigurationError as exc:
            where = f"; the cluster had {len(labels):,} members, and sample must work for every size"
            raise ConfigurationError(exc.wording + where, field=exc.field) from exc

    def _flip_at(self, size: int) -> float | None:
        """Plans as ``measure`` does: for a cluster in which all members answer."""
        if not self._code.takes_flip or self._target is None:
            return self._given_flip
        if size not in self._flips:
            wanted = targets.Targets(epsilon=self._target)
            plan = targets.plan(wanted, cluster_size=size, num_classes=self.num_classes, rule=Rule.ALL_ANSWER)
            self._flips[size] = plan.flip_probability
        return self._flips[size]

    def _with_flip(self, flip: float | None) -> AuditedMechanism:
        if flip not in self._objects:
            self._objects[flip] = self._code.load(flip_probability=flip)
        return self._objects[flip]
