"""The steps that ``deploy compose`` and ``deploy k8s`` share. ``usage/deploy.py`` has their options."""

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from p2p_labeldp import experiment
from p2p_labeldp.api import round_kinds
from p2p_labeldp.cli.options.data_source import Subject
from p2p_labeldp.cli.options.shard_count import Platform, ShardCount
from p2p_labeldp.cli.output import new_file, progress, table_notes
from p2p_labeldp.cli.output.screen import Screen
from p2p_labeldp.cli.output.table_notes import note
from p2p_labeldp.cli.usage.deploy import DeployOptions
from p2p_labeldp.config import Config
from p2p_labeldp.config.changes import ConfigChange
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS
from p2p_labeldp.deployment import files
from p2p_labeldp.deployment import plan as planning
from p2p_labeldp.deployment.containers import DeploymentPlan
from p2p_labeldp.deployment.shard import ShardContent, read_content
from p2p_labeldp.errors import renaming_field
from p2p_labeldp.experiment import config_checks, default_count, preparation
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.runtime.processes import machine_limits


@dataclass(frozen=True, slots=True)
class Planned:
    """The plan of a round, its configuration, the text of the learner's file, and the kind that has planned it."""

    plan: DeploymentPlan
    config: Config
    settings: str
    kind: DeploymentKind


class DeploymentKind(Protocol):
    """What ``deploy`` needs from a kind of round, before it writes the files."""

    def plan(self, options: DeployOptions, source: Subject, shard_count: ShardCount, fields: dict[str, str]) -> Planned:
        """Reads the data, and plans the round. ``fields`` has the options that an error names in place of keys."""

    def held_out_file(self, options: DeployOptions, config: Config) -> dict[str, str]:
        """Returns the file with the held-out rows by its name, or nothing if the round has none for ``predict``."""

    def about_losses(self, plan: DeploymentPlan, config: Config) -> Iterable[str]:
        """Returns warnings if the round can do without fewer peers than it seems, or not without one of its shards."""


def plan_round(options: DeployOptions, platform: Platform) -> Planned:
    """Reads the data, and plans a round of labels on a platform, or private updates if the settings ask for them."""
    more = [ConfigChange("data.peers", options.peers, "--peers"), *options.settings.changes()]
    fields = {} if options.peers is None else {"data.peers": "--peers"}
    if options.shards is None:
        fields["--shards"] = "--shards (not given)"
    shard_count = ShardCount(platform=platform, given=options.shards, one_for_each_peer=options.peers is not None)
    source = options.table.subject(
        options.configuration, seed=None, overrides=options.overrides, command="deploy", more=more
    )
    kind: DeploymentKind = round_kinds.load(source.resolved.entry.pipeline or "labels", "deploy")
    return kind.plan(options, source, shard_count, fields)


class LabelDeployment(DeploymentKind):
    """Plans a round of labels."""

    def plan(self, options: DeployOptions, source: Subject, shard_count: ShardCount, fields: dict[str, str]) -> Planned:
        source.check_keys(Use("deploy"))
        config_checks.check_run_by_peers(source.config)  # before a table is read and clustered
        with renaming_field({**source.options, **fields}):
            config = _choose_contacts_and_clusters(source, shard_count.platform, brief=not options.verbose)
            plan = _plan_labels(options, source, config, shard_count)
        table_notes.say_columns(config, brief=not options.verbose)
        if plan.few_effects:
            note(plan.few_effects)
        note_shards(shard_count, plan)
        return Planned(plan, config, plan.public_round or source.resolved.source.as_toml(), self)

    def held_out_file(self, options: DeployOptions, config: Config) -> dict[str, str]:
        if config.data.name in IMAGE_SETS or not config.data.test_share or options.examples is not None:
            return {}
        return {files.HELD_OUT: files.held_out_csv(config)}

    def about_losses(self, plan: DeploymentPlan, config: Config) -> Iterator[str]:
        yield from config_checks.printed_majority_notes(preparation.with_deployed_adversary(config))
        yield from _about_lost_shards(plan, config)


