"""Every public function gives the same result for NumPy's numbers and for paths as for Python's numbers and texts."""

import asyncio
import inspect
import os
import re
import warnings
from pathlib import Path

import msgspec
import numpy as np
import pandas as pd
import pytest
from support.network import own_clock
from support.public_names import ENTRIES

import p2p_labeldp as package
from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates.mechanisms.separated import Separated
from p2p_labeldp.user_io.plain_values import plain

X = np.random.default_rng(0).normal(size=(60, 2))
Y = np.random.default_rng(1).permutation(60) % 2
IRIS = config.load("iris")


class FileName:
    """A path that is no ``Path``, like an entry of ``os.scandir``."""

    def __init__(self, text):
        self._text = text

    def __fspath__(self):
        return self._text


class File(str):
    """Marks a text in the calls below as the name of a file."""

    __slots__ = ()


def as_python(**arguments):
    return _converted(arguments, {File: str})


def as_numpy(**arguments):
    narrow = {int: np.int32, float: np.float32, bool: np.bool_, list: np.array, File: Path}
    return _converted(arguments, narrow)


def as_others(**arguments):
    return _converted(arguments, {int: np.array, float: np.float64, list: pd.Series, File: FileName})


def _converted(value, types):
    if isinstance(value, dict):
        return {key: _converted(one, types) for key, one in value.items()}
    return types[type(value)](value) if type(value) in types else value


def accounted(given):
    spent = package.Accountant(**given(budget=[50.0, 1e-5]))
    spent.labels(**given(cluster_size=[8, 9], epsilon=0.7, num_classes=2, rounds=1, fresh=True), rule="all_answer")
    spent.dp_sgd(**given(noise_multiplier=9.1, sampling_probability=0.1, steps=2))
    spent.updates(**given(noise_multiplier=9.1, sampling_probability=0.1, rounds=2, report_epsilon=0.1, reports=1))
    return spent.to_json(), spent.epsilon(**given(delta=[0.01])).tolist(), spent.delta(**given(epsilon=0.7))


def federated(given):
    model = package.federate(X=X, y=Y, **given(classes=[0, 1], seed=1, settings={"updates.rounds": 2}))
    model.save(**given(directory=File("model")))
    return model.predict_proba(X).tolist(), sorted(os.listdir("model"))


def real_round(given):
    async def play():
        common = {"classes": [0, 1], "listen": "127.0.0.1:0"}
        files = {"key": File("learner.key"), "out": File("out"), "settings": {"clusters.minimum_size": 3}}
        async with package.open_round(X[:3], **given(epsilon=0.7, peers=3, clusters=1, **files, **common)) as learner:
            limits = {"max_epsilon": 1.1, "max_local_epsilon": 9, "minimum_size": 3, "label_budget": 9.1, **common}
            own = [given(label=float(i % 2), key=File(f"{i}.key"), state=File(f"{i}.db"), **limits) for i in range(3)]
            peers = [package.take_part(X[i], learner=learner.address, **own[i]) for i in range(3)]
            found.extend([*await asyncio.gather(*peers), (await learner.result()).result.views])

    found = []
    with warnings.catch_warnings(action="ignore", category=UserWarning):  # the round is open, and its delta is large
        own_clock.run(play(), step=0.5, limit=10**5)
    assert [one.outcome for one in found[:3]] == ["reported"] * 3
    return found


def separated(given):
    mechanism = Separated.calibrated(**given(dimension=5, epsilon_direction=4.1, epsilon_magnitude=2, max_radius=1.1))
    return [method(**given(radius=0.3)) for method in (mechanism.summary, mechanism.variance, mechanism.second_moment)]


def section(given):
    own = msgspec.structs.replace(IRIS.mechanism, **given(target_epsilon=0.7, flip_probability=None))
    return msgspec.json.encode(own)


