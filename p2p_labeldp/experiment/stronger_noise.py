"""Makes a prepared round keep every epsilon that its user gave, if they gave a flip probability too.

``config.protection`` cannot compare the two, because the epsilon of a flip probability depends on the clusters, the
exchange and the number of classes. So this is the last step before a release, and it asks the prepared round itself
which flips the epsilon would give it. The given flips apply only if no cluster would get more. The answer depends on no
label.
"""

from dataclasses import replace

import msgspec

from p2p_labeldp.common_settings import EPSILON, FLIP
from p2p_labeldp.config import protection
from p2p_labeldp.config.origins import value_of
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.experiment import run_round
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.randomized_response import largest_flip

_SMALLEST_SIZES = 40
"""Number of sizes from the minimum up that a real round is checked for, besides the expected ones. Nobody knows who
will join, and the smallest cluster does not always need the most flips, because a larger one has a smaller delta."""


def applied(prepared: PreparedRun, resolved: Resolved) -> PreparedRun:
    """Returns the round with the given noise that protects most. ``protection.noise_warnings`` says which that is."""
    if not protection.undecided_noise(resolved):
        return prepared
    epsilon = min(_given(EPSILON.key, resolved))
    most = largest_flip(len(prepared.parameters.classes))
    flip = max((one for one in _given(FLIP.key, resolved) if one <= most), default=None)
    if flip is not None and _reaches(flip, epsilon, prepared, is_real=resolved.entry.deployed):
        return _with_noise(prepared, flip_probability=flip, target_epsilon=None)
    return _with_noise(prepared, flip_probability=None, target_epsilon=epsilon)


def _given(key: str, resolved: Resolved) -> list[float]:
    """Returns the value of a key in the settings, if it has one, and those that the other key has replaced."""
    lost = [one.value for one in protection.undecided_noise(resolved) if one.key == key]
    return [float(value) for value in (value_of(resolved.config, key), *lost) if value is not None]


def _reaches(flip: float, epsilon: float, prepared: PreparedRun, *, is_real: bool) -> bool:
    """Returns whether these flips give the epsilon in every cluster of the round."""
    at_epsilon = msgspec.structs.replace(
        prepared.parameters, flip_probability=None, target_epsilon=epsilon, masking=None
    )
    sizes = set(prepared.sizes.tolist())
    if is_real:
        smallest = at_epsilon.minimum_size
        sizes = {*range(smallest, smallest + _SMALLEST_SIZES), *(size for size in sizes if size > smallest)}
    plans = run_round.plan_rosters(prepared.with_parameters(at_epsilon), sorted(sizes))
    return all(flip >= plan.flip_probability for plan in plans)


def _with_noise(prepared: PreparedRun, **noise: float | None) -> PreparedRun:
    """Replaces the noise, on which no other part of the preparation depends. A mechanism without flips refuses them."""
    mechanism = msgspec.structs.replace(prepared.config.mechanism, **noise)
    config = msgspec.structs.replace(prepared.config, mechanism=mechanism)
    parameters = msgspec.structs.replace(prepared.parameters, **noise)
    return replace(prepared.with_parameters(parameters), config=config)
