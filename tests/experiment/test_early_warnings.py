"""What the report would warn of is said before the round, and following the remedy ends the warning."""

import asyncio
import json
import re
import shlex
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import load, open_round, run
from p2p_labeldp.cli import main
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import early_warnings, prepare
from p2p_labeldp.experiment.real_round import deployed_learner
from p2p_labeldp.reports import result_warnings
from p2p_labeldp.runtime.address import Address

TABLE = ["table.csv", "--label", "ill"]
SMALL_CLUSTERS = ["--set", "clusters.minimum_size=5"]
FEATURES = ["features.csv", "--classes", "no,yes"]


@pytest.fixture
def features(tmp_path, monkeypatch):
    """Writes a table of 1,000 rows, of which 14 are far from the others and form a cluster."""
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    frame = pd.DataFrame(rng.normal(size=(1000, 2)).round(3), columns=["a", "b"])
    frame.iloc[:14] = (frame.iloc[:14] / 100 + 8).round(3)
    frame.to_csv("features.csv", index=False)
    frame.assign(ill=rng.choice(["no", "yes"], len(frame))).to_csv("table.csv", index=False)
    return frame


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "code", "words"),
    [
        ([], None, None),
        (["mechanism.flip_probability=0.04"], None, None),  # only the local epsilon is weak
        (["mechanism.kind=masked_counts", "clusters.minimum_size=5"], None, None),
        (["clusters.minimum_size=5"], "small-clusters", "too large for strong protection"),
        (["mechanism.kind=masked_feature_sums", "mechanism.delta=0.01"], "delta", "below 1/455"),
        (["data.peers=15", "clusters.minimum_size=15"], "small-clusters", "needs 20 peers"),
        (["mechanism.target_epsilon=4"], "large-epsilon", "weak protection"),
        (["mechanism.flip_probability=0.0001"], "large-epsilon", "weak protection"),
        (["mechanism.kind=none"], "no-privacy", "no privacy"),
        (["data.peers=24", "clusters.count=1", "conditions.delay=0.1"], "outside-proof", "only the local epsilon"),
    ],
)
def test_the_warnings_before_a_round_agree_with_its_report(settings, code, words):
    chosen = load("breast-cancer", settings)
    engine = "virtual" if chosen.conditions.affect_round else "population"
    early = early_warnings.of_simulation(prepare(chosen, engine=engine, seed=0))
    done = run(chosen, engine=engine, seed=0, warn=False)
    codes = {caution.code for caution in result_warnings.due(done.result) if caution.remedy} - {"study"}
    if code is None:
        assert (early, codes) == ([], set())
    else:
        [warning] = early
        assert code in codes
        assert words in warning


def test_only_a_delta_that_is_too_large_for_strong_protection_gets_a_warning():
    config = load("breast-cancer", ["clusters.minimum_size=8"])
    assert early_warnings.about_delta(config, [20, 80_000]) == []
    assert "--cluster-size 20 " in early_warnings.about_delta(config, [19, 870])[0]


@pytest.mark.slow
@pytest.mark.usefixtures("features")
@pytest.mark.parametrize("clusters", [[], ["--clusters", "40"]], ids=["suggested", "given"])
@pytest.mark.parametrize(
    "command",
    [
        ["run", *TABLE, "--engine", "population"],
        ["deploy", "compose", *TABLE],
        ["manifest", "create", *FEATURES, "--key", "learner.key"],
    ],
    ids=lambda command: command[0],
)
def test_the_advised_options_end_the_warning(capsys, command, clusters):
    assert main(["keygen", "learner.key"]) == 0
    assert main([*command, *clusters, *SMALL_CLUSTERS, "--out", "first"]) == 0
    [options] = re.findall(
        "warning: delta will be .*; use (.*?) as the only setting .* longer", capsys.readouterr().err
    )
    assert main([*command, *options.split(), "--out", "second"]) == 0
    assert "warning: delta" not in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.usefixtures("features")
