"""No setting is dropped in silence: every key is tried in every command, from a file, ``--set`` and Python."""

import asyncio
import json
import re
import warnings

import msgspec
import numpy as np
import pytest
from support import depth
from support.commands.printed_output import complaint

import p2p_labeldp
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.config import protection, sources, unused_keys, uses
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.origins import KEYS, ValueOrigin
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import kinds

VALUES = {
    "data": {
        "name": "iris",
        "csv": "t.csv",
        "label": "y",
        "classes": ["a", "b"],
        "leave_out": ["a"],
        "keep": ["a"],
        "separator": ";",
        "decimal": ",",
        "encoding": "utf-8",
        "read": ["a:number"],
        "sheet": "a",
        "peers": 60,
        "test_share": 0.3,
        "verify": False,
        "groups": "a",
    },
    "clusters": {"count": 2, "minimum_size": 10, "size": 25, "pixels": True},
    "topology": {"kind": "ring", "degree": 4, "path": "edges"},
    "mechanism": {
        "kind": "masked_counts",
        "flip_probability": 0.2,
        "target_epsilon": 0.5,
        "tolerated_loss": 0.4,
        "colluding_share": 0.3,
        "one_group": False,
        "floor": 0.1,
        "noise_share": 0.2,
        "delta": 1e-6,
        "colluders": 2,
    },
    "exchange": {
        "kind": "permute",
        "patience": 7.0,
        "quorum": 7,
        "adversary": "malicious",
        "mail": 7,
        "question": "mood",
    },
    "exchange.deadlines": {"join": 7.0, "exchange": 7.0, "closing": 7.0, "report": 7.0},
    "network": {"peers_per_process": 3, "gossip_period": 2.0, "clock": "real", "discovery": "learner", "fan_out": 2},
    "conditions": {
        "message_loss": 0.1,
        "delay": 0.1,
        "leaving": 0.1,
        "outage_share": 0.1,
        "outage_seconds": 2.0,
        "regions": 2,
        "region_delay": 0.1,
        "without_port": 0.5,
    },
    "policy": {
        "epsilon": 7.0,
        "local_epsilon": 7.0,
        "colluders": 1,
        "colluder_epsilon": 7.0,
        "minimum_size": 4,
        "enrolment_key": "ab" * 32,
    },
    "learner": {"model": "naive_bayes", "method": "plain"},
    "updates": {
        "model": "logistic_regression",
        "sampling_rate": 0.2,
        "rounds": 3,
        "epsilon_direction": 3.0,
        "epsilon_magnitude": 1.0,
        "magnitude": "relative",
        "max_radius": 2.0,
        "local_steps": 2,
        "local_rate": 0.2,
        "learning_rate": 0.2,
        "projection": 9.0,
        "central_epsilon": 3.0,
        "delta": 1e-6,
        "sigma": 0.1,
        "budget": 12.0,
        "breach_distance": 0.3,
        "round_seconds": 9.0,
        "poll_seconds": 2.0,
        "masked": True,
        "public_table": "p.csv",
    },
    "output": {"reports": True},
}
VALUE = {f"{section}.{name}": value for section, values in VALUES.items() for name, value in values.items()}
COMPANIONS = {  # keys without which another one is no valid configuration
    "data.csv": {"data.label": "y"},
    "data.label": {"data.csv": "t.csv"},
    "clusters.pixels": {"data.name": "mnist"},
    "topology.path": {"topology.kind": "file"},
    "mechanism.delta": {"mechanism.kind": "masked_feature_sums"},
    "mechanism.colluders": {"mechanism.kind": "masked_counts"},
    "conditions.region_delay": {"conditions.regions": 2},
    "policy.colluders": {"policy.colluder_epsilon": 7.0},
    "policy.colluder_epsilon": {"policy.colluders": 1},
}
IRIS = {"data": {"name": "iris"}}


class Checked(Exception):
    """Ends a command after its check."""


