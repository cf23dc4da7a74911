"""Converts the data arguments of the Python functions into the ``JobRequest`` that a command would give them.

The data can be rows with their labels (``X`` and ``y``), a table with the name of its column of labels (``data`` and
``label``), or a configuration (``data``). Whatever comes by position arrives as ``X``, so its type says what it is.
"""

import os
import re
import reprlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Protocol

from p2p_labeldp import config as configs
from p2p_labeldp.api import groups as given_groups
from p2p_labeldp.api.arguments import dotted_settings, warn_of_unused
from p2p_labeldp.api.frames import as_frame, check_row_order
from p2p_labeldp.common_settings import GROUPS
from p2p_labeldp.config import sources
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.column_lists import LABEL
from p2p_labeldp.config.data import GROUPS_IN_PYTHON, TABLE_SUFFIXES
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.table_preview import choices_of
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.data.user_tables.choices import ABOUT_PEOPLE, HIDDEN_ROWS, UNLABELLED_ROWS, columns_named
from p2p_labeldp.data.user_tables.columns import label_column
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import rows_of
from p2p_labeldp.errors import ConfigurationError, renaming_field, warn_caller
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.user_io.plain_values import resolve_path

_SOURCE_OF_DATA = ("data.name", "data.csv")
_CONFIGURATION_SUFFIXES = (".toml", ".json")
_LISTED_COLUMNS = 20
_ROWS = sources.of_values({"data": {"name": user_tables.NAME}})


class Frame(Protocol):
    """A data frame, for example of pandas or polars."""

    @property
    def columns(self) -> Any: ...


type Source = str | Path | None


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class DataArguments:
    """The data that a caller has chosen.

    Args:
        X: The caller's features. Of a frame with a ``label``, these are its other columns.
        y: Their labels.
        file: Name or path of a configuration.
        table_file: Path of a table.
        label: Name of the column of labels, in the ``table_file`` or in the caller's frame.
        is_default: Whether ``file`` is the function's default, and not the caller's choice.
    """

    X: Any = None
    y: Any = None
    file: Source = None
    table_file: str | None = None
    label: str | None = None
    is_default: bool = False

    def settings_beside(self, settings: Mapping[str, Any] | None) -> dict[str, Any]:
        """Returns ``settings`` by dotted keys. Beside the caller's rows, they must name no other data or labels."""
        values = dotted_settings(settings)
        for key in _SOURCE_OF_DATA if self.X is not None else ():
            if values.get(key) is not None:
                rows = "X" if self.label is None else "data"
                raise ConfigurationError(f"{key} given, but {rows} has the data; leave it out", field="settings")
        if self.X is not None and values.get(LABEL) not in (None, self.label):
            labels = "y has the labels" if self.label is None else f"label is {self.label!r}"
            raise ConfigurationError(
                f"{LABEL}={values[LABEL]!r} given, but {labels}; leave it out, and remove that column if the features"
                " have it, because it would be published",
                field="settings",
            )
        return {key: value for key, value in values.items() if self.X is None or key != LABEL}

    def request(
        self,
        changes: list[ConfigChange],
        job: str,
        listener: JobListener,
        *,
        classes: Sequence[Any] | None = None,
        groups: Any = None,
        seed: int | None = None,
    ) -> JobRequest:
        """Returns the request of a call of the ``job``, a name in ``ENTRY_POINTS``.

        It reads a table in a file only to add ``groups`` that are given as values.
        """
        changes = [*changes, ConfigChange(GROUPS.key, given_groups.setting_of(groups), GROUPS.name)]
        source, changes = self._source_and_changes(changes, classes)
        resolved = resolve(source, changes, ENTRY_POINTS[job], seed=seed)
        left_out = () if self.X is None else left_out_of(self.X, resolved, label=self.label)
        table = None if self.X is None else self._table(resolved, classes, left_out)
        return JobRequest(
            settings=resolved,
            table=self._with_groups(table, resolved.config.data, groups),
            removed_columns=left_out,
            table_argument="X" if self.X is not None and self.label is None else "data",
            configuration_name=self.file if isinstance(self.file, str) else None,
            listener=listener,
        )

    def _source_and_changes(
        self, changes: list[ConfigChange], classes: Sequence[Any] | None
    ) -> tuple[sources.ConfigSource, list[ConfigChange]]:
        if self.table_file is not None:
            source = sources.of_table()
            changes = [
                ConfigChange("data.csv", self.table_file, "data"),
                ConfigChange(LABEL, self.label, "label"),
                *changes,
            ]
        elif hasattr(self.X, "columns") and self.y is None and self.file is None:
            raise _without_label(self.X.columns)
        elif (self.file is None) == (self.X is None) or (self.X is None) != (self.y is None):
            raise ConfigurationError("give both X and y, or the argument data instead", field="X, y")
        elif self.file is not None:
            source = sources.read(self.file, prefers_bundled=self.is_default)
        else:
            source = _ROWS
        if source.has_table(changes):
            changes = [*changes, ConfigChange.of("data.classes", _names(classes), "classes")]
        elif self.X is None:
            warn_of_unused("on a built-in data set, which has its own classes; leave it out", classes=classes)
        return source, changes

    def _with_groups(self, table: UserTable | None, data: configs.Data, groups: Any) -> UserTable | None:
        """Adds groups that are given as values. Those of a column have been read with the table."""
        if data.groups is None or (table is not None and table.groups is not None):
            return table
        if table is not None:  # an array has no column of any name, so a name gets the error for wrong values
            return given_groups.added_to_rows(table, data.groups if groups is None else groups, self.X, self.y)
        if data.csv is None:
            problem = "given with data of the package; give your own table, or the rows as X and y"
            raise ConfigurationError(problem, field=GROUPS.name)
        return given_groups.added_to_file(data, groups) if data.groups == GROUPS_IN_PYTHON else None

    def _table(self, resolved: Resolved, classes: Sequence[Any] | None, left_out: Sequence[str]) -> UserTable:
        features = _without(self.X, left_out)
        removed = None
        if features is not self.X:
            removed = self.X[[name for name in dict.fromkeys(self.X.columns) if name not in features.columns]]
        with renaming_field({} if self.label is None else {"X": "data", "y": "label", "X, y": "data"}):
            return user_tables.from_arrays(
                features,
                self.y,
                classes=_names(classes),
                label=self.label or "y",
                keep=kept_in(features, resolved),
                removed=removed,
                leave_out_unlabelled=UNLABELLED_ROWS in resolved.config.data.leave_out,
                groups=choices_of(resolved.config.data).groups,
            )


