"""Keeps a configuration of private updates out of rounds of labels.

Private updates hide a peer's features, but in a round of labels every peer sends them. Whoever configures updates
therefore expects a protection that such a round does not give, so its section ``updates`` must not be ignored.
"""

from collections.abc import Sequence
from pathlib import Path

from p2p_labeldp.config import spellings
from p2p_labeldp.config.reading import given_keys, values_in
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.updates import Updates
from p2p_labeldp.errors import ConfigurationError

UPDATES_SUFFIX = ".updates.json"
"""End of the name of the file that ``deploy`` writes for the learner of private updates."""


def asks_for_updates(config: Config, overrides: Sequence[str] = (), *, source: str | None = None) -> bool:
    """Returns whether a configuration has settings of private updates.

    A setting that has its default value leaves no trace in ``config``. It is found in what ``config`` was loaded from:
    the name or path ``source``, and the ``overrides``.
    """
    changes = ([part.strip() for part in override.partition("=")] for override in overrides)
    return (
        config.updates != Updates()
        or any(key.startswith("updates.") and value not in spellings.NO_VALUE for key, _, value in changes)
        or "updates" in (values_in(source) or {})
    )


def given_updates(overrides: Sequence[str] = (), *, source: str | Path | None = None) -> frozenset[str]:
    """Returns the keys of ``updates`` that the user gave. A key that ``--set`` removes is given too: as its default."""
    names = (override.partition("=")[0].strip().partition(".") for override in overrides)
    return given_keys("updates", source) | {key for section, _, key in names if section == "updates"}


def refuse_updates(config: Config, overrides: Sequence[str] = (), *, source: str | None = None) -> None:
    """Raises ``ConfigurationError`` if ``asks_for_updates`` holds. Real parties call it before they open a round."""
    if asks_for_updates(config, overrides, source=source):
        raise not_for_labels()


def not_for_labels() -> ConfigurationError:
    """Returns the error for settings of private updates in a place that can only open a round of labels."""
    return ConfigurationError(
        "given, but this is a round of labels, in which every peer sends its features; start private updates with"
        " `learner` or `deploy` from a configuration or table, or remove these settings if the features are public",
        field="updates",
    )
