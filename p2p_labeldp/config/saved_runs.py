"""Reads the ``config.json`` of a saved run as a configuration.

That file has a value for every key, although the user gave few. ``origins.json`` says which, and the other defaults are
removed here, so that a default that depends on other keys follows them as it does in a command. The seed and the engine
are read from the files beside it too.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from p2p_labeldp._version import __version__
from p2p_labeldp.config import pixels, tolerated_loss
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE, Clusters, minimum_for_groups
from p2p_labeldp.config.data import Data
from p2p_labeldp.config.fields import dotted
from p2p_labeldp.config.origins import GIVEN, ValueOrigin, flat
from p2p_labeldp.config.sections import Config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io import user_paths

if TYPE_CHECKING:
    from p2p_labeldp.data.column_roles import ColumnRoles
    from p2p_labeldp.data.user_tables import TableReading


FILE = "config.json"
ORIGINS = "origins.json"
_ALWAYS_SAVED = ("data", "clusters", "mechanism", "topology")  # sections, by every release
_PATHS = (("data", "csv"), ("topology", "path"), ("updates", "public_table"))
_MAX_BYTES = 1 << 28  # of a result, which can list every report
_DEPLOYMENT = "deployment"


class _SavedCluster(msgspec.Struct):
    size: int


class _Accuracy(msgspec.Struct):
    private: float | None = None
    non_private: float | None = None


class _Training(msgspec.Struct):
    fitted_to: str = ""


class SavedResult(msgspec.Struct):
    """The keys of ``result.json`` that a repeat needs, for rounds of labels and for private updates."""

    config_hash: str
    peers: int
    seed: int | None = None
    pipeline: str = "labels"
    clusters: list[_SavedCluster] = []
    accuracy: _Accuracy | float | None = None
    versions: dict[str, str] = {}
    columns: dict[str, Any] | None = None
    learner: _Training | None = None
    notes: list[str] = []

    @property
    def private_accuracy(self) -> float | None:
        return self.accuracy.private if isinstance(self.accuracy, _Accuracy) else self.accuracy

    @property
    def non_private_accuracy(self) -> float | None:
        return self.accuracy.non_private if isinstance(self.accuracy, _Accuracy) else None


class _Statement(msgspec.Struct):
    engine: str


class _Guarantee(msgspec.Struct):
    statement: _Statement


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedSettings:
    """What a saved run says about how it was made.

    Args:
        file: Path of its configuration.
        values: Its keys by section, as a TOML file would have them.
        result: None if no result of this very configuration lies beside it. The seed is then unknown.
        engine: None if it is unknown, or if the peers were real.
        origins: None like ``result``, and for a run of version 0.10.0 or earlier.
        had_real_peers: Whether a learner saved it, and not a simulation.
        columns: What the run did with the columns of its table, even if its configuration has been edited since.
        earlier_read: The entries of ``data.read`` that were added, to read its table as an earlier version did.
    """

    file: Path
    values: dict[str, Any]
    result: SavedResult | None = None
    engine: str | None = None
    origins: Mapping[str, ValueOrigin] | None = None
    had_real_peers: bool = False
    columns: ColumnRoles | None = None
    earlier_read: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """The directory of the run in quotes, or the file if it has been copied from there."""
        return repr(str(self.file if self.result is None else self.file.parent))

    @property
    def seed(self) -> int | None:
        """The seed of the run; None if it had none, or if that is unknown."""
        return None if self.result is None else self.result.seed

    @property
    def is_of_updates(self) -> bool:
        return self.result is not None and self.result.pipeline == "updates"

    @property
    def has_built_in_data(self) -> bool:
        """Whether its labels were those of a public data set."""
        from p2p_labeldp.data import datasets  # imports NumPy

        return self.values["data"].get("name") in datasets.known()

    def privacy_warnings(self, config: Config) -> list[str]:
        """Returns the warning that is due if ``config``, which was made from these settings, has a user's table."""
        table = config.data.csv
        if table is None or not exists(table):
            return []
        if self.seed is not None or self.has_built_in_data:  # such a run had no privacy to lose
            return []
        released = f"has already released the labels of {table!r}, so"
        if table != self.values["data"].get("csv") or self.result is None:
            released = f"may have released the labels of {table!r} already; if so,"
        run = f"the run that saved {self.name}" if self.result is None else f"the saved run {self.name}"
        return [f"{run} {released} epsilon adds up with each further run, and so does delta"]

    def publication_warnings(self, config: Config) -> list[str]:
        """Returns a warning if the file has been copied from its run, and asks for columns of a user's table.

        Up to version 0.13.0, these keys left out a column of many values. Only the run's other files can tell that.
        """
        data = self.values["data"]
        as_categories = [entry for entry in config.data.read if entry in data.get("read", ())]
        names = [name for name in config.data.keep if name in data.get("keep", ())]
        names += [entry.removesuffix(":category") for entry in as_categories if entry.endswith(":category")]
        if self.columns is not None or config.data.csv is None or not names:
            return []
        listed = ", ".join(map(repr, dict.fromkeys(names)))
        return [
            f"{self.name} is used like a configuration file, without the results of its run; so it publishes the"
            f" values of {listed}, even if that run has left them out"
        ]


