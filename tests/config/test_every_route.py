"""The same settings give the same configuration, by every route and in every entry point.

The settings are drawn with a fixed seed, until each command has had every key that can have an effect in it. So a new
key is tested without a change here, and a new entry point fails until ``support/settings/entries.py`` has it.

A second test draws two values of each protective key, and sends them by two routes into each entry point that releases.
A typed value must replace that of a file, and two typed values must be refused.
``test_every_route_of_columns.py`` draws labels, left-out columns and repeats.
"""

import shutil
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import pytest
from support import depth
from support.features import needs
from support.settings import drawn_settings, entries, workspace
from support.settings.drawn_settings import PROTECTIVE, TABLE, config_of, with_effect
from support.settings.entries import ENTRIES, FILE, PIPE
from support.settings.stopped_calls import FIELDS, outcome_of, values_of

from p2p_labeldp.common_settings import PEERS, QUORUM, SETTINGS
from p2p_labeldp.config import conflicts, resolver, uses
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.defaults import LOSS_IF_PEERS_LEAVE
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import kinds

SAVED = "saved"
MINIMUM = "clusters.minimum_size"
COMMANDS = sorted({(use.command, use.pipeline) for use in uses.ALL})
RELEASING = [(row, pipeline) for row, pipeline in COMMANDS if ENTRY_POINTS[row].releases]
CHOSEN = ("clusters.count", "updates.rounds", "updates.sampling_rate", "updates.learning_rate", "updates.budget")
"""The keys that the program chooses from the data, unless they are given."""

READING = ("classes", "leave_out", "keep", "separator", "decimal", "encoding", "read", "sheet")
NAMES = {
    **{setting.key: setting.name for setting in (*SETTINGS, QUORUM)},
    **{f"data.{name}": name for name in READING},
    "data.test_share": "test_size",
    MINIMUM: "minimum_size",
    "mechanism.kind": "mechanism",
    "mechanism.tolerated_loss": "tolerated_loss",
    "learner.method": "method",
    "updates.central_epsilon": "epsilon",
    "updates.public_table": "public_table",
}
"""The option or argument of each key that has one."""


class Route(NamedTuple):
    """One way to give settings: some are ``stored`` in what ``data`` names, and the others are ``typed``."""

    data: str
    stored: dict
    typed: dict
    by_name: bool = False


def expected_values(entry, route, found):
    """Returns the configuration that a route must give. All allowed differences between entry points are here."""
    row = ENTRY_POINTS[entry.row]
    given = route.stored | route.typed
    config = config_of(given)
    values = values_of(config)
    if row.deployed and config.resamples and "mechanism.tolerated_loss" not in given:
        values["mechanism.tolerated_loss"] = LOSS_IF_PEERS_LEAVE
    relays = config.exchange.mail and entry.name != "load()"  # `load` prepares no round
    if (row.deployed or relays or entry.command == "audit") and "exchange.adversary" not in given:
        values["exchange.adversary"] = "malicious"
    if entry.command == "deploy" and "topology.kind" not in given:
        values["topology.kind"] = "seeds"
    has_typed_minimum = MINIMUM in route.typed or "policy.minimum_size" in route.typed
    if entry.command == "deploy" and config.clusters.size and not has_typed_minimum:
        values[MINIMUM] = max(values[MINIMUM], found[MINIMUM])  # it raises the minimum, for a smaller delta
    is_private_run = entry.name in ("run", "run()", "simulate()") and config.data.groups is not None
    if is_private_run and MINIMUM not in given and kinds.named(config.mechanism.kind).uses_clusters:
        values[MINIMUM] = max(values[MINIMUM], USUAL_MINIMUM_SIZE)
    if (
        isinstance(entry, entries.Command)
        and entry.command == "learner"
        and route.by_name
        and QUORUM.key in route.typed
    ):
        is_hurried = config.exchange.deadlines.join is None and not config.exchange.patience_seconds(usual=600)
        if is_hurried:
            values["exchange.deadlines.join"] = 600  # --peers promises them ten minutes to join
    return values


def routes(entry, use, values, saved):
    if entry.name == "run()" and not values.keys() & {"clusters.size", "data.groups"}:
        values = {"clusters.count": 2} | values  # it takes a finished configuration, and chooses nothing
    if entry.takes_data("nothing"):
        yield from (Route("nothing", {}, values, by_name) for by_name in (False, True))
    if entry.takes_source:
        data = {key: values[key] for key in (*TABLE, "data.name") if key in values}
        yield Route(FILE, values, {})
        yield Route(PIPE, values, {})
        yield from (Route(FILE, data, without(values, data), by_name) for by_name in (False, True))
        yield Route(SAVED, saved, without(values, saved))
    if not TABLE.items() <= values.items():
        return
    for data in entry.tables:
        typed = without(with_effect(values, use_of(use, data)), TABLE)
        if data != "table":
            of_files = [key for key in typed if not SCOPES[key].includes(config_of(typed), use)]
            typed = without(typed, [key for key in of_files if (data, key) != ("frame", "data.leave_out")])
        if entry.command == "learner":
            typed = without(typed, ["data.classes", "updates.public_table"])  # its call has classes and public rows
        yield from (Route(data, TABLE, typed, by_name) for by_name in (False, True))


