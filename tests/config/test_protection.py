"""What the user gave to protect their data is applied, or the call is refused, by whichever route it came."""

import asyncio
import os
import sys
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import ConfigurationError, federate, load, open_round, run, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import release_check, run_round

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore:the (saved run|suggestion)")]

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


def test_none_replaces_no_argument_and_names_no_mechanism(frame, monkeypatch):
    settings = {"mechanism.target_epsilon": None, "mechanism.kind": None}
    mechanism = opened(monkeypatch, frame[["age"]], epsilon=0.2, settings=settings).config.mechanism
    assert (mechanism.target_epsilon, mechanism.kind) == (0.2, "resampling")


def test_python_keeps_every_value_of_a_saved_run():
    published(f"{RUN} --set data.test_share=0 --set clusters.minimum_size=40 --set mechanism.tolerated_loss=0.25")
    assert simulate("out").result.config_hash in Path("out/result.json").read_text()


def test_private_updates_never_become_a_private_round_of_labels(frame):
    federate("t.csv", label="ill", settings={"updates.rounds": 1}).save("hidden")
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


def test_file_for_both_pipelines_still_runs_with_a_warning(capsys):
    file = own_file("[mechanism]\ntarget_epsilon = 1\n[updates]\nrounds = 5")
    assert len(published(f"run {file} --engine population")) == 3
    assert "only `federate` uses" in capsys.readouterr().err


@pytest.mark.parametrize("line", ["target_epsilon = 0.5", "flip_probability = 0.45"])
def test_private_updates_refuse_to_pass_over_the_only_protection_of_a_file(line):
    with pytest.raises(ConfigurationError, match=r"would run at 2, although you gave mechanism\."):
        federate(own_file(f"[mechanism]\n{line}"))


@pytest.mark.parametrize(
    ("call", "category", "text"),
    [
        (lambda: simulate("t.csv", label="ill", flip=0), PrivacyWarning, "no protection; use epsilon=1"),
        (lambda: simulate("t.csv", label="ill", cluster_size=3), PrivacyWarning, "delta will be 1/9"),
        (lambda: simulate("iris", mechanism="none"), PrivacyWarning, "the labels will not be changed"),
        (lambda: simulate("iris", conditions={"leaving": 0.5}), PrivacyWarning, "of the peers will leave"),
        (lambda: simulate("iris", loss=0.1), PrivacyWarning, "calls can fail"),
        (lambda: simulate("t.csv", label="ill", seed=1), UserWarning, "anyone who knows the seed"),
        (lambda: run(load("iris", ["clusters.size=3"]), engine="population", seed=None), PrivacyWarning, "delta will"),
    ],
)
def test_python_warns_before_any_label_is_released(monkeypatch, call, category, text):
    monkeypatch.setattr(run_round, "play", lambda *_: pytest.fail("the round has begun"))
    with warnings.catch_warnings(action="error"), pytest.raises(category, match=text):
        call()
