"""What the user gave to protect their data is applied, or the call is refused.

``conflicts`` refuses values that contradict each other. This module refuses a value that the use cannot apply, as far
as that needs no data, and ``experiment.release_check`` checks the prepared round.
"""

from p2p_labeldp.common_settings import FLIP
from p2p_labeldp.config import hidden_columns, pipelines, unused_keys
from p2p_labeldp.config.clusters import MINIMUM_SIZE, USUAL_MINIMUM_SIZE
from p2p_labeldp.config.origins import ValueOrigin, value_of
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError


def check(resolved: Resolved, use: Use) -> list[str]:
    """Refuses settings whose protection this use cannot give. Returns warnings of those that have no effect."""
    if use.source == "plan" and resolved.config.data.leave_out and "data.leave_out" in resolved.typed:
        raise ConfigurationError(
            "given, but this file has fixed the features; run `deploy` with it", field="data.leave_out"
        )
    if resolved.is_private and use.pipeline == "labels":
        _refuse_weak_bundled_values(resolved)
    about_updates = pipelines.check_labels(resolved) if use.pipeline == "labels" else []
    about_unused = unused_keys.check(resolved, use)
    if use.pipeline == "updates":
        pipelines.check_updates(resolved)
    return [*resolved.warnings, *hidden_columns.warnings(resolved), *about_unused, *about_updates]


def _refuse_weak_bundled_values(resolved: Resolved) -> None:
    """A bundled configuration was written for public data, so it must not give the user's table less than a default."""
    clusters = resolved.config.clusters
    has_small_clusters = clusters.size is None and clusters.minimum_size < USUAL_MINIMUM_SIZE
    for key in (FLIP.key, MINIMUM_SIZE) if has_small_clusters else (FLIP.key,):
        if resolved.origins[key] is ValueOrigin.BUNDLED:
            problem = f"{value_of(resolved.config, key)} comes from a bundled configuration, and can protect your table"
            raise ConfigurationError(f"{problem} too little; set this key yourself, or give only the table", field=key)
