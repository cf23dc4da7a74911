"""Decides whether processes are forked or spawned, and how many peers share one.

Linux forks its processes. A fork is cheap, so each peer gets its own. Windows cannot fork, and the system libraries of
macOS are not safe after a fork. There each process is *spawned*: it is a new interpreter, which takes seconds to import
its code and ten times the memory of a fork. So the peers share a few processes there, unless the user says otherwise.
"""

import math
import os
import sys

from p2p_labeldp.config.fields import Default

VARIABLE = "P2P_LABELDP_SPAWN"
"""If this variable of the environment is 1, Linux spawns too. That is how the ordinary tests cover both ways."""
SPAWNED_BYTES = 130_000_000  # memory of a new interpreter with its imports, before it has peers
_FEWEST, _MOST = 2, 8  # shared processes. With one, no message would leave its process; more than eight gain little.


def spawns() -> bool:
    """Whether the launcher spawns the processes of a round, instead of forking them."""
    return sys.platform != "linux" or os.environ.get(VARIABLE, "") not in ("", "0")


def default_processes() -> int:
    """Returns the number of spawned processes that the peers share by default: one for each core, within limits."""
    return min(max(os.cpu_count() or 1, _FEWEST), _MOST)


def is_automatic(setting: int) -> bool:
    """Whether the peers share processes although the user has not set ``network.peers_per_process``."""
    return isinstance(setting, Default) and spawns()


def peers_per_process(peers: int, setting: int) -> int:
    """Returns the number of peers in each process, for a value of ``network.peers_per_process``."""
    return max(math.ceil(peers / default_processes()), 1) if is_automatic(setting) else int(setting)


def processes(peers: int, setting: int) -> int:
    """Returns the number of processes with peers, for a value of ``network.peers_per_process``."""
    return math.ceil(peers / peers_per_process(peers, setting))


def described(peers: int, processes: int) -> str:
    """Returns the end of the line that announces a round. It is empty if each peer has a process of its own."""
    return f"; the peers share {processes} process{'es' * (processes > 1)}" if processes < peers else ""
