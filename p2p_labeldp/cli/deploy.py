"""``deploy compose|k8s``: writes the files that start a learner and its peers in containers."""

from __future__ import annotations

import ipaddress
import math
import re
from collections.abc import Iterator
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, TypeAlias

import typer
from msgspec import structs
from typer.core import TyperGroup

from p2p_labeldp.cli.optional import update_source
from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.options.data_source import Overrides, TableOptions
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.options.shard_count import Platform, ShardCount
from p2p_labeldp.cli.output import next_commands, planned_effort
from p2p_labeldp.cli.output.answers import Verbose
from p2p_labeldp.cli.output.new_file import warn_about_secrets
from p2p_labeldp.config import Config, locate, text_files
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.config.uses import Use
from p2p_labeldp.deployment import image_names, needs
from p2p_labeldp.deployment.shard import ShardContent, read_content
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.runtime.processes import machine_limits
from p2p_labeldp.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.deployment.plan import Plan

HELP = """\
The files contain a new key and the example of every peer. So use this only for trials, or if one owner holds all
examples. With several owners, each one runs `peer` with a key of its own.

A table is read as by `run`. The learner gets its clusters, classes and how its columns are read, but no label.
A fifth of the rows gets no peer. They are written to held-out.csv, on which `predict` tests the model.

If the configuration or --set has a key of `updates`, the containers run private updates, which keep the features
private too. A table and --epsilon are then read as by `federate`, and the learner gets the held-out rows only.

Example:

\b
    p2p-labeldp deploy compose patients.csv --label diagnosis --epsilon 1 --out round
    docker compose -f round/compose.yaml up
"""

COMPOSE_HELP = """Write a Docker Compose file for one machine.

Writes compose.yaml, the learner's settings, secrets/, which only its owner can read, and image/, from which `docker
compose up` builds the images. Prints the next commands. Says how much memory and time the round needs, and warns if
that is too much for this computer. Refuses more containers than Compose, a bridge network or the subnet allows.

Examples:

\b
    p2p-labeldp deploy compose patients.csv --label diagnosis --epsilon 1 --out round
    p2p-labeldp deploy compose breast-cancer --peers 100 --shards 8 --out round
    p2p-labeldp deploy compose patients.csv --label diagnosis --cluster-size 30 --out round
    p2p-labeldp deploy compose patients.csv --label diagnosis --set updates.central_epsilon=2 --out run
"""

K8S_HELP = """Write the files for a Kubernetes cluster.

Writes peers.yaml and learner.yaml, which contain secrets, result.yaml, and image/ for `docker build`. Prints the next
commands. The cluster needs a default storage class, and a registry from which it pulls the image: give the image's name
there with --image.

Examples:

\b
    p2p-labeldp deploy k8s patients.csv --label diagnosis --image registry.example/p2p-labeldp:1 --out round
    p2p-labeldp deploy k8s breast-cancer --peers 400 --shards 8 --out round
"""


class _Platforms(TyperGroup):
    """The command ``deploy``. Typer suggests only similar names, and ``k8s`` is not similar to what it stands for."""

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        if args[0].lower().startswith("kube"):
            ctx.fail(f"No such command {args[0]!r}; use `deploy k8s`")
        return super().resolve_command(ctx, args)


app = typer.Typer(cls=_Platforms, help=HELP, rich_markup_mode=None, add_completion=False)

Configuration: TypeAlias = data_source.Configuration
Peers: TypeAlias = Annotated[
    int | None, typer.Option(metavar="N", help="Number of peers, one example each. Default: all training rows.")
]
Shards: TypeAlias = Annotated[
    int | None,
    typer.Option(
        metavar="M",
        help=f"Number of containers for the peers. Default: {needs.SHARDS}, or more if a lost one would end the"
        " round or their Kubernetes Secrets need it; with --peers, one each if so many can run without a warning.",
    ),
]
Out: TypeAlias = Annotated[str, typer.Option(metavar="DIR", help="New or empty directory for the files.")]
Examples: TypeAlias = Annotated[
    str | None,
    typer.Option(
        metavar="DIR",
        help="Directory with 0.json, 1.json, ... as `peer` reads them. Default: rows of the data set, for a trial.",
    ),
]
Image: TypeAlias = Annotated[
    str, typer.Option(metavar="IMAGE", help="Image of the containers. Compose builds one only if this is not given.")
]
ShardImage: TypeAlias = Annotated[
    str | None,
    typer.Option(
        metavar="IMAGE",
        help="Smaller image for the peers. Default: --image; in Compose without --image, p2p-labeldp-shard.",
    ),
]


