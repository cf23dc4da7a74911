"""The functions that are measured. Each of them, and each floor, runs in a fork of this process."""

import gc
import logging
import warnings
from collections.abc import Callable, Iterator
from functools import cache, partial
from importlib.util import find_spec
from typing import Any

import numpy as np
import pandas as pd

import p2p_labeldp as package
from p2p_labeldp import Accountant, LabelDPClassifier, Message, Node
from p2p_labeldp.optional.updates.mechanisms.separated import Separated
from speed_parts import floors, inputs
from speed_parts.commands import saved_run
from speed_parts.inputs import LABEL
from speed_parts.timing import Case, Used, in_fork

type Work = Callable[[Any], object]

_FLOOR_SECONDS = 0.1  # a floor has no cache, so a quick one is repeated in its fork
_RELEASES = 10
_UPDATES = 1000
_LITTLE_NOISE, _SAMPLING = 0.3, 0.01
_HAS_DP_ACCOUNTING = find_spec("dp_accounting") is not None


def cases(rows: tuple[int, int]) -> Iterator[Case]:
    yield from _of_models(rows)
    yield from _of_series(rows)
    yield from _of_audits()
    yield from _of_accounting()
    yield from _of_optional_parts(rows)


def _of_models(rows: tuple[int, int]) -> Iterator[Case]:
    def simulate(table: pd.DataFrame, **more: Any) -> object:
        return package.simulate(*_split(table), seed=0, **more)

    def run(size: int) -> object:
        config = package.load("breast-cancer", [f"data.csv={inputs.table(size)}", f"data.label={LABEL}"])
        return package.run(config, engine="population", seed=0)

    def fit(table: tuple[Any, Any]) -> object:
        return floors.fitted(table[0], floors.release(*table))

    case = partial(_case, sizes=rows, unit="rows", given=_table)
    yield case("`simulate`", simulate, floors.runs)
    yield case("`simulate`, 5 classes", simulate, floors.runs, given=_five_classes)
    yield case(
        "`simulate`, `groups`",
        lambda table: simulate(table, groups=_groups(table)),
        lambda table: floors.runs(table, groups=_groups(table)),
    )
    yield case("`load` and `run`", run, lambda size: floors.runs(_table(size)), given=int)
    yield case("`LabelDPClassifier.fit`", lambda xy: LabelDPClassifier(random_state=0).fit(*xy), fit, given=_arrays)
    yield case(
        "`load_model`, `predict_proba`",
        lambda saved: package.load_model(saved[0]).predict_proba(_split(saved[1])[0]),
        lambda saved: floors.risks(saved[1]),
        given=lambda size: (saved_run(size), _table(size)),
    )
    yield case(
        "`release_labels`", lambda xy: package.release_labels(*xy), lambda xy: floors.release(*xy), given=_arrays
    )
    yield case(
        "`release_labels`, `uniform_rr`",
        lambda xy: package.release_labels(*xy, mechanism="uniform_rr"),
        lambda xy: floors.flipped(xy[1]),
        sizes=(30_000, 300_000),
        given=partial(_many_rows, rows[1]),
    )


def _of_series(rows: tuple[int, int]) -> Iterator[Case]:
    sizes = [20, 40, 80]
    case = partial(_case, sizes=rows, unit="rows", given=_table)
    yield case(
        "`sweep`, 6 runs with excess risk",
        lambda size: package.sweep(inputs.table(size), label=LABEL, vary={"cluster_size": sizes}, trials=2),
        lambda size: floors.runs(_table(size), trials=2, sizes=sizes),
        given=int,
    )
    yield case(
        "`compare`, 2 trials",
        lambda table: package.compare(*_split(table), trials=2, seed=0),
        partial(floors.runs, trials=2, models=7),
    )
    yield case(
        "`measure`, 2 sizes, no estimate",
        lambda table: package.measure(*_split(table), sizes=[32, 64], trials=20_000, steps=0),
        lambda table: floors.measure(table, [32, 64], [20_000] * 2, 0),
    )


