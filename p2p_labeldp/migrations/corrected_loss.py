"""Lets a sweep or a measurement keep the corrected loss that it has got under the name ``plain``.

Up to version 0.15.0, the method ``plain`` meant the corrected loss for ``uniform_rr`` with logistic regression. Today
that is the method ``corrected``. It is still the default wherever ``plain`` was, so only a method that the user has
given must be translated. No stored file is changed.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

import msgspec

from p2p_labeldp.config import Config, config_hash
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.errors import warn_caller

if TYPE_CHECKING:
    from p2p_labeldp.measuring.row import Row

_EARLIER = re.compile(r"0\.(\d|1[0-5])\.")
_MECHANISM = "uniform_rr"
_MODEL = "logistic_regression"


def translated(config: Config) -> Config:
    """Returns the settings that train today as these did then."""
    had_loss = (config.mechanism.kind, config.learner.model, config.learner.method) == (_MECHANISM, _MODEL, "plain")
    return with_value(config, "learner.method", "corrected") if had_loss else config


def continues_sweep(paragraphs: Sequence[str], configs: Collection[Config]) -> bool:
    """Returns whether a sweep with these points continues an earlier one that needs ``translated``, and says so.

    Saved runs are known only by a digest, so the settings are read from the ``paragraphs`` that describe the sweeps.
    """
    if all(translated(config) == config for config in configs):
        return False
    for paragraph in paragraphs:
        settings = dict(re.findall(r"^(?:fixed|varied) +(\S+) = (.*)", paragraph, re.MULTILINE))
        needed = {"mechanism.kind": _MECHANISM, "learner.model": _MODEL, "learner.method": "plain"}
        is_earlier = re.search(f"^version +{_EARLIER.pattern}", paragraph, re.MULTILINE)
        if is_earlier and all(f'"{value}"' in settings.get(key, "") for key, value in needed.items()):
            _warn("sweep")
            return True
    return False


def of_measurement(config: Config, rows: Sequence[Row]) -> Config:
    """Returns the settings with which new rows get the same fit as the saved ``rows``, and says if they differ."""
    if not _continues_measurement(config, rows):
        return config
    _warn("measurement")
    return translated(config)


def measured_rows(config: Config, rows: Sequence[Row]) -> list[Row]:
    """Returns the saved rows of ``uniform_rr`` as a measurement with this ``config`` is to see them.

    Earlier rows get today's name of their method, and those that ``of_measurement`` has led to count as its own.
    """
    own = config_hash(config)
    added = config_hash(translated(config)) if _continues_measurement(config, rows) else own
    seen = []
    for row in rows:
        had_loss = row.learner_method == "plain" and config.learner.model == _MODEL and _EARLIER.match(row.version)
        method = "corrected" if had_loss else row.learner_method
        digest = own if row.config_hash == added else row.config_hash
        seen.append(msgspec.structs.replace(row, learner_method=method, config_hash=digest))
    return seen


def _continues_measurement(config: Config, rows: Sequence[Row]) -> bool:
    digest = config_hash(config)
    return translated(config) != config and any(
        row.config_hash == digest and _EARLIER.match(row.version) for row in rows
    )


def _warn(work: str) -> None:
    problem = f"this continues a {work} of an earlier version, in which plain gave {_MECHANISM} the method corrected"
    warn_caller([f"{problem}, so it does here too; for the ordinary loss, choose another directory"], UserWarning)
