"""Fits a round of processes into this computer.

A forked peer needs about twelve times the memory of a peer that shares its process. So if a process for each peer would
not fit, the peers share a few, as they always do where processes are spawned (``sharing``). A number that the user has
set is never changed. Throughout, ``setting`` is the value of ``network.peers_per_process``.
"""

import bisect
import logging
import math

from p2p_labeldp.config.changes import as_options
from p2p_labeldp.config.fields import ConfigDefault
from p2p_labeldp.engines import table
from p2p_labeldp.engines.processes import capacity, sharing
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.processes import machine_limits, uses_spawn
from p2p_labeldp.runtime.processes.machine_limits import MachineLimits
from p2p_labeldp.user_io.remedies import Wording, with_options

_RESOURCES = {
    "memory": "the free memory",
    "processes": "the limit on processes",
    "descriptors": "the limit on open files",
    "addresses": "the number of local addresses",
}

_log = logging.getLogger(__name__)


def peers_per_process(peers: int, setting: int) -> int:
    """Returns the number of peers in each process of a round that starts now, and logs it if a resource is short.

    Call it once for a round, because the free memory changes. A round that seems too large still starts, since its
    needs are estimates.
    """
    limits = machine_limits.read()
    wanted = sharing.peers_per_process(peers, setting)
    packed = _packed(limits, peers, setting)
    processes = math.ceil(peers / packed)
    if packed != wanted:
        _log.warning(
            "note: the %s peers share %d processes, because %s does not allow one for each; network.peers_per_process"
            " sets another number",
            f"{peers:,}",
            processes,
            shortage(limits, peers, wanted),
        )
    resource = shortage(limits, peers, packed)
    if resource and not uses_spawn():  # spawned processes have a warning of their own
        sharing_helps = shortage(limits, peers, ConfigDefault.ONE) is None
        remedy = "leave network.peers_per_process out" if sharing_helps else "lower data.peers, or use another engine"
        _log.warning(
            "warning: %s may not be enough for %s peers; if the round fails, %s", resource, f"{peers:,}", remedy
        )
    return packed


def expected_processes(peers: int, setting: int) -> int:
    """Returns in how many processes the peers would run now, for a display before ``peers_per_process`` decides it."""
    return math.ceil(peers / _packed(machine_limits.read(), peers, setting))


def shortage(limits: MachineLimits, peers: int, setting: int) -> str | None:
    """Names the resource that is too scarce for so many peers, as part of a sentence. None if they fit."""
    scarce = _scarce(limits, peers, _packed(limits, peers, setting))
    return _RESOURCES[scarce[0]] if scarce else None


def most_peers(limits: MachineLimits, setting: int, *, at_most: int) -> int:
    """Returns the largest number of peers that fit, up to ``at_most``."""
    return bisect.bisect(range(1, at_most + 1), False, key=lambda peers: shortage(limits, peers, setting) is not None)


def check_processes(
    engine: str, *, peers: int, packed: int, most: int = table.MAX_PROCESSES, needs_peers: bool = False
) -> None:
    """Refuses a table whose rows would be more than ``most`` processes, with ``packed`` peers in each.

    ``needs_peers`` says that the population engine would not help, because a setting would have no effect there.
    """
    processes = -(-peers // packed)
    if table.named(engine).has_processes and processes > most:
        unit = "peers on one computer" if sharing.is_automatic(packed) else "processes"
        problem = f"{peers} rows for training would be {processes} {unit}, more than {most}"
        remedies = with_options("; use {}", "--engine virtual" if needs_peers else "--engine population")
        for setting in settings_that_fit(peers=peers, packed=packed, most=most):
            remedies += Wording(f", or {' '.join(as_options([setting]))}", python=f", or {setting}")
        raise ConfigurationError(problem + remedies, field="engine")


def settings_that_fit(*, peers: int, packed: int, most: int = table.MAX_PROCESSES) -> list[str]:
    """Returns settings, each of which makes a round of too many processes small enough for this computer."""
    limits = machine_limits.read()
    settings = []
    shared = sharing.in_few_processes(peers)
    if shortage(limits, peers, shared) is None:
        settings.append(f"network.peers_per_process={shared}")
    fewer = most_peers(limits, packed, at_most=most)
    if fewer < most:
        fewer = fewer * 9 // 10  # so that they still fit if the free memory changes a little
    if fewer >= capacity.LEAST_PEERS:
        settings.append(f"data.peers={fewer}")
    return settings


def _packed(limits: MachineLimits, peers: int, setting: int) -> int:
    wanted = sharing.peers_per_process(peers, setting)
    if isinstance(setting, ConfigDefault) and {"memory", "processes"} & set(_scarce(limits, peers, wanted)):
        return sharing.in_few_processes(peers)
    return wanted


def _scarce(limits: MachineLimits, peers: int, packed: int) -> list[str]:
    """Returns the resources that do not suffice with ``packed`` peers in each process."""
    has_own_forks = packed == 1 and not uses_spawn()
    fits = capacity.of(limits, shared=None if has_own_forks else math.ceil(peers / packed))
    return [resource for resource, most in fits.by.items() if most < peers]
