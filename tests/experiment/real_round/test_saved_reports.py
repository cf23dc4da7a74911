"""A learner whose training fails has saved its reports before, and says where they are."""

import asyncio
import logging
import re
import shutil
import tempfile
from pathlib import Path

import pandas as pd
import pytest
from support.network.own_clock import on_own_clock

from p2p_labeldp import ConfigurationError, LabelDPError, open_round, take_part
from p2p_labeldp.experiment.real_round.result_so_far import ResultSoFar
from p2p_labeldp.results.run_directory import RunDirectory

pytestmark = pytest.mark.usefixtures("own_directory")

ROWS = [[0.0], [1.0], [2.0]]
ROUND = {"classes": [0, 1], "peers": 3, "listen": "127.0.0.1:0"}
SETTINGS = {"clusters.minimum_size": 3, "exchange.mail": 600}
STEPS = ["experiment.training.fit", "results.feature_odds.of_two_classes", "results.saved_model.files"]


def fail(*_arguments, **_keywords):
    raise FloatingPointError("overflow\nwith advice for programmers")


async def play(*, with_peers=True, **options):
    async with open_round(ROWS, settings=SETTINGS, **ROUND | options) as learner:
        own = {"classes": [0, 1], "learner": learner.address}
        await asyncio.gather(*(take_part(row, 1, key=f"{row[0]}.key", **own) for row in ROWS if with_peers))
        return await learner.result()


@pytest.mark.slow
@pytest.mark.parametrize("step", STEPS)
@on_own_clock
async def test_the_reports_outlast_a_fault_and_a_restart_gives_the_result(monkeypatch, step):
    with monkeypatch.context() as patch:
        patch.setattr(f"p2p_labeldp.{step}", fail)
        with pytest.raises(
            LabelDPError, match=r"overflow\. The file .*noisy\.csv' has the 3 reports\. The round is kept"
        ):
            await play(key="k", out="out")
    saved = pd.read_csv("out/noisy.csv")
    assert sorted(saved["x0"]) == [0, 1, 2]
    with pytest.raises(ConfigurationError, match="with the reports of another round"):
        await play(key="another", out="out")
    done = await play(with_peers=False, key="k", out="out", model="naive_bayes")
    assert done.result.outcomes == {"reported": 3}
    assert saved.equals(pd.read_csv("out/noisy.csv"))


@pytest.mark.slow
@on_own_clock
async def test_the_reports_are_on_disk_when_the_training_begins_even_if_the_directory_was_deleted(monkeypatch):
    found = []
    write_reports = RunDirectory.write_reports
    monkeypatch.setattr(RunDirectory, "write_reports", lambda *given: (shutil.rmtree("out"), write_reports(*given)))
    monkeypatch.setattr(f"p2p_labeldp.{STEPS[0]}", lambda *_: found.extend(file.name for file in Path("out").iterdir()))
    await play(key="k", out="out")
    assert {"noisy.csv", "unfinished.json"} <= set(found)


@pytest.mark.slow
@on_own_clock
async def test_without_a_directory_the_reports_go_to_the_temporary_one(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(f"p2p_labeldp.{STEPS[0]}", fail)
    with pytest.raises(LabelDPError, match=r"has the 3 reports$") as caught:
        await play()
    assert len(pd.read_csv(re.search(r"'(.*)'", str(caught.value))[1])) == 3


async def test_a_fault_in_the_result_so_far_does_not_end_the_round(tmp_path, caplog):
    out = RunDirectory(tmp_path)
    with caplog.at_level(logging.WARNING):
        await ResultSoFar(out, [], fail, print)._save(out, None, [])
    assert "no result so far could be computed: FloatingPointError" in caplog.text