def _choose_contacts_and_clusters(source: Subject, platform: Platform, *, brief: bool) -> Config:
    """Decides what the user has left open. With ``brief``, many notes on how columns are read become one line."""
    config = source.config
    if "topology.kind" in source.resolved.given:
        # Its effect would be easy to miss, because it is only in the secret files.
        note(f"topology.kind {config.topology.kind!r} chooses the contacts in the files of the shards")
    else:  # on a random graph, thousands of peers would not find their clusters in time
        config = with_value(config, "topology.kind", "seeds")
    resolved = source.resolved._replace(config=config)
    with table_notes.asking():
        JobRequest(settings=resolved, listener=Screen(quiet=False, verbose=not brief)).check_table()
    if default_count.is_suggested(resolved, engine=None, note=note, file_bytes=platform.file_bytes):
        config = default_count.with_suggested(config, engine=None, seed=None, file_bytes=platform.file_bytes)
    public_round.warn_of_configured_table(config, layout.say)
    return config


def _plan_labels(options: DeployOptions, source: Subject, config: Config, shard_count: ShardCount) -> DeploymentPlan:
    peers = options.peers or len(experiment.split_of(config, seed=None).train_labels)
    hosts = shard_count.hosts(peers=peers, updates=False)
    with progress.long_step("planning the round and making its keys"):
        hosting = planning.Hosting(
            hosts=hosts,
            learner=shard_count.platform.learner,
            cores=machine_limits.read().cores,
            shards_return=shard_count.platform.shards_return,
        )
        return planning.make(
            config,
            hosting,
            peers=peers,
            examples=read_examples(options.examples, peers),
            settings=source.changes,
            has_fixed_count=source.fixed and config.clusters == source.config.clusters,
            count_is_given="clusters.count" in source.resolved.given,
        )


def note_shards(shard_count: ShardCount, plan: DeploymentPlan) -> None:
    """Prints the note on the number of shards, if there is one."""
    if text := shard_count.note(peers=plan.peers, shards=len(plan.shards)):
        note(text)


def read_examples(directory: str | None, peers: int) -> list[ShardContent] | None:
    """Returns the example of each peer from the directory of ``--examples``, if that is given."""
    if directory is None:
        return None
    return [read_content(str(Path(directory, f"{i}.json")), field="--examples") for i in range(peers)]


def note_files(out: str, planned: Planned, held_out: dict[str, str]) -> str | None:
    """Says what the written files hold besides the round. Returns the table to suggest for ``predict``."""
    config = planned.config
    new_file.warn_about_secrets(out)
    if not held_out:
        return config.data.csv
    file = str(Path(out, *held_out))
    if config.data.csv is None:  # the labels of bundled data are public
        return file
    share = f"{config.data.test_share:.0%}"
    purpose = f"in {file} with all columns and their true labels, unprotected, so that `predict` can test the model"
    if config.data.peers is None:
        note(f"{share} of the rows get no peer. They are {purpose}; --set data.test_share=0 deploys all")
    else:
        table = experiment.own_table(config)
        assert table is not None
        note(f"{planned.plan.peers:,} of {len(table.labels):,} labelled rows get a peer. Another {share} are {purpose}")
    return file


def _about_lost_shards(plan: DeploymentPlan, config: Config) -> Iterator[str]:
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
    elif shards > 1 and plan.minimum_size is not None and (config.clusters.size or 0) >= USUAL_MINIMUM_SIZE:
        # A smaller size is its own minimum, and has a warning about delta.
        needed = math.ceil(plan.minimum_size * shards / (shards - 1))
        if plan.smallest_cluster < needed:
            more_peers = "" if plan.peers >= 2 * needed else f", with {2 * needed} peers or more"
            yield (
                f"if a shard never starts, clusters fall below the minimum size of {plan.minimum_size} and cannot"
                f" report; --cluster-size {needed} avoids that{more_peers}"
            )