def name_of(use):
    return "-".join(filter(None, (use.command, use.pipeline, use.engine)))


def overrides_of(settings):
    return [f"{key}={json.dumps(value)}" for key, value in settings.items()]


def on_iris(settings):
    """Returns the configuration of these settings, which has the iris data unless they name a table."""
    return config.from_mapping({} if "data.csv" in settings else IRIS, overrides_of(settings))


def said_of(settings, use):
    """Returns the warnings, or the error, for these settings on the iris data."""
    chosen = on_iris(settings)
    try:
        return unused_keys.check(Resolved(chosen, dict.fromkeys(settings, ValueOrigin.FILE)), use)
    except ConfigurationError as exc:
        return [str(exc)]


def names(text, key):
    return re.search(rf"(?<!set )(?<!needs )(?<![\w.]){re.escape(key)}(?![\w.])", text) is not None


def unused(use, *, refused):
    """Returns the keys that need no companion and have no effect in this use: the refused ones, or the others."""
    keys = [key for key in KEYS if key not in COMPANIONS and use not in SCOPES[key].uses]
    if use.pipeline == "labels" and use.command in ("learner", "deploy"):  # such keys choose the other pipeline
        keys = [key for key in keys if not key.startswith("updates.")]
    excluding_others = ("network.discovery", "mechanism.flip_probability", "clusters.size")
    keys = [key for key in keys if key not in excluding_others]
    return {key: VALUE[key] for key in keys if (use in SCOPES[key].refused) == refused}


def command(use, source, tmp_path):
    out = ["--out", str(tmp_path / "out")]
    more = {"measure": out, "deploy": out, "audit": ["--cluster-size", "4"]}.get(use.command, [])
    words = [use.command, *["compose"] * (use.command == "deploy"), *[source] * (use.command != "audit"), *more]
    return words + ["--engine", use.engine] * bool(use.engine)


def written(tmp_path, settings):
    path = tmp_path / "own.toml"
    path.write_text("\n".join(overrides_of({"data.name": "breast-cancer", **settings})))
    return str(path)


@pytest.fixture
def stops(monkeypatch):
    """Ends a command or function as soon as it has shown its warnings, and returns the uses that it has checked."""
    real, seen = protection.check, []

    def check(resolved, use):
        seen.append(use)
        yield from real(resolved, use)
        raise Checked

    monkeypatch.setattr(protection, "check", check)
    return seen


def test_every_key_has_a_scope_and_a_value_here():
    assert set(SCOPES) == set(KEYS) == set(VALUE)
    assert all(scope.uses and set(scope.instead) <= set(KEYS) for scope in SCOPES.values())


@pytest.mark.medium
@pytest.mark.parametrize("use", uses.ALL, ids=name_of)
def test_every_key_has_an_effect_or_is_named(use):
    for key in KEYS:
        settings = {**COMPANIONS.get(key, {}), key: VALUE[key]}
        chosen, said = on_iris(settings), said_of(settings, use)
        without = [one for one in settings if not SCOPES[one].includes(chosen, use)]
        assert bool(said) == bool(without), key
        assert not without or any(names(said[0], one) for one in without), key
        for recommended in re.findall(r"set ([\w.]+) instead", " ".join(said)):
            assert SCOPES[recommended].includes(chosen, use), key


@pytest.mark.slow
@pytest.mark.parametrize("use", uses.ALL, ids=name_of)
@pytest.mark.usefixtures("own_directory")
def test_every_command_names_every_key_that_it_does_not_use(use, stops, tmp_path, capsys):
    base = {"updates.rounds": 3} if use.pipeline == "updates" else {}

    def errors(settings, *, typed):
        sets = [word for one in overrides_of(settings) * typed for word in ("--set", one)]
        try:
            status = main([*command(use, written(tmp_path, base | ({} if typed else settings)), tmp_path), *sets])
        except Checked:
            status = None
        return status, capsys.readouterr().err

    for typed in [True] if use.command == "audit" else [False, True]:
        warned = unused(use, refused=False)
        at_once = not typed or not (use.command == "audit" or (use.pipeline, use.engine) == ("updates", None))
        for settings in [warned] if at_once else [{key: value} for key, value in warned.items()]:
            status, text = errors(settings, typed=typed)
            assert status is None or not at_once, text
            assert [key for key in settings if not names(text, key)] == []
        for key, value in unused(use, refused=True).items():
            status, text = errors({key: value}, typed=typed)
            assert (status, text.startswith(f"p2p-labeldp: {key}: ")) == (2, True), text
    assert set(stops) == {use}