def is_json(text: str) -> bool:
    """Returns whether a text begins like a JSON object, which no TOML file does."""
    return text.lstrip().startswith("{")


def parse(text: str, file: Path) -> SavedSettings:
    """Returns the settings in the text of a ``file``. Raises ``ConfigurationError`` for any other JSON file."""
    try:
        tree = msgspec.json.decode(text, type=dict[str, Any])
    except (msgspec.DecodeError, RecursionError) as exc:
        problem = f"{str(file)!r} is not valid JSON: {exc}"
        raise other_file(file) or ConfigurationError(problem, field="configuration") from exc
    if not all(isinstance(tree.get(section), dict) for section in _ALWAYS_SAVED):
        problem = f"{str(file)!r} is no configuration; give a TOML file, or the {FILE} of a saved run"
        raise other_file(file) or ConfigurationError(problem, field="configuration")

    result = _decoded(file.with_name("result.json"), SavedResult)
    columns = None if result is None else _columns_of(result, file)
    if result is not None and result.config_hash != _hash(tree):  # edited, so its seed may be that of another run
        result = None
    engine = None if result is None else _engine(file)
    origins = None if result is None else _decoded(file.with_name(ORIGINS), dict[str, ValueOrigin])
    if origins is not None and dict(flat(tree)).keys() - origins.keys():  # an incomplete record is not trusted
        origins = None
    given = [key for key, origin in (origins or {}).items() if origin in GIVEN]
    is_real = engine == _DEPLOYMENT
    values = _without_defaults(tree, result, given, had_real_peers=is_real)
    _find_files(values, file)
    earlier_read: tuple[str, ...] = ()
    if result is not None and (version := result.versions.get("p2p_labeldp", "")) != __version__:
        from p2p_labeldp.migrations.saved_tables import (
            read_as_then,  # migration: up to 0.14.0, tables were read otherwise
        )

        # Private updates must not be steered by a protected row, unless a seed has made all rows public.
        is_public = result.pipeline == "labels" or result.seed is not None
        earlier_read = read_as_then(values, version, _reading_of(file), is_public=is_public)
    if result is not None and result.learner is not None and "corrected" in result.learner.fitted_to:
        from p2p_labeldp.migrations.corrected_runs import translate_run  # migration: up to 0.15.0, this was `plain`

        translate_run(values, result.learner.fitted_to)
    engine = None if is_real else engine
    return SavedSettings(
        file=file,
        values=values,
        result=result,
        engine=engine,
        origins=origins,
        had_real_peers=is_real,
        columns=columns,
        earlier_read=earlier_read,
    )


def _columns_of(result: SavedResult, file: Path) -> ColumnRoles | None:
    """Returns the run's columns. Private updates and earlier versions have saved them only with the model."""
    from p2p_labeldp.data.column_roles import ColumnRoles  # only now, because a task without data needs none of data/

    with suppress(msgspec.ValidationError):
        return msgspec.convert(result.columns, ColumnRoles)

    reading = _reading_of(file)
    return None if reading is None else ColumnRoles.of(reading)


