"""What ``resolver`` returns: a configuration, with the origin of every value."""

import json
from collections.abc import Mapping
from typing import Any, NamedTuple

from p2p_labeldp.config import sources
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.entry_points import ENTRY_POINTS, EntryPoint
from p2p_labeldp.config.origins import GIVEN, KEYS, ValueOrigin, flat, value_of, with_value
from p2p_labeldp.config.sections import Config
from p2p_labeldp.user_io.remedies import plainly


class Resolved(NamedTuple):
    """The settings of a round.

    Args:
        config: The configuration.
        origins: The origin of each value, by its key.
        source: What the user has started from.
        entry: The command or function. Its pipeline is decided.
        changes: What the user has typed, once for each key, and with lists joined.
        as_typed: The same before that, from which the settings can be merged again.
        warnings: Sentences on the values that ``carried`` and ``trial_only`` name.
        notes: Sentences on the columns that stay hidden although the settings no longer name them.
        trial_only: The hidden columns that are features, because this is no private release.
        carried: The keys of the other pipeline whose protection this one gives too.
        seed: Seed of all random choices. None takes them from the operating system.
        has_saved_seed: Whether a user's table has this seed only because a saved run had it.
    """

    config: Config
    origins: Mapping[str, ValueOrigin]
    source: sources.ConfigSource = sources.ConfigSource({}, {})
    entry: EntryPoint = ENTRY_POINTS["run"]._replace(reader=plainly)  # a bare configuration has keys, and no options
    changes: tuple[ConfigChange, ...] = ()
    as_typed: tuple[ConfigChange, ...] = ()
    warnings: tuple[str, ...] = ()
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
        return self.entry.releases and self.has_own_rows and self.seed is None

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
        """Returns a run's ``origins.json``. What differs in its ``final`` configuration is the program's choice."""
        changed = {key: ValueOrigin.CHOSEN for key in KEYS if value_of(final, key) != value_of(self.config, key)}
        return json.dumps({**self.origins, **changed}, indent=2) + "\n"
