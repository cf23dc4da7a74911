"""Tells the operator of a deployment what to do about a missing shard. To the learner, such a shard only looks slow.

Compose does not restart a shard that was stopped, so there the hint begins with ``up``. A shard that is killed, as for
its memory, writes nothing to its log, so the status of the containers comes before their logs. ``deploy`` puts these
commands into the learner's environment.
"""

import os
from collections.abc import Callable

from p2p_labeldp.runtime import waiting
from p2p_labeldp.user_io import operator_commands

STATUS_VARIABLE = "P2P_LABELDP_SHARD_STATUS"  # deployments of 0.13.0 and before lack it
LOGS_VARIABLE = "P2P_LABELDP_SHARD_LOGS"


def say_once(say: Callable[[str], None], *, stalled_seconds: float) -> None:
    """Says the hint if the round has stalled for long enough, and has not said it before."""
    if stalled_seconds < waiting.QUIET_SECONDS:
        return
    status = os.environ.pop(STATUS_VARIABLE, None)
    logs = os.environ.pop(LOGS_VARIABLE, None)
    if (status or logs) and (up := operator_commands.compose_up()):
        say(f"note: if shards are missing, start them again with `{up}`")
    if status:
        say(f"note: to see whether a shard has died (137 or OOMKilled means too little memory), run `{status}`")
    if logs:
        say(f"note: if a shard has failed, its error is shown by `{logs}`")
