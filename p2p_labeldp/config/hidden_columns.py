"""Keeps a column hidden that was hidden by any route, until the user types it for ``data.keep``.

The features of a round are public, so a column that the settings no longer name would be published with its true
values. Two rules prevent that:

- A private release leaves out whatever the user's file or saved run leaves out, or has as its label.
- A repeat leaves out whatever its saved run had and did not publish, also with a seed. It takes that from the saved
  columns, because the settings lack the columns that the program left out, and those of a real round lack all.

Any other run is a trial. It does what it was told, and warns that a private run would have fewer features.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from p2p_labeldp.common_settings import GROUPS
from p2p_labeldp.config.column_lists import KEEP, LABEL, LEAVE_OUT, as_list
from p2p_labeldp.config.origins import GIVEN, ValueOrigin, with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.user_io.remedies import Wording

if TYPE_CHECKING:
    from p2p_labeldp.config.table_preview import TablePreview

_MOST_NAMED = 5  # columns in one note


class _Hidden(NamedTuple):
    """The ``name`` of a hidden column or a pattern, and the ``reason`` that a message gives."""

    name: str
    reason: str
    origin: ValueOrigin
    holds_with_seed: bool = False


def applied(resolved: Resolved) -> Resolved:
    """Returns the settings with the hidden columns left out, or with a warning of each that a trial uses."""
    if not resolved.has_own_rows:
        return resolved
    resolved = _with_kept_columns(resolved)
    returning = _returning_columns(resolved)
    while left_out := [column for column in returning if _stays_hidden(column, resolved)]:
        resolved = _without(left_out, resolved)
        returning = _returning_columns(resolved)  # without these columns, the program can judge others differently
    of_trial = [_warning(names, reason) for reason, names in _by_reason(returning).items()]
    trial_only = tuple(column.name for column in returning)
    return resolved._replace(trial_only=trial_only, warnings=(*resolved.warnings, *of_trial))


def _stays_hidden(column: _Hidden, resolved: Resolved) -> bool:
    return resolved.is_private or (resolved.entry.releases and column.holds_with_seed)


def _with_kept_columns(resolved: Resolved) -> Resolved:
    """Lets ``--keep`` bring back a column that a saved run has left out by a pattern, or in another spelling."""
    data = resolved.config.data
    kept = [name for change in resolved.as_typed if change.name == "--keep" for name in _names_in(change.value)]
    typed = _typed_names(resolved, LEAVE_OUT)
    inherited = [name for name in data.leave_out if name not in typed]
    table = _preview(resolved) if kept and inherited and resolved.source.saved is not None else None
    if table is None:
        return resolved
    columns = table.columns_among(kept)
    left_out: list[str] = []
    for name in data.leave_out:
        meant = table.columns_named([name]) if name in inherited else set()
        left_out += sorted(meant - columns) if meant & columns else [name]
    return resolved._replace(config=with_value(resolved.config, LEAVE_OUT, tuple(left_out)))


def _preview(resolved: Resolved) -> TablePreview | None:
    from p2p_labeldp.config import table_preview  # only now, because it is slow to import

    return table_preview.of(resolved.config.data)


def _without(columns: Sequence[_Hidden], resolved: Resolved) -> Resolved:
    names = [column.name for column in columns]
    config = with_value(resolved.config, LEAVE_OUT, (*names, *resolved.config.data.leave_out))
    origin = ValueOrigin.TYPED if LEAVE_OUT in resolved.typed else columns[0].origin
    origins = {**resolved.origins, LEAVE_OUT: origin}
    notes = [_note(names, reason) for reason, names in _by_reason(columns).items()]
    return resolved._replace(config=config, origins=origins, notes=(*resolved.notes, *notes))


def warnings(resolved: Resolved) -> Iterator[str]:
    """Yields a warning for each value that was to bring a column back, but does not."""
    if not resolved.has_own_rows:
        return
    left_out = resolved.config.data.leave_out
    is_from_file = resolved.source.saved is not None or bool(resolved.source.text)
    of_file = [name for name in resolved.config.data.keep if is_from_file]
    for name in dict.fromkeys([*_typed_names(resolved, KEEP), *of_file]):
        if name in left_out:
            yield f"{KEEP} has no effect on {name!r}, because it is left out too; " + _way_back(name, resolved)


def _returning_columns(resolved: Resolved) -> list[_Hidden]:
    """Returns the hidden columns that would be features. A table can lack one, and two spellings can mean the same."""
    data = resolved.config.data
    named = {*as_list(data.label), *data.leave_out, *_typed_names(resolved, KEEP)}
    by_user = [column for column in _hidden_by_user(resolved) if column.name not in named]
    compares_saved_run = _can_publish_more(resolved, named)
    if not by_user and not compares_saved_run:
        return []
    table = _preview(resolved)
    if table is None:
        return list({column.name: column for column in by_user}.values())
    settled = table.columns_named(named)
    of_saved_run = _unpublished_columns(resolved, table, settled) if compares_saved_run else []
    returning = []
    # If a column is hidden for two reasons, one that holds with a seed must count.
    for column in sorted([*by_user, *of_saved_run], key=lambda column: not column.holds_with_seed):
        if meant := table.columns_named([column.name]) - settled:
            returning.append(column)
            settled |= meant
    return returning


def _hidden_by_user(resolved: Resolved) -> Iterator[_Hidden]:
    """Yields the names that the source has as its label or leaves out."""
    source = resolved.source
    saved = source.saved
    reasons = {LEAVE_OUT: f"{source.described} leaves it out"}
    if resolved.config.data.csv is not None:  # other data have no names of columns
        reasons = {LABEL: f"it is the label of {source.described}", **reasons}
    for key, reason in reasons.items():
        origin = source.origins.get(key, ValueOrigin.DEFAULT)
        for name in _names_in(source.get(key)) if origin in GIVEN else ():
            yield _Hidden(name, reason, origin, holds_with_seed=saved is not None)
    for name in saved.columns.trial_only if saved and saved.columns else ():
        yield _Hidden(name, "you had hidden it before the saved trial", ValueOrigin.SAVED_RUN)


def _can_publish_more(resolved: Resolved, named: set[str]) -> bool:
    """Returns whether this repeats a run that can have had unpublished columns besides the ``named`` ones."""
    saved = resolved.source.saved
    if saved is None or saved.columns is None or resolved.config.data.csv is None:
        return False
    if _protects_features(resolved) and not resolved.changes_data:  # it publishes none, and must keep its settings
        return False
    return saved.had_real_peers or not named.issuperset([saved.columns.label, *saved.columns.left_out])


def _unpublished_columns(resolved: Resolved, table: TablePreview, settled: set[str]) -> list[_Hidden]:
    """Returns the table's columns that the saved run did not publish, and that nothing else keeps out."""
    saved = resolved.source.saved
    assert saved is not None
    assert saved.columns is not None
    public = table.columns_among(saved.columns.public)
    had = table.columns_among([saved.columns.label, *saved.columns.left_out])
    if saved.had_real_peers and len(public) == len(saved.columns.public):
        had = set(table.names)  # this is the peers' table, of which a learner need not know more than the public part
    unpublished = had - public - settled - table.columns_among(_typed_names(resolved, GROUPS.key))
    if unpublished and not _protects_features(resolved):  # no protected cell may decide which columns are used
        unpublished -= table.left_out_anyway()  # so that an exact repeat has the same settings
    reason = "the saved run did not publish it"
    return [
        _Hidden(name, reason, ValueOrigin.SAVED_RUN, holds_with_seed=True)
        for name in table.names
        if name in unpublished
    ]