@app.command("compose", help=COMPOSE_HELP)
@grouped("table", TableOptions, after="overrides")
def compose(
    configuration: Configuration = None,
    peers: Peers = None,
    out: Out = ...,  # type: ignore[assignment]  # required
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
    *,
    shard_image: ShardImage = None,
    verbose: Verbose = False,
    table: TableOptions,
    context: typer.Context = None,  # type: ignore[assignment]  # typer passes it; other callers need not
) -> None:
    from p2p_labeldp.cli.options import images
    from p2p_labeldp.cli.output import planned_round
    from p2p_labeldp.deployment import compose as composing
    from p2p_labeldp.deployment.files import as_yaml, secrets_owner, write
    from p2p_labeldp.deployment.plan import check_machine

    machine = machine_limits.read()
    memory_mib = machine.memory >> 20 if memory is None and machine.memory is not None else memory

    def check(peers: int, shards: int, updates: bool) -> None:
        # Too many containers for the memory are a mistake that is easily mended. Too many peers only get a warning.
        with_usual_shards = needs.total_mib(peers=peers, shards=needs.SHARDS, updates=updates)
        limit = memory_mib if memory_mib is not None and with_usual_shards <= memory_mib else None
        check_machine(peers=peers, shards=shards, memory_mib=limit, subnet=_network(subnet), updates=updates)

    def warns(peers: int, shards: int, updates: bool) -> bool:
        needed_mib = needs.total_mib(peers=peers, shards=shards, updates=updates)
        lacks_memory = memory_mib is not None and needed_mib > memory_mib
        return lacks_memory or bool(_about_neighbours(shards, updates=updates, this_one=memory is None))

    _check_images(image, shard_image)
    platform = Platform(learner=composing.LEARNER, shard_host=composing.shard_host, check=check, warns=warns)
    plan, chosen, settings = _plan(
        configuration, table, overrides, peers, shards, examples, platform, brief=not verbose
    )
    uid, gid = secrets_owner()
    used = images.for_compose(image, shard_image, updates=plan.updates, is_typed=images.is_typed(context))
    document = composing.document(
        plan, image=used.learner, shard_image=used.shards, built=used.built, user=f"{uid}:{gid}", subnet=subnet
    )
    what = f"{plan.peers} peers in {len(plan.shards)} containers, and a learner"
    with _long_step("writing the files"):
        text = as_yaml([document], heading=f"{what}. Written by `p2p-labeldp deploy compose`.")
        held_out = _held_out(plan, chosen, examples)
        public = {"compose.yaml": text, **used.files}
        secret = composing.secrets(plan) | held_out
        (secret if plan.updates else public)[composing.learner_path(plan)] = settings
        write(out, public=public, secret=secret)
    scored = _note_files(out, plan, chosen, held_out)
    if about_clusters := planned_effort.about_clusters(plan, cores=machine.cores):
        _note(about_clusters)
    warnings = [*_about_losses(plan, chosen), *plan.warnings, *_about_machine(plan, this_one=memory is None)]
    if warning := planned_effort.warning_for_compose(plan, cores=machine.cores, memory_mib=memory_mib):
        warnings.append(warning)
    effort = planned_effort.summary(plan, cores=machine.cores)
    planned_round.show(
        plan,
        chosen,
        written=f"{Path(out, 'compose.yaml')}: {what}. {effort}",
        secrets=f"{Path(out, 'secrets')} has",
        warnings=warnings,
        steps=next_commands.with_compose(out, table=scored, builds=bool(used.built)),
        ending=next_commands.ending(out, kubernetes=False),
        verbose=verbose,
    )


