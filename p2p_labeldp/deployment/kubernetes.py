"""Writes the Kubernetes files: a Job, a Secret and a volume claim for each shard and for the learner.

A kubelet fetches every Secret that one of its pods names, and the pods of one Job all name the same. That is why each
shard has a Job of its own: a node then gets only the keys and labels of the shards that it runs, and each shard can
have a claim of an ordinary storage class.

SIGTERM keeps a party's round and fails its container, so Kubernetes starts a new pod, which finds the round and the
record of released labels in the claim.

Two pods must never run with one key, because each would release the label. Three things prevent that:

- A Job replaces its pod only when that pod is known to have ended.
- All pods with one key mount the same claim, and a party locks its state file there. This matters if somebody creates
  a Job again while its old pod is still ending, because ReadWriteOnce admits several pods of one node.
- The names of Secrets and claims end with ``DeploymentPlan.tag``, so no pod gets one deployment's keys with another's
  claim.

For the same reason, ``CLEAN_UP`` leaves the claims. If the files are created again, their pods find the record there.
Nothing can stop the files once the claims or their namespace are deleted: a pod cannot mark a file on the operator's
computer, and a mark outside the namespace would need rights that a deployment does not have. So the printed line that
creates the peers also deletes their file.

Jobs and the result's pod have fixed names, for scripts. ``kubectl create`` skips a name that exists, so these can still
be those of an earlier deployment. The printed commands therefore use the label ``round`` and ``result_path``.
"""

import math
import shlex
from collections.abc import Mapping
from typing import Any

from p2p_labeldp.deployment.compose import RESULT, learner_arguments, shard_options
from p2p_labeldp.deployment.containers import FIRST_PORT, LEARNER_PORT, OPERATOR_PORT, DeploymentPlan
from p2p_labeldp.deployment.platform_limits import INDEXES
from p2p_labeldp.deployment.platform_limits import SECRET_BYTES as SECRET_BYTES
from p2p_labeldp.deployment.shard import encoded
from p2p_labeldp.errors import ConfigurationError

KEYS_FILE = "peers.yaml"
ABOUT_KEYS_FILE = """\
Contains their keys and examples. Delete this file as soon as `kubectl create` has accepted it.
Only the volume claims remember that the labels were released. If you create this file after deleting them or their
namespace, or in another namespace, every label is released a second time, without any warning."""
PEERS = "p2p-peers"
LEARNER = "p2p-learner"
READER = "p2p-result"
RESTARTS = 1_000_000  # by default, Kubernetes gives up a Job after 6 failed pods
USER = 10_001  # uid in the container image
_MILLICORES = 100  # requested by each pod
_LEARNER_GIB = 5
_PEERS_PER_GIB = 200  # SQLite lets the write-ahead log of each state file grow to 4 MiB
_NODE_TROUBLES = ("node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready")

# Exit statuses that a new pod would repeat.
_INVALID_INPUT = [2]
_NO_REPORTS = [3, 4]
_REFUSED = [5]
_SEND_SIGUSR1 = ("sh", "-c", "kill -USR1 1")  # the image has no program `kill`
END_ROUND = ("exec", f"job/{LEARNER}", "--", *_SEND_SIGUSR1)
"""Arguments of ``kubectl`` that end a waiting round."""
JOB_HAS_ENDED = "jsonpath=.status.conditions"
"""What ``kubectl wait`` waits for. A running Job has no condition, and ``condition=complete`` would miss a failure."""
_LABEL, _ROUND = "part-of", "p2p-round"  # of every object
CLEAN_UP = ("delete", "job,pod,service,secret,configmap", "-l", f"{_LABEL}={_ROUND}")
"""Arguments of ``kubectl`` that delete a deployment, except its claims."""

