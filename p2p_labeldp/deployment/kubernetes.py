"""Writes the Kubernetes files: a Job for the peers, a headless service for their host names, and the learner's Job.

Each pod of peers sees only its own secrets; a Kubernetes node has the secrets of all pods that it runs. The learner's
state and result are in a volume claim. The pods of one Job cannot have separate claims, so the peers get a claim only
with a storage class that allows sharing. Otherwise their state exists as long as the pod: a crashed container resumes,
but a lost pod loses its record of which labels were released.

Every container runs with ``--exit-status``. SIGTERM then keeps its round and fails the container, so Kubernetes starts
it again, or replaces its pod. A pod without a claim must not be replaced, because its successor would not know which
labels were released. So when such a pod is deleted, a hook first makes its peers leave the round, which is a success.
"""

import math
import shlex
from typing import Any

from p2p_labeldp.deployment.compose import OPERATOR, learner_arguments, shard_options
from p2p_labeldp.deployment.plan import FIRST_PORT, INDEXES, LEARNER_PORT, Plan
from p2p_labeldp.deployment.plan import SECRET_BYTES as SECRET_BYTES
from p2p_labeldp.deployment.shard import encoded
from p2p_labeldp.errors import ConfigurationError

PEERS = "p2p-peers"
LEARNER = "p2p-learner"
READER = "p2p-result"
RESTARTS = 1_000_000  # Kubernetes adds up the restarts of all pods, and by default ends the whole Job after 6
USER = 10_001  # uid in the container image
_MILLICORES = 100  # requested by each pod

# Exit statuses that a new pod would repeat.
_INVALID_INPUT = [2]
_NO_REPORTS = [3, 4]
_SEND_SIGUSR1 = ("sh", "-c", "kill -USR1 1")  # the image has no program `kill`
END_ROUND = ("exec", f"job/{LEARNER}", "--", *_SEND_SIGUSR1)
"""Arguments of ``kubectl`` that end a waiting round."""
_HEALTH = (
    "import http.client as h; c = h.HTTPConnection(*'{0}'.split(':'), timeout=5); c.request('GET', '/healthz');"
    " raise SystemExit(c.getresponse().status != 200)"
)


def shard_host(index: int) -> str:
    """Returns the host name of a pod of peers, within the headless service."""
    return f"{PEERS}-{index}.{PEERS}"


def check(shards: int) -> None:
    """Refuses more containers of peers than an Indexed Job can have."""
    if shards > INDEXES:
        raise ConfigurationError(f"{shards} given; an Indexed Job can have at most {INDEXES}", field="--shards")


def peers(plan: Plan, *, image: str, storage_class: str | None = None) -> list[dict[str, Any]]:
    """Returns the peers' Kubernetes objects. The peers wait for the learner.

    With ``storage_class``, which must allow ReadWriteMany, each pod has its own folder in one volume claim.

    Raises:
        ConfigurationError: A shard is too large for a Secret, or peers of private updates have no storage class.
    """
    if plan.updates and storage_class is None:
        raise ConfigurationError(
            "missing; peers of private updates need lasting storage, because a new pod without their ledgers would"
            " spend their budgets again. Name a class with ReadWriteMany; `kubectl get storageclass` lists them",
            field="--storage-class",
        )
    count = len(plan.shards)
    shard_files = list(map(encoded, plan.shards))
    _check_secret_size(shard_files)
    secrets = [_secret(f"{PEERS}-{i}", f"shard-{i}.json", text) for i, text in enumerate(shard_files)]
    sources = [{"secret": {"name": f"{PEERS}-{i}"}} for i in range(count)]
    pod = _pod(
        PEERS,
        image=image,
        arguments=["shard", "/secrets/shard.json", *shard_options(plan)],
        mib=plan.shard_mib,
        port=FIRST_PORT,
        mounts=[
            {
                "name": "secrets",
                "mountPath": "/secrets/shard.json",
                "subPathExpr": "shard-$(JOB_COMPLETION_INDEX).json",
                "readOnly": True,
            }
        ],
        volumes=[{"name": "secrets", "projected": {"defaultMode": 0o440, "sources": sources}}],
    )
    pod["subdomain"] = PEERS
    field = {"fieldPath": "metadata.annotations['batch.kubernetes.io/job-completion-index']"}
    pod["containers"][0]["env"] = [{"name": "JOB_COMPLETION_INDEX", "valueFrom": {"fieldRef": field}}]
    # Peers are ready when they know other peers, so their addresses must resolve before.
    headless = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": {"app": PEERS}}
    service = _object("Service", PEERS, spec=headless)
    job = _job(PEERS, pod)
    job["spec"] |= {"completionMode": "Indexed", "completions": count, "parallelism": count}
    if storage_class is None:
        pod["containers"][0]["lifecycle"] = {"preStop": {"exec": {"command": [*_SEND_SIGUSR1]}}}
        return [service, *secrets, job]
    pod["containers"][0]["volumeMounts"][0]["subPathExpr"] = "shard-$(JOB_COMPLETION_INDEX)"
    objects = [*secrets, _keep_state(job, "ReadWriteMany", storage_class, final=_INVALID_INPUT), job]
    # Otherwise the delay before a new pod doubles with each failed pod of the whole Job, also with each drained one.
    job["spec"]["backoffLimitPerIndex"] = RESTARTS
    if plan.updates:  # nobody calls these peers
        del pod["subdomain"], pod["containers"][0]["ports"]
        return objects
    return [service, *objects]