def without(values, keys):
    return {key: value for key, value in values.items() if key not in keys}


def use_of(use, data):
    """A learner's table has only features."""
    return replace(use, source="features") if use.command == "learner" and data not in (FILE, PIPE, SAVED) else use


def call_of(entry, use, route):
    """Returns the call, or None if the entry point has no such route."""
    names = {key: NAMES[key] for key in route.typed if key in NAMES and route.by_name and entry.takes(NAMES[key])}
    if use.command == "measure" or (use.command, use.pipeline) == ("learner", "labels"):
        names.pop(PEERS.key, None)  # `peers` means something else there
    if use.command != "learner":
        names.pop(QUORUM.key, None)
    named = {name: route.typed[key] for key, name in names.items()}
    settings = without(route.typed, names)
    conditions = [key for key in settings if key.startswith("conditions.")]
    if route.by_name and conditions and entry.takes("conditions"):
        named["conditions"] = {key.removeprefix("conditions."): settings.pop(key) for key in conditions}
    if "network.clock" in settings and entry.takes("clock"):
        named["clock"] = settings.pop("network.clock")
    if use.engine and entry.takes("engine"):
        named["engine"] = use.engine
    if use.command == "measure":
        named["cluster_size"] = 8  # planning all the usual sizes would take most of the time
    return entry.call(route.data, settings=settings, file=route.stored, **named)


def save_run(use, values):
    """Saves a run with those of the values that a quick run can have, and returns them."""
    command = "federate" if use.pipeline == "updates" else "run"
    possible = without(values, ["updates.masked"])  # such a run cannot be saved
    saved = with_effect(possible, uses.Use(command, use.pipeline, "population"))
    Path(FILE).write_text(entries.as_toml(saved), encoding="utf-8")
    shutil.rmtree(SAVED, ignore_errors=True)
    workspace.complete(f"{command} {FILE} --engine population --quiet --out {SAVED}")
    return saved


def faults(entry, use, route, outcome, choices):
    """Yields what is wrong with an outcome. ``choices`` has what the program chose on earlier routes."""
    if outcome.error:
        yield outcome.error
        return
    given = route.stored | route.typed
    config = config_of(given)
    expected = expected_values(entry, route, outcome.values)
    situation = (repr(expected), route.data == SAVED, use_of(use, route.data).source, entry.name == "load()")
    for key in CHOSEN:
        if key not in given and key in outcome.values:
            expected[key] = choices.setdefault((situation, key), outcome.values[key])
    # A learner keeps only the public part of a table. What is left out then shows in the features.
    is_public = use.command == "learner" and (route.data == "table" or use.pipeline == "updates")
    has_only_rows = is_public or route.data in ("frame", "arrays")
    for key, value in outcome.values.items():
        if key.startswith(("data.", "updates.public_table")) and has_only_rows and key != PEERS.key:
            continue
        if SCOPES[key].includes(config, use_of(use, route.data)) and value != expected[key]:
            yield f"{key} is {value!r}, and not {expected[key]!r}"
    for key in given if outcome.written else ():
        if outcome.written[key] != expected[key]:
            yield f"the deployed learner reads {outcome.written[key]!r} as {key}"
    for name, wanted in (("pipeline", use.pipeline), ("engine", use.engine)):
        if outcome.facts.get(name, wanted) != wanted:
            yield f"the {name} is {outcome.facts[name]}"
    for column in given.get("data.leave_out", ()):
        if column in outcome.facts.get("features", ()):
            yield f"{column} is a feature"


@pytest.fixture(scope="module")
def _files():
    with workspace.entered(), pytest.MonkeyPatch.context() as patch:
        drawn_settings.write_files(patch)
        yield


@pytest.mark.slow
@needs("forked peers")
@pytest.mark.usefixtures("_files")
@pytest.mark.parametrize("seed", depth.cases(range(3), usual=[0]))
@pytest.mark.parametrize(("command", "pipeline"), COMMANDS)
def test_every_route_gives_the_same_configuration(command, pipeline, seed):
    own_entries = [entry for entry in ENTRIES.values() if entry.command == command and pipeline in entry.pipelines]
    found = []
    called = set()
    for use, values in drawn_settings.covering(command, pipeline, seed):
        saved = save_run(use, values) if any(entry.takes_source for entry in own_entries) else {}
        choices = {}
        for entry in own_entries:
            calls = {call_of(entry, use, route): route for route in routes(entry, use, values, saved)}
            for call, route in without(calls, [None]).items():
                called.add(entry.name)
                found += [f"{fault}\n    {call}" for fault in faults(entry, use, route, outcome_of(call), choices)]
    if found:
        pytest.fail("\n".join(found), pytrace=False)
    assert called == {entry.name for entry in own_entries} != set()