ROUND = {"classes": [0, 1], "epsilon": 0.7, "clusters": 2, "minimum_size": 20, "tolerated_loss": 0.35}
CLUSTER = {"cluster_size": 20, "delta": 0.01, "num_classes": 2, "tolerated_loss": 0.35, "rule": "curious"}
OWN = File("./own.toml")
TABLE = {"data.csv": File("täble🙂.csv"), "data.label": "y", "data.classes": ["0", "1"], "updates.rounds": 1}
TABLE |= {"data.test_share": 0.2}
SMALL = {"trials": 20, "steps": 0, "seed": 1, "confidence": 0.9}
CALLS = {
    "LabelDPClassifier": lambda given: (
        package.LabelDPClassifier(**given(**ROUND, rule="curious")).fit(X, Y).flip_probability_.shape
    ),
    "release_labels": lambda given: package.release_labels(
        X, Y, **given(**ROUND, random_state=1, rule="curious")
    ).accountant.to_json(),
    "simulate": lambda given: (
        package.simulate(
            X=X, y=Y, **given(**ROUND, test_size=0.3, seed=1, settings={"exchange.kind": "resample"})
        ).result.clusters
    ),
    "simulate with a file": lambda given: package.simulate(**given(data=OWN, seed=1, clusters=2)).result.clusters,
    "federate with files": lambda given: package.federate(**given(data=OWN, settings=TABLE)).classes_,
    "sweep": lambda given: package.sweep("iris", vary=given(epsilon=[2.0]), **given(trials=1, seed=1)).rows,
    "compare": lambda given: package.compare(X=X, y=Y, **given(**ROUND, trials=2, seed=1)).rows,
    "measure": lambda given: [
        (row.cluster_size, row.flip_probability)
        for row in package.measure(X=X, y=Y, **given(sizes=[8, 9], epsilon=2, out=File("rows"), **SMALL)).rows
    ],
    "audit": lambda given: package.audit(
        **given(cluster_size=8, flip_probability=0.1, pool=6, **SMALL | {"trials": 500})
    ),
    "plan": lambda given: package.plan(**given(epsilon=2, colluders=1, local_epsilon=4.1, **CLUSTER)),
    "account": lambda given: package.account(**given(flip_probability=0.1, colluders=[1, 2], **CLUSTER)).guarantees,
    "plan_roster": lambda given: package.plan_roster(
        *given(size=20, target_epsilon=0.7, tolerated_loss=0.35).values(), **given(num_classes=2), rule="curious"
    ),
    "roster_epsilon": lambda given: package.roster_epsilon(
        **given(size=20, holding_minimum=15, flip_probability=0.1, delta=0.01, colluders=1), rule="curious"
    ),
    "load": lambda given: package.load(**given(name_or_path=OWN, deployed=True)),
    "run": lambda given: package.run(IRIS, engine="population", **given(seed=1)).result.clusters,
    "prepare": lambda given: len(experiment.prepare(IRIS, engine="population", **given(seed=1)).clusters),
    "main": lambda given: main(["plan", "--cluster-size", "8", "--epsilon", *given(epsilon=0.7).values()]),
    "Accountant": accounted,
    "federate": federated,
    "open_round and take_part": real_round,
    "Separated": separated,
    "a section of a configuration": section,
}


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs", "own_state")
@pytest.mark.parametrize("name", CALLS)
def test_numpy_numbers_and_paths_give_the_same_result(name, tmp_path_factory, monkeypatch):
    results = []
    for given in (as_python, as_numpy, as_others):
        monkeypatch.chdir(tmp_path_factory.mktemp("call"))
        Path("own.toml").write_text('[data]\ncsv = "t.csv"\nlabel = "y"\n')
        for file in ("t.csv", TABLE["data.csv"]):
            pd.DataFrame({"a": X[:, 0], "b": X[:, 1], "y": Y}).to_csv(file, index=False)
        results.append(repr(CALLS[name](given)))
    assert results[1:] == results[:1] * 2


CONVERTS_ELSEWHERE = {"LabelDPClassifier.__init__", "Accountant.record", "main"}
"""scikit-learn's constructors must store what they get, ``record`` takes no number, and ``main`` makes words."""


def test_every_public_function_that_takes_a_number_or_a_file_name_converts_it():
    functions = [entry.value for entry in ENTRIES if inspect.isfunction(entry.value)]
    for entry in ENTRIES:
        names = entry.members() + ([] if entry.returned or not inspect.isclass(entry.value) else ["__init__"])
        functions += [one for name in names if inspect.isroutine(one := getattr(entry.value, name, None))]
    needing = [
        one
        for one in functions
        if callable(one)  # `isroutine` also accepts a cached property
        if getattr(one, "__module__", "").startswith("p2p_labeldp") and one.__qualname__ not in CONVERTS_ELSEWHERE
        if not one.__qualname__.startswith("Node.")  # these run for every message, and convert their numbers themselves
        if any(
            re.search(r"\b(int|float|Path)\b", str(p.annotation)) for p in inspect.signature(one).parameters.values()
        )
    ]
    assert len(needing) > 20
    assert [one.__qualname__ for one in needing if not hasattr(one, "has_plain_arguments")] == []


def test_take_part_is_still_a_coroutine_function():
    assert inspect.iscoroutinefunction(package.take_part)


def test_a_list_that_contains_itself_is_no_endless_work():
    endless = []
    endless.append(endless)
    assert isinstance(plain(endless), list)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"epsilon": np.array([1.0, 2.0])}, r"epsilon: \[1.0, 2.0\] given; one number is needed"),
        ({"clusters": np.float64(2.5)}, "clusters: 2.5 given; one whole number is needed"),
        ({"epsilon": np.True_}, "epsilon: True given; one number is needed"),
        ({"settings": {"data.peers": {1}}}, r"data.peers: \{1\} given; it must be a whole number"),
        ({"settings": ["data.peers=1"]}, "settings: .* given; use"),
    ],
)
def test_a_value_of_the_wrong_kind_is_refused_in_one_line(arguments, message):
    with pytest.raises(ConfigurationError, match=message):
        package.simulate(X=X, y=Y, **arguments)