def kept_in(features: Any, resolved: Resolved) -> tuple[str, ...]:
    """Returns the entries of ``data.keep`` that name columns of a caller's rows, and warns of the others."""
    header = Rows.of_header(getattr(features, "columns", ()))
    data = resolved.config.data
    kept = []
    for name in data.keep:
        if not header.names and (name in ABOUT_PEOPLE or re.fullmatch(r"x?\d*\*|x\d+", name)):
            kept.append(name)
        elif not header.names:
            problem = f"data.keep has no effect on {name!r}, because the columns of an array are x0, x1 and so on"
            warn_caller([problem], UserWarning)
        elif name not in data.leave_out:  # the settings have warned of that
            try:
                columns_named([name], header, "data.keep")
            except ConfigurationError as exc:
                warn_caller([f"data.keep has no effect: {exc.message}"], UserWarning)
            else:
                kept.append(name)
    return tuple(kept)


def without_left_out(features: Any, resolved: Resolved, *, label: str | None = None) -> Any:
    """Returns a caller's rows without the columns of ``left_out_of``."""
    return _without(features, left_out_of(features, resolved, label=label))


def _without(features: Any, left_out: Sequence[str]) -> Any:
    if not left_out:
        return features
    return features[[name for name in dict.fromkeys(features.columns) if str(name) not in left_out]]


def left_out_of(features: Any, resolved: Resolved, *, label: str | None = None) -> tuple[str, ...]:
    """Returns the columns of a caller's rows that ``data.leave_out`` names.

    A name that no column has can be a misspelt one, so it is an error if the rows are released.
    """
    names = list(getattr(features, "columns", ()))
    header = Rows.of_header([*names, *filter(None, [label])])
    left_out: set[str] = set()
    for name in resolved.config.data.leave_out:
        try:
            if not names and name != UNLABELLED_ROWS:
                problem = f"{name!r} given, but an array has no names of columns; give a data frame"
                raise ConfigurationError(problem, field="data.leave_out")
            left_out |= columns_named([name], header, "data.leave_out")
        except ConfigurationError as exc:
            if resolved.entry.releases and name != HIDDEN_ROWS:
                raise
            warn_caller([f"data.leave_out has no effect: {exc.message}"], UserWarning)
    if left_out and left_out.issuperset(map(str, names)):
        raise ConfigurationError("every column is left out; keep at least one", field="data.leave_out")
    return tuple(name for name in map(str, names) if name in left_out)


