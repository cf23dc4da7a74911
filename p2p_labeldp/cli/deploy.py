"""``deploy compose|k8s``: writes the files that start a learner and its peers in containers."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

from p2p_labeldp.cli.options.data_source import Overrides
from p2p_labeldp.cli.output.new_file import warn_about_secrets
from p2p_labeldp.errors import ConfigurationError, renaming_field

if TYPE_CHECKING:
    from p2p_labeldp.deployment.plan import Plan

HELP = """Write Docker Compose or Kubernetes files for one round.

The files contain a new key and the example of every peer. So use this only for trials, or if one owner holds all
examples. With several owners, each one runs `peer` with a key of its own.

Example:

\b
    p2p-labeldp deploy compose breast-cancer --peers 100 --shards 20 --out round
    docker compose --project-directory round --file round/compose.yaml up
"""

COMPOSE_HELP = """Write a Docker Compose file for one machine.

Writes compose.yaml, round.toml and secrets/, which only its owner can read. Refuses more containers than Compose, a
bridge network, the subnet or the memory allows.

Example:

\b
    p2p-labeldp deploy compose breast-cancer --peers 100 --shards 20 --out round
    docker compose --project-directory round --file round/compose.yaml up
    docker compose --project-directory round --file round/compose.yaml cp learner:/state/result result
"""

K8S_HELP = """Write the files for a Kubernetes cluster.

Both peers.yaml and learner.yaml contain secrets. They fit the API's schema, but have never been tried on a cluster. The
learner opens the round when it starts, so create it after the peers are ready.

Example:

\b
    p2p-labeldp deploy k8s breast-cancer --peers 400 --shards 40 --image registry.example/p2p-labeldp --out round
    kubectl create -f round/peers.yaml
    kubectl wait --timeout=10m --for=jsonpath='{.status.ready}'=40 job/p2p-peers
    kubectl create -f round/learner.yaml