def _protects_features(resolved: Resolved) -> bool:
    saved = resolved.source.saved
    return resolved.entry.pipeline == "updates" or (saved is not None and saved.is_of_updates)


def _typed_names(resolved: Resolved, key: str) -> list[str]:
    """Returns all names that the user has typed for a key."""
    return [name for change in resolved.as_typed if change.key == key for name in _names_in(change.value)]


def _names_in(value: object) -> list[str]:
    """A value that was replaced has never been checked, so it can have other items than names."""
    return [name for name in as_list(value) if isinstance(name, str) and name]


def _by_reason(columns: Sequence[_Hidden]) -> dict[str, list[str]]:
    names: dict[str, list[str]] = {}
    for column in columns:
        names.setdefault(column.reason, []).append(column.name)
    return names


def _note(names: Sequence[str], reason: str) -> str:
    remedy = Wording(f"{_keep_option(names[0])} makes it public", python=f"to make it public, name it in {KEEP}")
    return f"{names[0]!r} is left out, because {reason}; " + remedy + _likewise(names[1:])


def _warning(names: Sequence[str], reason: str) -> str:
    problem = f"{names[0]!r} is no longer hidden, although {reason}"
    return f"{problem}; add it to {LEAVE_OUT} to keep it out, as a private run does{_likewise(names[1:])}"


def _likewise(names: Sequence[str]) -> str:
    if not names:
        return ""
    more = f" and {len(names) - _MOST_NAMED:,} more" if names[_MOST_NAMED:] else ""
    return f". The same holds for {', '.join(map(repr, names[:_MOST_NAMED]))}{more}"


def _way_back(name: str, resolved: Resolved) -> str:
    if name in _typed_names(resolved, LEAVE_OUT):
        return "give only one"
    return "to make it public, " + Wording(f"use {_keep_option(name)}", python=f"also set {LEAVE_OUT} to []")


def _keep_option(name: str) -> str:
    from p2p_labeldp.data.user_tables.findings import quoted

    return quoted(["--keep", name])
