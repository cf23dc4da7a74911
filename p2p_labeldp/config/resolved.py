"""What ``resolver`` returns: a configuration, with the origin of every value."""

import json
from collections.abc import Mapping
from typing import Any, NamedTuple

from p2p_labeldp.config import sources
from p2p_labeldp.config.changes import EXCLUSIVE, ConfigChange
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.entry_points import ENTRY_POINTS, EntryPoint
from p2p_labeldp.config.origins import GIVEN, KEYS, ValueOrigin, flat, value_of, with_value
from p2p_labeldp.config.sections import Config


class LostValue(NamedTuple):
    """A value of the source or of the call that another one has replaced.

    Args:
        key: Its key.
        value: The value.
        origin: Where it came from.
        written: What a message calls it.
        rival: What a message calls the value that has replaced it.
        remedy: How the user can get the rival, if this value is restored.
        warning: What to say if it stays lost; empty if that needs no warning.
        change: The change that had the value; None for one of the source.
    """

    key: str
    value: Any
    origin: ValueOrigin
    written: str
    rival: str
    remedy: str
    warning: str
    change: ConfigChange | None = None


class Resolved(NamedTuple):
    """The settings of a round.

    Args:
        config: The configuration.
        origins: The origin of each value, by its key.
        source: What the user has started from.
        entry: The command or function. Its pipeline is decided.
        changes: What the user has typed, in the order in which it was applied, and with lists joined.
        as_typed: The same before that, from which the settings can be merged again.
        lost: The values that others have replaced.
        warnings: One sentence for each value that applies although another would have replaced it, and the warnings
            of ``trial_only``.
        restored: The keys of those values.
        notes: Sentences on the columns that stay hidden for that reason.
        trial_only: The hidden columns that are features, because this is no private release.
        carried: The keys of the other pipeline whose protection this one gives too.
        seed: Seed of all random choices. None takes them from the operating system.
        has_saved_seed: Whether a user's table has this seed only because a saved run had it.
    """

    config: Config
    origins: Mapping[str, ValueOrigin]
    source: sources.ConfigSource = sources.ConfigSource({}, {})
    entry: EntryPoint = ENTRY_POINTS["run()"]
    changes: tuple[ConfigChange, ...] = ()
    as_typed: tuple[ConfigChange, ...] = ()
    lost: tuple[LostValue, ...] = ()
    warnings: tuple[str, ...] = ()
    restored: frozenset[str] = frozenset()
    notes: tuple[str, ...] = ()
    trial_only: tuple[str, ...] = ()
    carried: frozenset[str] = frozenset()
    seed: int | None = None
    has_saved_seed: bool = False

    @classmethod
    def guessed(cls, config: Config, seed: int | None = None) -> Resolved:
        """Returns the settings of a bare ``Config``."""
        return cls(config, dict.fromkeys(KEYS, ValueOrigin.DEFAULT) | sources.guessed_origins(config), seed=seed)

    @property
    def has_own_rows(self) -> bool:
        """Whether the data are the user's, and not a bundled data set."""
        data = self.config.data
        return data.csv is not None or data.name in ROWS_IN_PYTHON

    @property
    def is_private(self) -> bool:
        """Whether the settings are for a release that protects something. Bundled data are public, and so is a seed."""
        can_release = self.entry.releases or self.entry.prepares_release
        return can_release and self.has_own_rows and self.seed is None

    @property
    def given(self) -> set[str]:
        """The keys that the user gave, also those with a default value."""
        return {key for key, origin in self.origins.items() if origin in GIVEN}

    @property
    def typed(self) -> set[str]:
        """The keys that the user gave for this very command or call."""
        return {key for key, origin in self.origins.items() if origin is ValueOrigin.TYPED}

    @property
    def names(self) -> dict[str, str]:
        """The user's own spelling of each typed key: an option, an argument, or the key itself."""
        return {change.key: change.name or change.key for change in self.changes}

    @property
    def changes_data(self) -> bool:
        """Whether the user has typed anything about the data or the number of peers."""
        return any(change.key.startswith("data.") for change in self.changes)

    @property
    def fixed_updates(self) -> frozenset[str]:
        """The names in ``updates`` that are not to be chosen from a table. A removed key is fixed at its default."""
        keys = [*self.names, *dict(flat(self.source.values))]
        return frozenset(key.removeprefix("updates.") for key in keys if key.startswith("updates."))

    def has_other_data(self, peers: int) -> bool:
        """Returns whether a saved run is repeated with other data, or with another number of ``peers``."""
        saved = self.source.saved
        return saved is not None and (self.changes_data or saved.result is None or saved.result.peers != peers)

    def with_chosen(self, key: str, value: Any) -> Resolved:
        """Returns the settings with a value that the program has chosen."""
        return self._replace(
            config=with_value(self.config, key, value), origins={**self.origins, key: ValueOrigin.CHOSEN}
        )

    def origins_json(self, final: Config) -> str:
        """Returns a run's ``origins.json``.

        What differs in its ``final`` configuration is a lost value that applies after all, or the program's choice.
        """
        changed = {key: ValueOrigin.CHOSEN for key in KEYS if value_of(final, key) != value_of(self.config, key)}
        for lost in self.lost:
            if lost.key in changed and lost.key in EXCLUSIVE and lost.value == value_of(final, lost.key):
                changed |= {lost.key: lost.origin, EXCLUSIVE[lost.key]: ValueOrigin.DEFAULT}
        return json.dumps({**self.origins, **changed}, indent=2) + "\n"
