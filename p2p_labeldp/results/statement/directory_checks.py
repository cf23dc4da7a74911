"""Compares the files of a run with its statement: configuration, result, events, reports and model."""

import csv
import hashlib
import json
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import msgspec

from p2p_labeldp.config import written
from p2p_labeldp.config.saved_runs import ORIGINS
from p2p_labeldp.data.labels import MAX_CLASSES
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.events import Outcome
from p2p_labeldp.mechanisms.masked_counts import drawn_labels
from p2p_labeldp.results import label_cells, masked_rounds, mechanism_guarantees, run_files, turnout
from p2p_labeldp.results import result as results
from p2p_labeldp.results.adversaries import mechanism_code
from p2p_labeldp.results.report_rows import agree_but_for_names
from p2p_labeldp.results.result import Result, infer_engine
from p2p_labeldp.results.statement import content, event_summary, evidence_checks, untrusted_files
from p2p_labeldp.results.statement.check_result import Check, failed, passed, unchecked
from p2p_labeldp.results.statement.content import MAX_BYTES, Engine, Statement
from p2p_labeldp.results.statement.event_summary import EventSummary
from p2p_labeldp.user_io.wording import counted

_MODEL_FILES = (run_files.MODEL, run_files.COLUMNS)
_CHECKED_FILES = {content.NAME, evidence_checks.NAME, "config.json", "result.json", "facts.jsonl", "noisy.csv"}
_UP_TO_0_16 = re.compile(r"0\.(\d|1[0-6])\.")
_INDICES = tuple(map(str, range(MAX_CLASSES)))
_NAMED_FILES = 5  # other files that a line lists


