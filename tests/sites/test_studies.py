"""Whole studies of five sites, with faults and with parties that break the rules."""

import asyncio
import dataclasses
import json
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from p2p_labeldp.cli.app import main
from p2p_labeldp.errors import ConfigurationError, LabelAlreadyReleased
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.messages import Place
from p2p_labeldp.protocol.stored_events import AcceptedFrom, HeldBox
from p2p_labeldp.results import run_directory
from p2p_labeldp.sites import site_state
from p2p_labeldp.sites.learner import Learner
from p2p_labeldp.sites.messages import Decision, Status
from p2p_labeldp.sites.site_round import SiteRound
from p2p_labeldp.sites.study import Study
from sites.small import NAMES, NOON, PHASE, Small, invited, on_own_clock

THREE, OF_THREE = NAMES[:3], "{ enough = 3, least = 3 }"


def releases(site):
    """Returns the flipped label of a site's first row, by round."""
    with closing(sqlite3.connect(f"{site}/row-1.state")) as state:
        return dict(state.execute("SELECT round_id, flipped_label FROM releases"))


def full(*_arguments, **_options):
    raise OSError("No space left on device")


def test_tables_give_a_result_that_verifies_and_outlasts_a_full_disk(monkeypatch, capsys):
    @on_own_clock
    async def play():
        Path("public.csv").write_text("age,ward\n20,A\n21,A\n80,B\n81,B\n")
        study = Small(ages=(20.0, 25.0, 85.0), max_rows=3, clusters='{ count = 2, table = "public.csv" }')
        await study.assemble()
        assert await study.statuses() == [0] * 5
        assert await study.tasks["learner"] == 15

    play()
    monkeypatch.setattr("p2p_labeldp.sites.learner.absent_after", lambda _study: 0)
    learner = ["learner", "heart.invite", "--key", "learner.key", "--out", "heart"]
    with monkeypatch.context() as patch:
        patch.setattr(run_directory, "_write_noisy", full)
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
    assert main([*learner[:-1], "again"]) == 2


@on_own_clock
async def test_site_learner_and_relay_can_restart_in_a_round():
    study = Small()
    await study.run_to(1.3)
    for party in ("Graz", "Oslo", "learner", "relay"):
        await study.crash(party)
        study.start(party)
    assert await study.statuses() == [0] * 5
    assert len(releases("Oslo")) == 1, study.lines


@on_own_clock
@pytest.mark.parametrize(("phases", "rounds"), [(0, 1), (1.9, 2)], ids=["before the roster", "in the exchange"])
async def test_a_round_that_loses_a_site_is_repeated_without_it_and_with_the_same_flips(phases, rounds):
    study = Small(start="{ enough = 4, least = 3 }")
    await study.run_to(phases, NAMES[:4])
    await study.crash("Oslo")
    assert await study.statuses(THREE) == [0] * 3
    assert await study.line("Graz", "Oslo did not")
    assert (len(releases("Graz")), len(set(releases("Graz").values()))) == (rounds, 1)


@on_own_clock
async def test_a_site_that_is_away_at_the_end_of_the_round_reports_when_it_returns():
    study = Small(start=OF_THREE)
    await study.run_to(2.9, THREE)
    await study.crash("Lyon")
    await asyncio.sleep(2 * PHASE)
    study.start("Lyon")
    assert await study.statuses(THREE) == [0] * 3


@on_own_clock
async def test_a_label_is_in_no_more_rounds_than_the_study_allows():
    study = Small(attempts=1, start=OF_THREE)
    await study.run_to(1.9, THREE)
    await study.crash("Lyon")
    assert await study.statuses(NAMES[:2]) == [4, 4]


@on_own_clock
async def test_a_learner_that_hides_votes_gets_no_report_and_no_second_round(monkeypatch):
    study = Small(start=OF_THREE)
    with monkeypatch.context() as patch:
        patch.setattr(Learner, "_cast", lambda _self, vote: Decision((vote,) * 3))
        await study.run_to(5, THREE)
        assert not study.learner.round.collector.reports
        assert study.lines["Graz"][-1] == "waiting for the votes of Lyon, Turin"
    assert await study.statuses(THREE) == [0] * 3


@on_own_clock
async def test_a_site_does_not_enter_a_void_round_again(monkeypatch):
    study = Small(start=OF_THREE)
    await study.run_to(1.9, THREE)
    await study.crash("Lyon")
    lost, shown = study.learner.round, study.learner.progress.now.opening
    monkeypatch.setattr(Learner, "_status", lambda *_: Status((), 3, opening=shown, elapsed=lost.elapsed))
    await study.line("Graz", "voted the round void")
    monkeypatch.setattr(SiteRound, "exchange", full)
    await asyncio.sleep(PHASE)
    assert not study.tasks["Graz"].done()
    assert not any(isinstance(event, HeldBox) for event in study.states["Graz"].rows[0].store.facts())