def two_routes(entry, use, values, key, pair):
    """Yields calls that give both values, or only one in a file, with the one that must apply; None for a refusal."""
    name = NAMES.get(key)
    engine = {"engine": use.engine} if use.engine and entry.takes("engine") else {}
    if entry.name == "run()" and "clusters.size" not in values:
        values = {"clusters.count": 2} | values
    data = FILE if entry.takes_source else "frame"
    typed = {} if entry.takes_source else with_effect(without(values, TABLE), use_of(use, data))
    typed = without(typed, ["updates.public_table"])
    for first, second in (pair, pair[::-1]):
        yield entry.call(FILE, file=values | {key: first}, **engine), first
        yield entry.call(FILE, file=values | {key: first}, settings={key: second}, **engine), second
        if name:
            yield entry.call(FILE, file=values | {key: first}, **{name: second}, **engine), second
        yield entry.call(data, file=values, settings=typed | {key: first}, **engine), first

        twice = {key: first, f"{key} ": second}  # a key is read without its spaces
        yield entry.call(data, file=values, settings=typed | twice, **engine), None
        if name:
            yield entry.call(data, file=values, settings=typed | {key: first}, **{name: second}, **engine), None
        if name and isinstance(entry, entries.Command):  # the option is typed twice
            yield entry.call(data, file=values, settings=typed, **{name: [first, second]}, **engine), None


def wrong_winners(entry, use, values, key, pair, called):
    """Yields the calls whose round has the wrong one of two values. Adds the entry to ``called`` if one has a round."""
    if key.startswith("data.") and not entry.takes_source:
        return  # the rows of such a learner have no labels, so none are held out
    if key.startswith("data.") and (use.command, use.pipeline) == ("learner", "updates"):
        return  # it keeps only the public part of a table
    for call, wanted in two_routes(entry, use, values, key, pair):
        if call is None or (outcome := outcome_of(call)).error:
            continue
        called.add(entry.name)
        applied = outcome.values[key]
        if wanted is None or applied != wanted:
            yield f"{key} is {applied!r}, and not {wanted!r}\n    {call}"


def releasing(command, pipeline):
    own_entries = [entry for entry in ENTRIES.values() if entry.command == command and pipeline in entry.pipelines]
    return [entry for entry in own_entries if ENTRY_POINTS[entry.row].releases]


def faults_of_conflicts(command, pipeline, seed, called):
    for conflict in drawn_settings.in_conflict(command, pipeline, seed):
        for entry in releasing(command, pipeline):
            yield from wrong_winners(entry, *conflict, called)


@pytest.mark.slow
@needs("forked peers")
@pytest.mark.usefixtures("_files")
@pytest.mark.parametrize("seed", depth.cases(range(3), usual=[0]))
@pytest.mark.parametrize(("command", "pipeline"), RELEASING)
def test_a_typed_value_replaces_that_of_a_file_and_two_typed_values_are_refused(command, pipeline, seed):
    called = set()
    found = list(faults_of_conflicts(command, pipeline, seed, called))
    if found:
        pytest.fail("\n".join(found), pytrace=False)
    assert called == {entry.name for entry in releasing(command, pipeline)}


@pytest.mark.slow
@needs("forked peers")
@pytest.mark.usefixtures("_files")
def test_without_the_refusal_one_of_two_typed_values_would_apply(monkeypatch):
    monkeypatch.setattr(conflicts, "check_typed", lambda changes, entry: None)
    assert next(faults_of_conflicts("run", "labels", 0, set())).startswith("data.test_share is")


@pytest.mark.medium
@pytest.mark.usefixtures("_files")
@pytest.mark.parametrize("name", [name for name, entry in ENTRIES.items() if isinstance(entry, entries.Function)])
def test_no_function_drops_a_key_that_protects_before_the_resolver_sees_it(name, monkeypatch):
    def stop(source, changes, entry, *, seed):
        raise ConfigurationError("resolving " + " ".join(change.key for change in changes))

    monkeypatch.setattr(resolver, "merged", stop)
    entry = ENTRIES[name]
    for data in entry.tables:
        for key in (*PROTECTIVE, "data.label", "data.leave_out"):
            call = entry.call(data, settings={"updates.local_rate": 0.5, key: 1})  # a sweep varies the first
            if call is not None:
                assert key in outcome_of(call).error, call


def test_every_entry_point_has_a_driver():
    commands = {name for name, options in entries.commands().items() if "--set" in options}
    functions = {name for name, arguments in entries.functions().items() if arguments & {"settings", "overrides"}}
    assert commands | functions <= set(ENTRIES)
    assert {entry.row for entry in ENTRIES.values()} == set(ENTRY_POINTS)


def test_every_key_is_drawn_for_some_command():
    assert [key for key in FIELDS if SCOPES[key].uses.isdisjoint(uses.ALL)] == []
