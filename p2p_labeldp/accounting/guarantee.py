"""A privacy guarantee: epsilon, delta and the adversary that they hold against."""

import math
from dataclasses import dataclass, field

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms.kinds import MethodCode


@dataclass(frozen=True, slots=True, kw_only=True)
class Guarantee:
    """A guarantee of (epsilon, delta)-label differential privacy against one adversary.

    It compares two data sets that differ in one label. Anything that the adversary can observe is at most e^epsilon
    times as probable under one as under the other, plus delta.

    Args:
        view: The adversary: ``learner``, ``learner+t`` (with t colluding members), ``learner+all`` (with all other
            members), or ``mates`` (members without the learner).
        epsilon: Upper bound, at least 0; infinite where there is no privacy.
        delta: Delta at which ``epsilon`` holds, 0 to 1.
        method: Name of the accounting method that gave epsilon.
        method_code: What that method gives, such as ``exact`` or ``bound``; see ``ViewResult``.

    Example:
        >>> from p2p_labeldp import account
        >>> guarantee = account(cluster_size=25, flip_probability=0.1, adversary="malicious").guarantees[2]
        >>> guarantee.view, round(guarantee.epsilon, 2), guarantee.delta
        ('learner+all', 2.2, 0.0)
    """

    view: str
    epsilon: float
    delta: float
    method: str
    method_code: MethodCode = field(default="bound", compare=False, repr=False)  # it follows from `method`

    def __post_init__(self) -> None:
        if not self.epsilon >= 0:
            raise ConfigurationError(f"{self.epsilon} given; it must be at least 0", field="epsilon")
        if not 0 <= self.delta <= 1:
            raise ConfigurationError(f"{self.delta} given; it must be from 0 to 1", field="delta")

    @property
    def private(self) -> bool:
        """Whether the guarantee gives any privacy: epsilon is finite and delta is below 1."""
        return math.isfinite(self.epsilon) and self.delta < 1
