"""Runs parties as processes on one computer. The entry point is ``supervisor``.

``round_processes`` is the launcher's side of the processes, and ``peer_process`` is their own. ``local_round_clock`` is
their simulated clock. Linux forks them (``forked_processes``). Windows cannot fork, and the system libraries of macOS
are not safe after a fork. There each process is *spawned* as a new interpreter (``spawned_processes``).

- ``forking``: the *zygote*, which imports the code once and forks all parties; ``batches`` hands it the peers' data
- ``round_start``: starts the round when every peer listens; ``orders``: the launcher's commands to a process
- ``event_pipe``: carries the events to the launcher; ``pipes``: what a child inherits, on every system
- ``process_table``: one row of shared memory for each process; ``bad_network``: the faults that all of them inject
- ``parent_death``: ends processes with their parent
- ``loopback_addresses``: the addresses of the peers; ``machine_limits``: the resources of this computer
"""

import os
import sys

SPAWN_VARIABLE = "P2P_LABELDP_SPAWN"
"""If this variable of the environment is 1, Linux spawns too. That is how the ordinary tests cover both ways."""
SPAWNED_BYTES = 130_000_000  # memory of a new interpreter with its imports, before it has peers


def uses_spawn() -> bool:
    """Whether the launcher spawns the processes of a round, instead of forking them."""
    return sys.platform != "linux" or os.environ.get(SPAWN_VARIABLE, "") not in ("", "0")