@app.command("k8s", help=K8S_HELP)
@grouped("table", TableOptions, after="storage_class")
def k8s(
    configuration: Configuration = None,
    peers: Peers = None,
    out: Out = ...,  # type: ignore[assignment]  # required
    shards: Shards = None,
    examples: Examples = None,
    image: Image = "p2p-labeldp",
    overrides: Overrides = None,
    storage_class: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="Storage class of the volumes. Default: that of the cluster."),
    ] = None,
    *,
    shard_image: ShardImage = None,
    verbose: Verbose = False,
    table: TableOptions,
) -> None:
    _check_images(image, shard_image)
    if storage_class is not None and not re.fullmatch(r"[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?", storage_class):
        raise ConfigurationError(
            f"{storage_class[:80]!r} given; `kubectl get storageclass` lists the names", field="--storage-class"
        )
    from p2p_labeldp.cli.output import planned_round
    from p2p_labeldp.deployment import build_context, kubernetes
    from p2p_labeldp.deployment.files import as_yaml, write
    from p2p_labeldp.deployment.plan import IMAGE, SHARD_IMAGE

    platform = Platform(
        learner=kubernetes.LEARNER,
        shard_host=kubernetes.shard_host,
        check=lambda _peers, shards, _updates: kubernetes.check(shards),
        file_bytes=kubernetes.SECRET_BYTES,
        shards_return=True,
    )
    plan, chosen, settings = _plan(
        configuration, table, overrides, peers, shards, examples, platform, brief=not verbose
    )
    what = f"{plan.peers} peers in {len(plan.shards)} pods"
    of_size = {} if chosen.clusters.size is None else {"clusters.count": "--cluster-size"}
    with _long_step("writing the files"), renaming_field(of_size):
        of_peers = kubernetes.peers(plan, image=shard_image or image, storage_class=storage_class)
        of_learner = kubernetes.learner(plan, image=image, storage_class=storage_class, configuration=settings)
        reader = as_yaml([kubernetes.reader(image=image)], heading="For `kubectl cp`. Create it after the round.")
        secret = {
            "peers.yaml": as_yaml(of_peers, heading=f"{what}. Contains their keys and examples."),
            "learner.yaml": as_yaml(of_learner, heading="The learner. Contains its key."),
        }
        held_out = _held_out(plan, chosen, examples)
        write(
            out,
            public={"result.yaml": reader, **build_context.in_deployment(build_context.files())},
            secret=secret | held_out,
        )
    scored = _note_files(out, plan, chosen, held_out)
    images = {image: IMAGE}
    images.setdefault(shard_image or image, IMAGE if plan.updates else SHARD_IMAGE)  # private updates need SciPy
    cores, mib = kubernetes.requested(plan)
    _note_nodes(plan)
    if about_clusters := planned_effort.about_clusters(plan, cores=machine_limits.read().cores):
        _note(about_clusters)
    if image == IMAGE:
        _note(
            f"no registry has the image {IMAGE}, so load it into every node after the build, as `kind load docker-image"
            f" {IMAGE}` does, or write the files again with --image REGISTRY/{IMAGE}:1"
        )
    warnings = [*_about_losses(plan, chosen), *plan.warnings]
    if warning := planned_effort.warning_for_kubernetes(plan):
        warnings.append(warning)
    effort = planned_effort.summary(plan, cores=machine_limits.read().cores)
    requests = f" Together they request {cores:g} cores and {mib:,} MiB." if verbose else ""
    planned_round.show(
        plan,
        chosen,
        written=f"{out}: {what}, and a learner. {effort}{requests}",
        secrets=f"{Path(out, 'peers.yaml')} has",
        warnings=warnings,
        steps=next_commands.with_kubernetes(out, table=scored, longest_seconds=plan.longest_seconds, images=images),
        ending=next_commands.ending(out, kubernetes=True),
        verbose=verbose,
    )


