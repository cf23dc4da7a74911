"""Makes private updates keep to the user's limits, as ``config.protection`` demands of a private release.

The limits have other keys than the settings that could exceed them. And the budget and the needed noise are known only
when the other settings have been chosen from the table.
"""

import math

import msgspec

from p2p_labeldp.config import Config, Updates
from p2p_labeldp.config.origins import value_of
from p2p_labeldp.config.pipelines import CENTRAL_EPSILON, LIMITS
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.errors import ConfigurationError, warn_caller
from p2p_labeldp.optional.updates import guarantees, table_settings
from p2p_labeldp.optional.updates.protocol.policy import exceeds
from p2p_labeldp.optional.updates.public_rows import PublicRows

_STEP = 1e-6  # the smallest epsilon of a direction or a length


def applied(resolved: Resolved, config: Config, *, rows: int, public: PublicRows) -> Config:
    """Returns ``config``, which has the chosen settings, within the limits of ``resolved``. Warns of each conflict."""
    if not resolved.is_private:
        return config
    updates = config.updates
    has_budget = "updates.budget" in resolved.given
    limits = {key: value_of(config, key) for key in LIMITS if key in resolved.carried}
    for key, limit in limits.items():
        updates = _with_smaller_reports(updates, key, limit, keeps_budget=has_budget)
    updates = _with_smaller_budget(updates, limits.get("policy.local_epsilon"), is_given=has_budget)
    if CENTRAL_EPSILON in resolved.given:
        updates = _with_needed_noise(updates, rows=rows, dimension=table_settings.dimension_of(public))
    return msgspec.structs.replace(config, updates=updates)


def _with_smaller_reports(updates: Updates, key: str, limit: float, *, keeps_budget: bool) -> Updates:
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
    _warn(
        f"{key}={limit:g} applies, so one report has that epsilon, and not {of_report:g}; to divide it yourself, set"
        " updates.epsilon_direction and updates.epsilon_magnitude"
    )
    budget = updates.budget
    if budget is not None and not keeps_budget:
        budget = round(budget * limit / of_report, 6)
    return msgspec.structs.replace(updates, epsilon_direction=direction, epsilon_magnitude=magnitude, budget=budget)


def _rounded_down(epsilon: float) -> float:
    return round(math.floor(epsilon / _STEP) * _STEP, 6)


def _with_smaller_budget(updates: Updates, limit: float | None, *, is_given: bool) -> Updates:
    budget = updates.budget or math.inf
    if limit is None or not exceeds(budget, limit):
        return updates
    if is_given:
        rival = f"updates.budget={budget:g}"
        _warn(f"policy.local_epsilon={limit:g} applies, because it protects more than {rival}; give only one")
    return msgspec.structs.replace(updates, budget=float(limit))


def _with_needed_noise(updates: Updates, *, rows: int, dimension: int) -> Updates:
    """Removes a given noise that is too small for the given central epsilon."""
    if updates.sigma is None:
        return updates
    _, rounds = guarantees.mechanism_and_rounds(updates, dimension=dimension, peers=rows)
    if updates.sigma >= rounds.sigma_for(epsilon=updates.central_epsilon, delta=updates.delta):
        return updates
    _warn(
        f"{CENTRAL_EPSILON}={updates.central_epsilon:g} applies, because it protects more than"
        f" updates.sigma={updates.sigma:g}; give only one"
    )
    return msgspec.structs.replace(updates, sigma=None)


def _warn(sentence: str) -> None:
    warn_caller([sentence], UserWarning)
