"""Files with three or more classes that version 0.5.0 saved open and verify, although their bound can be improved.

``stored-0.5.0/classes/`` was written by commit 3129413d. Its key protects no data. Never regenerate it.

    signed/, 0.key*                    a real round of 8 peers without a port, and key and state of one of them after it
    run/                               a local run on the iris data
    measure/                           a measurement on the iris data
    account.json, pool-account.json    accounts of rounds in which all members answer, and of a round with a pool
"""

import asyncio
from pathlib import Path

import numpy as np
import pytest
from support.rounds.stored_rounds import json_output, verified_statuses, work_in_copy_of

from p2p_labeldp import Accountant, open_round, take_part
from p2p_labeldp.measuring.row import from_line


@pytest.fixture(autouse=True)
def _stored(tmp_path, monkeypatch):
    work_in_copy_of(Path(__file__).with_name("stored-0.5.0") / "classes", tmp_path, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("run", ["run", "signed"])
def test_a_run_verifies_and_gets_a_report_page(capsys, run):
    assert "ok" in verified_statuses(capsys, f"verify {run}").values()
    json_output(capsys, f"report {run} --out page.html")


@pytest.mark.slow
def test_a_signed_guarantee_fits_the_receipt_of_a_peer(capsys):
    found = verified_statuses(capsys, "verify signed --receipt 0.key.state")
    assert (found["signature"], found["model"], found["own receipt"]) == ("ok", "ok", "ok")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:anyone can join")
def test_a_released_label_stays_spent():
    rows, classes = np.random.default_rng(0).normal(size=(8, 2)), ["low", "middle", "high"]
    settings = {"exchange.mail": 3600, "clusters.minimum_size": 8}

    async def second_round():
        async with open_round(rows, classes=classes, epsilon=1.0, listen="127.0.0.1:0", settings=settings) as learner:
            return await take_part(rows[0], "low", classes=classes, key="0.key", learner=learner.address, max_epsilon=1)

    assert asyncio.run(second_round()).reason == "label_spent"


def test_a_measurement_keeps_its_numbers():
    row = from_line(Path("measure/measure.jsonl").read_bytes())
    assert (row.classes, row.epsilon, row.epsilon_lower) == (3, pytest.approx(1.926708), pytest.approx(0.1695192))


@pytest.mark.slow
@pytest.mark.parametrize(("file", "releases", "saved"), [("account.json", 2, 1.33), ("pool-account.json", 1, 1.0)])
def test_an_account_opens_with_an_epsilon_that_is_no_larger(file, releases, saved):
    account = Accountant.from_json(Path(file).read_text())
    assert len(account.parts) == releases
    assert 0 < account.epsilon() <= saved
