"""Releases labels unchanged, as a baseline. Epsilon is infinite."""

import math
import random
from dataclasses import dataclass
from typing import Any, ClassVar

import numpy as np

from p2p_labeldp.mechanisms.interface import Labels, Released, members_of, summary_of
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.randomized_response import check_classes


@dataclass(frozen=True, slots=True, kw_only=True)
class NoPrivacy:
    """Mechanism without privacy, for 2 to 256 classes."""

    num_classes: int
    epsilon: ClassVar[float] = math.inf
    flip_probability: ClassVar[float] = 0.0
    needs_curator: ClassVar[bool] = False  # every recipient sees the true labels

    def __post_init__(self) -> None:
        check_classes(self.num_classes)

    @classmethod
    def calibrated(cls, *, num_classes: int, epsilon: float) -> NoPrivacy:
        """Returns the mechanism, which meets no target ``epsilon``."""
        return cls(num_classes=num_classes)

    def release(self, labels: Labels, clusters: Labels, *, count: int, rng: random.Random) -> Released:
        """Releases the labels; see ``LabelMechanism``."""
        members_of(labels, clusters, num_classes=self.num_classes, count=count)
        return Released(labels=labels.astype(np.int64), distributions=None, correction=0.0)

    def summary(self) -> dict[str, Any]:
        """Returns the number of classes, with epsilon infinity and delta 0."""
        return summary_of(self)


KIND = Kind(
    key="none",
    name="no privacy",
    trusted="everybody",
    against="nobody",
    releases="the labels as they are",
    create=NoPrivacy.calibrated,
    method="no mechanism",
    method_code="unchanged",
    explanation="The labels were used unchanged. There is no protection.",
    order=90,
    uses_clusters=False,
)
