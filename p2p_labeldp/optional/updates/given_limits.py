"""Makes private updates keep to the user's limits, as ``config.protection`` demands of a private release.

The limits have other keys than the settings that could exceed them. And the budget and the needed noise are known only
when the other settings have been chosen from the table. A value that the user has not given follows the limits, and a
given one that exceeds them is refused.
"""

import math
from collections.abc import Collection
from decimal import ROUND_CEILING, Context

import msgspec

from p2p_labeldp.config import Config, Updates
from p2p_labeldp.config.origins import value_of
from p2p_labeldp.config.pipelines import CENTRAL_EPSILON, LIMITS
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.errors import ConfigurationError, warn_caller
from p2p_labeldp.optional.updates import guarantees, table_settings
from p2p_labeldp.optional.updates.protocol.policy import exceeds
from p2p_labeldp.optional.updates.public_rows import PublicRows

_BUDGET = "updates.budget"
_PARTS = ("updates.epsilon_direction", "updates.epsilon_magnitude")
_STEP = 1e-6  # the smallest epsilon of a direction or a length


def applied(resolved: Resolved, config: Config, *, rows: int, public: PublicRows) -> Config:
    """Returns ``config``, which has the chosen settings, within the limits of ``resolved``.

    Raises:
        ConfigurationError: A value that the user gave exceeds a limit.
    """
    if not resolved.is_private:
        return config
    updates = config.updates
    limits = {key: value_of(config, key) for key in LIMITS if key in resolved.carried}
    for key, limit in limits.items():
        updates = _with_smaller_reports(updates, key, limit, given=resolved.given)
    updates = _with_smaller_budget(updates, limits.get("policy.local_epsilon"), is_given=_BUDGET in resolved.given)
    if CENTRAL_EPSILON in resolved.given:
        _check_noise(updates, rows=rows, dimension=table_settings.dimension_of(public))
    return msgspec.structs.replace(config, updates=updates)


def _with_smaller_reports(updates: Updates, key: str, limit: float, *, given: Collection[str]) -> Updates:
    """Lowers both parts of a report's epsilon by one factor, so that their sum is within the limit.

    A budget that the program has chosen pays for a number of reports, so it falls by that factor too.
    """
    of_report = updates.epsilon_direction + updates.epsilon_magnitude
    if not exceeds(of_report, limit):
        return updates
    direction = _rounded_down(updates.epsilon_direction * limit / of_report)
    magnitude = _rounded_down(updates.epsilon_magnitude * limit / of_report)
    if min(direction, magnitude) < _STEP:
        raise ConfigurationError(f"{limit:g} given, but no report has so small an epsilon; raise it", field=key)
    if any(part in given for part in _PARTS):
        raise ConfigurationError(
            f"{limit:g} given, but {' and '.join(_PARTS)} give one report {of_report:g}; set them to {direction} and"
            f" {magnitude}, or leave them out",
            field=key,
        )
    lowered = f"{key}={limit:g} applies, so one report has that epsilon, and not {of_report:g}"
    warn_caller([f"{lowered}; to divide it yourself, set {' and '.join(_PARTS)}"], UserWarning)
    budget = updates.budget
    if budget is not None and _BUDGET not in given:
        budget = round(budget * limit / of_report, 6)
    return msgspec.structs.replace(updates, epsilon_direction=direction, epsilon_magnitude=magnitude, budget=budget)


def _rounded_down(epsilon: float) -> float:
    return round(math.floor(epsilon / _STEP) * _STEP, 6)


def _with_smaller_budget(updates: Updates, limit: float | None, *, is_given: bool) -> Updates:
    budget = updates.budget or math.inf
    if limit is None or not exceeds(budget, limit):
        return updates
    if is_given:
        problem = f"{budget:g} given, but policy.local_epsilon allows only {limit}; lower it to that, or leave it out"
        raise ConfigurationError(problem, field=_BUDGET)
    return msgspec.structs.replace(updates, budget=float(limit))


def _check_noise(updates: Updates, *, rows: int, dimension: int) -> None:
    """Refuses a given noise that is too small for the given central epsilon."""
    if updates.sigma is None:
        return
    _, rounds = guarantees.mechanism_and_rounds(updates, dimension=dimension, peers=rows)
    needed = rounds.sigma_for(epsilon=updates.central_epsilon, delta=updates.delta)
    if updates.sigma < needed:
        enough = float(Context(prec=4, rounding=ROUND_CEILING).create_decimal(needed))
        raise ConfigurationError(
            f"{updates.sigma:g} given, but {CENTRAL_EPSILON}={updates.central_epsilon:g} needs {enough:g}; raise it to"
            " that, or leave it out",
            field="updates.sigma",
        )
