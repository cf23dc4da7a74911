"""By every route, the columns that are named as public are those that go out, and none of them was hidden.

This continues ``test_every_route.py`` with calls that run to their end. Each drawn history begins with a table, a file
or a real round, and then repeats its last saved run with other options. What goes out is recognised by its values, and
what may go out follows from a model of the manual's rules, which shares no code with the package. Python calls are
drawn too, with the table as a file, as a frame, and as ``X`` and ``y``. A call with two labels must be refused, and
then runs with one of them.
"""

import asyncio
import itertools
import json
import random
import re
import shutil
from dataclasses import dataclass, replace
from pathlib import Path

import pandas as pd
import pytest
from support import depth
from support.commands.printed_output import complaint
from support.settings import workspace
from support.settings.entries import Call
from support.settings.stopped_calls import outcome_of

from p2p_labeldp import ConfigurationError, open_round, simulate, take_part
from p2p_labeldp.api.arguments import dotted_settings
from p2p_labeldp.api.chosen_data import DataArguments
from p2p_labeldp.cli import main
from p2p_labeldp.config import hidden_columns

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

LABELS = ["ill", "smoker", "lonely"]
OPTIONAL = ["height", "income", "ward"]
COLUMNS = ["age", *OPTIONAL, *LABELS]
FILE = '[data]\ncsv = "all.csv"\nlabel = "ill"\nleave_out = ["income"]\n[clusters]\ncount = 2\n'


@dataclass(frozen=True)
class Source:
    """What a command starts from, with the columns that a private release of it hides, and those that any run does."""

    words: str
    label: str
    hidden: frozenset = frozenset()
    unpublished: frozenset = frozenset()


def saved(words, label, *columns):
    return Source(words, label, frozenset([label, *columns]), frozenset([label, *columns]))


SOURCES = [
    Source("all.csv --label ill", "ill", frozenset(["ill"])),
    Source("study.toml", "ill", frozenset(["ill", "income"])),
    saved("one-ward --csv all.csv", "ill", "ward"),
    saved("old-one-ward --csv all.csv", "ill", "ward"),
    saved("real --csv all.csv --label ill", "ill", "income", "smoker"),
]


