"""Keeps Compose from starting a round whose keys were used with a volume that is gone, as after ``down --volumes``.

Each party mounts a marker from the folder of the keys, and refuses a lost volume (``network.key_state``). But Compose
would restart that party, and the others would wait for it. So they all depend on one more container, which compares
every marker with its volume. If that fails, ``up`` starts no party and ends. The check has its own Compose file,
because scripts take each service of the main file for a party.

The same container finds the file modes that a copy has lost. It must not get the keys, so one public file stands for
all that the parties read: ``deploy`` gives them the same mode, and a copy changes them alike.
"""

from collections.abc import Mapping
from typing import Any

from p2p_labeldp.deployment.compose import LEARNER, shard_host
from p2p_labeldp.deployment.guard_locks import UNGUARDED
from p2p_labeldp.network.key_state import MARKER_NEEDED_VARIABLE, MARKER_VARIABLE, SECOND_ROUND, STAMP
from p2p_labeldp.user_io.operator_commands import CONTINUE_VARIABLE, FETCH_VARIABLE, NEW_ROUND_VARIABLE, escaped

FILE = "check.yaml"
SERVICE = "check"
PASSED = {SERVICE: {"condition": "service_completed_successfully"}}  # as a service's ``depends_on``
MARKER = "secrets/{}.used"  # with the name of a service
GUARDS_FOLDER = "/state"  # Docker gives a new volume the mode of this folder in the image, to which all users may write
DESCRIPTION = """\
`check` ends `up` before any party starts if a volume is gone whose keys were or may have been used,
or if a copy of this folder has lost the file modes that the parties need."""

_SCRIPT = f"""\
say() {{ echo "$1" | fold -s -w 66; }}
denies() {{  # whether the file $1 denies the parties the permissions $2
  [ -n "$(find "$1" -type f ! -perm -00$2 ! \\( -user ${{PARTY_USER%:*}} -perm -${{2}}00 \\) \\
    ! \\( -group ${{PARTY_USER#*:}} -perm -0${{2}}0 \\))" ]
}}
exec >&2
others= wrong_modes=
denies {LEARNER}/public 4 && wrong_modes=1
why="gone, and the keys were used before"
for party in *; do
  if [ -e $party/state/{STAMP} ]; then
    others="$others $party"
  elif [ -d $party/state ] && [ ! -x $party/state ]; then  # not gone, only closed to this user; its party checks it
    others="$others $party"
  elif [ ! -f $party/used ]; then  # Docker puts a directory in the place of a deleted marker
    why="new, and without secrets/$party.used nobody knows whether the keys were used"
    set -- "$@" $party
  elif [ -s $party/used ]; then
    set -- "$@" $party
  else
    others="$others $party"
    denies $party/used 6 && wrong_modes=1
  fi
done
if [ $# = 0 ]; then
  [ -z "$wrong_modes" ] && exit 0
  say "error: the files have lost their modes, as in a copy, so no party starts."
  say "Run this in the folder of compose.yaml, and then 'up' again:"
  printf '  %s\\n' "chmod 700 secrets" "chmod 644 secrets/* $PUBLIC_FILE" "chmod 666 {MARKER.format("*")}"
  exit 2
fi
[ $# = 1 ] && lost="the volume of $1 is" || lost="$# volumes are"
say "error: $lost $why. So no party starts."
if [ -e {LEARNER}/state/{STAMP} ]; then
  # The other containers must run without the guards, because the first one fails this check too.
  [ -e "$GUARDS_FOLDER/{UNGUARDED}" ] || touch "$GUARDS_FOLDER/{UNGUARDED}"
  say "If the round is over, fetch its result:"
  printf '%s\\n' "${FETCH_VARIABLE}" | sed 's/^/  /'
  say "Otherwise, continue it with the other containers:"
  printf '  %s\\n' "${CONTINUE_VARIABLE} --no-deps$others"
fi
say "{SECOND_ROUND} If you accept that, deploy again:"
printf '%s\\n' "${NEW_ROUND_VARIABLE}" | sed 's/^/  /'
exit 2
"""


def add_to(document: dict[str, Any], commands: Mapping[str, str], *, public_file: str) -> dict[str, Any]:
    """Adds the markers and the check to the content of a Compose file, and returns the content of ``FILE``.

    A failed check prints some of the ``commands``, which are the variables of ``operator_commands``. It tests the mode
    of ``public_file``, a file of the deployment that has no secret. ``guard_services`` must complete both files.
    """
    document["include"] = [FILE]
    mounts = [f"./{public_file}:/parties/{LEARNER}/public:ro"]
    for name, service in document["services"].items():
        marker = MARKER.format(name)
        service["volumes"].append(f"./{marker}:/used")
        service.setdefault("environment", {}).update({MARKER_VARIABLE: "/used", MARKER_NEEDED_VARIABLE: "1"})
        service.setdefault("depends_on", [shard_host(0)])
        mounts.append(f"{name}-state:/parties/{name}/state:ro")
        mounts.append(f"./{marker}:/parties/{name}/used:ro")
    # The parties depend on the check through the first shard, because Compose prints lines for each direct dependant.
    document["services"][shard_host(0)]["depends_on"] = PASSED
    party_user = document["services"][LEARNER]["user"]
    variables = {"PARTY_USER": party_user, "PUBLIC_FILE": public_file, "GUARDS_FOLDER": GUARDS_FOLDER}
    check = isolated(document) | {
        "volumes": mounts,
        "working_dir": "/parties",
        "environment": {**variables, **commands},
        "entrypoint": ["sh", "-c", escaped(_SCRIPT)],
    }
    return {"services": {SERVICE: check}}


def isolated(document: dict[str, Any]) -> dict[str, Any]:
    """Returns the settings of a container that is no party. It runs the image of the shards."""
    shard = document["services"][shard_host(0)]
    return {key: shard[key] for key in ("image", "pull_policy", "read_only", "cap_drop", "security_opt")} | {
        "user": "65533:65533",  # not the parties' user, who alone can read their state files
        "network_mode": "none",
        "healthcheck": {"disable": True},
    }