def data_arguments(X: Any, y: Any, data: Any, label: Any, *, usual: str | None = None) -> DataArguments:
    """Finds out what the arguments of these names hold. ``usual`` is the configuration of a call without data.

    Raises:
        ConfigurationError: The data are given twice, or a table has no ``label``, or no such column.
    """
    if isinstance(y, str):
        raise ConfigurationError(f"{reprlib.repr(y)} given; to name the column of the labels, give label=", field="y")
    X, data = as_frame(X), as_frame(data)
    check_row_order(y, data if X is None else X, "y")
    if X is None and data is None and usual is not None:
        return replace(_of_file(usual, y, label), is_default=True)
    if X is not None and y is not None and isinstance(data, str) and data == usual:
        data = None
    if X is not None and (isinstance(X, str | os.PathLike) or label is not None):
        if data is not None:
            raise ConfigurationError("given together with the first argument; leave one of them out", field="data")
        X, data = None, resolve_path(X, name="data") if isinstance(X, str | os.PathLike) else X
    if label is not None and y is not None:
        raise ConfigurationError("given together with y, which has the labels; leave one of them out", field="label")
    if X is not None or data is None:
        return DataArguments(X=X, y=y, file=data)
    if hasattr(data, "columns"):
        return DataArguments(X=data, y=y) if y is not None else _of_frame(data, label)
    if not isinstance(data, str | Path):
        raise ConfigurationError(
            f"{reprlib.repr(data)} given; a name, a path or a data frame is needed; give arrays as X and y",
            field="data",
        )
    return _of_file(data, y, label)


def _of_frame(frame: Any, label: Any) -> DataArguments:
    columns = list(frame.columns)
    if label is None:
        raise _without_label(columns)
    _check_label(label, allowed=str | int)
    if label not in columns:
        hint = label_column.about_value(str(label), rows_of(frame))
        raise ConfigurationError(f"{reprlib.repr(label)} given;{hint} the table has {_listed(columns)}", field="label")
    return DataArguments(X=frame[[name for name in columns if name != label]], y=frame[label], label=str(label))


def _of_file(data: str | Path, y: Any, label: Any) -> DataArguments:
    name = str(data).lower()
    if label is None:
        if name.endswith(TABLE_SUFFIXES):
            raise _without_label(_columns_in(data))
        return DataArguments(y=y, file=data)
    _check_label(label, allowed=str)
    if name.endswith(_CONFIGURATION_SUFFIXES) or data in configs.known():
        raise ConfigurationError(
            f"{reprlib.repr(label)} given, but {str(data)!r} is a configuration, which has its own labels; leave it"
            " out, or give a table as data",
            field="label",
        )
    return DataArguments(table_file=str(data), label=label)


def _check_label(label: object, *, allowed: Any) -> None:
    if not isinstance(label, allowed):
        raise ConfigurationError(
            f"{reprlib.repr(label)} given; the name of one column is needed; give the labels themselves as y",
            field="label",
        )


def _columns_in(file: str | Path) -> Sequence[str]:
    """Returns none if the file is not UTF-8, because the settings of the call may well name its encoding."""
    try:
        with renaming_field({"data.csv": "data"}):
            return user_tables.read(file).names
    except ConfigurationError as exc:
        if exc.field != "data.encoding":
            raise
        return ()


def _without_label(columns: Sequence[Any]) -> ConfigurationError:
    listed = f"; the table has {_listed(list(columns))}" if len(columns) else ""
    return ConfigurationError(f"missing; name the column whose values are to be protected{listed}", field="label")


def _listed(columns: Sequence[Any]) -> str:
    return ", ".join(map(str, columns[:_LISTED_COLUMNS])) + (", ..." if len(columns) > _LISTED_COLUMNS else "")


def _names(classes: Sequence[Any] | None) -> tuple[str, ...] | None:
    return None if classes is None else tuple(str(name) for name in classes)