async def opened(**arguments):
    async with p2p_labeldp.open_round(np.arange(40.0)[:, None], classes=[0, 1], listen="127.0.0.1:0", **arguments):
        pass


FUNCTIONS = {
    Use("run", engine="population"): lambda settings: p2p_labeldp.simulate(data="iris", settings=settings),
    Use("measure", engine="population"): lambda settings: p2p_labeldp.measure(data="iris", settings=settings),
    Use("federate", "updates", "population"): lambda settings: p2p_labeldp.federate(settings=settings),
    Use("learner"): lambda settings: asyncio.run(opened(epsilon=1, settings=settings)),
    Use("run", engine="virtual"): lambda settings: p2p_labeldp.run(
        config.load("iris", overrides_of(settings)), engine="virtual", seed=0
    ),
}


@pytest.mark.parametrize("use", FUNCTIONS, ids=name_of)
def test_python_warns_of_the_same_keys(use, stops):
    settings = unused(use, refused=False)
    settings.pop("updates.model", None)  # its only value is the default, which leaves no trace in a ``Config``
    with pytest.warns(UserWarning, match="no effect|only `federate`") as caught, pytest.raises(Checked):
        FUNCTIONS[use](settings)
    text = " ".join(str(warning.message) for warning in caught)
    assert ([key for key in settings if not names(text, key)], stops) == ([], [use])


@pytest.mark.parametrize("name", config.known())
def test_built_in_configurations_get_no_warning(name, tmp_path):
    chosen, copy = config.load(name), tmp_path / "round.toml"  # as `deploy` writes it for its learner
    copy.write_bytes(config.locate(name).read_bytes())
    for use in uses.ALL:
        if chosen.mechanism.flip_probability is not None and use in SCOPES["mechanism.flip_probability"].refused:
            continue  # `compare`, for example, needs a target epsilon, and says so
        assert [
            unused_keys.check(resolve(sources.read(source), [], ENTRY_POINTS["run"]), use) for source in (name, copy)
        ] == [[], []]
    if "updates" not in name:
        assert unused_keys.check(Resolved.guessed(chosen), Use("run", engine="population")) == []


@pytest.mark.slow
def test_keys_that_are_said_to_have_no_effect_have_none():
    def labels(settings):
        done = experiment.run(config.load("iris", overrides_of(settings)), engine="population", seed=0, warn=False)
        return done.noisy.labels.tolist(), done.result.clusters, done.result.accuracy

    def updates(settings):
        small = depth.choose(usual={"updates.rounds": 2, "updates.sampling_rate": 1}, full={})  # accounting is quicker
        with warnings.catch_warnings(action="ignore"):
            done = p2p_labeldp.federate(data="iris", settings={"updates.sigma": 0.1, **small, **settings}).result
        return msgspec.structs.replace(done, config_hash="", seconds=0.0)

    assert labels(unused(Use("run", engine="population"), refused=False)) == labels({})
    assert updates(unused(Use("federate", "updates", "population"), refused=False)) == updates({})


@pytest.mark.parametrize("kind", kinds.table().values(), ids=lambda kind: kind.key)
def test_the_settings_of_a_mechanism_apply_to_it(kind):
    chosen = config.from_mapping(IRIS, [f"mechanism.kind={kind.key}"])
    assert all(SCOPES[f"mechanism.{name}"].includes(chosen, Use("run", engine="population")) for name in kind.settings)