@on_own_clock
async def test_a_learner_with_a_full_disk_signs_no_receipt_and_gets_all_reports_later(monkeypatch):
    study, write = Small(start=OF_THREE), Store.__call__
    with monkeypatch.context() as patch:
        patch.setattr(Store, "__call__", lambda *given: (full if isinstance(given[1], AcceptedFrom) else write)(*given))
        await study.assemble(THREE)
        with pytest.raises(OSError, match="No space"):
            await study.tasks["learner"]
    await asyncio.sleep(2 * PHASE)
    study.start("learner")
    assert await study.statuses(THREE) == [0] * 3
    assert await study.tasks["learner"] == 3


@on_own_clock
async def test_a_site_without_disk_space_stops_before_a_round(monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=0))
    study = Small()
    await study.assemble(["Graz"])
    ending = await study.tasks["Graz"]
    assert ending.status == 1
    assert "1 MB more disk space for a round. Labels free" in ending.line


@on_own_clock
async def test_a_site_outside_the_allowed_networks_is_named_and_left_out_with_a_free_label():
    study = Small(start=OF_THREE)
    study.places["Oslo"] = Place("127.0.0.2", study.places["Graz"].port)
    await study.assemble(NAMES[:4])
    await study.crash("relay")
    await study.line("Oslo", "a round of")
    await study.crash("Oslo")
    await study.statuses(THREE)
    await asyncio.sleep(PHASE)
    study.start("Oslo")  # the learner has waited to tell it
    assert await study.statuses(NAMES[:4]) == [0, 0, 0, 3]
    for party in ("learner", "Oslo"):
        assert await study.line(party, "Oslo: 3 of 3 sites may not call 127.0.0.2")
    assert not releases("Oslo")


@on_own_clock
async def test_a_forwarded_invitation_gets_an_outsider_neither_a_place_nor_a_name():
    study = Small(start=OF_THREE)
    study.start("outsider")
    await study.assemble(THREE)
    with pytest.raises(ConfigurationError, match="Graz is admitted with another code"):
        await study.admit("outsider")
    assert await study.statuses(THREE) == [0] * 3
    assert await study.tasks["learner"] == 3
    study.stopped.set()
    assert await study.statuses(["outsider"]) == [143]


@on_own_clock
async def test_a_removed_site_is_not_present_and_all_end_with_free_labels_after_the_last_day(monkeypatch):
    monkeypatch.setattr(Study, "last_start", NOON + 2 * PHASE)
    study = Small(start=OF_THREE)
    await study.assemble(THREE)
    await study.admit("Lyon", remove=True)
    assert await study.statuses(THREE) == [3] * 3
    assert await study.tasks["learner"] is None
    assert await study.line("Graz", "not admitted   Lyon, Oslo, Porto")
    assert "too few sites were present" in study.tasks["Graz"].result().line


@on_own_clock
async def test_sites_refuse_a_flip_probability_that_is_too_small_for_all_attempts():
    once = invited(attempts=1, sites=json.dumps(THREE), start=OF_THREE).flip_probability
    study = Small(start=OF_THREE)
    study.invitation = dataclasses.replace(study.invitation, flip_probability=once)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [5] * 3
    assert not releases("Graz")


@on_own_clock
async def test_reported_labels_are_not_released_again():
    study = Small(ages=(30.0, 60.0), max_rows=2, start=OF_THREE)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [0] * 3
    Path("Turin/progress.json").unlink()
    Path("Lyon/row-2.state").unlink()
    study.start(*THREE)
    assert await study.statuses(["Graz", "Turin"]) == [0, 5]
    with pytest.raises(ConfigurationError, match="removed or replaced"):
        await study.tasks["Lyon"]
    with pytest.raises(ConfigurationError, match="rows have changed"):
        site_state.opened(Path("Graz"), study.invitation, study.examples[::-1]).__enter__()
    with pytest.raises(LabelAlreadyReleased, match="another study"):
        site_state.opened(Path("Graz"), invited(), study.examples).__enter__()
    Path("Graz/progress.json").write_text("{")
    with pytest.raises(ConfigurationError, match="is damaged"):
        site_state.confirmed(Path("Graz"), study.invitation)


@on_own_clock
async def test_sites_fetch_their_letters_while_all_their_other_connections_wait(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.sites.services.CONNECTIONS", 1)
    study = Small(start=OF_THREE)
    study.places.clear()
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [0] * 3