# The liveness probe must tell a hung party from a slow one, and it takes its CPU time from the party. It runs in the
# container, because the operator's listener is unsigned and only on loopback.
_PROBE = f"""\
import _socket  # much cheaper than socket or http.client
state = open('/proc/1/stat').read().split()[2]
if state in ('R', 'D'):  # it computes, or waits for a core or a disk
    raise SystemExit(0)
connection = _socket.socket()
connection.settimeout(30)
try:
    connection.connect(('127.0.0.1', {OPERATOR_PORT}))
except ConnectionRefusedError:  # it listens only during its round
    raise SystemExit(0)
connection.sendall(b'GET /healthz HTTP/1.0\\r\\n\\r\\n')
raise SystemExit(b' 200 ' not in connection.recv(1024))
"""


def shard_name(index: int) -> str:
    """Returns the name of a shard's Job."""
    return f"{PEERS}-{index}"


def shard_host(index: int) -> str:
    """Returns the host name of a pod of peers, within the headless service."""
    return f"{shard_name(index)}.{PEERS}"


def result_path(tag: str | None) -> str:
    """Returns the result's path in the pod of ``reader``. With a ``tag``, no other deployment's pod has that path."""
    return RESULT if tag is None else f"/p2p-{tag}/result"


def check(shards: int) -> None:
    """Refuses more containers of peers than a Kubernetes cluster can be expected to run."""
    if shards > INDEXES:
        raise ConfigurationError(
            f"{shards} given; it must be at most {INDEXES}, because each shard needs a pod and a volume",
            field="--shards",
        )


def peers(plan: DeploymentPlan, *, image: str, storage_class: str | None = None) -> list[dict[str, Any]]:
    """Returns the peers' Kubernetes objects. The peers wait for the learner.

    Without ``storage_class``, the volume claims have the default class of the Kubernetes cluster.

    Raises:
        ConfigurationError: A shard is too large for a Secret.
    """
    shard_files = list(map(encoded, plan.shards))
    _check_secret_size(shard_files)
    gib = math.ceil(plan.largest / _PEERS_PER_GIB)
    secrets, claims, jobs = [], [], []
    for index, text in enumerate(shard_files):
        name = f"{shard_name(index)}-{plan.tag}"
        secrets.append(_secret(name, plan.tag, f"shard-{index}.json", text))
        claims.append(_claim(name, plan.tag, gib=gib, storage_class=storage_class))
        jobs.append(_shard_job(plan, index, image=image, secret=name, claim=name))
    if plan.updates:  # nobody calls these peers
        return [*secrets, *claims, *jobs]
    # Peers are ready when they know other peers, so their addresses must resolve before.
    headless = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": {"app": PEERS}}
    return [_object("Service", PEERS, plan.tag, spec=headless), *secrets, *claims, *jobs]