def _reading_of(file: Path) -> TableReading | None:
    from p2p_labeldp.data.user_tables import TableReading  # imports NumPy

    return _decoded(file.with_name("columns.json"), TableReading)


def other_file(file: Path) -> ConfigurationError | None:
    """Returns the error for a file that cannot be read as a configuration, if it is another file of a saved run."""
    right_file = file.parent / FILE
    if file.name == FILE or file.suffix == ".toml" or not (os.path.isfile(file) and os.path.isfile(right_file)):
        return None
    problem = f"{str(file)!r} is no configuration; to repeat the saved run, give {str(right_file)!r}"
    return ConfigurationError(problem, field="configuration")


def _hash(tree: Mapping[str, Any]) -> str:
    """Returns the hash that a result states for these values, however they are indented."""
    return hashlib.sha256(msgspec.json.encode(tree, order="sorted")).hexdigest()


def _decoded[T](file: Path, kind: type[T]) -> T | None:
    with suppress(OSError, ValueError, RecursionError, msgspec.DecodeError):
        if file.is_file() and file.stat().st_size <= _MAX_BYTES:
            return msgspec.json.decode(file.read_bytes(), type=kind)
    return None


def _engine(file: Path) -> str:
    """Returns the stated engine. A user's own mechanism has no statement, and runs only on arrays."""
    guarantee = _decoded(file.with_name("guarantee.json"), _Guarantee)
    return "population" if guarantee is None else guarantee.statement.engine


def _without_defaults(
    tree: dict[str, Any], result: SavedResult | None, given: Collection[str], *, had_real_peers: bool
) -> dict[str, Any]:
    """Removes the keys that a reader of the rest would fill in with the same values, unless they were ``given``."""
    try:
        config = msgspec.convert(tree, Config)
    except msgspec.ValidationError, ConfigurationError:
        return tree  # the usual checks then name the key
    usual = Config(data=Data(name="any"), clusters=Clusters(size=config.clusters.size))
    defaults = msgspec.json.decode(msgspec.json.encode(usual))
    defaults["data"]["name"] = defaults["clusters"]["size"] = None  # the size was needed only for its minimum
    is_private = result is not None and result.seed is None
    if config.data.groups is not None and not (is_private and config.clusters.minimum_size == USUAL_MINIMUM_SIZE):
        defaults["clusters"]["minimum_size"] = minimum_for_groups(config.policy.minimum_size)
    if config.clusters.pixels:
        defaults["clusters"]["count"] = pixels.default_count(config)
    # The tolerated loss of a real round always stays, because a simulation has another default.
    defaults["mechanism"]["tolerated_loss"] = None if had_real_peers else tolerated_loss.default_for(config)
    if result is not None and result.pipeline == "updates":  # missing keys would be chosen from the table again
        defaults["updates"] = {}
    return _differences(tree, defaults, given)


def _differences(
    tree: Mapping[str, Any], defaults: Mapping[str, Any], given: Collection[str], path: str = ""
) -> dict[str, Any]:
    different = {}
    for key, value in tree.items():
        if isinstance(value, dict):
            if section := _differences(value, defaults[key], given, dotted(path, key)):
                different[key] = section
        elif key not in defaults or value != defaults[key] or dotted(path, key) in given:
            different[key] = value
    return different


def _find_files(values: dict[str, Any], file: Path) -> None:
    """Corrects the relative paths that lead nowhere from the working directory.

    A run does not save its working directory, because its files may be shared. But that directory is usually one of
    those that contain the run.
    """
    for section, key in _PATHS:
        path = values[section].get(key) if isinstance(values.get(section), dict) else None
        if not isinstance(path, str) or exists(path):
            continue
        places = (folder / path for folder in file.resolve().parents)
        if found := next(filter(os.path.isfile, places), None):
            with suppress(ValueError):  # on another drive of Windows
                found = Path(os.path.relpath(found))
            values[section][key] = str(found)


def exists(path: str) -> bool:
    """Returns whether a path in a configuration leads to a file."""
    return os.path.exists(user_paths.resolved(path, field="configuration"))
