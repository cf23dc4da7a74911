"""What the user gave to protect their data is applied, or the call is refused.

``check`` is the half of this rule that needs no data, so it runs before any are read. ``experiment.release_check`` is
the other half. A round that has a seed or bundled data protects nothing anyway, and gets only warnings.

Private updates hide a peer's features, but in a round of labels every peer sends them. Whoever configures updates
therefore expects a protection that such a round does not give, so the section ``updates`` must not be ignored.
"""

from collections.abc import Iterable

from p2p_labeldp.common_settings import EPSILON, FLIP
from p2p_labeldp.config import unused_keys
from p2p_labeldp.config.changes import Change
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.origins import Origin
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.sources import Source
from p2p_labeldp.config.updates import Updates
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError

UPDATES_SUFFIX = ".updates.json"
"""End of the name of the file that ``deploy`` writes for the learner of private updates."""
_NO_UPDATES = (
    "only `federate` uses the settings of private updates; this is a round of labels, whose reports and saved files"
    " contain the features"
)


def check(resolved: Resolved, use: Use) -> list[str]:
    """Refuses settings whose protection this use would not give, and returns warnings of those without an effect."""
    entry, data = resolved.entry, resolved.config.data
    has_own_rows = data.csv is not None or data.name in ROWS_IN_PYTHON
    is_private = entry.releases and has_own_rows and resolved.seed is None
    if use.source == "plan" and data.leave_out and "data.leave_out" in resolved.typed:
        raise ConfigurationError(
            "given, but this file has fixed the features; run `deploy` with it", field="data.leave_out"
        )
    about_updates = _check_updates(resolved, is_private=is_private) if use.pipeline == "labels" else []
    warnings = unused_keys.check(resolved, use)
    if use.pipeline == "updates" and is_private and not asks_for_updates(resolved.source, ()):
        _check_central_epsilon(resolved)
    return [*warnings, *about_updates]


def asks_for_updates(source: Source, changes: Iterable[Change]) -> bool:
    """Returns whether there are settings of private updates, even if they only have their default values."""
    is_in_source = "updates" in source.values and Origin.PLAN not in source.origins.values()
    return is_in_source or any(one.key.startswith("updates.") and one.value is not None for one in changes)


def _check_updates(resolved: Resolved, *, is_private: bool) -> list[str]:
    """Refuses settings of private updates in a round of labels, or returns the warning of them."""
    entry, source, saved = resolved.entry, resolved.source, resolved.source.saved
    if saved is not None and saved.is_of_updates and (entry.releases or entry.is_command):
        problem = f"the saved run {saved.name} is one of private updates, which keep the features secret"
        raise ConfigurationError(f"{problem}; repeat it with `federate`", field="configuration")
    if not (entry.releases and (resolved.config.updates != Updates() or asks_for_updates(source, resolved.changes))):
        return []
    if entry.deployed:
        raise not_for_labels()
    if is_private and not _serves_both_pipelines(resolved):
        raise ConfigurationError(
            f"given, but {_NO_UPDATES}; remove these settings if those are public", field="updates"
        )
    return [_NO_UPDATES]


def _serves_both_pipelines(resolved: Resolved) -> bool:
    """Returns whether the settings of private updates come with a round of labels, so that the command chooses."""
    source = resolved.source
    if any(key.startswith("updates.") for key in resolved.typed):
        return False
    if source.saved is not None:
        return source.saved.result is not None  # only that shows that it was a round of labels
    if not source.values and resolved.config.clusters.count == 1:  # the ``Config`` of private updates on a table
        return False
    sections = source.values.keys() or {key.partition(".")[0] for key in resolved.given}
    return not {"mechanism", "clusters", "learner"}.isdisjoint(sections)


def _check_central_epsilon(resolved: Resolved) -> None:
    """Refuses private updates at their default epsilon in place of given flips, or of a smaller epsilon for labels."""
    target, central = resolved.config.mechanism.target_epsilon, resolved.config.updates.central_epsilon
    key = FLIP.key if target is None else EPSILON.key
    if key in resolved.given and "updates.central_epsilon" not in resolved.given and (target or 0) < central:
        problem = f"missing, so private updates would run at {central:g}, although you gave {key}"
        raise ConfigurationError(f"{problem}; give this epsilon too", field="updates.central_epsilon")


def not_for_labels() -> ConfigurationError:
    """Returns the error for settings of private updates in a place that can only open a round of labels."""
    return ConfigurationError(
        "given, but this is a round of labels, in which every peer sends its features; start private updates with"
        " `learner` or `deploy` from a configuration or table, or remove these settings if the features are public",
        field="updates",
    )
