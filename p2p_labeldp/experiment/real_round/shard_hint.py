"""Tells the operator of a deployment how to find a shard that has died. To the learner, such a shard only looks slow.

A shard that is killed, as for its memory, writes nothing to its log. So the hint begins with the status of the
containers. ``deploy`` puts both commands into the learner's environment.
"""

import os
from collections.abc import Callable

from p2p_labeldp.runtime import waiting

STATUS_VARIABLE = "P2P_LABELDP_SHARD_STATUS"  # deployments of 0.13.0 and before lack it
LOGS_VARIABLE = "P2P_LABELDP_SHARD_LOGS"


def say_once(say: Callable[[str], None], *, stalled_seconds: float) -> None:
    """Says the hint if the round has stalled for long enough, and has not said it before."""
    if stalled_seconds < waiting.QUIET_SECONDS:
        return
    if status := os.environ.pop(STATUS_VARIABLE, None):
        say(f"note: to see whether a shard has died (137 or OOMKilled means too little memory), run `{status}`")
    if logs := os.environ.pop(LOGS_VARIABLE, None):
        say(f"note: if a shard has failed, its error is shown by `{logs}`")
