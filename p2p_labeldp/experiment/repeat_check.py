"""Notices that the table of a repeated run is no longer the same. It warns, or refuses to give it the saved seed.

A run saves no digest of its table, because that would let others test guesses of the labels. So a changed table shows
only in what it changes: the number of rows, the public columns and the clusters, which are known before any label is
released, or the accuracy of a seeded run, which is known before anything is printed or saved.
"""

from collections.abc import Callable, Collection

import numpy as np

from p2p_labeldp._version import __version__
from p2p_labeldp.config import Config, from_mapping
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.saved_runs import SavedResult, SavedSettings
from p2p_labeldp.data import joined_rows
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_description import quote_list
from p2p_labeldp.data.user_tables.files.encodings import ENCODING
from p2p_labeldp.errors import ConfigurationError, warn_caller
from p2p_labeldp.experiment import fitted_clusters
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED, own_table, split_of
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.kinds import OWN, Kind
from p2p_labeldp.results import run_files, saved_model
from p2p_labeldp.results.result import Result
from p2p_labeldp.user_io.remedies import with_options

_OWN_NOTE = "the mechanism is "  # a result names a user's class and the digest of its source in such a note
_MISLED_BY_ROUNDING = ("0.10.0", "0.11.0", "0.12.0", "0.13.0", "0.14.0")
_SAME_RESULTS = (*_MISLED_BY_ROUNDING, "0.15.0", "0.16.0", "0.17.0", __version__)
"""The versions that compute the same from a table, apart from which rows are equal, and how these are divided."""
_OF_ROUNDING = "the clusters differ from those of the saved run, because its version was misled by rounding errors"


def _read_labels(config: Config) -> tuple[int, TableReading | None]:
    table = own_table(config)
    return len(split_of(config, seed=PUBLIC_SEED).train_labels), table.reading if table else None


def check_seed(
    resolved: Resolved, read_updates: Callable[[Config], tuple[int, TableReading | None]] = _read_labels
) -> None:
    """Refuses the saved seed for another table, whatever the user has typed.

    The table is read with the saved run's own settings. ``read_updates`` gives its peers and columns in that pipeline.
    """
    saved = resolved.source.saved
    if not resolved.has_saved_seed or saved is None or saved.result is None:
        return
    read = read_updates if saved.is_of_updates else _read_labels
    added_encoding = _added_encoding(resolved)
    try:
        peers, reading = read(from_mapping({**saved.values, "data": {**saved.values["data"], **added_encoding}}))
    except ConfigurationError as exc:
        if exc.field == ENCODING:
            raise
        raise _other_table(resolved, "the saved run's settings do not fit its table") from exc
    if peers != saved.result.peers:
        raise _other_table(resolved, f"there are {peers:,} peers, but the saved run had {saved.result.peers:,}")
    then = _saved_reading(saved)
    if then is None or reading is None:
        return
    misread = _misread_lists(saved, reading)
    if _outline(reading, without=misread) != _outline(then, without=misread):
        if added_encoding:
            raise ConfigurationError(
                f"{resolved.config.data.encoding!r} given; the columns then differ from those of the saved run, whose"
                " seed protects no label; give the encoding that it has used, which its notes name, or run the table"
                " itself",
                field=ENCODING,
            )
        raise _other_table(resolved, "the columns differ from those of the saved run")
    if misread:
        problem = f"the version of the saved run has misread the cells of {quote_list(misread)}"
        warn_caller([f"{problem}, so this run has other features and results"], UserWarning)


def _added_encoding(resolved: Resolved) -> dict[str, str]:
    """Returns the key ``encoding`` if only the repeat has it. Versions up to 0.15.0 detected it, and saved none."""
    saved, encoding = resolved.source.saved, resolved.config.data.encoding
    return {"encoding": encoding} if encoding and saved and not saved.values["data"].get("encoding") else {}


def _saved_reading(saved: SavedSettings) -> TableReading | None:
    has_columns = saved.file.with_name(run_files.MODEL).exists()  # a run without reports has none
    return saved_model.load(saved.file.parent).reading if has_columns else None


def _misread_lists(saved: SavedSettings, today: TableReading) -> list[str]:
    if saved.result is None or _version_of(saved.result) == __version__ or (then := _saved_reading(saved)) is None:
        return []
    from p2p_labeldp.migrations.saved_tables import misread_lists  # migration: 0.14.0 divided some lists wrongly

    return misread_lists(then, _version_of(saved.result), today)


def _outline(reading: TableReading, *, without: Collection[str]) -> list[object]:
    """Returns what every release has saved of a table: its classes, its features and their medians."""
    columns = [column for column in reading.columns if column.name not in without]
    return [*reading.classes, *((column.features, getattr(column, "median", None)) for column in columns)]


def _other_table(resolved: Resolved, difference: str) -> ConfigurationError:
    return ConfigurationError(
        f"{difference}, so the table has changed, and the saved seed would leave its labels unprotected; for a private"
        f" run, name {resolved.config.data.csv!r} with --csv, or for a test, add --seed {resolved.seed}",
        field="configuration",
    )


