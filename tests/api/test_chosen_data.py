"""The functions take their data by position or as a table, and their defaults take no protection from a file."""

import json
import warnings
from pathlib import Path

import msgspec
import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import ConfigurationError, compare, federate, measure, simulate
from p2p_labeldp.cli import main

_RANDOM = np.random.default_rng(0)
FRAME = pd.DataFrame(
    {
        "age": _RANDOM.integers(20, 70, 150),
        "ill": _RANDOM.choice(["no", "yes"], 150),
        "weight": _RANDOM.normal(70, 9, 150).round(1),
        "town": _RANDOM.choice(["east", "west"], 150),
    }
)
FEATURES = FRAME.drop(columns="ill")

pytestmark = [pytest.mark.medium, pytest.mark.usefixtures("two_accuracy_runs", "own_state")]


@pytest.fixture(autouse=True)
def table_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    FRAME.to_csv("t.csv", index=False)


def own_file(text, name="mine.toml"):
    Path(name).write_text(f'[data]\nname = "wine"\n{text}\n')
    return Path(name)


def flips_of(done):
    return {cluster.flip_probability for cluster in done.result.clusters}


def test_a_table_gives_the_result_of_the_command(capsys):
    assert main(["run", "t.csv", "--label", "ill", "--seed", "2", "--engine", "population", "--json"]) == 0
    command = json.loads(capsys.readouterr().out)
    of_file = simulate("t.csv", label="ill", seed=2)
    assert of_file.result.config_hash == command["config_hash"]
    assert len(of_file.result.notes) == len(command["notes"]) > 0
    others = [{"data": Path("t.csv")}, {"X": Path("t.csv")}, {"X": FRAME}, {"data": FRAME}]
    for done in (of_file, *(simulate(**data, label="ill", seed=2) for data in others)):
        assert msgspec.to_builtins(done.result.clusters) == command["clusters"]
        assert done.accuracy == command["accuracy"]["private"]
        assert done.result.notes == of_file.result.notes
        assert done.predict(FEATURES).tolist() == of_file.predict(FRAME).tolist()


@pytest.mark.parametrize(
    "call",
    [
        lambda *data, **more: compare(*data, **more, trials=2, seed=1).rows,
        lambda *data, **more: measure(*data, **more, cluster_size=8, trials=200, steps=0).frame()["accuracy"].tolist(),
        lambda *data, **more: (
            federate(*data, **more, seed=1, settings={"updates.rounds": 2}).predict_proba(FEATURES).tolist()
        ),
    ],
    ids=["compare", "measure", "federate"],
)
def test_the_other_functions_take_the_same_data(call):
    by_name = call(X=FEATURES, y=FRAME["ill"])
    assert call(FEATURES, FRAME["ill"]) == call(FRAME, label="ill") == call("t.csv", label="ill") == by_name


def test_a_configuration_comes_by_position_unless_it_is_named_like_a_table():
    assert simulate("iris", seed=0).accuracy == simulate(data="iris", seed=0).result.accuracy.private
    assert simulate(own_file("", "mine.cfg")).result.peers == 142
    with pytest.raises(ConfigurationError, match="label: missing"):
        simulate(own_file("", "mine.txt"))
    assert simulate("iris", test_size=0.0).accuracy is None


@pytest.mark.parametrize(
    ("data", "arguments", "message"),
    [
        (["t.csv"], {}, "label: missing; .* the table has age, ill, weight, town$"),
        ([FRAME], {}, "label: missing; .* the table has age, ill, weight, town$"),
        ([FRAME], {"label": "sick"}, "label: 'sick' given; the table has age"),
        (["t.csv"], {"label": "sick"}, "label: .*'sick'"),
        (["none.csv"], {"label": "ill"}, "data: .*none.csv"),
        (["t.csv", "ill"], {}, "y: 'ill' given; .* give label="),
        ([FRAME], {"labels": "ill"}, "labels: .* as label="),
        ([FEATURES], {"label": FRAME["ill"]}, "label: .* give the labels themselves as y"),
        ([FRAME, FRAME["ill"]], {"label": "ill"}, "label: given together with y"),
        (["iris"], {"label": "ill"}, "label: 'ill' given, but 'iris' is a configuration"),
        (["iris"], {"data": "wine"}, "data: given together with the first argument"),
        ([np.ones((9, 2))], {"label": "ill"}, "data: .* give arrays as X and y"),
    ],
)
def test_unclear_data_are_refused(data, arguments, message):
    with pytest.raises(ConfigurationError, match=f"(?s)^{message}"):
        simulate(*data, **arguments)


def test_the_default_never_replaces_a_smaller_epsilon_of_the_users_file():
    file = own_file("[mechanism]\ntarget_epsilon = 0.3")
    assert simulate(data=file).epsilon <= 0.3
    assert compare(data=file, trials=2).epsilon == 0.3
    assert simulate(data=file, epsilon=1.0).epsilon > 0.9


@pytest.mark.parametrize("flip", [0.001, 0.5])
def test_the_default_never_replaces_the_flip_probability_of_the_users_file(flip):
    file = own_file(f"[mechanism]\nflip_probability = {flip}")
    assert flips_of(simulate(data=file)) == {flip}
    with pytest.raises(ConfigurationError, match="flip_probability"):
        compare(data=file, trials=2)


def test_only_a_given_epsilon_replaces_a_bundled_flip_probability():
    few = {"data": "cluster-sizes", "settings": {"data.peers": 60}, "clusters": 2}
    with warnings.catch_warnings(action="error"):
        assert flips_of(simulate(**few)) == {0.1}
        assert 0.1 not in flips_of(simulate(**few, epsilon=1.0))


def test_a_cluster_size_keeps_the_minimum_of_a_file_as_the_command_does(capsys):
    file = own_file("[clusters]\nminimum_size = 50")
    assert main(["run", str(file), "--cluster-size", "30", "--engine", "population", "--json"]) == 0
    command = json.loads(capsys.readouterr().out)
    assert simulate(data=file, cluster_size=30, seed=0).result.config_hash == command["config_hash"]
