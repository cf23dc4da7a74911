"""Estimates how long real peers take, so that a command can announce long work before it begins."""

import math
from dataclasses import dataclass

from p2p_labeldp.engines import table
from p2p_labeldp.user_io.wording import counted


@dataclass(frozen=True, slots=True, kw_only=True)
class _Costs:
    """Rough CPU seconds of a round on one core, measured with ``benchmarks/measuring.py peer-costs``.

    Args:
        peer: For each peer.
        pair: For each ordered pair of members of a cluster, because every member reads the record of every other.
        call: The same in addition, under the malicious rule.
    """

    peer: float
    pair: float
    call: float


_VIRTUAL = _Costs(peer=0.005, pair=2e-5, call=2.2e-4)
_PROCESSES = _Costs(peer=0.2, pair=1e-4, call=5e-3)


def cluster_seconds(size: float, *, engine: str, adversary: str | None) -> float:
    """Returns the CPU seconds for one cluster of real peers. A busy or slow computer can take twice as long."""
    costs = _PROCESSES if table.named(engine).has_processes else _VIRTUAL
    pair = costs.pair + (costs.call if adversary == "malicious" else 0)
    return size * (costs.peer + (size - 1) * pair)


def roughly(seconds: float) -> str:
    """Returns an estimate in whole minutes or hours."""
    minutes = math.ceil(seconds / 60)
    return counted(minutes, "minute") if minutes < 120 else counted(round(minutes / 60), "hour", separators=True)
