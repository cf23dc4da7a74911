"""What a command takes over from a saved run besides its configuration: the seed and the engine.

``config.saved_runs`` reads them. ``output/repeat_check.py`` says if the repeat turns out differently.
"""

from __future__ import annotations

from dataclasses import replace

from p2p_labeldp.config import Config, saved_runs, unused_keys
from p2p_labeldp.config.given import Given
from p2p_labeldp.config.saved_runs import SavedSettings
from p2p_labeldp.config.uses import Use
from p2p_labeldp.engines import table as engines
from p2p_labeldp.errors import ConfigurationError, warn_caller


def simulating_overrides(saved: SavedSettings | None) -> list[str]:
    """Returns the overrides that let the settings of a real round run as a simulation, whose peers do not enrol."""
    has_enrolments = saved is not None and saved.had_real_peers and "enrolment_key" in saved.values.get("policy", {})
    return ["policy.enrolment_key=none"] if has_enrolments else []


def check_data(saved: SavedSettings, config: Config, given: Given, *, deployed: bool) -> None:
    """Refuses a saved run whose data cannot be found, unless the user has named other data."""
    if "data.csv" in given.typed or "data.name" in given.typed or saved.has_built_in_data:
        return
    table = config.data.csv
    if table is not None and saved_runs.exists(table):
        return
    if table is None or saved.had_real_peers:
        raise ConfigurationError(
            f"the saved run {saved.name} got its labels from real peers or from Python, and has no table of them; to"
            " use its settings on a table, add --set data.csv=FILE --set data.label=COLUMN",
            field="configuration",
        )
    seed = "" if saved.seed is None or deployed else f", and add --seed {saved.seed} for the same result"
    raise ConfigurationError(
        f"the table {table!r} of the saved run {saved.name} is not in the working directory, nor in one above that"
        f" run; give its path with --set data.csv=FILE{seed}",
        field="configuration",
    )


def check_pipeline(saved: SavedSettings, use: Use) -> None:
    """Refuses to repeat private updates as a round of labels, which would publish the features that they hid."""
    if saved.is_of_updates and use.pipeline == "labels":
        raise ConfigurationError(
            f"the saved run {saved.name} is one of private updates, which keep the features secret; repeat it with"
            " `federate`",
            field="configuration",
        )


def seed_of(saved: SavedSettings, config: Config, given: Given, *, deployed: bool) -> int | None:
    """Returns the seed of a command that names none, and warns if that is not what the user may expect.

    A seed takes away all privacy. So a saved one never reaches a real round, or labels that the user has newly named.
    """
    table = config.data.csv
    if table is None:
        return None if deployed else _seed_for_bundled_data(saved)
    if saved.seed is None or saved.has_built_in_data:
        return None
    if deployed or "data.csv" in given.typed or "data.label" in given.typed:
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


def engine_of(saved: SavedSettings | None, config: Config, given: Given) -> str | None:
    """Returns the engine of a saved run, unless it is the default, or a typed setting would have no effect on it."""
    if saved is None or saved.engine not in engines.ENGINES or saved.engine == engines.DEFAULT:
        return None
    only_typed = replace(given, in_file={})
    is_too_simple = unused_keys.lost_on(saved.engine, config, Use("run", engine=engines.DEFAULT), only_typed)
    return None if is_too_simple else saved.engine


def _warn(sentence: str) -> None:
    warn_caller([sentence], UserWarning)