def learner(
    plan: DeploymentPlan,
    *,
    image: str,
    configuration: str,
    storage_class: str | None = None,
    tagged: bool = False,
    commands: Mapping[str, str] | None = None,
) -> list[dict[str, Any]]:
    """Returns the learner's Kubernetes objects. The learner waits for its quorum of peers.

    ``configuration`` is the text of the file ``plan.learner_file``. Without ``storage_class``, the volume claim has the
    default class of the Kubernetes cluster. With ``tagged``, the names of the claim, Secret and ConfigMap end with
    ``plan.tag``, which ``reader`` then needs too. The learner gets the ``commands``, which are the variables of
    ``operator_commands``.

    Raises:
        ConfigurationError: ``configuration`` is too large for a ConfigMap.
    """
    if (size := len(configuration.encode())) > SECRET_BYTES:
        too_large = f"take {size} bytes, and a ConfigMap can have {SECRET_BYTES}"
        if plan.updates:
            remedy = "hold out fewer rows, or name a smaller public table"
            raise ConfigurationError(f"the learner's unprotected rows {too_large}; {remedy}", field="data.test_share")
        remedy = "use fewer clusters, or leave out columns"
        raise ConfigurationError(f"the centres of the clusters {too_large}; {remedy}", field="clusters.count")
    name = f"{LEARNER}-{plan.tag}" if tagged else LEARNER
    end = shlex.join(("kubectl", *END_ROUND))
    pod = _pod(
        LEARNER,
        image=image,
        claim=name,
        arguments=[*learner_arguments(plan, host=LEARNER), "--end-command", end, "--key", "/secrets/learner.key"],
        mib=plan.learner_mib,
        port=LEARNER_PORT,
        mounts=[
            {"name": "secrets", "mountPath": "/secrets", "readOnly": True},
            {"name": "round", "mountPath": f"/{plan.learner_file}", "subPath": plan.learner_file, "readOnly": True},
        ],
        volumes=[
            {"name": "secrets", "secret": {"secretName": name, "defaultMode": 0o440}},
            {"name": "round", "configMap": {"name": name}},
        ],
    )
    if commands:
        pod["containers"][0]["env"] = [{"name": variable, "value": value} for variable, value in commands.items()]
    ports = [{"name": "peers", "port": LEARNER_PORT, "targetPort": LEARNER_PORT}]
    routing = {"selector": {"app": LEARNER}, "publishNotReadyAddresses": True, "ports": ports}
    service = _object("Service", LEARNER, plan.tag, spec=routing)
    config_map = _object("ConfigMap", name, plan.tag, data={plan.learner_file: configuration})
    claim = _claim(name, plan.tag, gib=_LEARNER_GIB, storage_class=storage_class)
    job = _job(LEARNER, plan.tag, pod, app=LEARNER, final=_INVALID_INPUT + _NO_REPORTS)
    return [service, _secret(name, plan.tag, "learner.key", plan.learner_key + "\n"), config_map, claim, job]


def reader(*, image: str, tag: str | None = None) -> dict[str, Any]:
    """Returns a pod that only mounts the learner's claim, because ``kubectl cp`` refuses a pod that has ended."""
    claim = LEARNER if tag is None else f"{LEARNER}-{tag}"
    folders = ["/state"] if tag is None else ["/state", f"/p2p-{tag}"]
    pod = _pod(READER, image=image, claim=claim, arguments=["infinity"], mib=64, port=0, mounts=[], volumes=[])
    (container,) = pod["containers"]
    del container["ports"], container["livenessProbe"]
    container["command"] = ["sleep"]
    container["volumeMounts"] = [{"name": "state", "mountPath": folder, "readOnly": True} for folder in folders]
    state = {"name": "state", "persistentVolumeClaim": {"claimName": claim, "readOnly": True}}
    pod |= {"restartPolicy": "OnFailure", "terminationGracePeriodSeconds": 1, "volumes": [state]}
    return _object("Pod", READER, tag, spec=pod)


def requested(plan: DeploymentPlan) -> tuple[float, int]:
    """Returns the cores and the MiB of memory that the learner and all peers request together."""
    shards = len(plan.shards)
    return (shards + 1) * _MILLICORES / 1000, shards * (plan.shard_mib // 2) + plan.learner_mib // 2


def _object(kind: str, name: str, tag: str | None, **fields: object) -> dict[str, Any]:
    labels = {_LABEL: _ROUND} if tag is None else {_LABEL: _ROUND, "round": f"p2p-{tag}"}
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}


def _check_secret_size(shard_files: list[str]) -> None:
    largest = max(len(text.encode()) for text in shard_files)
    if largest > SECRET_BYTES:
        enough = math.ceil(1.1 * len(shard_files) * largest / SECRET_BYTES)  # more shards have longer host names
        raise ConfigurationError(
            f"the file of a shard would have {largest} bytes, and a Secret can have {SECRET_BYTES}; use more shards,"
            f" such as {enough}",
            field="--shards",
        )


def _secret(name: str, tag: str, key: str, text: str) -> dict[str, Any]:
    """Returns a Secret that is immutable, so that ``kubectl apply`` cannot take away the keys of a running round."""
    return _object("Secret", name, tag, type="Opaque", stringData={key: text}, immutable=True)


