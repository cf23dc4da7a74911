"""Keeps Compose from starting a round whose keys were used with a volume that is gone, as after ``down --volumes``.

Each party mounts a marker from the folder of the keys, and refuses a lost volume (``network.key_state``). But Compose
would restart that party, and the others would wait for it. So they all depend on one more container, which compares
every marker with its volume. If that fails, ``up`` starts no party and ends. The check has its own Compose file,
because scripts take each service of the main file for a party.
"""

from typing import Any

from p2p_labeldp.deployment.compose import shard_host
from p2p_labeldp.network.key_state import LOST_VOLUME, MARKER_VARIABLE, STAMP

FILE = "check.yaml"
MARKER = "secrets/{}.used"  # with the name of a service
_SUCCEEDED = {"condition": "service_completed_successfully"}
_SCRIPT = f"""\
for party in *; do
  if [ -f $party/used ] && [ -s $party/used ] && [ ! -e $party/state/{STAMP} ]; then set -- "$@" $party; fi
done
[ $# = 0 ] && exit 0
[ $# = 1 ] && lost="the volume of $1 is" || lost="$# volumes are"
echo "error: $lost gone, "'{LOST_VOLUME}' | fold -s -w 66 >&2
exit 2
"""


def add_to(document: dict[str, Any]) -> dict[str, Any]:
    """Adds the markers and the check to the content of a Compose file, and returns the content of ``FILE``."""
    document["include"] = [FILE]
    mounts = []
    for name, service in document["services"].items():
        marker = MARKER.format(name)
        service["volumes"].append(f"./{marker}:/used")
        service.setdefault("environment", {})[MARKER_VARIABLE] = "/used"
        service.setdefault("depends_on", [shard_host(0)])
        mounts.append(f"{name}-state:/parties/{name}/state:ro")
        mounts.append(f"./{marker}:/parties/{name}/used:ro")
    # The others depend on the check through the first shard, because Compose prints lines for each direct dependant.
    shard = document["services"][shard_host(0)]
    shard["depends_on"] = {"pause": _SUCCEEDED}
    isolated = {key: shard[key] for key in ("image", "pull_policy", "read_only", "cap_drop", "security_opt")} | {
        "user": "65533:65533",  # not the parties' user, who alone can read their state files
        "network_mode": "none",
        "healthcheck": {"disable": True},
        "tmpfs": ["/state"],  # in place of the image's volume
    }
    script = _SCRIPT.replace("$", "$$")  # Compose would fill in the variables
    check = isolated | {"volumes": mounts, "working_dir": "/parties", "entrypoint": ["sh", "-c", script]}
    # With --exit-code-from, Compose stops all running containers when the check ends. No party may be among them yet.
    pause = isolated | {"depends_on": {"check": _SUCCEEDED}, "attach": False, "entrypoint": ["sleep", "2"]}
    return {"services": {"check": check, "pause": pause}}
