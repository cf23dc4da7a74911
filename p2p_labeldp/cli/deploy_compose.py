"""``deploy compose``: writes a round for Docker Compose on one machine. ``usage/deploy.py`` has its options."""

import ipaddress
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from p2p_labeldp.cli.deploy_planning import Planned, note_files, plan_round
from p2p_labeldp.cli.options.shard_count import Platform
from p2p_labeldp.cli.output import deployment_steps, next_commands, planned_effort, planned_round, progress
from p2p_labeldp.cli.output.table_notes import note
from p2p_labeldp.cli.usage.deploy import ComposeOptions
from p2p_labeldp.deployment import build_context, compose, files, guard_services, needs, volume_check
from p2p_labeldp.deployment.containers import IMAGE, SHARD_IMAGE, DeploymentPlan
from p2p_labeldp.deployment.platform_limits import check_machine
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.processes import machine_limits


def main(options: ComposeOptions) -> None:
    """Plans the round, chooses its images, writes its files and prints how to start it."""
    memory_mib = _memory_mib(options)
    planned = plan_round(options, _platform(options, memory_mib))
    is_typed = "image" in options.given
    used = _choose_images(options.image, options.shard_image, updates=planned.plan.updates, is_typed=is_typed)
    held_out = _write_files(options, planned, used)
    table = note_files(options.out, planned, held_out)
    steps = deployment_steps.with_compose(options.out, table=table, builds=bool(used.built))
    _show_answer(options, planned, steps, memory_mib)


def _memory_mib(options: ComposeOptions) -> int | None:
    """Returns the memory of the machine that will run the round, if it is known."""
    free = machine_limits.read().memory
    return free >> 20 if options.memory is None and free is not None else options.memory


def _platform(options: ComposeOptions, memory_mib: int | None) -> Platform:
    """Returns the host names of Compose, and the limits that this machine sets to the number of containers."""

    def check(peers: int, shards: int, updates: bool) -> None:
        # Too many containers for the memory are a mistake that is easily mended. Too many peers only get a warning.
        with_usual_shards = needs.total_mib(peers=peers, shards=needs.SHARDS, updates=updates)
        limit = memory_mib if memory_mib is not None and with_usual_shards <= memory_mib else None
        check_machine(peers=peers, shards=shards, memory_mib=limit, subnet=_network(options.subnet), updates=updates)

    def warns(peers: int, shards: int, updates: bool) -> bool:
        needed_mib = needs.total_mib(peers=peers, shards=shards, updates=updates)
        lacks_memory = memory_mib is not None and needed_mib > memory_mib
        return lacks_memory or bool(_about_neighbours(shards, updates=updates, this_one=options.memory is None))

    return Platform(learner=compose.LEARNER, shard_host=compose.shard_host, check=check, warns=warns)


@dataclass(frozen=True, slots=True, kw_only=True)
class ComposeImages:
    """The images of the learner and of the shards. Compose builds those in ``built``, from these ``files``."""

    learner: str
    shards: str
    built: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)


def _choose_images(image: str, shard_image: str | None, *, updates: bool, is_typed: bool) -> ComposeImages:
    """Returns the images for ``--image`` and ``--shard-image``. A named image is used as it is, and never built."""
    usual_for_shards = SHARD_IMAGE if image == IMAGE and not updates else image  # private updates need SciPy
    if image != IMAGE or is_typed:
        return ComposeImages(learner=image, shards=shard_image or usual_for_shards)
    context = build_context.files()
    tag = build_context.tag_of(context)
    learner = f"{IMAGE}:{tag}"
    shards = shard_image or f"{usual_for_shards}:{tag}"
    built = (learner,) if shard_image or shards == learner else (learner, shards)
    return ComposeImages(learner=learner, shards=shards, built=built, files=build_context.in_deployment(context))


def _write_files(options: ComposeOptions, planned: Planned, used: ComposeImages) -> dict[str, str]:
    """Writes compose.yaml, the learner's settings and the secrets. Returns the file of held-out rows among them."""
    plan = planned.plan
    uid, gid = files.secrets_owner()
    commands = deployment_steps.for_compose_containers(options.out, options.command_words)
    document = compose.document(
        plan,
        image=used.learner,
        shard_image=used.shards,
        built=used.built,
        user=f"{uid}:{gid}",
        subnet=options.subnet,
        commands=commands,
    )
    check = _add_check_and_guards(document, plan, commands)
    with progress.long_step("writing the files"):
        text = files.as_yaml([document], heading=f"{_containers(plan)}. Written by `p2p-labeldp deploy compose`.")
        held_out = planned.kind.held_out_file(options, planned.config)
        public = {"compose.yaml": text, volume_check.FILE: check, **used.files}
        markers = {volume_check.MARKER.format(name): "" for name in document["services"]}
        secret = compose.secrets(plan) | markers | held_out
        (secret if plan.updates else public)[compose.learner_path(plan)] = planned.settings
        files.write(options.out, public=public | files.git_ignore(secret), secret=secret)
    return held_out


def _add_check_and_guards(document: dict[str, Any], plan: DeploymentPlan, commands: Mapping[str, str]) -> str:
    """Completes the Compose file, and returns the text of the file with the containers that are no parties."""
    public_file = volume_check.FILE if plan.updates else compose.learner_path(plan)
    included = volume_check.add_to(document, commands, public_file=public_file)
    guard_services.add_to(document, included)
    heading = f"The containers that are no parties.\n{volume_check.DESCRIPTION}\n{guard_services.DESCRIPTION}"
    return files.as_yaml([included], heading=heading)


def _show_answer(
    options: ComposeOptions, planned: Planned, steps: list[next_commands.NextCommand], memory_mib: int | None
) -> None:
    plan = planned.plan
    cores = machine_limits.read().cores
    if about_clusters := planned_effort.about_clusters(plan, cores=cores):
        note(about_clusters)
    about_machine = _about_machine(plan, this_one=options.memory is None)
    warnings = [*planned.kind.about_losses(plan, planned.config), *plan.warnings, *about_machine]
    if warning := planned_effort.warning_for_compose(plan, cores=cores, memory_mib=memory_mib):
        warnings.append(warning)
    effort = planned_effort.summary(plan, cores=cores)
    planned_round.show(
        plan,
        planned.config,
        written=f"{Path(options.out, 'compose.yaml')}: {_containers(plan)}. {effort}",
        secrets=f"{Path(options.out, 'secrets')} has",
        warnings=warnings,
        steps=steps,
        ending=deployment_steps.ending(options.out, kubernetes=False),
        verbose=options.verbose,
    )


def _containers(plan: DeploymentPlan) -> str:
    return f"{plan.peers} peers in {len(plan.shards)} containers, and a learner"


def _about_machine(plan: DeploymentPlan, *, this_one: bool) -> Iterator[str]:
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


def _network(subnet: str | None) -> ipaddress.IPv4Network | None:
    try:
        return None if subnet is None else ipaddress.IPv4Network(subnet)
    except ValueError as exc:
        raise ConfigurationError(
            f"{subnet!r} given; a network such as 10.9.0.0/24 is needed", field="--subnet"
        ) from exc
