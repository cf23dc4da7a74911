"""Each common setting has one word, and all its spellings give the same seeded result."""

import inspect
import warnings
from unittest import mock

import msgspec
import numpy as np
import pytest

import p2p_labeldp as package
from p2p_labeldp import ConfigurationError, LabelDPClassifier
from p2p_labeldp.api import comparing
from p2p_labeldp.config import uses
from p2p_labeldp.config.common_settings import (
    ADVERSARY,
    CLUSTER_SIZE,
    CLUSTERS,
    EPSILON,
    FLIP,
    LOSS,
    MODEL,
    PEERS,
    SETTINGS,
)
from p2p_labeldp.config.scopes import SCOPES

X = np.random.default_rng(0).normal(size=(90, 2))
Y = (X.sum(axis=1) + np.random.default_rng(1).normal(size=90) > 0).astype(int)

VALUES = {
    PEERS: (44, 50),
    CLUSTERS: (1, 2),
    CLUSTER_SIZE: (24, 30),
    EPSILON: (0.5, 2.0),
    FLIP: (0.2, 0.3),
    ADVERSARY: ("malicious", "curious"),
    MODEL: ("nearest_neighbours", "linear_svm"),
    LOSS: (0.1, 0.2),
}
"""For each setting, a value that changes the result, and another one."""
COMMANDS = {
    "simulate": "run",
    "compare": "compare",
    "measure": "measure",
    "audit": "audit",
    "open_round": "learner",
}
"""The command that does the same as each function."""

pytestmark = [
    pytest.mark.filterwarnings("ignore:Some fits did not converge"),
    pytest.mark.medium,
    pytest.mark.usefixtures("two_accuracy_runs", "own_state"),
]


def simulated(**arguments):
    done = package.simulate(X, Y, **{"seed": 1, **arguments})
    return done.result.config_hash, done.result.clusters, done.accuracy, done.noisy.labels.tolist()


def compared(**arguments):
    # On so few rows both adversaries need the same flips, so only the configuration shows which one was chosen.
    with mock.patch.object(comparing, "compare", wraps=comparing.compare) as spy:
        comparison = package.compare(X, Y, **{"seed": 1, "trials": 2, **arguments})
    return comparison.rows, spy.call_args.args[0]


def measured(**arguments):
    leaving = {"conditions.leaving": 0.25}  # without it, the adversary has no effect on arrays
    arguments["settings"] = leaving | arguments.get("settings", {})
    [row] = package.measure(X, Y, **{"cluster_size": 8, "trials": 200, "steps": 0, **arguments}).rows
    return {name: value for name, value in msgspec.structs.asdict(row).items() if "seconds" not in name}


def federated(**arguments):
    arguments["settings"] = {"updates.rounds": 2, **arguments.get("settings", {})}
    return package.federate(X, Y, **{"seed": 1, **arguments}).predict_proba(X).tolist()


def released(**arguments):
    release = package.release_labels(X, Y, **{"random_state": 1, **arguments})
    return release.y.tolist(), release.flip_probability.tolist()


def audited(**arguments):
    with warnings.catch_warnings(action="ignore"):  # so few trials could find no fault
        return package.audit(cluster_size=4, **{"trials": 8, "steps": 0, **arguments})


def accounted(**arguments):
    return package.account(cluster_size=8, adversary="curious", **arguments).guarantees


WITH_KEYS = [
    *((simulated, setting) for setting in SETTINGS),
    *((compared, setting) for setting in (PEERS, CLUSTERS, CLUSTER_SIZE, EPSILON, ADVERSARY, MODEL)),
    *((measured, setting) for setting in (EPSILON, FLIP, ADVERSARY, MODEL)),
    (federated, PEERS),
]


def name_of(value):
    return getattr(value, "name", None) or getattr(value, "__name__", None)


@pytest.mark.parametrize("function", COMMANDS)
def test_a_function_has_each_setting_that_has_an_effect_in_its_command(function):
    effective = [setting for setting in SETTINGS if SCOPES[setting.key].uses & uses.of(COMMANDS[function])]
    names = {name for setting in effective for name in setting.names}
    assert names
    assert names <= inspect.signature(getattr(package, function)).parameters.keys()


@pytest.mark.parametrize(("call", "setting"), WITH_KEYS, ids=name_of)
def test_argument_and_key_give_the_same_seeded_result(call, setting):
    value = VALUES[setting][0]
    by_key = call(settings={setting.key: value})
    assert by_key != call()
    for name in setting.names:
        assert call(**{name: value}) == by_key


@pytest.mark.parametrize("setting", SETTINGS, ids=name_of)
def test_an_argument_may_repeat_its_key_but_not_contradict_it(setting):
    value, other = VALUES[setting]
    for name in setting.names:
        with pytest.raises(ConfigurationError, match=rf"^{name}: .* given, but settings\['{setting.key}'\] is "):
            simulated(**{name: value}, settings={setting.key: other})
    assert simulated(**{setting.name: value}, settings={setting.key: value})


@pytest.mark.parametrize("call", [simulated, measured, audited, accounted, released], ids=name_of)
def test_the_flip_probability_has_two_names(call):
    assert call(flip=0.2) == call(flip_probability=0.2) == call(flip=0.2, flip_probability=0.2) != call(flip=0.3)
    with pytest.raises(ConfigurationError, match=r"^flip\w*: 0.3 given, but flip is 0.2 and means the same"):
        call(flip=0.2, flip_probability=0.3)
    with pytest.raises(ConfigurationError, match=r"^flip: 2"):
        call(flip=2.0)