def _plan(
    configuration: str | None,
    table: TableOptions,
    overrides: list[str] | None,
    peers: int | None,
    shards: int | None,
    examples: str | None,
    platform: Platform,
    *,
    brief: bool,
) -> tuple[Plan, Config, str]:
    """Reads the data, and returns the plan, its configuration, and the text of the learner's file.

    With ``brief``, many notes on how columns are read become one line.
    """
    from p2p_labeldp import experiment
    from p2p_labeldp.cli.output import table_notes
    from p2p_labeldp.deployment import plan as planning
    from p2p_labeldp.experiment import config_checks, public_round

    shortcuts = {"data.peers": ("--peers", peers)}
    fields = {} if peers is None else {"data.peers": "--peers"}
    if shards is None:
        fields["--shards"] = "--shards (not given)"
    shard_count = ShardCount(platform=platform, given=shards, one_for_each_peer=peers is not None)
    with renaming_field(fields):
        source = table.subject(configuration, seed=None, overrides=overrides, deployed=True, shortcuts=shortcuts)
    if update_source.is_asked_for(source):
        source = update_source.for_updates(source, table, overrides or (), shortcuts)
        source.check_keys(Use("deploy", "updates"))
        with renaming_field(fields):
            source = replace(source, options={**source.options, **fields})
            return _plan_updates(source, shard_count, examples, brief=brief)
    source.check_keys(Use("deploy"))
    chosen = source.config
    config_checks.check_run_by_peers(chosen)  # before a table is read and clustered
    if "topology.kind" in source.given:  # its effect would be easy to miss, because it is only in the secret files
        _note(f"topology.kind {source.config.topology.kind!r} chooses the contacts in the files of the shards")
    else:  # on a random graph, thousands of peers would not find their clusters in time
        chosen = structs.replace(chosen, topology=structs.replace(chosen.topology, kind="seeds"))
    with renaming_field({**source.options, **fields}):
        if source.own and source.fixed:
            table_notes.read_aloud(chosen, say=True, brief=brief)
        elif source.own:
            chosen, _ = table_notes.chosen_clusters(
                chosen, seed=None, fixed=False, say=True, brief=brief, file_bytes=platform.file_bytes
            )
        else:
            table_notes.warn_of_revealing_columns(chosen)
        public_round.warn_of_configured_table(chosen, layout.say)
        peers = peers or len(experiment.split_of(chosen, seed=None).train_labels)
        hosts = shard_count.hosts(peers=peers, updates=False)
        with _long_step("planning the round and making its keys"):
            plan = planning.make(
                chosen,
                peers=peers,
                hosts=hosts,
                learner=platform.learner,
                examples=_read_examples(examples, peers),
                settings=source.changes,
                cores=machine_limits.read().cores,
                has_fixed_count=source.fixed,
                shards_return=platform.shards_return,
                count_is_given="clusters.count" in source.given,
            )
    _note_shards(shard_count, plan)
    return plan, chosen, plan.public_round or text_files.read(locate(source.title), field="configuration")


def _plan_updates(
    source: data_source.Subject, shard_count: ShardCount, examples: str | None, *, brief: bool
) -> tuple[Plan, Config, str]:
    """Like ``_plan``, for private updates."""
    from p2p_labeldp.optional.updates import update_plan

    prepared = update_source.prepared(source, layout.say, brief=brief)
    peers = len(prepared.study)
    hosts = shard_count.hosts(peers=peers, updates=True)
    with _long_step("making the keys"):
        plan = update_plan.make(
            prepared,
            hosts=hosts,
            learner=shard_count.platform.learner,
            examples=_read_examples(examples, peers),
            shards_return=shard_count.platform.shards_return,
        )
    _note_shards(shard_count, plan)
    return plan, source.config, plan.public_round or ""


def _note_shards(shard_count: ShardCount, plan: Plan) -> None:
    if note := shard_count.note(peers=plan.peers, shards=len(plan.shards)):
        _note(note)


def _read_examples(directory: str | None, peers: int) -> list[ShardContent] | None:
    if directory is None:
        return None
    return [read_content(str(Path(directory, f"{i}.json")), field="--examples") for i in range(peers)]


def _held_out(plan: Plan, chosen: Config, examples: str | None) -> dict[str, str]:
    """Returns the file with the held-out rows of a table by its name, or nothing if the learner can do without."""
    from p2p_labeldp.deployment.files import HELD_OUT, held_out_csv

    if plan.updates or chosen.data.csv is None or not chosen.data.test_share or examples is not None:
        return {}
    return {HELD_OUT: held_out_csv(chosen)}


def _note_files(out: str, plan: Plan, chosen: Config, held_out: dict[str, str]) -> str | None:
    """Says what the written files hold besides the round. Returns the table to suggest for ``predict``."""
    from p2p_labeldp import experiment

    warn_about_secrets(out)
    if not held_out:
        return chosen.data.csv
    file = str(Path(out, *held_out))
    share = f"{chosen.data.test_share:.0%}"
    purpose = f"in {file} with their true labels, which are not protected, so that `predict` can test the model"
    if chosen.data.peers is None:
        _note(f"{share} of the rows get no peer. They are {purpose}; --set data.test_share=0 deploys all")
    else:
        table = experiment.own_table(chosen)
        assert table is not None
        _note(f"{plan.peers:,} of {len(table.labels):,} labelled rows get a peer. Another {share} are {purpose}")
    return file