"""

app = typer.Typer(help=HELP, rich_markup_mode=None, add_completion=False)

Configuration: TypeAlias = Annotated[str, typer.Argument(metavar="NAME|PATH", help="Configuration of the round.")]
Peers: TypeAlias = Annotated[int, typer.Option(metavar="N", help="Number of peers, one example each.")]
Shards: TypeAlias = Annotated[
    int | None, typer.Option(metavar="M", help="Number of containers for the peers. Default: one per peer.")
]
Out: TypeAlias = Annotated[str, typer.Option(metavar="DIR", help="New or empty directory for the files.")]
Examples: TypeAlias = Annotated[
    str | None,
    typer.Option(
        metavar="DIR",
        help="Directory with 0.json, 1.json, ... as `peer` reads them. Default: rows of the data set, for a trial.",
    ),
]
Image: TypeAlias = Annotated[str, typer.Option(metavar="IMAGE", help="Image that configs/deploy/build-image builds.")]


@app.command("compose", help=COMPOSE_HELP)
def compose(
    configuration: Configuration,
    peers: Peers,
    out: Out,
    shards: Shards = None,
    examples: Examples = None,
    image: Image = "p2p-labeldp",
    subnet: Annotated[
        str | None, typer.Option(metavar="NETWORK", help="Network of the containers, such as 10.9.0.0/24.")
    ] = None,
    memory: Annotated[
        int | None, typer.Option(metavar="MIB", help="Memory of the machine that runs it. Default: free memory here.")
    ] = None,
    overrides: Overrides = None,
) -> None:
    """Runs ``p2p-labeldp deploy compose``, which ``COMPOSE_HELP`` describes."""
    from p2p_labeldp.deployment import compose as composing
    from p2p_labeldp.deployment import plan as planning
    from p2p_labeldp.deployment.files import as_yaml, secrets_owner, write
    from p2p_labeldp.engines.processes import machine_limits

    limits = machine_limits.read()
    free_mib = None if limits.memory is None else limits.memory >> 20
    with _counted(shards):
        shards = peers if shards is None else shards
        planning.check_sizes(peers=peers, shards=shards)
        planning.check_machine(
            peers=peers, shards=shards, memory_mib=free_mib if memory is None else memory, subnet=_network(subnet)
        )
    hosts = [composing.shard_host(i) for i in range(shards)]
    plan = _plan(configuration, peers, hosts, composing.LEARNER, examples, overrides, limits.cores)
    uid, gid = secrets_owner()
    document = composing.document(plan, image=image, user=f"{uid}:{gid}", subnet=subnet)
    heading = f"{peers} peers in {shards} containers, and a learner. Written by `p2p-labeldp deploy compose`."
    write(
        out,
        public={"compose.yaml": as_yaml([document], heading=heading), "round.toml": _source(configuration)},
        secret=_secrets(plan),
    )
    warn_about_secrets(out)
    typer.echo(f"{out}/compose.yaml: {peers} peers in {shards} containers, and a learner")


@app.command("k8s", help=K8S_HELP)
def k8s(
    configuration: Configuration,
    peers: Peers,
    out: Out,
    shards: Shards = None,
    examples: Examples = None,
    image: Image = "p2p-labeldp",
    overrides: Overrides = None,
    storage_class: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="Storage class with ReadWriteMany. With it, peers outlast their pods."),
    ] = None,
) -> None:
    """Runs ``p2p-labeldp deploy k8s``, which ``K8S_HELP`` describes."""
    if storage_class is not None and not re.fullmatch(r"[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?", storage_class):
        raise ConfigurationError(
            f"{storage_class[:80]!r} given; `kubectl get storageclass` lists the names", field="--storage-class"
        )
    from p2p_labeldp.deployment import kubernetes
    from p2p_labeldp.deployment import plan as planning
    from p2p_labeldp.deployment.files import as_yaml, write
    from p2p_labeldp.engines.processes import machine_limits

    with _counted(shards):
        shards = peers if shards is None else shards
        planning.check_sizes(peers=peers, shards=shards)
        kubernetes.check(shards)
    hosts = [kubernetes.shard_host(i) for i in range(shards)]
    plan = _plan(configuration, peers, hosts, kubernetes.LEARNER, examples, overrides, machine_limits.read().cores)
    untried = "Fits the API's schema; never tried on a cluster. Contains secrets."
    peers_yaml = as_yaml(
        kubernetes.peers(plan, image=image, storage_class=storage_class),
        heading=f"{peers} peers in {shards} pods. {untried}",
    )
    learner_yaml = as_yaml(
        kubernetes.learner(plan, image=image, storage_class=storage_class, configuration=_source(configuration)),
        heading=f"The learner. Create it after the peers are ready: it opens the round when it starts. {untried}",
    )
    write(out, public={}, secret={"peers.yaml": peers_yaml, "learner.yaml": learner_yaml})
    warn_about_secrets(out)
    typer.echo(f"{out}/peers.yaml: {peers} peers in {shards} pods; then {out}/learner.yaml: the learner")


def _counted(shards: int | None) -> AbstractContextManager[None]:
    """Makes errors about ``--shards`` also name ``--peers`` when the number of shards defaults to that of peers."""
    return renaming_field({} if shards is not None else {"--shards": "--shards (not given, so --peers)"})


def _plan(
    configuration: str,
    peers: int,
    hosts: list[str],
    learner: str,
    examples: str | None,
    overrides: Sequence[str] | None,
    cores: float,
) -> Plan:
    from p2p_labeldp.deployment import plan as planning
    from p2p_labeldp.deployment.shard import read_content

    settings = list(overrides or [])
    with renaming_field({"data.peers": "--peers"}):
        chosen = planning.configured(configuration, peers=peers, settings=settings)
        files = None if examples is None else [str(Path(examples, f"{i}.json")) for i in range(peers)]
        held = None if files is None else [read_content(file, field="--examples") for file in files]
        return planning.make(
            chosen, peers=peers, hosts=hosts, learner=learner, examples=held, settings=settings, cores=cores
        )


def _network(subnet: str | None) -> ipaddress.IPv4Network | None:
    try:
        return None if subnet is None else ipaddress.IPv4Network(subnet)
    except ValueError as exc:
        raise ConfigurationError(
            f"{subnet!r} given; a network such as 10.9.0.0/24 is needed", field="--subnet"
        ) from exc


def _source(configuration: str) -> str:
    from p2p_labeldp.config import locate, text_files

    return text_files.read(locate(configuration), field="configuration")


def _secrets(plan: Plan) -> dict[str, str]:
    from p2p_labeldp.deployment.kubernetes import encoded

    shards = {f"secrets/shard-{i}.json": encoded(shard) for i, shard in enumerate(plan.shards)}
    return {"secrets/learner.key": plan.learner_key + "\n", **shards}