def column_of(value):
    """The values of each column lie in a hundred of their own."""
    return COLUMNS[int(value // 100) - 1]


async def play_real_round(table):
    """Its learner leaves out the income, and has never heard of the column smoker."""
    shared = {"classes": ["no", "yes"], "listen": "127.0.0.1:0"}
    features = table.drop(columns=["ill", "smoker"])
    settings = {"clusters.minimum_size": 3, "data.leave_out": ["income"]}
    async with open_round(features, peers=3, clusters=1, settings=settings, out="real", **shared) as learner:
        rows = features.drop(columns="income")
        peers = [
            take_part(rows.iloc[i], "no", learner=learner.address, key=f"{i}.key", max_epsilon=1, **shared)
            for i in range(3)
        ]
        await asyncio.gather(*peers)
        assert (await learner.result()).result.columns.left_out == ["income"]


@pytest.fixture(scope="module", autouse=True)
def _files():
    draw = random.Random(0)
    table = pd.DataFrame(
        {
            name: [100 * place + draw.randrange(2 if name in LABELS else 30) for _ in range(60)]
            for place, name in enumerate(COLUMNS, start=1)
        }
    )
    with workspace.entered():
        table.to_csv("all.csv", index=False)
        table.assign(ward=400).to_csv("one-ward.csv", index=False)  # the program leaves out what never changes
        Path("study.toml").write_text(FILE)
        workspace.complete("run one-ward.csv --label ill --engine population --out one-ward")
        shutil.copytree("one-ward", "old-one-ward")
        result = json.loads(Path("one-ward/result.json").read_text())
        del result["columns"]
        Path("old-one-ward/result.json").write_text(json.dumps(result))
        asyncio.run(play_real_round(table.head(3)))
        yield


def with_drawn_options(source, draw):
    """Returns the source with a drawn label and up to two more left-out columns. It may bring one column back.

    The second result has options for further labels, with which the call must be refused.
    """
    labels = draw.sample(LABELS, draw.randrange(3))
    left_out = draw.sample(OPTIONAL, draw.randrange(3))
    spelling = draw.choice(["--label ", "--set data.label="])
    label = source.label if "--label" in source.words or not labels else labels[0]
    words = [spelling + name for name in labels if name == label]
    words += [draw.choice(["--leave-out ", "--set data.leave_out="]) + name for name in left_out]
    hidden = source.hidden.union([label], left_out)
    kept = draw.sample(sorted(hidden.difference(left_out)), draw.random() < 0.3)
    words += [f"--keep {name}" for name in kept]
    call = Source(
        " ".join([source.words, *words]),
        label,
        hidden.difference(kept) | {label},
        source.unpublished.union(left_out).difference(kept) | {label},
    )
    return call, [spelling + name for name in labels if name != label]


def named_in(text):
    (names,) = re.findall(r"[pP]ublic columns: ([^;]+);", " ".join(text.split()))
    return names.split(", ")


def features_in(tree):
    """Yields the features of each example in the content of a JSON file."""
    if isinstance(tree, dict) and "features" in tree:
        yield tree["features"]
    elif isinstance(tree, dict | list):
        for part in tree.values() if isinstance(tree, dict) else tree:
            yield from features_in(part)


def released(line, out, capsys):
    """Runs a command, and returns the columns in its reports or in its peers' files, which it must have named."""
    shutil.rmtree(out, ignore_errors=True)
    capsys.readouterr()
    assert main([*line.split(), "--out", out]) == 0, line
    if line.startswith("run"):
        rows = pd.read_csv(f"{out}/noisy.csv").to_numpy()[:, :-2]
    else:
        rows = [row for file in Path(out).rglob("*[0-9].json") for row in features_in(json.loads(file.read_text()))]
    (columns,) = {tuple(map(column_of, row)) for row in rows}
    assert named_in(capsys.readouterr().err) == list(columns), line
    return set(columns)


def check_refused(line, capsys):
    capsys.readouterr()
    assert "give only one" in complaint(capsys, *line.split(), "--out", "refused"), line
    assert not Path("refused").exists(), line


def check_history(source, draw, capsys):
    for step in range(3):
        call, other_labels = with_drawn_options(source, draw)
        for command, other in itertools.product(["run", "deploy compose"], other_labels):
            check_refused(f"{command} {call.words} {other}", capsys)

        allowed = set(COLUMNS) - call.hidden
        assert released(f"deploy compose {call.words}", "round", capsys) == allowed, call

        has_seed = draw.random() < 0.4
        out = f"step-{step}"
        public = released(f"run {call.words} --engine population" + " --seed 1" * has_seed, out, capsys)
        assert allowed <= public <= (set(COLUMNS) - call.unpublished if has_seed else allowed), call

        repeat = simulate(out)
        assert named_in(repr(repeat)) == list(map(column_of, repeat.noisy.features[0])), call
        assert set(repeat.result.columns.public) == allowed, call

        learner = outcome_of(Call(f"learner {out}"))
        assert named_in("\n".join(learner.messages)) == list(learner.facts["features"]), call
        assert set(learner.facts["features"]) == allowed, call
        source = replace(call, words=f"{out} --csv all.csv", unpublished=frozenset(COLUMNS) - public)


@pytest.mark.parametrize("seed", depth.cases(range(12), usual=[0, 11]))
@pytest.mark.parametrize("source", SOURCES, ids=lambda source: source.words.split()[0])
def test_the_named_columns_go_out_and_no_hidden_one(source, seed, capsys):
    check_history(source, random.Random(f"{source.words} {seed}"), capsys)


PYTHON_DATA = {
    "file": lambda table, label: {"data": "all.csv", "label": label},
    "frame": lambda table, label: {"data": table, "label": label},
    "features": lambda table, label: {"X": table.drop(columns=label), "y": table[label]},
    "array": lambda table, label: {"X": table.drop(columns=label).to_numpy(), "y": table[label].to_numpy()},
}


def check_python_call(form, draw):
    """Draws a label for the arguments and one for ``settings``, with left-out columns, a kept one, and a seed."""
    label, in_settings = draw.choice(LABELS), draw.choice(LABELS)
    left_out = draw.sample(OPTIONAL, draw.choice([0, 0, 1, 2]))
    kept = [in_settings] if in_settings != label and draw.random() < 0.2 else []
    seed = draw.choice([None, None, 1])
    values = {"label": draw.choice([in_settings, in_settings.upper()]), "leave_out": left_out, "keep": kept}
    is_nested = draw.choice([True, False])
    arguments = PYTHON_DATA[form](pd.read_csv("all.csv"), label) | {"seed": seed, "clusters": 2}

    def simulated():
        settings = {"data": values} if is_nested else {f"data.{name}": value for name, value in values.items()}
        return simulate(**arguments, settings=settings)

    if values["label"] != arguments.get("label"):
        with pytest.raises(ConfigurationError, match=r"data\.label"):
            simulated()
        del values["label"]
        if in_settings != label and not kept and form != "array":
            left_out.append(in_settings)

    if form == "array" and left_out:
        with pytest.raises(ConfigurationError, match="an array has no names"):
            simulated()
    else:
        public = set(map(column_of, simulated().noisy.features[0]))
        assert public == set(COLUMNS) - {label, *left_out}, (form, label, values, seed)


@pytest.mark.parametrize("seed", depth.cases(range(6), usual=[0]))
@pytest.mark.parametrize("form", PYTHON_DATA)
def test_a_python_call_hides_the_columns_of_its_settings_or_is_refused(form, seed):
    draw = random.Random(f"{form} {seed}")
    for _ in range(10):
        check_python_call(form, draw)


@pytest.mark.parametrize("source", SOURCES[2:], ids=lambda source: source.words.split()[0])
def test_without_the_saved_columns_a_repeat_would_publish_more(source, monkeypatch, capsys):
    repeat = f"run {source.words} --engine population"
    assert not released(repeat, "again", capsys) & source.unpublished
    monkeypatch.setattr(hidden_columns, "_unpublished_columns", lambda *arguments: [])
    assert released(repeat, "again", capsys) & source.unpublished


@pytest.mark.parametrize("form", PYTHON_DATA)
def test_the_drawn_python_calls_notice_a_dropped_label(form, monkeypatch):
    settings_beside = DataArguments.settings_beside

    def without_label(self, settings):
        return settings_beside(
            self, {key: value for key, value in dotted_settings(settings).items() if key != "data.label"}
        )

    monkeypatch.setattr(DataArguments, "settings_beside", without_label)
    with pytest.raises((AssertionError, pytest.fail.Exception)):  # the call is not refused for its label
        test_a_python_call_hides_the_columns_of_its_settings_or_is_refused(form, 0)


@pytest.mark.parametrize("labels", [["ill"], ["lonely", "lonely"]])
def test_examples_have_the_named_columns_and_none_of_the_labels(labels, capsys):
    line = "examples all.csv" + "".join(f" --label {name}" for name in labels)
    assert released(line, "people", capsys) == set(COLUMNS).difference(labels)