def _shard_job(plan: DeploymentPlan, index: int, *, image: str, secret: str, claim: str) -> dict[str, Any]:
    name = shard_name(index)
    items = [{"key": f"shard-{index}.json", "path": "shard.json"}]
    pod = _pod(
        PEERS,
        image=image,
        claim=claim,
        arguments=["shard", "/secrets/shard.json", *shard_options(plan)],
        mib=plan.shard_mib,
        port=FIRST_PORT,
        mounts=[{"name": "secrets", "mountPath": "/secrets", "readOnly": True}],
        volumes=[{"name": "secrets", "secret": {"secretName": secret, "defaultMode": 0o440, "items": items}}],
    )
    pod["hostname"] = name
    # The shards of a node are lost together. A strict rule could keep a pod from the only node that has its volume.
    evenly = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway"}
    pod["topologySpreadConstraints"] = [evenly | {"labelSelector": {"matchLabels": {"app": PEERS}}}]
    if plan.updates:
        del pod["containers"][0]["ports"]
    else:
        pod["subdomain"] = PEERS
    return _job(name, plan.tag, pod, app=PEERS, final=_INVALID_INPUT + _NO_REPORTS + _REFUSED)


def _claim(name: str, tag: str, *, gib: int, storage_class: str | None) -> dict[str, Any]:
    spec: dict[str, Any] = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": f"{gib}Gi"}}}
    if storage_class is not None:
        spec["storageClassName"] = storage_class
    return _object("PersistentVolumeClaim", name, tag, spec=spec)


def _job(name: str, tag: str, pod: dict[str, Any], *, app: str, final: list[int]) -> dict[str, Any]:
    """Returns a Job that replaces its pod until that succeeds, or ends with one of the exit statuses in ``final``."""
    rules = [
        {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]},
        {"action": "FailJob", "onExitCodes": {"operator": "In", "values": final}},
    ]
    labels = {"app": app, "round": f"p2p-{tag}"}
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": name, "labels": labels | {_LABEL: _ROUND}},
        "spec": {
            "backoffLimit": RESTARTS,
            "podReplacementPolicy": "Failed",  # never two pods with one key
            "podFailurePolicy": {"rules": rules},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
    }


def _pod(
    name: str,
    *,
    image: str,
    claim: str,
    arguments: list[str],
    mib: int,
    port: int,
    mounts: list[dict[str, Any]],
    volumes: list[dict[str, Any]],
) -> dict[str, Any]:
    return {
        "restartPolicy": "Never",  # a podFailurePolicy requires it
        # By default, a pod is evicted five minutes after its node was cut off. No successor may start while it could
        # still be running, so the eviction would only kill the pod at the moment when it can continue its round.
        "tolerations": [{"key": key, "operator": "Exists", "effect": "NoExecute"} for key in _NODE_TROUBLES],
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 10,
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": USER,
            "runAsGroup": USER,
            "fsGroup": USER,
            "fsGroupChangePolicy": "OnRootMismatch",  # otherwise each new pod opens the state files to its group
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [
            {
                "name": name,
                "image": image,
                "imagePullPolicy": "IfNotPresent",
                "args": arguments,
                "ports": [{"name": "peers", "containerPort": port}],
                "securityContext": {
                    "readOnlyRootFilesystem": True,
                    "allowPrivilegeEscalation": False,
                    "capabilities": {"drop": ["ALL"]},
                },
                "resources": {
                    "requests": {"memory": f"{mib // 2}Mi", "cpu": f"{_MILLICORES}m"},
                    "limits": {"memory": f"{mib}Mi"},
                },
                "livenessProbe": {
                    "exec": {"command": ["python", "-IS", "-c", _PROBE]},
                    "initialDelaySeconds": 120,
                    "periodSeconds": 30,
                    "timeoutSeconds": 120,
                },
                "volumeMounts": [
                    {"name": "state", "mountPath": "/state"},
                    {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  # in the container
                    *mounts,
                ],
            }
        ],
        "volumes": [
            {"name": "state", "persistentVolumeClaim": {"claimName": claim}},
            {"name": "tmp", "emptyDir": {"medium": "Memory"}},
            *volumes,
        ],
    }
