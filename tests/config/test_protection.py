"""What the user gave to protect their data is applied, or the call is refused, by whichever route it came."""

import asyncio
import json
import os
import re
import sys
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import ConfigurationError, federate, load, open_round, release_labels, run, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import release_check, run_round

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore:the (saved run|run that saved|suggestion)")]

TABLE = '[data]\ncsv = "t.csv"\nlabel = "ill"\n'
RUN = "run t.csv --label ill --engine population"
needs_pipes = pytest.mark.skipif(sys.platform == "win32", reason="a pipe has no path there")


@pytest.fixture(autouse=True)
def frame(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    table = pd.DataFrame(rng.normal(size=(100, 3)).round(3), columns=["age", "height", "income"])
    table["ill"] = rng.choice(["no", "yes"], size=100)
    table.to_csv("t.csv", index=False)
    return table


@pytest.fixture
def pipe():
    reading, writing = os.pipe()

    def path_of(text):
        with open(writing, "w") as file:
            file.write(text)
        return f"/dev/fd/{reading}"

    yield path_of
    os.close(reading)


def own_file(text):
    Path("mine.toml").write_text(TABLE + text)
    return "mine.toml"


def published(line):
    assert main(f"{line} --out out".split()) == 0
    return list(pd.read_csv("out/noisy.csv").columns[:-2])


def opened(monkeypatch, features, **arguments):
    """Returns the round that ``open_round`` has prepared."""
    rounds = []
    monkeypatch.setattr(release_check, "check", lambda prepared: rounds.append(prepared) or [])

    async def open_and_leave():
        async with open_round(features, classes=[0, 1], listen="127.0.0.1:0", **arguments):
            pass

    asyncio.run(open_and_leave())
    return rounds[0]


@pytest.mark.parametrize("name", ["income", "Income", "inc*"])
def test_frame_loses_the_columns_that_a_file_loses(frame, name):
    runs = [simulate(data, label="ill", seed=0, settings={"data.leave_out": [name]}) for data in (frame, "t.csv")]
    assert [tuple(one.noisy.names) for one in runs] == [("age", "height")] * 2
    assert list(runs[0].predict(frame)) == list(runs[1].predict(frame))


def test_label_of_a_frame_can_be_among_the_left_out_columns(frame):
    assert len(simulate(frame, label="ill", settings={"data.leave_out": ["ill"]}).noisy.names) == 3


def test_learner_loses_the_left_out_columns_of_its_frame(frame, monkeypatch):
    prepared = opened(monkeypatch, frame.drop(columns="ill"), settings={"data.leave_out": "income"})
    assert tuple(prepared.reading.features) == ("age", "height")


def test_column_that_cannot_be_left_out_is_refused(frame):
    features = frame.drop(columns="ill")
    with pytest.raises(ConfigurationError, match="did you mean 'income'"):
        simulate(features, frame.ill, settings={"data.leave_out": ["incom"]})
    with pytest.raises(ConfigurationError, match="an array has no names"):
        simulate(features.to_numpy(), frame.ill, settings={"data.leave_out": ["income"]})
    config = load(own_file('leave_out = ["income"]'), ["clusters.count=2"])
    with pytest.raises(ConfigurationError, match="the features were fixed with it"):
        run(config, engine="population", seed=None, table=user_tables.from_arrays(features, frame.ill))


def test_a_ready_table_with_the_configured_label_among_its_features_is_refused(frame):
    config = load(own_file(""), ["clusters.count=2"])
    table = user_tables.from_arrays(frame, frame.index % 7 < 3)
    with pytest.raises(ConfigurationError, match="'ill' given, but the table has it as a feature"):
        run(config, engine="population", seed=None, table=table)


@pytest.mark.parametrize("first", ["--leave-out income", "--set data.leave_out=income"])
def test_typed_columns_add_up(first):
    assert published(f"{RUN} {first} --set data.leave_out=height") == ["age"]


@needs_pipes
def test_option_adds_to_the_left_out_columns_of_a_pipe(pipe):
    file = pipe(TABLE + 'leave_out = ["income"]')
    assert published(f"run {file} --csv t.csv --leave-out height --engine population") == ["age"]


@needs_pipes
def test_deployment_from_a_pipe_has_its_private_updates(pipe):
    file = pipe('data = {name = "iris", peers = 24}\nupdates.central_epsilon = 2.0')
    assert main(["deploy", "compose", file, "--out", "round"]) == 0
    assert list(Path("round").rglob("*.updates.json"))


@needs_pipes
def test_deployment_from_a_pipe_gives_its_learner_the_text(pipe):
    text = 'data.name = "iris"\nclusters.count = 2\n'
    assert main(["deploy", "compose", pipe(text), "--out", "round"]) == 0
    assert Path("round/round.toml").read_text() == text


def test_none_names_no_mechanism(frame, monkeypatch):
    assert opened(monkeypatch, frame[["age"]], settings={"mechanism.kind": None}).config.mechanism.kind == "resampling"


def test_python_keeps_every_value_of_a_saved_run():
    published(f"{RUN} --set data.test_share=0 --set clusters.minimum_size=40 --set mechanism.tolerated_loss=0.25")
    assert simulate("out").result.config_hash in Path("out/result.json").read_text()


def test_private_updates_never_become_a_private_round_of_labels(frame):
    federate("t.csv", label="ill", settings={"updates.rounds": 1, "data.test_share": 0.2}).save("hidden")
    Path("copy.json").write_text(Path("hidden/config.json").read_text())
    for call in (
        lambda: simulate("copy.json"),
        lambda: simulate("hidden"),
        lambda: run(load("hidden", ["mechanism.target_epsilon=0.5"]), engine="population", seed=None),
        lambda: simulate(own_file("[updates]\ncentral_epsilon = 2.0")),
        lambda: simulate(frame, label="ill", settings={"updates.rounds": 5}),
    ):
        with pytest.raises(ConfigurationError, match="`federate`"):
            call()


@pytest.mark.parametrize(
    "section", ["mechanism.target_epsilon = 1", "learner.model = 'naive_bayes'", "clusters.count = 2"]
)
def test_file_for_both_pipelines_still_runs_with_a_warning(section, capsys):
    file = own_file("[{}]\n{}\n[updates]\nrounds = 5".format(*section.split(".")))
    assert len(published(f"run {file} --engine population")) == 3
    assert "only `federate` uses" in capsys.readouterr().err


@pytest.mark.parametrize("section", ["", "[clusters]\ncount = 1"])
def test_a_typed_epsilon_does_not_show_that_the_features_are_public(section):
    with pytest.raises(ConfigurationError, match=r"add mechanism\.target_epsilon to the file"):
        simulate(own_file(f"{section}\n[updates]\nrounds = 5"), epsilon=1.0)


@pytest.mark.parametrize("updates", ["", "[updates]\nrounds = 2"])
def test_private_updates_refuse_to_pass_over_given_flips(updates):
    with pytest.raises(ConfigurationError, match=r"would run at 2, although you gave mechanism\.flip"):
        federate(own_file(f"[mechanism]\nflip_probability = 0.45\n{updates}"))


def updates_of(text, warning, **arguments):
    """Returns the settings of the private updates that a file gives, after the expected warning."""
    settings = {"data.test_share": 0.2, **arguments.pop("settings", {})}
    with pytest.warns(UserWarning, match=warning):
        federate(own_file(f"{text}\n[updates]\nrounds = 2"), settings=settings, **arguments).save("out")
    return load("out").updates


def test_private_updates_take_the_smaller_epsilon_of_labels():
    assert updates_of("[mechanism]\ntarget_epsilon = 0.3", "take mechanism.target_epsilon=0.3").central_epsilon == 0.3


def test_private_updates_keep_their_own_epsilon():
    assert updates_of("[mechanism]\ntarget_epsilon = 0.3", "has no effect", epsilon=3.0).central_epsilon == 3


@pytest.mark.parametrize(("limit", "budget"), [("local_epsilon", 1), ("epsilon", 3)])
def test_private_updates_keep_to_the_limits_of_a_peer(limit, budget):
    updates = updates_of(f"[policy]\n{limit} = 1.0", f"policy.{limit}=1 applies")
    assert 0.999 < updates.epsilon_direction + updates.epsilon_magnitude <= 1
    assert updates.budget == budget


@pytest.mark.parametrize(
    ("limit", "too_weak", "remedied"),
    [
        ("policy.local_epsilon", {"updates.budget": 18}, ["updates.budget"]),
        ("updates.central_epsilon", {"updates.sigma": 0}, ["updates.sigma"]),
        (
            "policy.epsilon",
            {"updates.epsilon_direction": 6},
            ["updates.epsilon_direction", "updates.epsilon_magnitude"],
        ),
    ],
)
def test_a_given_value_beyond_a_given_limit_is_refused_with_values_that_work(limit, too_weak, remedied):
    file = own_file("[{}]\n{} = 7.0".format(*limit.split(".")))
    settings = {"data.test_share": 0.2, "updates.rounds": 2} | too_weak
    with pytest.raises(ConfigurationError, match=r"or leave (it|them) out$") as refusal:
        federate(file, settings=settings)
    offered = re.findall(r"\d[\d.]*", str(refusal.value))[-len(remedied) :]
    settings |= dict(zip(remedied, map(float, offered), strict=True))
    federate(file, settings=settings).save("out")
    assert federate("out").run.config.updates == load("out").updates


def test_a_saved_run_whose_values_followed_a_limit_repeats():
    updates = updates_of("[policy]\nlocal_epsilon = 1.0", "policy.local_epsilon=1 applies")
    assert federate("out").run.config.updates == updates


@pytest.mark.parametrize("seed", [None, 0])
@pytest.mark.filterwarnings("ignore:anyone who knows the seed")
def test_no_default_argument_replaces_a_value_of_a_file(seed):
    file = own_file("test_share = 0.0\n[clusters]\ncount = 2\nminimum_size = 40\n[mechanism]\ntarget_epsilon = 1.5")
    done = simulate(file, seed=seed)
    assert (done.result.peers, round(done.epsilon, 2)) == (100, 1.5)
    assert min(cluster.size for cluster in done.result.clusters) >= 40


DISPLACED = [
    ("[mechanism]\ntarget_epsilon = 0.5", "--flip 0.01", {"target_epsilon": None, "flip_probability": 0.01}),
    ("[mechanism]\nflip_probability = 0.45", "--epsilon 2", {"target_epsilon": 2, "flip_probability": None}),
    ("[clusters]\nminimum_size = 40", "--cluster-size 24", {"minimum_size": 24, "size": 24}),
    ("[clusters]\ncount = 1", "--cluster-size 24", {"minimum_size": 20, "size": 24}),
    ("[clusters]\nsize = 40", "--clusters 3", {"count": 3}),
]


def saved_settings(line):
    published(line)
    saved = json.loads(Path("out/config.json").read_text())
    return saved["mechanism"] | saved["clusters"]


@pytest.mark.parametrize(("in_file", "typed", "expected"), DISPLACED)
def test_a_private_release_refuses_to_displace_another_key_until_that_is_typed_too(in_file, typed, expected, capsys):
    line = f"run {own_file(in_file)} {typed} --engine population"
    assert main(f"{line} --out out".split()) == 2
    assert not Path("out").exists()
    [remedy] = re.findall(r"given, but the file has .*, or add (--set \S+)", capsys.readouterr().err)
    assert expected.items() <= saved_settings(f"{line} {remedy}").items()


@pytest.mark.parametrize(("in_file", "typed", "expected"), DISPLACED)
def test_with_a_seed_the_typed_value_wins(in_file, typed, expected):
    assert expected.items() <= saved_settings(f"run {own_file(in_file)} {typed} --seed 1 --engine population").items()


def test_a_size_keeps_a_smaller_minimum_of_the_file():
    file = own_file("[clusters]\nminimum_size = 22")
    assert saved_settings(f"run {file} --cluster-size 30 --engine population")["minimum_size"] == 22


@pytest.mark.parametrize(
    ("name", "key", "value"),
    [("by-hand", "clusters.minimum_size", 20), ("cluster-sizes", "mechanism.flip_probability", 0.1)],
)
def test_a_bundled_configuration_gives_a_private_table_no_less_than_the_defaults(name, key, value):
    table = {"data.csv": "t.csv", "data.label": "ill", "data.peers": 80, "clusters.count": 2}
    with pytest.raises(ConfigurationError, match="comes from a bundled configuration"):
        simulate(name, settings=table)
    assert simulate(name, settings={**table, key: value}).result.peers == 80


@pytest.mark.parametrize(
    ("argument", "setting"),
    [
        ({"epsilon": 0.2}, {"mechanism.target_epsilon": 2.0}),
        ({"epsilon": 0.2}, {"mechanism.target_epsilon": None}),
        ({"epsilon": 0.2}, {"mechanism.flip_probability": 0.01}),
        ({"adversary": "malicious"}, {"exchange.adversary": "curious"}),
    ],
)
def test_a_real_round_does_not_open_with_two_values(frame, monkeypatch, argument, setting):
    with pytest.raises(ConfigurationError, match="leave one of them out"):
        opened(monkeypatch, frame[["age"]], **argument, settings=setting)


@pytest.mark.parametrize("release", [simulate, release_labels])
def test_groups_below_a_given_minimum_are_refused(frame, release, recwarn):
    rows = {"X": frame[["age", "income"]], "y": frame.ill, "groups": frame.height > 0}
    with pytest.raises(ConfigurationError, match="a group needs 60 rows"):
        release(**rows, minimum_size=60)
    assert not any("minimum_size has no effect" in str(warning.message) for warning in recwarn)
    release(**rows, minimum_size=20)


@pytest.mark.parametrize(
    ("call", "category", "text"),
    [
        (lambda: simulate("t.csv", label="ill", flip=0), PrivacyWarning, "no protection; use epsilon=1"),
        (lambda: simulate("t.csv", label="ill", cluster_size=3), PrivacyWarning, "delta will be 1/9"),
        (lambda: simulate("iris", mechanism="none"), PrivacyWarning, "the labels will not be changed"),
        (lambda: simulate("iris", conditions={"leaving": 0.5}), UserWarning, "of the peers will leave"),
        (lambda: simulate("iris", loss=0.1), PrivacyWarning, "calls can fail"),
        (lambda: simulate("t.csv", label="ill", seed=1), UserWarning, "anyone who knows the seed"),
        (lambda: run(load("iris", ["clusters.size=3"]), engine="population", seed=None), PrivacyWarning, "delta will"),
    ],
)
def test_python_warns_before_any_label_is_released(monkeypatch, call, category, text):
    monkeypatch.setattr(run_round, "play", lambda *_: pytest.fail("the round has begun"))
    with warnings.catch_warnings(action="error"), pytest.raises(category, match=text):
        call()
