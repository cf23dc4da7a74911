"""Shows progress in Compose while many shards start, because ``up`` shows only the learner, which starts last.

The learner cannot start first. After a round that is over, it listens only for a minute to tell returning peers, and
many containers can need longer than that to start. So one more container counts the shards that have written their
markers (``volume_check``), until the learner has written its own. A marker is written once, so at a later ``up`` the
container only says what to expect.
"""

from typing import Any

from p2p_labeldp.deployment import needs, volume_check
from p2p_labeldp.deployment.compose import LEARNER
from p2p_labeldp.deployment.operator_commands import escaped

SERVICE = "start"
DESCRIPTION = f"`{SERVICE}` counts the shards that have started, because the learner starts last."

_SCRIPT = f"""\
set -- peers-*
echo "The learner starts after the $# shards, which can take minutes."
seconds=0 changed=0 before=0
until [ -s {LEARNER} ] || [ $((seconds - changed)) -ge 120 ]; do  # a party that fails writes no marker
  sleep 1
  seconds=$((seconds + 1)) started=0
  for marker; do [ -s $marker ] && started=$((started + 1)); done
  [ $started = $before ] || changed=$seconds before=$started
  [ $((seconds % 10)) != 0 ] || echo "$started of $# shards have started"
done
"""


def is_wanted(shards: int) -> bool:
    """Whether there are more shards than usual. The usual number starts within seconds."""
    return shards > needs.SHARDS


def service(document: dict[str, Any]) -> dict[str, Any]:
    """Returns the container that counts the shards of a Compose file. It gets no key, no volume and no network."""
    return volume_check.after_check(document) | {
        "volumes": [f"./{volume_check.MARKER.format(name)}:/markers/{name}:ro" for name in document["services"]],
        "working_dir": "/markers",
        "stop_signal": "SIGKILL",  # as the first process of a container, it would ignore SIGTERM
        "entrypoint": ["sh", "-c", escaped(_SCRIPT)],
    }