def learner(plan: Plan, *, image: str, configuration: str, storage_class: str | None = None) -> list[dict[str, Any]]:
    """Returns the learner's Kubernetes objects. The learner waits for its quorum of peers.

    ``configuration`` is the text of the file ``plan.learner_file``. Without ``storage_class``, the volume claim has the
    default class of the Kubernetes cluster.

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
    end = shlex.join(("kubectl", *END_ROUND))
    pod = _pod(
        LEARNER,
        image=image,
        arguments=[*learner_arguments(plan, host=LEARNER), "--end-command", end, "--key", "/secrets/learner.key"],
        mib=plan.learner_mib,
        port=LEARNER_PORT,
        mounts=[
            {"name": "secrets", "mountPath": "/secrets", "readOnly": True},
            {"name": "round", "mountPath": f"/{plan.learner_file}", "subPath": plan.learner_file, "readOnly": True},
        ],
        volumes=[
            {"name": "secrets", "secret": {"secretName": LEARNER, "defaultMode": 0o440}},
            {"name": "round", "configMap": {"name": LEARNER}},
        ],
    )
    ports = [{"name": "peers", "port": LEARNER_PORT, "targetPort": LEARNER_PORT}]
    routing = {"selector": {"app": LEARNER}, "publishNotReadyAddresses": True, "ports": ports}
    service = _object("Service", LEARNER, spec=routing)
    config_map = _object("ConfigMap", LEARNER, data={plan.learner_file: configuration})
    job = _job(LEARNER, pod)
    claim = _keep_state(job, "ReadWriteOnce", storage_class, final=_INVALID_INPUT + _NO_REPORTS)
    return [service, _secret(LEARNER, "learner.key", plan.learner_key + "\n"), config_map, claim, job]


def reader(*, image: str) -> dict[str, Any]:
    """Returns a pod that only mounts the learner's claim, because ``kubectl cp`` refuses a pod that has ended."""
    pod = _pod(READER, image=image, arguments=["infinity"], mib=64, port=0, mounts=[], volumes=[])
    (container,) = pod["containers"]
    del container["ports"], container["livenessProbe"]
    container |= {"command": ["sleep"], "volumeMounts": [{"name": "state", "mountPath": "/state", "readOnly": True}]}
    state = {"name": "state", "persistentVolumeClaim": {"claimName": LEARNER, "readOnly": True}}
    return _object("Pod", READER, spec=pod | {"terminationGracePeriodSeconds": 1, "volumes": [state]})


def requested(plan: Plan) -> tuple[float, int]:
    """Returns the cores and the MiB of memory that the learner and all peers request together."""
    shards = len(plan.shards)
    return (shards + 1) * _MILLICORES / 1000, shards * (plan.shard_mib // 2) + plan.learner_mib // 2


def _object(kind: str, name: str, **fields: object) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}


def _check_secret_size(shard_files: list[str]) -> None:
    largest = max(len(text.encode()) for text in shard_files)
    if largest > SECRET_BYTES:
        enough = math.ceil(1.1 * len(shard_files) * largest / SECRET_BYTES)  # more shards have longer host names
        raise ConfigurationError(
            f"the file of a shard would have {largest} bytes, and a Secret can have {SECRET_BYTES}; use more shards,"
            f" such as {enough}",
            field="--shards",
        )


def _secret(name: str, key: str, text: str) -> dict[str, Any]:
    return _object("Secret", name, type="Opaque", stringData={key: text})


def _keep_state(job: dict[str, Any], access: str, storage_class: str | None, *, final: list[int]) -> dict[str, Any]:
    """Moves a Job's state into a volume claim, so that a new pod can resume it. Returns the claim.

    The exit statuses in ``final`` fail the Job.
    """
    name = job["metadata"]["name"]
    pod = job["spec"]["template"]["spec"]
    pod["volumes"][0] = {"name": "state", "persistentVolumeClaim": {"claimName": name}}
    pod["restartPolicy"] = "Never"  # a podFailurePolicy requires it
    job["spec"]["podFailurePolicy"] = {
        "rules": [
            {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]},
            {"action": "FailJob", "onExitCodes": {"operator": "In", "values": final}},
        ]
    }
    spec: dict[str, Any] = {"accessModes": [access], "resources": {"requests": {"storage": "5Gi"}}}
    if storage_class is not None:
        spec["storageClassName"] = storage_class
    return _object("PersistentVolumeClaim", name, spec=spec)


def _job(name: str, pod: dict[str, Any]) -> dict[str, Any]:
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": name, "labels": {"app": name}},
        "spec": {
            "backoffLimit": RESTARTS,
            "podReplacementPolicy": "Failed",  # never two pods with one key
            "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
        },
    }


def _pod(
    name: str,
    *,
    image: str,
    arguments: list[str],
    mib: int,
    port: int,
    mounts: list[dict[str, Any]],
    volumes: list[dict[str, Any]],
) -> dict[str, Any]:
    return {
        "restartPolicy": "OnFailure",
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
                # A command in the container, because the operator's listener is unsigned and only on loopback.
                "livenessProbe": {
                    "exec": {"command": ["python", "-IS", "-c", _HEALTH.format(OPERATOR)]},
                    "initialDelaySeconds": 120,
                    "periodSeconds": 30,
                    "timeoutSeconds": 10,
                },
                "volumeMounts": [
                    {"name": "state", "mountPath": "/state"},
                    {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  # in the container
                    *mounts,
                ],
            }
        ],
        "volumes": [{"name": "state", "emptyDir": {}}, {"name": "tmp", "emptyDir": {"medium": "Memory"}}, *volumes],
    }