def _about_machine(plan: Plan, *, this_one: bool) -> Iterator[str]:
    """Yields the limits of the system that the containers would exceed. Another computer is taken to have defaults."""
    files = machine_limits.read().descriptors
    if this_one and files is not None and plan.open_files > files:
        yield (
            f"a container asks for {plan.open_files:,} open files, and the hard limit here is {files:,}; Docker cannot"
            " start it unless its own limit is higher"
        )
    if warning := _about_neighbours(len(plan.shards), updates=plan.updates, this_one=this_one):
        yield warning


def _about_neighbours(shards: int, *, updates: bool, this_one: bool) -> str | None:
    """Returns the warning for more containers than the kernel's ARP cache allows, or None."""
    entries = needs.neighbours(shards)
    limit = needs.neighbour_limit() if this_one else needs.USUAL_NEIGHBOURS
    if entries <= limit or updates:  # there, peers talk only to the learner
        return None
    return (
        f"the containers need {entries:,} entries in Linux's table of neighbours, and above {limit:,} connections"
        f" fail at random; use fewer shards, or run sysctl -w net.ipv4.neigh.default.gc_thresh3={2 * entries}"
    )


def _note_nodes(plan: Plan) -> None:
    """Says how many nodes the round needs to outlast one of them, and with which tolerated loss three are enough.

    The shards of a node are lost together. ``_about_losses`` warns if the round cannot even lose a single shard.
    """
    if plan.updates:
        return
    shards = len(plan.shards)
    spare = plan.spare_shards
    on_one_of_three = math.ceil(shards / 3)
    loss = plan.losses.tolerated_loss_for(on_one_of_three) if spare < on_one_of_three else None
    for_three = "" if loss is None else f"3 nodes are enough with --set mechanism.tolerated_loss={loss:g}"
    if spare:
        _note(
            f"the round can do without {spare} of its {shards} shards, so to outlast a node that never returns, at most"
            f" {counted(spare, 'shard')} may run on each, which takes {math.ceil(shards / spare)} nodes"
            + (for_three and f"; {for_three}")
        )
    elif for_three:
        _note(f"to outlast a node that never returns, {for_three}")


def _about_losses(plan: Plan, chosen: Config) -> Iterator[str]:
    """Yields warnings if the round can do without fewer peers than it seems, or not without one of its shards."""
    from p2p_labeldp.experiment import config_checks, preparation

    if plan.updates:  # there, peers that leave cost only their own reports
        return
    yield from config_checks.majority_notes(preparation.with_deployed_adversary(chosen))
    shards = len(plan.shards)
    shards_needed = plan.shards_needed
    if shards_needed is None or shards < shards_needed:
        share = max(math.ceil(size / shards) / size for size in plan.cluster_sizes)
        remedies = [] if shards_needed is None else [f"use --shards {shards_needed} or more"]
        if plan.losses.tolerated_loss_for(1) is not None:
            remedies.append("raise the tolerated loss")
        remedy = ", or ".join(remedies) or "use more shards, and raise the tolerated loss"
        yield (
            f"one shard holds up to {share:.0%} of a cluster, and mechanism.tolerated_loss is {plan.tolerated_loss:g},"
            f" so losing a shard can spend labels without reports; {remedy}"
        )
    elif shards > 1 and plan.minimum_size is not None and (chosen.clusters.size or 0) >= USUAL_MINIMUM_SIZE:
        # A smaller size is its own minimum, and has a warning about delta.
        needed = math.ceil(plan.minimum_size * shards / (shards - 1))
        if plan.smallest_cluster < needed:
            more_peers = "" if plan.peers >= 2 * needed else f", with {2 * needed} peers or more"
            yield (
                f"if a shard never starts, clusters fall below the minimum size of {plan.minimum_size} and cannot"
                f" report; --cluster-size {needed} avoids that{more_peers}"
            )


def _long_step(what: str) -> AbstractContextManager[object]:
    from p2p_labeldp.cli.output import progress  # it imports the engines, which would slow the help down

    return progress.long_step(what)


def _note(text: str) -> None:
    layout.say(f"note: {text}")


def _check_images(image: str, shard_image: str | None) -> None:
    image_names.check(image, field="--image")
    image_names.check(shard_image or None, field="--shard-image")


def _network(subnet: str | None) -> ipaddress.IPv4Network | None:
    try:
        return None if subnet is None else ipaddress.IPv4Network(subnet)
    except ValueError as exc:
        raise ConfigurationError(
            f"{subnet!r} given; a network such as 10.9.0.0/24 is needed", field="--subnet"
        ) from exc