def about_own_mechanism(resolved: Resolved, kind: Kind | None) -> list[str]:
    """Refuses the repeat of a user's mechanism that is not named again, and warns if its code is no longer the same."""
    saved = resolved.source.saved
    if saved is None or saved.result is None or resolved.config.mechanism.kind != OWN:
        return []
    earlier = next((note.partition("; ")[0] for note in saved.result.notes if note.startswith(_OWN_NOTE)), None)
    if earlier is not None and kind is None:
        remedy = with_options("no saved file can load code, so name it again with {}", "--mechanism FILE.py:NAME")
        raise ConfigurationError(f"in the saved run {saved.name}, {earlier}; " + remedy, field="configuration")
    if earlier is None or kind is None or kind.explanation.startswith(earlier):
        return []
    return [f"the reports can differ from those of the saved run, in which {earlier}; this is other code"]


def before_round(resolved: Resolved, prepared: PreparedRun) -> None:
    """Compares the peers and their clusters."""
    saved = _comparable(resolved)
    if saved is None:
        return
    peers = int(prepared.sizes.sum())
    if peers != saved.peers:
        _warn(resolved, saved, f"there are {peers:,} peers, but the saved run had {saved.peers:,}")
    elif _has_other_clusters(saved, prepared.sizes.tolist()):
        difference = "the clusters differ from those of the saved run"
        if _has_undivided_clusters(saved, prepared):
            warn_caller([f"{difference}, because its version did not divide equal rows"], UserWarning)
        elif _was_misled_by_rounding(resolved, saved):
            warn_caller([_OF_ROUNDING], UserWarning)
        else:
            _warn(resolved, saved, difference)


def _has_undivided_clusters(saved: SavedResult, prepared: PreparedRun) -> bool:
    """Returns whether the saved run has the clusters that versions up to 0.13.0 gave today's rows."""
    if prepared.local_round.clusters is None:
        return False
    split = prepared.split
    classes = split.label_space.classes
    undivided = fitted_clusters.fit(split.train_features, prepared.config.clusters, classes, seed=prepared.public_seed)
    return not _has_other_clusters(saved, np.bincount(undivided.clusters).tolist())


def _was_misled_by_rounding(resolved: Resolved, saved: SavedResult) -> bool:
    """Returns whether the saved run's version gave today's rows other clusters, because some differ by rounding."""
    config = resolved.config
    if _version_of(saved) not in _MISLED_BY_ROUNDING or config.clusters.size is None or config.data.csv is None:
        return False
    features = split_of(config, seed=resolved.seed).train_features
    return joined_rows.has_rounding_errors(features, size=config.clusters.size, rescale=not config.clusters.pixels)


def after_round(resolved: Resolved, result: Result) -> None:
    """Compares the accuracy of a seeded run, unless ``before_round`` has named a cause that would explain it too."""
    saved = _comparable(resolved)
    if saved is None or saved.seed is None or saved.peers != result.peers:
        return
    if not _has_other_clusters(saved, [one.size for one in result.clusters]):
        if saved.private_accuracy in (None, result.accuracy.private):
            return
        if not _was_misled_by_rounding(resolved, saved):
            difference = f"the saved run had an accuracy of {saved.private_accuracy:.3f} with the same seed"
            _warn(resolved, saved, difference, depends_on_timing=resolved.config.conditions.affect_round)
            return
        warn_caller([_OF_ROUNDING], UserWarning)  # they have the same sizes, but other members
    # With such a seed and version, only the treatment of equal rows leads here. The model without privacy ignores that.
    is_comparable = resolved.has_saved_seed and _version_of(saved) in _SAME_RESULTS
    if is_comparable and saved.non_private_accuracy not in (None, result.accuracy.non_private):
        _warn(resolved, saved, f"the saved run had an accuracy of {saved.non_private_accuracy:.3f} without privacy")


def _version_of(saved: SavedResult) -> str:
    return saved.versions.get("p2p_labeldp", __version__)


def _comparable(resolved: Resolved) -> SavedResult | None:
    saved = resolved.source.saved
    changed_keys = resolved.names.keys() - {"data.csv", *(f"data.{key}" for key in _added_encoding(resolved))}
    if saved is None or saved.had_real_peers or resolved.seed != saved.seed or changed_keys:
        return None
    table = own_table(resolved.config)
    has_other_features = table is not None and table.reading is not None and _misread_lists(saved, table.reading)
    return None if has_other_features else saved.result


def _has_other_clusters(saved: SavedResult, sizes: list[int]) -> bool:
    """A result has the sizes of the rosters. They are those of the clusters only if all peers have joined."""
    saved_sizes = [cluster.size for cluster in saved.clusters]
    return sum(saved_sizes) == sum(sizes) and sorted(saved_sizes) != sorted(sizes)


def _warn(resolved: Resolved, saved: SavedResult, difference: str, *, depends_on_timing: bool = False) -> None:
    version = _version_of(saved)
    causes = [] if resolved.config.data.csv is None else ["the table has changed"]
    if version not in _SAME_RESULTS:
        causes.append(f"version {version[:20]!r} computed it differently")
    if depends_on_timing:
        causes.append("other messages were lost")
    if resolved.has_saved_seed and len(causes) == 1:
        raise _other_table(resolved, difference)
    cause = " or ".join(causes) or "other libraries or another processor computed it"
    warn_caller([f"{difference}, probably because {cause}"], UserWarning)
