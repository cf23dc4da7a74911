"""Several target epsilons, which ``compare`` tries one after the other."""

import reprlib
from collections.abc import Iterable
from decimal import Decimal
from numbers import Real
from typing import Any

from msgspec.structs import replace

from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError, check_number

MOST_EPSILONS = 100


def checked(epsilons: object) -> list[float]:
    """Returns the distinct epsilons in increasing order.

    Raises:
        ConfigurationError: They are no list of positive numbers, or there are none or too many.
    """
    values: list[Any] = [epsilons]
    if isinstance(epsilons, Iterable) and not isinstance(epsilons, str | bytes):
        values = list(epsilons)
    if not values or any(isinstance(value, bool) or not isinstance(value, Real | Decimal) for value in values):
        problem = f"{reprlib.repr(epsilons)} given; a list of numbers is needed, such as [0.5, 1, 2]"
        raise ConfigurationError(problem, field="epsilons")
    distinct = sorted({check_number(value, "epsilons", above=0) for value in values})
    if len(distinct) > MOST_EPSILONS:
        raise ConfigurationError(f"{len(distinct)} values given; give at most {MOST_EPSILONS}", field="epsilons")
    return distinct


def with_epsilon(config: Config, epsilon: float) -> Config:
    """Returns the configuration with this target."""
    return replace(config, mechanism=replace(config.mechanism, flip_probability=None, target_epsilon=epsilon))
