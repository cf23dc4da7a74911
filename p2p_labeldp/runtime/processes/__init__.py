"""Runs parties as processes on one computer. The entry point is ``supervisor``.

``round_processes`` is the launcher's side of the processes, and ``peer_process`` is their own. ``local_round_clock`` is
their simulated clock. Linux forks them (``forked_processes``). Windows cannot fork, and the system libraries of macOS
are not safe after a fork. There each process is *spawned* as a new interpreter (``spawned_processes``).
"""

import os
import sys

SPAWN_VARIABLE = "P2P_LABELDP_SPAWN"
"""If this variable of the environment is 1, Linux spawns too. That is how the ordinary tests cover both ways."""
SPAWNED_BYTES = 130_000_000  # memory of a new interpreter with its imports, before it has peers


def uses_spawn() -> bool:
    """Whether the launcher spawns the processes of a round, instead of forking them."""
    return sys.platform != "linux" or os.environ.get(SPAWN_VARIABLE, "") not in ("", "0")
