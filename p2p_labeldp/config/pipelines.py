"""What the settings of one pipeline mean in the other: rounds of labels, and private updates.

Private updates hide a peer's features, but in a round of labels every peer sends them. Whoever configures updates
therefore expects a protection that such a round cannot give, so it refuses the section ``updates``. Private updates can
give most of what is asked for labels, because they protect the label too. So they take over its epsilon and its limits.
"""

from collections.abc import Iterable

from p2p_labeldp.common_settings import CLUSTERS, EPSILON, FLIP
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.origins import flat, value_of, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.config.sources import ConfigSource
from p2p_labeldp.config.updates import Updates
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError

UPDATES_SUFFIX = ".updates.json"
"""End of the name of the file that ``deploy`` writes for the learner of private updates."""
CENTRAL_EPSILON = "updates.central_epsilon"
LIMITS = ("policy.epsilon", "policy.local_epsilon")
"""The limits of a peer in private updates. Where no peer gets them, ``optional.updates.given_limits`` applies them."""

_COUNTERPARTS = {EPSILON.key: CENTRAL_EPSILON, "mechanism.delta": "updates.delta"}
_OF_LABELS = ("mechanism.", "clusters.", "learner.")
_NO_UPDATES = (
    "only `federate` uses the settings of private updates; this is a round of labels, whose reports and saved files"
    " contain the features"
)


def asks_for_updates(source: ConfigSource, changes: Iterable[ConfigChange]) -> bool:
    """Returns whether there are settings of private updates, even if they only have their default values."""
    is_in_source = "updates" in source.values and not source.is_plan
    return is_in_source or any(one.key.startswith("updates.") and one.value is not None for one in changes)


def carried_to_updates(resolved: Resolved) -> Resolved:
    """Gives private updates the values that the user gave for labels, where they protect more than a default."""
    if resolved.source.is_plan:  # its peers have their limits already
        return resolved
    use = Use(resolved.entry.command, "updates")
    unenforced = [key for key in LIMITS if key in resolved.given and use not in SCOPES[key].uses]
    resolved = resolved._replace(carried=frozenset(unenforced))
    for key, counterpart in _COUNTERPARTS.items():
        value = value_of(resolved.config, key)
        default = value_of(resolved.config, counterpart)
        is_open = key in resolved.given and counterpart not in resolved.given
        if is_open and value is not None and value < default:
            warning = f"private updates take {key}={value} for {counterpart}, because it protects more than {default:g}"
            resolved = resolved._replace(
                config=with_value(resolved.config, counterpart, value),
                origins={**resolved.origins, counterpart: resolved.origins[key]},
                warnings=(*resolved.warnings, f"{warning}; set {counterpart} to choose its value yourself"),
                carried=resolved.carried | {key},
            )
    return resolved


def check_updates(resolved: Resolved) -> None:
    """Refuses private updates at their default epsilon in place of given flips, which they cannot apply."""
    if resolved.is_private and FLIP.key in resolved.given and CENTRAL_EPSILON not in resolved.given:
        central = resolved.config.updates.central_epsilon
        problem = f"missing, so private updates would run at {central:g}, although you gave {FLIP.key}"
        raise ConfigurationError(f"{problem}; give this epsilon too", field=CENTRAL_EPSILON)


def check_labels(resolved: Resolved) -> list[str]:
    """Refuses settings of private updates in a round of labels, or returns the warning of them."""
    entry = resolved.entry
    saved = resolved.source.saved
    if saved is not None and saved.is_of_updates and entry.command:
        problem = f"the saved run {saved.name} is one of private updates, which keep the features secret"
        raise ConfigurationError(f"{problem}; repeat it with `federate`", field="configuration")
    has_updates = resolved.config.updates != Updates() or asks_for_updates(resolved.source, resolved.changes)
    if not (entry.releases and has_updates):
        return []
    if entry.deployed:
        raise not_for_labels()
    if resolved.is_private and not _serves_both(resolved):
        remedy = "remove these settings if those are public"
        if resolved.source.text and not _has_typed_updates(resolved):
            remedy = f"if those are public, remove these settings or add {EPSILON.key} to the file"
        raise ConfigurationError(f"given, but {_NO_UPDATES}; {remedy}", field="updates")
    return [_NO_UPDATES]


def _serves_both(resolved: Resolved) -> bool:
    """Returns whether the settings of private updates come with those of labels, so that the command chooses.

    These must be in the source, because a typed epsilon means something in both pipelines.
    """
    source = resolved.source
    if _has_typed_updates(resolved):
        return False
    if source.saved is not None:
        return source.saved.result is not None  # only that shows that it was a round of labels
    if source.values:
        values = dict(flat(source.values))
        if values.get(CLUSTERS.key) == 1:  # private updates on a table have that
            del values[CLUSTERS.key]
        return any(key.startswith(_OF_LABELS) for key in values)
    # A bare ``Config`` cannot show a target epsilon that equals the default, so it counts only with several clusters.
    return resolved.config.clusters.count != 1 and any(key.startswith(_OF_LABELS) for key in resolved.given)


def _has_typed_updates(resolved: Resolved) -> bool:
    return any(key.startswith("updates.") for key in resolved.typed)


def not_for_labels() -> ConfigurationError:
    """Returns the error for settings of private updates in a place that can only open a round of labels."""
    return ConfigurationError(
        "given, but this is a round of labels, in which every peer sends its features; start private updates with"
        " `learner` or `deploy` from a configuration or table, or remove these settings if the features are public",
        field="updates",
    )
