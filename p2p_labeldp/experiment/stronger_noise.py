"""Decides between a flip probability and a target epsilon, if one has replaced the other in a private release.

``config.protection`` cannot compare the two, because the epsilon of a flip probability depends on the clusters and on
the number of classes. The flip probability protects more if it reaches the target in every cluster. No label is
released to find that out, and the answer depends on none.
"""

from collections.abc import Sequence

import msgspec
import numpy as np

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.common_settings import EPSILON, FLIP
from p2p_labeldp.config import Config, directions, protection
from p2p_labeldp.config.changes import EXCLUSIVE
from p2p_labeldp.config.origins import Origin, value_of
from p2p_labeldp.config.resolved import LostValue, Resolved
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.experiment import configured_data, default_count, fitted_clusters, preparation
from p2p_labeldp.mechanisms import kinds


def applied(
    resolved: Resolved, *, engine: str = "population", table: UserTable | None = None, classes: int | None = None
) -> Resolved:
    """Returns the settings with the lost flip probability or epsilon, if that protects more.

    Args:
        resolved: The settings.
        engine: The engine of a local run, which can limit the suggested number of clusters.
        table: The user's rows, in place of the configured data.
        classes: Their number, for a learner that has no labels.
    """
    for lost in resolved.lost:
        if _is_in_question(lost, resolved) and _protects_more(lost, resolved, engine, table, classes):
            resolved = _restored(resolved, lost)
    return resolved


def _is_in_question(lost: LostValue, resolved: Resolved) -> bool:
    if lost.key not in (FLIP.key, EPSILON.key) or not directions.is_allowed(lost.key, lost.value):
        return False
    if value_of(resolved.config, lost.key) is not None or resolved.entry.pipeline != "labels":
        return False
    if _is_lost_to_default(lost, resolved):  # `simulate` has released this for every run
        return lost.origin is Origin.FILE
    # Another mechanism has no flip probability, so an epsilon that was typed with it is meant to replace the file's.
    has_flips = resolved.config.mechanism.kind == kinds.RESAMPLING
    return resolved.is_private and has_flips and protection.can_be_restored(lost, resolved)


def _is_lost_to_default(lost: LostValue, resolved: Resolved) -> bool:
    return EXCLUSIVE[lost.key] not in resolved.given


def _protects_more(
    lost: LostValue, resolved: Resolved, engine: str, table: UserTable | None, classes: int | None
) -> bool:
    mechanism = resolved.config.mechanism
    noise = {FLIP.key: mechanism.flip_probability, EPSILON.key: mechanism.target_epsilon, lost.key: lost.value}
    with_flip = _with_noise(resolved.config, FLIP.key, noise[FLIP.key])
    sizes, classes = _sizes_and_classes(resolved._replace(config=with_flip), engine, table, classes)
    if lost.key == FLIP.key and lost.value > (classes - 1) / classes:  # no round can have it, so it stays replaced
        return False
    is_malicious = resolved.entry.deployed or with_flip.exchange.mail
    adversary = with_flip.exchange.adversary or ("malicious" if is_malicious else "curious")
    plans = planning.plan_rosters(
        sizes, noise[EPSILON.key], mechanism.tolerated_loss, num_classes=classes, rule=Rule.of(adversary)
    )
    flip_protects_more = all(noise[FLIP.key] >= plan.flip_probability for plan in plans)
    return flip_protects_more if lost.key == FLIP.key else not flip_protects_more


def _sizes_and_classes(
    resolved: Resolved, engine: str, table: UserTable | None, classes: int | None
) -> tuple[Sequence[int], int]:
    """Returns the sizes that the clusters can have, and the number of classes."""
    config = resolved.config
    smallest = [preparation.minimum_size(config)]  # nobody knows who will join a real round
    if classes is not None:
        return smallest, classes
    split = configured_data.split_of(config, seed=resolved.seed, table=table)
    names = split.label_space.classes
    if resolved.entry.deployed:
        return smallest, len(names)
    if default_count.is_suggested(resolved, engine=engine, table=table):
        config = default_count.with_suggested(config, engine=engine, seed=resolved.seed, table=table)
    seed = configured_data.PUBLIC_SEED if resolved.seed is None else resolved.seed
    clustered = fitted_clusters.fit(split.train_features, config.clusters, names, seed=seed)
    return np.unique(np.bincount(clustered.clusters)).tolist(), len(names)


def _with_noise(config: Config, key: str, value: float) -> Config:
    """Returns the configuration of resampling with a flip probability or a target epsilon, and without the other."""
    noise = {"flip_probability": None, "target_epsilon": None, key.removeprefix("mechanism."): value}
    settings = {"kind": kinds.RESAMPLING, "delta": None, "colluders": None, **noise}
    return msgspec.structs.replace(config, mechanism=msgspec.structs.replace(config.mechanism, **settings))


def _restored(resolved: Resolved, lost: LostValue) -> Resolved:
    """Puts a lost value in its rival's place. That fails for a flip probability beside a mechanism without one."""
    rival = EXCLUSIVE[lost.key]
    noise = {rival.removeprefix("mechanism."): None, lost.key.removeprefix("mechanism."): float(lost.value)}
    mechanism = msgspec.structs.replace(resolved.config.mechanism, **noise)
    without_rival = resolved._replace(
        origins={**resolved.origins, rival: Origin.DEFAULT},
        changes=tuple(change for change in resolved.changes if change.key != rival),
    )
    restored = protection.restored(without_rival, lost, msgspec.structs.replace(resolved.config, mechanism=mechanism))
    if _is_lost_to_default(lost, resolved):  # like a smaller epsilon of the file, it needs no warning
        return restored._replace(warnings=resolved.warnings)
    return restored
