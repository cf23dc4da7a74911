"""What the repeat of a saved run takes over besides its values, and what it leaves behind.

``saved_runs`` reads the files. ``experiment.repeat_check`` notices if the table is no longer the same.
"""

from collections.abc import Iterator, Sequence

from p2p_labeldp.config import saved_runs, unused_keys
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.entry_points import EntryPoint
from p2p_labeldp.config.origins import ValueOrigin
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.saved_runs import SavedSettings
from p2p_labeldp.config.scopes import LEAVING
from p2p_labeldp.config.sources import ConfigSource
from p2p_labeldp.config.uses import ENGINES, Use
from p2p_labeldp.errors import ConfigurationError, PrivacyWarning, warn_caller
from p2p_labeldp.user_io.remedies import Wording


def removals(source: ConfigSource, changes: Sequence[ConfigChange], entry: EntryPoint) -> Iterator[ConfigChange]:
    """Yields a change that removes each value of a saved run that does not suit its repeat."""
    if source.saved is None or not entry.command:
        return
    if source.saved.had_real_peers and not entry.deployed:  # simulated peers do not enrol, and play one round
        yield ConfigChange("policy.enrolment_key", None)
        yield ConfigChange("exchange.question", None)
    if source.saved.earlier_read and any(change.key == "data.csv" for change in changes):
        own = [option for option in source.get("data.read") if option not in source.saved.earlier_read]
        yield ConfigChange("data.read", own or None)  # a table that the user names is read by today's rules
    is_chosen = source.origins.get("network.peers_per_process") is ValueOrigin.CHOSEN
    if is_chosen and any(change.key.startswith("data.") for change in changes):
        yield ConfigChange("network.peers_per_process", None)


def completed(resolved: Resolved, saved: SavedSettings) -> Resolved:
    """Warns that epsilon adds up, refuses a run without its data, and gives a command that names no seed its seed."""
    warn_caller(saved.privacy_warnings(resolved.config), PrivacyWarning)
    warn_caller(saved.publication_warnings(resolved.config), PrivacyWarning)
    if resolved.entry.command:
        _check_data(resolved, saved)
    if resolved.seed is not None or not resolved.entry.is_command:
        return resolved
    seed = _seed_of(resolved, saved)
    return resolved._replace(seed=seed, has_saved_seed=seed is not None and resolved.config.data.csv is not None)


def _check_data(resolved: Resolved, saved: SavedSettings) -> None:
    """Refuses a saved run whose data cannot be found, unless the user has named other data."""
    table = resolved.config.data.csv
    if resolved.typed & {"data.csv", "data.name"} or saved.has_built_in_data or (table and saved_runs.exists(table)):
        return
    if table is None or saved.had_real_peers:
        keys = Wording("--set data.csv=FILE --set data.label=COLUMN", python="the settings data.csv and data.label")
        raise ConfigurationError(
            f"the saved run {saved.name} got its labels from real peers or from Python, and has no table of them; to"
            " use its settings on a table, give " + keys,
            field="configuration",
        )
    seed = "" if saved.seed is None or resolved.entry.deployed else f", and use --seed {saved.seed} for the same result"
    raise ConfigurationError(
        f"the table {table!r} of the saved run {saved.name} is not in the working directory, nor in one above that"
        " run; give its path with " + Wording(f"--set data.csv=FILE{seed}", python="the setting data.csv"),
        field="configuration",
    )


def _seed_of(resolved: Resolved, saved: SavedSettings) -> int | None:
    """Returns the seed of a command that names none, and warns if that is not what the user may expect.

    A seed takes away all privacy. So a saved one never reaches a real round, or labels that the user has newly named.
    """
    table = resolved.config.data.csv
    deployed = resolved.entry.deployed
    if table is None:
        return None if deployed else _seed_for_bundled_data(saved)
    if saved.seed is None or saved.has_built_in_data:
        return None
    if deployed or resolved.typed & {"data.csv", "data.label"}:
        again = "" if deployed else f"; a table that you name gets that seed only with --seed {saved.seed}"
        _warn(f"the saved run {saved.name} had a seed, so it protects none of its labels{again}")
        return None
    _warn(
        f"seed {saved.seed} of the saved run is used again, so no label of {table!r} is protected; to run without a"
        " seed, name the table with --csv"
    )
    return saved.seed


def _seed_for_bundled_data(saved: SavedSettings) -> int | None:
    if saved.result is None:
        _warn(f"{saved.name} has no result.json of the same settings beside it, so its seed is unknown, and 0 is used")
        return 0
    if saved.had_real_peers:
        _warn(f"the saved run {saved.name} had real peers; this is a simulation of its settings on bundled data")
    return saved.seed


def engine_of(resolved: Resolved) -> str | None:
    """Returns the engine of a saved run; None if there is none, or if it may not suit what the user has typed."""
    saved, entry = resolved.source.saved, resolved.entry
    if saved is None or saved.engine not in ENGINES or saved.is_of_updates != (entry.pipeline == "updates"):
        return None
    if saved.engine == "processes" and (entry.is_command or resolved.changes_data):
        return None  # the peers may not fit, and a command takes this engine anyway if they do
    on_processes = Use(entry.command, entry.pipeline or "labels", "processes")
    is_too_simple = unused_keys.lost_on(saved.engine, resolved.config, on_processes, resolved.typed)
    adds_leaving = saved.engine == "population" and LEAVING in resolved.typed and not resolved.source.get(LEAVING)
    return None if is_too_simple or adds_leaving else saved.engine


def _warn(sentence: str) -> None:
    warn_caller([sentence], UserWarning)