def _of_audits() -> Iterator[Case]:
    case = partial(_case, sizes=(20, 200), unit="members")
    yield case(
        "`audit`",
        lambda size: package.audit(cluster_size=size, flip=floors.FLIP, trials=100_000, steps=100_000),
        lambda size: floors.audit(size, 200_000),
    )
    yield case(
        "`audit`, 10 classes",
        lambda size: package.audit(cluster_size=size, flip=floors.FLIP, trials=100_000, num_classes=10),
        lambda size: floors.audit(size, 100_000, classes=10),
    )
    yield case(
        "`audit`, a variant",
        lambda size: package.audit(cluster_size=size, flip=floors.FLIP, trials=20_000, mechanism=inputs.VARIANT),
        lambda size: floors.audit_of_class(inputs.VARIANT, size, 20_000),
    )
    yield case(
        "`audit`, your own mechanism",
        lambda size: package.audit(cluster_size=size, epsilon=1.0, trials=5000, mechanism=inputs.OWN_MECHANISM),
        lambda size: floors.audit_of_class(inputs.OWN_MECHANISM, size, 5000),
    )


def _of_accounting() -> Iterator[Case]:
    def case(name: str, work: Work, floor: Work = floors.epsilon, **more: Any) -> Case:
        more = {"sizes": (500, 5000), "unit": "members"} | more
        return _case(name, work, floor if _HAS_DP_ACCOUNTING else None, **more)

    def add_up(size: int, classes: int = 2) -> float:
        spent = Accountant()
        for _ in range(_RELEASES):
            spent.labels(cluster_size=size, epsilon=1.0, num_classes=classes, adversary="malicious")
        return spent.epsilon(1e-5)

    def dp_sgd(steps: int) -> float:
        spent = Accountant()
        spent.dp_sgd(noise_multiplier=_LITTLE_NOISE, sampling_probability=_SAMPLING, steps=steps)
        spent.labels(cluster_size=30, epsilon=1.0, adversary="malicious")  # a sum needs the whole distribution
        return spent.epsilon(1e-5)

    def twenty_sizes(largest: int) -> range:
        return range(largest, largest // 2, -(largest // 40))

    yield case("`plan`", lambda size: package.plan(cluster_size=size, epsilon=1.0, adversary="malicious"))
    yield case(
        "`plan_roster`, 5 classes, 20 sizes",
        lambda sizes: [package.plan_roster(size, 1.0, 0.25, num_classes=5, rule="malicious") for size in sizes],
        lambda sizes: [floors.epsilon(size) for size in sizes],
        sizes=(40, 400),
        given=twenty_sizes,
    )
    yield case(
        "`roster_epsilon`", lambda size: package.roster_epsilon(size, size * 3 // 4, 0.05, 1e-5, rule="malicious")
    )
    yield case("`account`", lambda size: package.account(cluster_size=size, flip=0.05, adversary="malicious"))
    composed = partial(floors.epsilon, releases=_RELEASES)
    yield case(f"`Accountant`, {_RELEASES} releases", add_up, composed, sizes=(30, 300))
    yield case("`Accountant`, 10 classes", partial(add_up, classes=10), composed, sizes=(30, 300))
    floor = partial(floors.dp_sgd, _LITTLE_NOISE, _SAMPLING)
    yield case(
        f"`Accountant`, labels and DP-SGD at noise {_LITTLE_NOISE}", dp_sgd, floor, sizes=(100, 1000), unit="steps"
    )


class _Hello(Message, tag=True):
    pass


class _Greeter(Node):
    messages = _Hello

    def on_start(self, now: float) -> None:
        self.request(0 if self.index else 1, _Hello(), now)

    def on_message(self, message: Message, sender: int, now: float) -> None:
        pass


def _of_optional_parts(rows: tuple[int, int]) -> Iterator[Case]:
    def federate(table: pd.DataFrame) -> object:
        public = len(table) // 5
        return package.federate(*_split(table[public:]), public=_split(table[:public]), settings={"updates.rounds": 20})

    def privatise(dimension: int) -> None:
        mechanism = Separated.calibrated(dimension=dimension, epsilon_direction=5, epsilon_magnitude=1, max_radius=1)
        rng, update = np.random.default_rng(0), np.full(dimension, 0.1)
        for _ in range(_UPDATES):
            mechanism.privatise(update, rng)

    def greet(nodes: int, seed: int = 0, faults: Any = ()) -> object:
        return package.run_nodes(_Greeter, range(nodes), seconds=5, seed=seed, faults=faults)

    def search(seeds: int) -> object:
        return package.search_faults(partial(greet, 10), nodes=10, seconds=5, seeds=range(seeds))

    floor = partial(floors.federate, rounds=20)
    yield _case("`federate`, 20 rounds", federate, floor, sizes=rows, unit="rows", given=_table)
    floor = partial(floors.noisy_updates, count=_UPDATES)
    yield _case(f"`Separated`, {_UPDATES:,} updates", privatise, floor, sizes=(100, 1000), unit="numbers")
    yield _case("`run_nodes`, a request each", greet, floors.messages, sizes=(200, 2000), unit="nodes")
    yield _case("`search_faults`, 10 nodes", search, None, sizes=(10, 100), unit="seeds")


def _case(name: str, work: Work, floor: Work | None, *, sizes: tuple[int, int], unit: str, given: Work = int) -> Case:
    """``given`` turns a size into the argument of ``work`` and of ``floor``, which is not timed."""

    def measured(function: Work, least_seconds: float, size: int) -> Used:
        _load_libraries()
        return in_fork(partial(function, given(size)), least_seconds=least_seconds)

    return Case(name, sizes, unit, partial(measured, work, 0), floor and partial(measured, floor, _FLOOR_SECONDS))


@cache
def _load_libraries() -> None:
    """Loads what is imported late, with inputs that no case has."""
    warnings.simplefilter("ignore")
    logging.disable(logging.WARNING)
    for name in package.__all__:
        getattr(package, name)
    rng = np.random.default_rng(1)
    table = pd.DataFrame({"a": rng.normal(size=70), "b": rng.normal(size=70), LABEL: rng.integers(2, size=70)})
    package.simulate(*_split(table), epsilon=3.0, seed=1)
    package.audit(cluster_size=6, flip=0.2, trials=100, mechanism=inputs.VARIANT)
    floors.runs(table)
    if _HAS_DP_ACCOUNTING:
        floors.epsilon(6, 2)
    gc.freeze()  # otherwise each fork would copy all objects in its first collection


@cache
def _table(rows: int) -> pd.DataFrame:
    return floors.read(inputs.table(rows))


def _split(table: pd.DataFrame) -> tuple[pd.DataFrame, pd.Series]:
    return table.drop(columns=LABEL), table[LABEL]


def _arrays(rows: int) -> tuple[Any, Any]:
    return floors.encoded(_table(rows))


def _many_rows(source: int, rows: int) -> tuple[Any, Any]:
    """Returns random rows of a table, with its first eight features and a little noise."""
    features, labels = _arrays(source)
    rng = np.random.default_rng(0)
    chosen = rng.integers(source, size=rows)
    return rng.normal(features[chosen, :8], 0.02), labels[chosen]


def _ranges(table: pd.DataFrame, count: int) -> tuple[str, Any]:
    """Returns the name of the most varied number, and for each row one of ``count`` equally frequent ranges of it."""
    name = _split(table)[0].select_dtypes("number").nunique().idxmax()
    return name, pd.qcut(table[name].rank(method="first", na_option="top"), count, labels=False).to_numpy()


def _five_classes(rows: int) -> pd.DataFrame:
    name, classes = _ranges(_table(rows), 5)
    return _table(rows).drop(columns=name).assign(**{LABEL: classes})


def _groups(table: pd.DataFrame) -> Any:
    return _ranges(table, len(table) // 100)[1]
