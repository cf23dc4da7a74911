"""The defaults of ``simulate`` and ``compare``, and the number of clusters that they choose for a user's table.

In a command, a file beats a default. The defaults of these two functions were released the other way round, so they
still replace the values of a file, and a warning says so. The exception is epsilon: if the user's own file gives a
smaller one, as a target or by its flip probability, the file's value stays.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec

from p2p_labeldp import common_settings, experiment
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.api.arguments import ARGUMENTS, Default, DefaultShare, DefaultText, check_keys
from p2p_labeldp.api.chosen_data import DataArguments
from p2p_labeldp.api.common_arguments import CallerSettings
from p2p_labeldp.common_settings import CLUSTERS, FLIP
from p2p_labeldp.config import Config, tolerated_loss
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.config.given import Given, value_of
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import default_count
from p2p_labeldp.mechanisms.kinds import Kind

EPSILON = DefaultShare(1.0)
MINIMUM_SIZE = Default(USUAL_MINIMUM_SIZE)
MODEL = DefaultText("logistic_regression")
TEST_SIZE = DefaultShare(0.2)
TOLERATED_LOSS = DefaultShare(tolerated_loss.IF_ALL_STAY)
_TARGET = common_settings.EPSILON.key


def completed(
    base: Config,
    table: UserTable | None,
    source: DataArguments,
    caller: CallerSettings,
    use: Use,
    *,
    seed: int | None,
    kind: Kind | None = None,
) -> Config:
    """Returns ``base`` with a value for all that the caller has left open, and warns of settings without effect.

    ``base`` and ``table`` are those of ``source.load``. ``kind`` is a mechanism in place of the configured one.
    """
    engine = use.engine or "population"
    given = caller.given(base, source.file)
    config = _with_values(base, _defaults(base, caller))
    if _file_protects_better(base, config, given, engine=engine, seed=seed):
        if use.command == "compare" and base.mechanism.flip_probability is not None:
            raise ConfigurationError(
                f"missing; the file's flip probability gives less than the default of {EPSILON:g}, but a comparison"
                " needs a target",
                field="epsilon",
            )
        config = _with_protection_of(base, config)
    config = experiment.with_kind(config, kind)
    if "mechanism.tolerated_loss" not in caller:  # this default depends on the mechanism
        config = _with_values(config, {"mechanism.tolerated_loss": tolerated_loss.default_for(config)})

    contradictions = (*given.contradictions, *_replaced(base, config, given, caller))
    check_keys(config, use, replace(given, contradictions=contradictions), caller.names)
    if source.is_table and CLUSTERS.key not in caller:
        return with_suggested_clusters(config, table, seed=seed, engine=engine)
    return _with_possible_count(config, given, engine=engine, seed=seed, kind=kind)


def with_suggested_clusters(
    config: Config, table: UserTable | None, *, seed: int | None, engine: str = "population"
) -> Config:
    """Returns the configuration with as many clusters as suit the rows, unless a size or groups decide the clusters."""
    if config.clusters.size is not None or (table is not None and table.groups is not None):
        return config
    split = experiment.split_of(config, seed=seed, table=table)
    return _with_values(config, {CLUSTERS.key: default_count.suggested(config, split, engine=engine)})


def _with_possible_count(
    config: Config, given: Given, *, engine: str, seed: int | None, kind: Kind | None = None
) -> Config:
    """Gives the table of a file the suggested clusters if the default is refused, as a command does."""
    if not default_count.applies(config, given):
        return config
    split = experiment.split_of(config, seed=seed)
    if default_count.refusal(config, split, engine=engine, seed=seed, kind=kind) is None:
        return config
    return with_suggested_clusters(config, None, seed=seed, engine=engine)


def _defaults(base: Config, caller: CallerSettings) -> dict[str, Any]:
    """Returns the defaults that apply, by their keys."""
    defaults: dict[str, Any] = {"data.test_share": float(TEST_SIZE), common_settings.MODEL.key: str(MODEL)}
    if base.clusters.size is None:  # with a size, the minimum is settled as on the command line
        defaults["clusters.minimum_size"] = int(MINIMUM_SIZE)
    if FLIP.key not in caller:
        defaults |= {FLIP.key: None, _TARGET: float(EPSILON)}
    return {key: value for key, value in defaults.items() if key not in caller}


def _file_protects_better(base: Config, with_defaults: Config, given: Given, *, engine: str, seed: int | None) -> bool:
    """Returns whether the user's own file gives a smaller epsilon than the default.

    What a flip probability gives depends on the clusters, so these are formed to find out. No label is released.
    """
    if _TARGET in given.in_file:
        return (base.mechanism.target_epsilon or EPSILON) < EPSILON
    flip = base.mechanism.flip_probability
    if FLIP.key not in given.in_file or flip is None:
        return False
    loss = given.typed.get("mechanism.tolerated_loss", tolerated_loss.default_for(base))
    with_defaults = _with_possible_count(with_defaults, given, engine=engine, seed=seed)
    prepared = experiment.prepare(with_defaults, engine=engine, seed=seed)
    plans = planning.plan_rosters(
        sorted(set(prepared.sizes.tolist())),
        float(EPSILON),
        loss,
        num_classes=len(prepared.split.label_space),
        rule=Rule.of(prepared.study.terms.adversary),
    )
    return all(flip >= plan.flip_probability for plan in plans)


def _with_protection_of(base: Config, config: Config) -> Config:
    return _with_values(config, {key: value_of(base, key) for key in (FLIP.key, _TARGET)})


def _replaced(base: Config, config: Config, given: Given, caller: CallerSettings) -> list[str]:
    """Returns a sentence for each value of the user's file that a default has replaced, and for any flip probability.

    A bundled configuration that has a flip probability was written for it, so its result would surprise too.
    """
    sentences = [
        f"{key} of the file has no effect, because the argument {ARGUMENTS[key]} replaces it, also by its default; pass"
        f" {ARGUMENTS[key]}={value!r}"
        for key, value in given.in_file.items()
        if key in ARGUMENTS and key not in (FLIP.key, "mechanism.kind") and key not in caller
        if value_of(base, key) != value_of(config, key)
    ]
    if base.mechanism.flip_probability != config.mechanism.flip_probability:
        sentences.append(
            f"{FLIP.key} of the file has no effect, because epsilon= replaces it, also by its default; pass epsilon=,"
            f" or give `simulate` flip={base.mechanism.flip_probability!r}"
        )
    return sentences


def _with_values(config: Config, values: dict[str, Any]) -> Config:
    """Replaces values by their keys. Those of one section change together, because they are checked together."""
    sections: dict[str, dict[str, Any]] = {}
    for key, value in values.items():
        section, _, name = key.partition(".")
        sections.setdefault(section, {})[name] = value
    changed = {name: msgspec.structs.replace(getattr(config, name), **changes) for name, changes in sections.items()}
    return msgspec.structs.replace(config, **changed)
