"""Whole studies with an invitation of version 0.2.0."""

import asyncio
import dataclasses
import json
from functools import partial
from pathlib import Path

import pytest
from support.rounds.five_sites import (
    NAMES,
    PHASE,
    START_WITH_THREE,
    THREE,
    LocalStudy,
    new_invitation,
    on_own_clock,
    raise_disk_full,
    released_labels,
)

from p2p_labeldp.legacy.sites.learner_round import LearnerRound, VotingRound
from p2p_labeldp.legacy.sites.site_round import SiteRound
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.store import Store, read_receipt
from p2p_labeldp.optional.sites.learner import Learner
from p2p_labeldp.optional.sites.messages import Decision, Peers, Status
from p2p_labeldp.protocol.gossip import directory
from p2p_labeldp.protocol.stored_events import AcceptedFrom, HeldBox

pytestmark = pytest.mark.usefixtures("site_surroundings")

Released = partial(LocalStudy, released=True)


@pytest.mark.slow
@on_own_clock
async def test_site_learner_and_relay_can_restart_in_a_round():
    study = Released()
    await study.run_to(1.3)
    for party in ("Graz", "Oslo", "learner", "relay"):
        await study.crash(party)
        study.start(party)
    assert await study.statuses() == [Exit.REPORTED] * 5
    assert len(released_labels("Oslo")) == 1, study.lines


@pytest.mark.slow
@on_own_clock
@pytest.mark.parametrize(("phases", "rounds"), [(0, 1), (1.9, 2)], ids=["before the roster", "in the exchange"])
async def test_a_round_that_loses_a_site_is_repeated_without_it_and_with_the_same_flips(phases, rounds):
    study = Released(start="{ enough = 4, least = 3 }")
    await study.run_to(phases, NAMES[:4])
    await study.crash("Oslo")
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    assert await study.wait_for_line("Graz", "Oslo did not")
    assert len(released_labels("Graz")) == rounds
    assert len(set(released_labels("Graz").values())) == 1


@pytest.mark.slow
@on_own_clock
async def test_a_site_that_is_away_at_the_end_of_the_round_reports_when_it_returns():
    study = Released(start=START_WITH_THREE)
    await study.run_to(2.9, THREE)
    await study.crash("Lyon")
    await asyncio.sleep(2 * PHASE)
    study.start("Lyon")
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3


@pytest.mark.slow
@on_own_clock
async def test_a_label_is_in_no_more_rounds_than_the_study_allows():
    study = Released(attempts=1, start=START_WITH_THREE)
    await study.run_to(1.9, THREE)
    await study.crash("Lyon")
    assert await study.statuses(NAMES[:2]) == [Exit.SPENT, Exit.SPENT]


@pytest.mark.slow
@on_own_clock
async def test_a_learner_that_hides_votes_gets_no_report_and_no_second_round(monkeypatch):
    study = Released(start=START_WITH_THREE)
    with monkeypatch.context() as patch:
        patch.setattr(VotingRound, "reply", lambda _self, _site, cast: Decision((cast.vote,) * 3))
        await study.run_to(5, THREE)
        assert not study.learner.round.collector.reports
        assert study.lines["Graz"][-1] == "waiting for the votes of Lyon, Turin"
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3


@pytest.mark.slow
@on_own_clock
async def test_a_site_does_not_enter_a_void_round_again(monkeypatch):
    study = Released(start=START_WITH_THREE)
    await study.run_to(1.9, THREE)
    await study.crash("Lyon")
    failed_round = study.learner.round
    opening = study.learner.progress.now.opening
    monkeypatch.setattr(Learner, "_status", lambda *_: Status((), 3, opening=opening, elapsed=failed_round.elapsed))
    await study.wait_for_line("Graz", "voted the round void")
    monkeypatch.setattr(SiteRound, "exchange", raise_disk_full)
    await asyncio.sleep(PHASE)
    assert not study.tasks["Graz"].done()
    assert not any(isinstance(event, HeldBox) for event in study.states["Graz"].rows[0].store.facts())


@pytest.mark.slow
@on_own_clock
async def test_a_learner_with_a_full_disk_signs_no_receipt_and_gets_all_reports_later(monkeypatch):
    study = Released(start=START_WITH_THREE)
    write = Store.__call__

    def fail_on_accepted_report(store, event):
        if isinstance(event, AcceptedFrom):
            raise OSError("No space left on device")
        write(store, event)

    with monkeypatch.context() as patch:
        patch.setattr(Store, "__call__", fail_on_accepted_report)
        await study.assemble(THREE)
        with pytest.raises(OSError, match="No space"):
            await study.tasks["learner"]
    await asyncio.sleep(2 * PHASE)
    study.start("learner")
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    reports = await study.tasks["learner"]
    assert reports == 3


@pytest.mark.medium
@on_own_clock
async def test_sites_refuse_a_flip_probability_that_is_too_small_for_all_attempts():
    once = new_invitation(released=True, attempts=1, sites=json.dumps(THREE), start=START_WITH_THREE).flip_probability
    study = Released(start=START_WITH_THREE)
    study.invitation = dataclasses.replace(study.invitation, flip_probability=once)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REFUSED] * 3
    assert not released_labels("Graz")


@pytest.mark.slow
@on_own_clock
async def test_application_records_and_reports_are_in_the_order_of_the_ids(monkeypatch):
    reporters = []
    records = set()
    accept = LearnerRound.accept
    make_records = SiteRound.records

    def note_reporter(learner_round, reporter, *arguments):
        reporters.append(reporter)
        return accept(learner_round, reporter, *arguments)

    def note_records(*arguments):
        reply = make_records(*arguments)
        if isinstance(reply, Peers):
            records.add(reply)
        return reply

    monkeypatch.setattr(LearnerRound, "accept", note_reporter)
    monkeypatch.setattr(SiteRound, "records", note_records)
    study = Released(ages=(10.0, 20.0, 30.0, 40.0), max_rows=4, start=START_WITH_THREE)
    await study.assemble(THREE)
    assert await study.statuses(THREE) == [Exit.REPORTED] * 3
    keys = study.states["Graz"].keys
    applied = [[peer for peer, _ in site.peers] for site in study.learner.lobby.sites.sites.values()]
    reported = [[peer for peer in dict.fromkeys(reporters) if peer in site] for site in applied]
    signers = [[keys.verify(directory.KIND, record).peer_id for _, record in site.records] for site in records]
    assert applied == reported == [sorted(site) for site in applied]
    assert sorted(signers) == sorted(applied)
    ages = {peer.hex(): report.features for peer, report in study.learner.round.collector.reports.items()}
    for number, example in enumerate(study.examples, 1):
        assert ages[read_receipt(Path(f"Graz/row-{number}.state")).peer_id] == example.features