def test_the_command_of_look_gives_a_report_without_the_warning(capsys):
    assert main(["look", *TABLE]) == 0
    command = capsys.readouterr().out.splitlines()[-1]
    assert "minimum_size" not in command
    assert main(shlex.split(command)[1:]) == 0
    assert "warning: delta" not in capsys.readouterr().err
    assert main(["report", "table-result", "--json"]) == 0
    assert "delta" not in [warning["code"] for warning in json.loads(capsys.readouterr().out)["warnings"]]


@pytest.mark.slow
def test_open_round_warns_before_it_stores_a_round(features):
    async def opened(**arguments):
        async with open_round(features, classes=[0, 1], epsilon=1, listen="127.0.0.1:0", key="a.key", **arguments):
            pass

    with warnings.catch_warnings():
        warnings.filterwarnings("error", "delta will be")
        with pytest.raises(UserWarning, match="use cluster_size=20 as the only setting"):
            asyncio.run(opened(settings={"clusters.minimum_size": 5}))
        asyncio.run(opened())


@pytest.mark.slow
@pytest.mark.usefixtures("features")
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_the_report_and_the_terminal_state_the_same_epsilon_at_one_in_n(capsys, adversary):
    options = ["--engine", "population", "--set", f"exchange.adversary={adversary}", "--verbose"]
    assert main(["run", *TABLE, "--clusters", "30", *options, "--out", "run"]) == 0
    out, err = capsys.readouterr()
    assert "delta" not in err
    [sentence] = re.findall("At a delta of 1/800, .*", out)
    assert main(["report", "run"]) == 0
    assert sentence in Path("run/report.html").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.usefixtures("features")
def test_a_learner_warns_at_its_start(capsys, monkeypatch):
    async def only_announce(_prepared, setup, *_, **__):
        setup.announce(Address(bytes(32), "127.0.0.1", 7800))

    monkeypatch.setattr(deployed_learner, "lead", only_announce)
    main(["learner", *FEATURES, *SMALL_CLUSTERS, "--quiet"])
    assert "use --cluster-size 20 " in capsys.readouterr().err


@pytest.mark.parametrize(("tolerated_loss", "count"), [(0.05, 1), (0.25, 0)])
def test_more_leaving_peers_than_are_tolerated_get_a_warning(tolerated_loss, count):
    settings = ["mechanism.kind=masked_counts", "conditions.leaving=0.1", f"mechanism.tolerated_loss={tolerated_loss}"]
    prepared = prepare(load("iris", settings), engine="virtual", seed=0)
    warnings = early_warnings.of_simulation(prepared)
    assert sum("raise mechanism.tolerated_loss" in warning for warning in warnings) == count


@pytest.mark.slow
@pytest.mark.usefixtures("features")
def test_a_deployment_plans_the_epsilon_at_one_in_n_that_its_simulation_has(capsys):
    options = [*TABLE, "--clusters", "30", "--set", "exchange.adversary=malicious", "--verbose"]
    assert main(["deploy", "compose", *options, "--out", "round"]) == 0
    assert main(["run", *options, "--engine", "population"]) == 0
    printed = capsys.readouterr().out
    enforced, simulated = re.findall(r"At a delta of 1/800, .* at most (\S+),", printed)
    assert f"or {simulated} at 1/800" in printed
    assert float(enforced) > float(simulated)  # the peers also accept rosters with a smaller pool


def test_only_a_warning_about_the_protection_is_a_privacy_warning():
    config = load("iris", ["conditions.leaving=0.3", "mechanism.tolerated_loss=0.1", "mechanism.target_epsilon=8"])
    with pytest.warns(UserWarning, match="weak protection|probably be lost") as caught:
        run(config, engine="population", seed=None)
    categories = {"probably be lost" in str(one.message): one.category for one in caught}
    assert categories == {True: UserWarning, False: PrivacyWarning}