@pytest.mark.parametrize("call", [simulated, compared, measured, audited, federated, released], ids=name_of)
def test_the_seed_has_two_names(call):
    absent = {"seed": inspect.signature(package.federate).parameters["seed"].default}  # counts as not given
    assert call(**absent, random_state=3) == call(seed=3, random_state=3) != call(seed=4, random_state=4)
    with pytest.raises(ConfigurationError, match="means the same"):
        call(seed=0, random_state=3)


@pytest.mark.parametrize(
    ("call", "arguments", "message"),
    [
        (simulated, {"loss": 0.1, "conditions": {"message_loss": 0.2}}, "conditions.message_loss: 0.2 given, but loss"),
        (audited, {"loss": 0.1, "conditions": {"message_loss": 0.2}}, "conditions.message_loss: 0.2 given, but loss"),
        (simulated, {"loss": 0.1, "message_loss": 0.2}, "message_loss: 0.2 given, but loss is 0.1"),
        (simulated, {"loss": 0.1, "engine": "population"}, "loss: 0.1 given, but it has no effect on the population"),
        (simulated, {"flip": 0.1, "epsilon": 1.0}, "flip: given together with epsilon"),
        (simulated, {"flip": 0.1, "settings": {EPSILON.key: 2}}, "flip: given together with mechanism.target_epsilon"),
        (simulated, {"mechanism": "uniform_rr", "settings": {"mechanism.kind": "none"}}, "mechanism: 'uniform_rr'"),
        (simulated, {"mechanism": "uniform_rr", "loss": 0.1}, "mechanism: 'uniform_rr' given with a bad network"),
        (simulated, {"peers": 500}, "peers: 500 given; 2 to 72"),
        (measured, {"flip": 0.1, "epsilon": 1.0}, "flip: given together with epsilon"),
        (measured, {"flip": 0.1, "settings": {FLIP.key: 0.2}}, "flip: 0.1 given, but settings"),
        (measured, {"sizes": [16]}, r"cluster_size: \[8\] given, but sizes is \[16\]"),
        (released, {"flip": 0.1, "epsilon": 1.0}, "flip: given together with epsilon"),
        (released, {"flip": 0.1, "mechanism": "uniform_rr"}, "flip: 0.1 given, but only resampling"),
        (released, {"adversary": "curious", "rule": "malicious"}, "rule: malicious given, but adversary is curious"),
    ],
)
def test_settings_that_contradict_each_other_are_refused(call, arguments, message):
    with pytest.raises(ConfigurationError, match=f"^{message}"):
        call(**arguments)


def test_two_released_spellings_still_only_warn():
    with pytest.warns(UserWarning, match="mechanism.flip_probability=0.3 has no effect, because flip_probability=0.2"):
        assert measured(flip_probability=0.2, settings={FLIP.key: 0.3})["flip_probability"] == 0.2


def test_lost_messages_choose_an_engine_that_has_messages():
    conditions = {"message_loss": 0.1}
    on_virtual = simulated(conditions=conditions, engine="virtual", peers=20)
    assert simulated(loss=0.1, peers=20) == simulated(conditions=conditions, peers=20) == on_virtual
    assert audited(loss=0.1) == audited(conditions=conditions, engine="virtual")
    assert package.simulate(X, Y, loss=0.0, peers=20).result.messages > 0


def test_the_classifier_takes_the_settings_of_its_release():
    with warnings.catch_warnings(action="ignore"):  # of the seed
        for arguments in ({"flip": 0.2}, {"flip_probability": 0.2}, {"adversary": "malicious", "tolerated_loss": 0.2}):
            model = LabelDPClassifier(random_state=1, **arguments).fit(X, Y)
            assert (model.labels_.tolist(), model.flip_probability_.tolist()) == released(**arguments) != released()
    with pytest.warns(UserWarning, match="^epsilon has no effect beside a flip probability, which gives"):
        LabelDPClassifier(epsilon=1.0, flip=0.001).fit(X, Y)
    with pytest.raises(ConfigurationError, match=r"^flip: given together with epsilon"):
        LabelDPClassifier(epsilon=0.5, flip=0.2).fit(X, Y)


async def test_a_real_learner_takes_the_settings_of_its_round(monkeypatch):
    from p2p_labeldp.experiment import public_round

    class Planned(Exception):
        """Has the configuration, and ends the call before the learner listens."""

    def stop(config, *_args, **_kwargs):
        raise Planned(config)

    async def configured(**arguments):
        with pytest.raises(Planned) as caught:
            async with package.open_round(X, classes=[0, 1], listen="127.0.0.1:0", **arguments):
                pass
        return caught.value.args[0]

    monkeypatch.setattr(public_round, "of_features", stop)
    for setting in (CLUSTERS, CLUSTER_SIZE, EPSILON, FLIP, ADVERSARY, MODEL):
        value, other = VALUES[setting]
        by_key = await configured(settings={setting.key: value})
        assert [await configured(**{name: value}) for name in setting.names] == [by_key] * len(setting.names)
        assert by_key != await configured(**{setting.name: other})
    with pytest.raises(ConfigurationError, match=r"^flip: 0.2 given, but settings"):
        await configured(flip=0.2, settings={FLIP.key: 0.3})
