"""Chooses the engine of ``run`` and ``federate`` if ``--engine`` is not given.

A round runs on real processes unless it is too large for them. It then runs on the fastest engine on which all given
settings keep their effect, and one note says so. Peers that leave stay on ``virtual`` as long as they fit there. An
engine that the user has named is never replaced.
"""

import math
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from p2p_labeldp.common_settings import SETTINGS
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.changes import as_options
from p2p_labeldp.config.fields import ConfigDefault
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS
from p2p_labeldp.engines import table
from p2p_labeldp.engines.processes import fitting, sharing
from p2p_labeldp.errors import TOO_LARGE_FOR_PEERS, ConfigurationError
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.results.mechanism_guarantees import RUN_BY_PEERS
from p2p_labeldp.runtime.processes import machine_limits
from p2p_labeldp.runtime.processes.machine_limits import MachineLimits
from p2p_labeldp.user_io.remedies import with_options

# Memory of a peer on the virtual engine, with a reserve. Against a malicious learner it calls its whole cluster.
_VIRTUAL_PEER_BYTES = 300_000
_CALLING_PEER_BYTES = 800_000


class EngineChoice(NamedTuple):
    """An engine, the configuration to run on it, and a note for the user if either is not the usual one."""

    engine: str
    config: Config
    note: str = ""


def chosen(request: JobRequest, use: Use, *, peers: int) -> tuple[str, JobRequest]:
    """Returns the engine of ``choose``, and the request for it. The listener hears why, and which keys it drops."""
    listener = request.listener
    engine, config, note = choose(request.settings, use, peers=peers, is_watched=listener.is_watching)
    if note:
        listener.notice(note)
    for key in unused_keys.lost_on(engine, config, replace(use, engine=table.DEFAULT), request.settings.given):
        listener.warn(f"{key} has no effect on the {engine} engine")
    return engine, request.with_config(config)


def depends_on_size(config: Config) -> bool:
    """Whether the rows must be counted to choose the engine. Small data sets are loaded while the processes start."""
    data = config.data
    return data.csv is not None or data.name in IMAGE_SETS or (data.peers or 0) > table.MAX_PROCESSES


def choose(settings: Resolved, use: Use, *, peers: int, is_watched: bool = False) -> EngineChoice:
    """Chooses the engine for so many peers. ``use`` names the command, and ``is_watched`` stands for ``--dashboard``.

    Raises:
        ConfigurationError: The settings need an engine on which the peers do not fit into this computer.
    """
    config = settings.config
    setting = config.network.peers_per_process
    limits = machine_limits.read()
    exceeds_limit = config.data.csv is not None and peers > table.MAX_PROCESSES * setting
    if not exceeds_limit and _starts_as_processes(limits, peers, setting):
        return EngineChoice("processes", config)

    if is_watched or config.network.clock == "real":
        return _on_shared_processes(config, limits, peers, needed_by="--dashboard" if is_watched else "network.clock")

    engine = "population"
    note = f"{peers:,} peers are too many for a process each, so they run on the "
    given = settings.given
    most_virtual = _most_virtual_peers(config, limits)
    if keys := unused_keys.needing_peers(config, use, given):
        if peers > most_virtual:
            raise _too_little_memory(peers, most_virtual, needed_by=keys[0])
        engine = "virtual"
        note += f"virtual engine, which {keys[0]} needs"
    elif unused_keys.defaulting_to_peers(config, use, given) and peers <= most_virtual:
        engine = "virtual"
        note += "virtual engine"
    else:
        note += "population engine"
    that_fit = fitting.settings_that_fit(peers=peers, packed=setting)
    if that_fit and config.mechanism.kind in RUN_BY_PEERS:
        note += "; for real processes, use " + " or ".join(map(_as_typed, that_fit))
    return EngineChoice(engine, config, note)


def run_or_fall_back[T](run: Callable[[str], T], engine: str, request: JobRequest) -> T:
    """Calls ``run`` with the engine, or else with ``population``.

    Some limits of real peers, such as the size of a masked sum, show only when the clusters are known. That is still
    before any label is used.
    """
    try:
        return run(engine)
    except ConfigurationError as exc:
        if exc.code != TOO_LARGE_FOR_PEERS or not can_fall_back(engine, request):
            raise
        options = {setting.key: setting.option for setting in SETTINGS} | request.settings.names
        reason = f"{options.get(exc.field or '', exc.field)}: {exc.message}"
    request.listener.notice(f"the round runs on the population engine, because real peers refuse it ({reason})")
    return run("population")


def _as_typed(setting: str) -> str:
    return " ".join(as_options([setting]))


def can_fall_back(engine: str, request: JobRequest) -> bool:
    """Returns whether nobody watches, and all given settings that have an effect would keep it on ``population``."""
    lost = unused_keys.lost_on("population", request.config, Use("run", engine=engine), request.settings.given)
    return not (lost or request.listener.is_watching)


def _starts_as_processes(limits: MachineLimits, peers: int, setting: int) -> bool:
    """Whether the peers fit, or the user has asked for processes by saying how the peers share them."""
    return not isinstance(setting, ConfigDefault) or fitting.shortage(limits, peers, setting) is None


def _on_shared_processes(config: Config, limits: MachineLimits, peers: int, *, needed_by: str) -> EngineChoice:
    setting = config.network.peers_per_process
    packed = sharing.in_few_processes(peers)
    if not isinstance(setting, ConfigDefault) or fitting.shortage(limits, peers, packed):
        remedies = "".join(f", or {_as_typed(one)}" for one in fitting.settings_that_fit(peers=peers, packed=setting))
        raise ConfigurationError(
            f"given, which needs real processes, but {peers:,} peers are too many for them; leave it out{remedies}",
            field=needed_by,
        )
    shared = with_value(config, "network.peers_per_process", packed)
    note = (
        f"{peers:,} peers are too many for a process each, and {needed_by} needs real processes, so they share"
        f" {sharing.processes(peers, packed)}; the round is much faster without it"
    )
    return EngineChoice("processes", shared, note)


def _most_virtual_peers(config: Config, limits: MachineLimits) -> float:
    """Returns how many peers of the virtual engine fit into the free memory."""
    if limits.memory is None:
        return math.inf
    calls_all = config.exchange.adversary == "malicious" or config.exchange.mail
    return limits.memory // (_CALLING_PEER_BYTES if calls_all else _VIRTUAL_PEER_BYTES)


def _too_little_memory(peers: int, most: float, *, needed_by: str) -> ConfigurationError:
    return ConfigurationError(
        f"given, which needs peers that send messages, but the free memory is enough for only about {most:,} of"
        f" {peers:,}; leave it out, or choose fewer with " + with_options("{}", "--peers N"),
        field=needed_by,
    )
