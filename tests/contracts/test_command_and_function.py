"""A command and its Python function answer the same request alike: with the same settings and numbers, or not at all.

The requests are drawn with fixed seeds, and many of them are wrong or contradict their file. Only the engine and the
seed may have other defaults, so a request names the engine, and a seed wherever the command would choose one.
"""

import json
import random
import shlex
from collections import Counter
from pathlib import Path

import msgspec
import pytest
from support import depth
from support.features import needs
from support.settings import workspace
from support.settings.entries import ENTRIES, FILE
from support.settings.stopped_calls import outcome_of

import p2p_labeldp
from p2p_labeldp import LabelDPError, comparing
from p2p_labeldp.cli import main
from p2p_labeldp.results import json_text

pytestmark = [pytest.mark.slow, needs("forked peers"), pytest.mark.filterwarnings("ignore::UserWarning")]

FUNCTIONS = {"run": "simulate()", **{job: f"{job}()" for job in ("compare", "measure", "sweep", "federate")}}
OF_LABELS = {
    "mechanism.target_epsilon": ("epsilon", [0.5, 2.0, 2.0, -1.0]),
    "mechanism.flip_probability": ("flip", [0.02, 0.3, 1.5]),
    "clusters.count": ("clusters", [1, 2, 2, 50]),
    "clusters.size": ("cluster_size", [10, 24, 30]),
    "clusters.minimum_size": ("minimum_size", [10, 25, 40]),
    "mechanism.tolerated_loss": ("tolerated_loss", [0.0, 0.25]),
    "exchange.adversary": ("adversary", ["curious", "malicious"]),
    "learner.model": ("model", ["naive_bayes", "linear_svm"]),
    "data.test_share": ("test_size", [0.1, 0.3]),
    "data.peers": ("peers", [50, 70]),
    "mechanism.kind": ("mechanism", ["resampling", "uniform_rr"]),
    "topology.degree": (None, [4]),
}
"""The option or argument of each key, if it has one, and values for it."""
OF_UPDATES = {
    "updates.central_epsilon": ("epsilon", [0.5, 3.0, -1.0]),
    "data.peers": ("peers", [50, 70]),
    "updates.rounds": (None, [2, 3]),
    "updates.sigma": (None, [0.001, 50.0]),
    "policy.local_epsilon": (None, [7.0]),
    "mechanism.target_epsilon": (None, [0.3]),
}
SOURCES = {"labels": ["iris", "by-hand", "cluster-sizes", "careful", "flipped"], "updates": ["updates", "private"]}


@pytest.fixture(scope="module", autouse=True)
def _files():
    with workspace.entered():
        for name in ("careful", "flipped", "private"):
            workspace.complete(f"{workspace.SAVED_RUNS[name]} --out {name}")
        yield


def some(rng, keys, most):
    return {key: rng.choice(keys[key][1]) for key in rng.sample(list(keys), rng.randint(0, most))}


def drawn_calls(job, rng, *, seed=None, **more):
    """Returns one request as a command and as a call of its function."""
    entries = ENTRIES[job], ENTRIES[FUNCTIONS[job]]
    pipeline = "updates" if job == "federate" else "labels"
    keys = OF_UPDATES if pipeline == "updates" else OF_LABELS
    data = rng.choice(["table", FILE, FILE, rng.choice(SOURCES[pipeline])])
    file = {"data.csv": "people.csv", "data.label": "ill", **some(rng, keys, 2)}
    settings = some(rng, keys, 2)
    removable = sorted(settings.keys() - {"mechanism.kind"})  # in a command, its `none` names a mechanism
    settings |= {key: None for key in removable if rng.random() < 0.2}
    if job == "sweep":
        settings = {"mechanism.tolerated_loss": 0.1, **settings}  # it varies the first fraction
    named = {keys[key][0]: value for key, value in some(rng, keys, 2).items()}
    named |= {"engine": "population", **more}
    if seed is not None or rng.random() < 0.3 or data in p2p_labeldp.config.known():
        named["seed"] = seed or rng.randrange(10)
    named = {name: value for name, value in named.items() if name and all(entry.takes(name) for entry in entries)}
    return [entry.call(data, settings=settings, file=file, **named) for entry in entries]


def drawn_pairs(job, count, **named):
    pairs = (drawn_calls(job, random.Random(f"{job} {number}"), **named) for number in range(count))
    return [pair for pair in pairs if None not in pair]


@pytest.mark.parametrize("count", depth.cases([60, 400], usual=[60]))
@pytest.mark.parametrize("job", FUNCTIONS)
def test_both_come_to_the_same_settings_or_both_refuse(job, count):
    refused = Counter()
    for calls in drawn_pairs(job, count):
        of_command, of_function = map(outcome_of, calls)
        assert bool(of_command.error) == bool(of_function.error), (calls, of_command.error, of_function.error)
        assert (of_command.values, of_command.facts) == (of_function.values, of_function.facts), calls
        assert of_command.effort == of_function.effort, calls
        refused[bool(of_command.error)] += 1
    assert min(refused[True], refused[False]) >= count / 6


def numbers_in(record):
    """Returns a printed or returned record as JSON has it, without times and without notes, whose remedies differ."""
    printed = json.loads(json_text.dumps(msgspec.to_builtins(record)))
    return {name: value for name, value in printed.items() if name not in ("seconds", "notes", "plain_notes")}


def figures_of_rows(rows, *names):
    return [[row[name] if isinstance(row, dict) else getattr(row, name) for name in names] for row in rows]


MEASURED = ("cluster_size", "flip_probability", "epsilon", "epsilon_lower", "accuracy")
SWEPT = ("seed", "smallest_cluster", "accuracy", "epsilon")
NUMBERS = {
    "run": ({}, numbers_in, lambda done: numbers_in(done.result)),
    "compare": ({"trials": 2}, numbers_in, lambda done: numbers_in(comparing.plain(done))),
    "measure": (
        {"cluster_size": 16, "trials": 200, "steps": 0},
        lambda printed: figures_of_rows(printed["rows"], *MEASURED),
        lambda done: figures_of_rows(done.rows, *MEASURED),
    ),
    "sweep": (
        {"trials": 1},
        lambda printed: figures_of_rows(printed["rows"], *SWEPT),
        lambda done: figures_of_rows(done.rows, *SWEPT),
    ),
    "federate": ({}, numbers_in, lambda done: numbers_in(done.result)),
}
"""For each job: the arguments that make it quick, and its numbers in the JSON and in the function's result."""


@pytest.mark.parametrize("job", FUNCTIONS)
def test_both_give_the_same_numbers(job, capsys, tmp_path):
    quick, of_json, of_result = NUMBERS[job]
    compared = 0
    for number, (command, function) in enumerate(drawn_pairs(job, 8, seed=5, **quick)):
        Path(FILE).write_text(command.file, encoding="utf-8")
        out = ["--out", str(tmp_path / str(number))] if job == "measure" else []
        status = main([*shlex.split(command.text), "--json", *out])
        printed = capsys.readouterr().out
        try:
            done = eval(function.text, {name: getattr(p2p_labeldp, name) for name in p2p_labeldp.__all__})
        except LabelDPError:
            assert status, function
        else:
            assert of_json(json.loads(printed)) == of_result(done), function
            compared += 1
    assert compared >= 2
