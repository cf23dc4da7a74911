"""Whole studies of five sites, from the lobby to the result. ``test_rounds`` has the faults within a round."""

import asyncio
import dataclasses
import json
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.rounds.five_sites import (
    NAMES,
    NOON,
    PHASE,
    START_WITH_THREE,
    THREE,
    LocalStudy,
    new_invitation,
    on_own_clock,
    raise_disk_full,
    released_labels,
)

from p2p_labeldp.cli.app import main
from p2p_labeldp.errors import ConfigurationError, LabelAlreadyReleased
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.sites import site_state
from p2p_labeldp.optional.sites.study import Study
from p2p_labeldp.protocol.messages import Place
from p2p_labeldp.protocol.stored_events import AcceptedFrom
from p2p_labeldp.results import noisy_table


@pytest.mark.slow
def test_tables_give_a_result_that_verifies_and_outlasts_a_full_disk(monkeypatch, capsys):
    @on_own_clock
    async def play():
        Path("public.csv").write_text("age,ward\n20,A\n21,A\n80,B\n81,B\n")
        study = LocalStudy(ages=(20.0, 25.0, 85.0), max_rows=3, clusters='{ count = 2, table = "public.csv" }')
        await study.assemble()
        assert await study.statuses() == [Exit.REPORTED] * 5
        assert await study.tasks["learner"] == 15

    play()
    monkeypatch.setattr("p2p_labeldp.optional.sites.learner.absent_after", lambda _study: 0)
    learner = ["learner", "heart.invite", "--key", "learner.key", "--out", "heart"]
    with monkeypatch.context() as patch:
        patch.setattr(noisy_table, "write", raise_disk_full)
        assert main(learner) == 1
    assert "Accepted reports are safe" in capsys.readouterr().out
    assert main(learner) == 0
    assert capsys.readouterr().out == "15 reports from 5 sites, saved in heart\n"
    result = json.loads(Path("heart/result.json").read_text())
    assert sorted((one["size"], one["epsilon"]) for one in result["clusters"]) == [(5, 1.0), (10, 1.0)]
    assert main(["verify", "heart", "--receipt", "Oslo/row-3.state"]) == 0
    assert main(["predict", "heart", "public.csv"]) == 0
    assert main(["report", "heart", "--out", "heart.html"]) == 0
    assert "If relay and learner work together" in Path("heart.html").read_text()
    assert "Learner and a relay" in Path("heart.html").read_text()
    views = {
        one["view"]: one["epsilon"]
        for one in json.loads(Path("heart/guarantee.json").read_text())["statement"]["views"]
    }
    assert views["learner+relay"] == views["learner+site"] == views["learner+all"] > views["learner"]
    assert "learner+1" not in views
    assert {one["adversary"] for one in result["clusters"]} == {"malicious"}
    capsys.readouterr()
    assert main(["verify", "heart"]) == 0
    assert "even if it breaks the protocol" in " ".join(capsys.readouterr().out.split())
    assert main([*learner[:-1], "again"]) == 2
    assert (main(learner), capsys.readouterr().out) == (0, "this study has ended; its result is in heart\n")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changes", "method"), [({"method": '"plain"'}, "plain"), ({"classes": '["no", "yes", "maybe"]'}, "risk")]
)
def test_the_learner_of_a_study_uses_and_names_its_method(changes, method, monkeypatch, capsys):
    @on_own_clock
    async def play():
        study = LocalStudy(**changes)
        await study.assemble()
        assert await study.statuses() == [Exit.REPORTED] * 5
        assert await study.tasks["learner"] == 5

    play()
    monkeypatch.setattr("p2p_labeldp.optional.sites.learner.absent_after", lambda _study: 0)
    assert main(["learner", "heart.invite", "--key", "learner.key", "--out", "heart"]) == 0
    assert f"method {method}: logistic regression" in "".join(capsys.readouterr())
    assert json.loads(Path("heart/result.json").read_text())["learner"]["method"] == method


@pytest.mark.slow
@on_own_clock
async def test_a_learner_with_a_full_disk_signs_no_receipt_and_gets_all_reports_later(monkeypatch):
    study = LocalStudy(start=START_WITH_THREE)
    write = Store.__call__

    def fail_on_accepted_report(store, event):
        if isinstance(event, AcceptedFrom):
            raise_disk_full()
        write(store, event)

    with monkeypatch.context() as patch:
        patch.setattr(Store, "__call__", fail_on_accepted_report)
        await study.assemble(THREE)
        with pytest.raises(OSError, match="No space"):
            await study.tasks["learner"]
    await asyncio.sleep(2 * PHASE)
    study.start("learner")
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    assert await study.tasks["learner"] == 3