class _SavedClasses(msgspec.Struct):
    classes: list[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Kept:
    """The files that a statement is compared with. ``reports`` has cluster and label of each row in ``noisy.csv``.

    These labels are indices into the ``classes``, as in the events. ``lacks_classes`` says that no file names them,
    so that the labels of the file were taken for indices. Each other label has its own negative number.
    """

    config: bytes
    result: Result
    facts: EventSummary
    reports: list[tuple[int, int]]
    classes: Sequence[str] = ()
    lacks_classes: bool = False


def read(directory: Path) -> Kept:
    """Reads the directory of a saved run.

    Raises:
        ConfigurationError: A file is missing or invalid.
    """
    try:
        config = untrusted_files.content_of(directory / "config.json", longest=MAX_BYTES)
        result = results.from_json(untrusted_files.content_of(directory / "result.json", longest=MAX_BYTES))
        with untrusted_files.opened(directory / "facts.jsonl") as file:
            summary = event_summary.read(untrusted_files.lines_of(file))
        with untrusted_files.opened(directory / "noisy.csv") as file:
            rows = csv.reader(line.decode("utf-8") for line in untrusted_files.lines_of(file))
            next(rows)
            written = [(int(row[-2]), row[-1]) for row in rows]
    except (OSError, ValueError, csv.Error, IndexError, StopIteration) as exc:
        reason = exc.strerror if isinstance(exc, OSError) else str(exc) or "noisy.csv is not a table"
        raise ConfigurationError(f"{str(directory)!r} is not a complete run: {reason}", field="DIR") from exc
    except ConfigurationError as exc:
        raise ConfigurationError(f"{str(directory)!r} is not a complete run: {exc}", field="DIR") from exc
    classes = _classes(directory, result)
    cells = _label_cells(classes, result)
    indices = {cell: index for index, cell in enumerate(cells or _INDICES)}
    reports = [(cluster, indices.setdefault(cell, -len(indices))) for cluster, cell in written]
    return Kept(config=config, result=result, facts=summary, reports=reports, classes=classes, lacks_classes=not cells)


def _label_cells(classes: Sequence[str], result: Result) -> Sequence[str]:
    """Returns what stands for each class in the run's ``noisy.csv``; nothing if no file names the classes."""
    version = result.versions.get("p2p_labeldp", "")
    if _UP_TO_0_16.match(version):  # migration: these wrote every label as its index
        return _INDICES
    if version.startswith("0.17.") and classes and not label_cells.whole_numbers(classes):  # migration: so did this
        return _INDICES
    return label_cells.cells_of(classes)


def _classes(directory: Path, result: Result) -> list[str]:
    """Returns the classes of a run; none if no file names them. Only those of ``columns.json`` have a stated digest."""
    with suppress(OSError, ValueError, RecursionError):  # the check of the model names a missing or damaged file
        columns = untrusted_files.content_of(directory / run_files.COLUMNS, longest=MAX_BYTES)
        return msgspec.json.decode(columns, type=_SavedClasses).classes
    return [share.label for share in result.shares]


def checks(statement: Statement, kept: Kept) -> Iterator[Check]:
    """Checks each file of a run against the statement, and the statement's numbers against the run's events."""
    yield _configuration(statement, kept.config)
    yield _result(statement, kept.result)
    if kept.facts.digest != statement.facts:
        yield failed("facts", "facts.jsonl differs from the file that the statement was created from")
    else:
        yield passed("facts", f"facts.jsonl has the digest {statement.facts[:16]}")
    yield _rosters(statement, kept.facts)
    yield _reports(statement, kept.facts)
    yield _outcomes(statement, kept.facts)
    yield _noisy(statement, kept)
    if statement.mechanism.kind == mechanism_guarantees.MASKED_COUNTS:
        yield _sums(statement, kept)
    yield _secrecy(statement, kept.facts)


def further_files(statement: Statement, directory: Path) -> Iterator[Check]:
    """Compares the saved model with the statement, and names the files of the directory that no check reads.

    Raises:
        ConfigurationError: The directory cannot be listed.
    """
    with refusing_path(directory, "listed", field="DIR"):
        names = {path.name for path in directory.iterdir()}
    present = [name for name in _MODEL_FILES if name in names]
    if present or statement.model:
        yield _model(statement, directory, present)
    without_claims = [ORIGINS] if statement.seed is None else [ORIGINS, run_files.PEERS]
    if others := sorted(names.difference(_CHECKED_FILES, _MODEL_FILES, without_claims)):
        more = f" and {len(others) - _NAMED_FILES} more" if len(others) > _NAMED_FILES else ""
        yield unchecked("other files", f"the statement does not cover {', '.join(others[:_NAMED_FILES])}{more}")


def _model(statement: Statement, directory: Path, present: list[str]) -> Check:
    name = "model"
    if not statement.model:
        return unchecked(name, "the statement has no digest of a model, so this one may be fitted to any labels")
    for file in present:
        try:
            digest = untrusted_files.digest_of(directory / file, longest=run_files.MAX_MODEL_BYTES)
        except OSError as exc:
            return failed(name, f"{file} cannot be read: {exc.strerror}")
        if digest != statement.model.get(file):
            return failed(name, f"{file} differs from the file that the statement was created from")
    if missing := [file for file in _MODEL_FILES if file not in present]:
        return unchecked(name, f"the directory has no {' and no '.join(missing)}")
    return passed(name, f"{' and '.join(present)} have the stated digests; the training is not repeated")


def _configuration(statement: Statement, saved: bytes) -> Check:
    name = "config.json"
    if hashlib.sha256(saved).hexdigest() != statement.config_hash:
        return failed(name, "differs from the configuration of the statement")
    try:
        config: Any = json.loads(saved)
        stated = {"mechanism": written(statement.mechanism), "policy": written(statement.policy)}
        differing = [section for section, values in stated.items() if config[section] != values]
        if config["exchange"]["kind"] != statement.exchange:
            differing.append("exchange")
    except (ValueError, TypeError, KeyError, RecursionError) as exc:
        return failed(name, f"is not a configuration: {exc}")
    if differing:
        return failed(name, f"{', '.join(differing)} not as stated")
    return passed(name, f"is the configuration of the statement, {statement.config_hash[:16]}")


def _result(statement: Statement, result: Result) -> Check:
    name = "result.json"
    fields = ("peers", "outcomes", "config_hash", "seed", "versions", "complete", "rule")
    differing = [field for field in fields if getattr(result, field) != getattr(statement, field)]
    if content.as_signed(result.views) != statement.views:
        differing.append("views")
    if result.mechanism not in (None, mechanism_code(statement.mechanism.kind, statement.exchange)):
        differing.append("mechanism")
    shared = ("id", "size", "flip_probability", "epsilon", "delta", "local_epsilon", "adversary")
    stated, saved = (
        [[getattr(cluster, field) for field in shared] for cluster in clusters]
        for clusters in (statement.clusters, result.groups if statement.has_groups else result.clusters)
    )
    if stated != saved:
        differing.append("clusters")
    if result.open_to_all not in (None, statement.open_to_all):  # earlier versions did not save it
        differing.append("open_to_all")
    engine = infer_engine(result)
    is_deployment = engine == "processes" and statement.engine is Engine.DEPLOYMENT
    if engine != statement.engine and not is_deployment:
        differing.append("engine")
    if differing:
        return failed(name, f"{', '.join(differing)} not as stated")
    clusters = counted(len(result.clusters), "cluster")
    return passed(name, f"accuracy, notes and times cannot be checked; agrees for {result.peers} peers in {clusters}")


def _rosters(statement: Statement, summary: EventSummary) -> Check:
    name = "sizes"
    if statement.engine is Engine.POPULATION:
        if summary.signed or summary.listed:
            return failed(name, "the events have rosters, but the population engine has none")
        return unchecked(name, "the population engine has no rosters to compare with")
    if not set(summary.signed) == set(summary.listed) == {cluster.id for cluster in statement.clusters}:
        return failed(name, "the rosters in the events and the statement list different clusters")
    for cluster in statement.clusters:
        event = summary.signed[cluster.id]
        members = summary.listed[cluster.id]
        stated = cluster.size, statement.signed_flip(cluster), cluster.delta, cluster.holding_minimum
        recorded = event.size, event.flip_probability, event.delta, event.holding_minimum
        if stated != recorded or cluster.adversary != event.adversary:
            return failed(name, f"cluster {cluster.id}: the roster in the events is not the stated one")
        if len(members) != cluster.size or len(set(members)) != cluster.size:
            return failed(name, f"cluster {cluster.id}: the events list {len(set(members))} of {cluster.size} members")
    listed = [member for members in summary.listed.values() for member in members]
    if len(set(listed)) != len(listed):
        return failed(name, "a peer is listed in two clusters")
    return passed(name, f"the events have the same numbers for {counted(len(summary.signed), 'roster')}")


def _reports(statement: Statement, summary: EventSummary) -> Check:
    name = "reports"
    if summary.twice:
        return failed(name, f"the events have {summary.twice[0]} twice")
    reports = Counter(statement.roster_of(cluster) for cluster, _ in summary.accepted.values())
    for cluster in statement.clusters:
        if reports[cluster.id] != cluster.reports or cluster.reports > cluster.size:
            which = f"cluster {cluster.id} of {cluster.size}"
            return failed(name, f"{which}: {cluster.reports} stated, {reports[cluster.id]} in the events")
    if not statement.reports == len(summary.accepted) == sum(cluster.reports for cluster in statement.clusters):
        return failed(name, f"{statement.reports} stated, {len(summary.accepted)} in the events")
    listed = {peer: cluster for cluster, peers in summary.listed.items() for peer in peers}
    for peer, (cluster_id, label) in summary.accepted.items():
        if label not in range(statement.num_classes):
            return failed(name, f"a report has label {label}, but there are {statement.num_classes} classes")
        if statement.engine is not Engine.POPULATION and listed.get(peer) != statement.roster_of(cluster_id):
            return failed(name, f"a peer outside the roster of cluster {cluster_id} has a report in it")
    return passed(name, f"{statement.reports}, at most one from each member")


def _outcomes(statement: Statement, summary: EventSummary) -> Check:
    name = "outcomes"
    stated = statement.outcomes
    if statement.engine is Engine.DEPLOYMENT:
        expected = Counter(turnout.of_events(summary.turnout, complete=statement.complete).outcomes)
        if Outcome.UNREACHABLE.value in stated:
            expected = Counter(turnout.unknown_as_unreachable(expected))
    else:
        expected = summary.outcomes.copy()
        expected[Outcome.FAILED.value] += statement.peers - sum(summary.outcomes.values())
    occurred = {outcome: count for outcome, count in expected.items() if count}
    if stated != occurred or sum(stated.values()) != statement.peers:
        return failed(name, "are not those of the events")
    return passed(name, ", ".join(f"{count} {outcome}" for outcome, count in stated.items()) or "no peer took part")


def _noisy(statement: Statement, kept: Kept) -> Check:
    peers = sorted(kept.facts.accepted, key=lambda peer: (str(type(peer)), peer))
    accepted = [kept.facts.accepted[peer] for peer in peers]
    has_lost_classes = kept.lacks_classes and run_files.COLUMNS in statement.model
    if has_lost_classes and agree_but_for_names(kept.reports, accepted):
        return unchecked("noisy.csv", f"which class each of its labels means needs {run_files.COLUMNS}")
    if accepted != kept.reports:
        return failed("noisy.csv", "has other clusters or labels than the events")
    return passed("noisy.csv", "has the clusters and labels of the events; features cannot be checked")


def _sums(statement: Statement, kept: Kept) -> Check:
    """Checks that masked counts have enough members, and that the saved labels follow from the counts alone."""
    name = "sums"
    sums = sorted(kept.facts.counted, key=lambda event: event.cluster)
    result = kept.result
    for group in statement.clusters:
        if 0 < group.reports < (group.holding_minimum or 0):
            return failed(
                name, f"group {group.id}: {group.reports} summed, but its noise needs {group.holding_minimum}"
            )
    labels: dict[int, list[int]] = {}
    for cluster, label in kept.reports:
        labels.setdefault(cluster, []).append(label)
    counted_sizes = [(event.cluster, event.members) for event in sums]
    reported_sizes = sorted((i, len(values)) for i, values in labels.items())
    if counted_sizes != reported_sizes:
        return failed(name, "the counted members are not those of the reports")
    try:
        clusters = masked_rounds.of_clusters(result.groups, sums) if statement.has_groups else result.clusters
        drawn = {event.cluster: drawn_labels(event.counts, size=event.members, cluster=event.cluster) for event in sums}
    except LookupError, ValueError, ArithmeticError:
        return failed(name, "the events have impossible counts")
    if (result.sums, result.clusters) != ([list(event.counts) for event in sums], clusters):
        return failed(name, "result.json has other counts or clusters than the events")
    drawn_by_cluster = {i: sorted(values) for i, values in drawn.items()}
    saved_by_cluster = {i: sorted(values) for i, values in labels.items()}
    if drawn_by_cluster != saved_by_cluster:
        return failed(name, "the labels in noisy.csv are not those drawn from the noisy counts")
    return passed(name, f"{counted(len(sums), 'cluster')} counted by enough members; the labels follow from them")


def _secrecy(statement: Statement, summary: EventSummary) -> Check:
    name = "who asked whom"
    if statement.mechanism.kind != mechanism_guarantees.RESAMPLING:
        if summary.asks and not statement.has_groups:  # members of a group gossip, which counts as such an event
            return failed(name, "is in the events, but this mechanism has no label requests")
        return passed(name, "this mechanism has no label requests")
    if statement.seed is not None:
        return passed(name, f"a seeded run: anyone who knows seed {statement.seed} can compute this and every flip")
    if summary.asks:
        return failed(name, "is in the events of a run without a seed, so only the local epsilon holds")
    return passed(name, "is not saved")