@pytest.mark.parametrize(
    ("key", "use", "remedy"),
    [
        ("mechanism.target_epsilon", Use("federate", "updates", "virtual"), "set updates.central_epsilon instead"),
        ("policy.local_epsilon", Use("federate", "updates", "virtual"), "set updates.budget instead"),
        ("policy.epsilon", Use("federate", "updates", "virtual"), "updates.epsilon_direction"),
        ("updates.central_epsilon", Use("measure", engine="population"), "set mechanism.target_epsilon instead"),
        ("topology.kind", Use("run", engine="population"), "use --engine virtual"),
        ("mechanism.floor", Use("run", engine="population"), "needs mechanism.kind cluster_rr"),
        ("clusters.count", Use("measure", engine="population"), "--sizes"),
    ],
)
def test_the_remedy_names_what_has_the_wanted_effect(key, use, remedy):
    [said] = said_of({key: VALUE[key]}, use)
    assert remedy in said


def test_a_key_with_its_default_value_is_named_too(stops, tmp_path, capsys):
    with pytest.raises(Checked):
        main(["federate", written(tmp_path, {"mechanism.target_epsilon": 1.0})])
    assert "warning: mechanism.target_epsilon has no effect on private updates" in capsys.readouterr().err


@pytest.mark.medium
@pytest.mark.parametrize(
    ("line", "one", "other"),
    [
        ("run --epsilon 0.5 --set mechanism.flip_probability=0.1", "mechanism.flip_probability", "--epsilon"),
        ("measure --out x --epsilon 2 --set mechanism.flip_probability=0.1", "mechanism.flip_probability", "--epsilon"),
        ("run --clusters 3 --set clusters.count=4", "clusters.count=4", "--clusters: 3"),
        ("run --set data.peers=50 --set data.peers=60", "data.peers=50", "data.peers=60"),
        ("run --mechanism masked_counts --set mechanism.kind=uniform_rr", "mechanism.kind=uniform_rr", "--mechanism"),
        ("run t.csv --label a --set data.label=b", "--label: a", "data.label=b"),
        ("federate --epsilon 3 --set updates.central_epsilon=4", "updates.central_epsilon=4", "--epsilon: 3"),
        ("deploy compose iris --out x --peers 30 --set data.peers=40", "data.peers=40", "--peers: 30"),
        ("deploy compose updates --out x --epsilon 3 --set updates.central_epsilon=4", "updates.central", "--epsilon"),
    ],
)
def test_settings_that_contradict_each_other_are_refused_and_named(line, one, other, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    said = complaint(capsys, *line.split())
    assert one in said
    assert other in said


@pytest.mark.parametrize(
    "line",
    [
        "run own.toml --epsilon 2",
        "run own.toml --set mechanism.flip_probability=0.2",
        "run own.toml --set mechanism.flip_probability=none --epsilon 2",
        "run iris --epsilon 2 --set mechanism.target_epsilon=2",
        "run iris --set mechanism.flip_probability=0.2",
        "learner iris --set data.peers=24 --set data.peers=24 --set exchange.quorum=24 --set network.gossip_period=1",
    ],
)
def test_an_override_of_the_file_and_a_repeated_value_are_no_contradiction(line, stops, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    written(tmp_path, {"mechanism.flip_probability": 0.1})
    with pytest.raises(Checked):
        main(line.split())
    assert capsys.readouterr().err == ""


def test_a_sweep_may_begin_at_zero(stops):
    with pytest.warns(UserWarning, match="needs conditions.outage_share"), pytest.raises(Checked):
        p2p_labeldp.simulate(data="iris", engine="virtual", conditions={"outage_seconds": 5})
    with pytest.raises(Checked):  # a warning would be an error
        p2p_labeldp.simulate(data="iris", engine="virtual", conditions={"outage_seconds": 5, "outage_share": 0})
