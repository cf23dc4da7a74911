"""Keeps Compose from starting a round whose keys were used with a volume that is gone, as after ``down --volumes``.

Each party mounts a marker from the folder of the keys, and refuses a lost volume (``network.key_state``). But Compose
would restart that party, and the others would wait for it. So they all depend on one more container, which compares
every marker with its volume. If that fails, ``up`` starts no party and ends. The check has its own Compose file,
because scripts take each service of the main file for a party.
"""

from collections.abc import Mapping
from typing import Any

from p2p_labeldp.deployment.compose import LEARNER, shard_host
from p2p_labeldp.deployment.operator_commands import FETCH_VARIABLE, NEW_ROUND_VARIABLE, escaped
from p2p_labeldp.network.key_state import MARKER_NEEDED_VARIABLE, MARKER_VARIABLE, SECOND_ROUND, STAMP

FILE = "check.yaml"
MARKER = "secrets/{}.used"  # with the name of a service
DESCRIPTION = """\
`check` ends `up` before any party starts if a volume is gone whose keys were or may have been used.
`pause` waits between the check and the parties. With --exit-code-from, Compose stops all running containers when the
check ends, and no party may be among them yet."""

_SUCCEEDED = {"condition": "service_completed_successfully"}
_SCRIPT = f"""\
say() {{ echo "$1" | fold -s -w 66; }}
exec >&2
others=
why="gone, and the keys were used before"
for party in *; do
  if [ -e $party/state/{STAMP} ]; then
    others="$others $party"
  elif [ ! -f $party/used ]; then  # Docker puts a directory in the place of a deleted marker
    why="new, and without secrets/$party.used nobody knows whether the keys were used"
    set -- "$@" $party
  elif [ -s $party/used ]; then
    set -- "$@" $party
  else
    others="$others $party"
  fi
done
[ $# = 0 ] && exit 0
[ $# = 1 ] && lost="the volume of $1 is" || lost="$# volumes are"
say "error: $lost $why. So no party starts."
if [ -e {LEARNER}/state/{STAMP} ]; then
  say "If the round is over, fetch its result:"
  printf '%s\\n' "${FETCH_VARIABLE}" | sed 's/^/  /'
  say "Otherwise, continue it with the other containers:"
  printf '  %s\\n' "$UP --no-deps$others"
fi
say "{SECOND_ROUND} If you accept that, deploy again:"
printf '%s\\n' "${NEW_ROUND_VARIABLE}" | sed 's/^/  /'
exit 2
"""


def add_to(document: dict[str, Any], commands: Mapping[str, str], *, up: str) -> dict[str, Any]:
    """Adds the markers and the check to the content of a Compose file, and returns the content of ``FILE``.

    ``up`` is the command that runs the Compose file. A failed check prints it, and the ``commands``, which are the
    variables of ``operator_commands``.
    """
    document["include"] = [FILE]
    mounts = []
    for name, service in document["services"].items():
        marker = MARKER.format(name)
        service["volumes"].append(f"./{marker}:/used")
        service.setdefault("environment", {}).update({MARKER_VARIABLE: "/used", MARKER_NEEDED_VARIABLE: "1"})
        service.setdefault("depends_on", [shard_host(0)])
        mounts.append(f"{name}-state:/parties/{name}/state:ro")
        mounts.append(f"./{marker}:/parties/{name}/used:ro")
    # The others depend on the check through the first shard, because Compose prints lines for each direct dependant.
    document["services"][shard_host(0)]["depends_on"] = {"pause": _SUCCEEDED}
    check = _isolated(document) | {
        "volumes": mounts,
        "working_dir": "/parties",
        "environment": {"UP": escaped(up), **commands},
        "entrypoint": ["sh", "-c", escaped(_SCRIPT)],
    }
    pause = after_check(document) | {"attach": False, "entrypoint": ["sleep", "2"]}
    return {"services": {"check": check, "pause": pause}}


def _isolated(document: dict[str, Any]) -> dict[str, Any]:
    """Returns the settings of a container that is no party. It runs the image of the shards."""
    shard = document["services"][shard_host(0)]
    return {key: shard[key] for key in ("image", "pull_policy", "read_only", "cap_drop", "security_opt")} | {
        "user": "65533:65533",  # not the parties' user, who alone can read their state files
        "network_mode": "none",
        "healthcheck": {"disable": True},
        "tmpfs": ["/state"],  # in place of the image's volume
    }


def after_check(document: dict[str, Any]) -> dict[str, Any]:
    """Returns the settings of such a container that starts only if the check has passed."""
    return _isolated(document) | {"depends_on": {"check": _SUCCEEDED}}