@on_own_clock
async def test_a_site_without_disk_space_stops_before_a_round(monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=0))
    study = LocalStudy()
    await study.assemble(["Graz"])
    ending = await study.tasks["Graz"]
    assert ending.status == 1
    assert "1 MB more disk space for a round. Labels free" in ending.line


@pytest.mark.slow
@on_own_clock
async def test_a_site_outside_the_allowed_networks_is_named_and_left_out_with_a_free_label():
    study = LocalStudy(start=START_WITH_THREE)
    study.places["Oslo"] = Place("127.0.0.2", study.places["Graz"].port)
    await study.assemble(NAMES[:4])
    await study.crash("relay")
    await study.wait_for_line("Oslo", "a round of")
    await study.crash("Oslo")
    await study.statuses(THREE)
    await asyncio.sleep(PHASE)
    study.start("Oslo")  # the learner has waited to tell it
    assert await study.statuses(NAMES[:4]) == [Exit.REPORTED, Exit.REPORTED, Exit.REPORTED, Exit.FREE]
    for party in ("learner", "Oslo"):
        assert await study.wait_for_line(party, "Oslo: 3 of 3 sites may not call 127.0.0.2")
    assert not released_labels("Oslo")


@pytest.mark.medium
@on_own_clock
async def test_a_forwarded_invitation_gets_an_outsider_neither_a_place_nor_a_name():
    study = LocalStudy(start=START_WITH_THREE)
    study.start("outsider")
    await study.assemble(THREE)
    with pytest.raises(ConfigurationError, match="Graz is admitted with another code"):
        await study.admit("outsider")
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    assert await study.tasks["learner"] == 3
    study.stopped.set()
    assert await study.statuses(["outsider"]) == [Exit.STOPPED]


@pytest.mark.medium
@on_own_clock
async def test_a_removed_site_is_not_present_and_all_end_with_free_labels_after_the_last_day(monkeypatch):
    monkeypatch.setattr(Study, "last_start", NOON + 2 * PHASE)
    study = LocalStudy(start=START_WITH_THREE)
    await study.assemble(THREE)
    await study.admit("Lyon", remove=True)
    assert await study.statuses(THREE) == [Exit.FREE] * 3
    assert await study.tasks["learner"] is None
    assert await study.wait_for_line("Graz", "not admitted   Lyon, Oslo, Porto")
    assert "too few sites were present" in study.tasks["Graz"].result().line


@pytest.mark.medium
@on_own_clock
async def test_sites_refuse_a_flip_probability_that_is_too_small():
    study = LocalStudy(start=START_WITH_THREE)
    study.invitation = dataclasses.replace(study.invitation, flip_probability=0.9 * study.invitation.flip_probability)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REFUSED] * 3
    assert not released_labels("Graz")


@pytest.mark.medium
@on_own_clock
async def test_reported_labels_are_not_released_again():
    study = LocalStudy(ages=(30.0, 60.0), max_rows=2, start=START_WITH_THREE)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    Path("Turin/progress.json").unlink()
    Path("Lyon/row-2.state").unlink()
    study.start(*THREE)
    assert await study.statuses(["Graz", "Turin"]) == [Exit.REPORTED, Exit.REFUSED]
    with pytest.raises(ConfigurationError, match="removed or replaced"):
        await study.tasks["Lyon"]
    with pytest.raises(ConfigurationError, match="rows have changed"):
        site_state.opened(Path("Graz"), study.invitation, study.examples[::-1]).__enter__()
    with pytest.raises(LabelAlreadyReleased, match="another study"):
        site_state.opened(Path("Graz"), new_invitation(), study.examples).__enter__()
    Path("Graz/progress.json").write_text("{")
    with pytest.raises(ConfigurationError, match="is damaged"):
        site_state.confirmed(Path("Graz"), study.invitation)


@pytest.mark.medium
@on_own_clock
async def test_sites_fetch_their_letters_while_all_their_other_connections_wait(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.optional.sites.services.CONNECTIONS", 1)
    study = LocalStudy(start=START_WITH_THREE)
    study.places.clear()
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
