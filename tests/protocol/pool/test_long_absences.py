"""A member keeps its report through a reboot after the pool, and through an outage that covers the time for calls."""

import pytest
from support.rounds.every_restart import SIZE, LabelRound, parameters
from support.rounds.rules import ADVERSARIES
from support.rounds.twin_rounds import Absence, Disturbance, TwinRound

from p2p_labeldp import config, experiment
from p2p_labeldp.engines import virtual
from p2p_labeldp.protocol.learner.agreement.outlook import Prospect
from p2p_labeldp.protocol.peer.rules import curious_learner_rule
from p2p_labeldp.protocol.stored_events import Closed
from p2p_labeldp.runtime import waiting

NEXT = [1, 2, 3, 0]


def round_with_a_reboot(adversary, seconds, *, at="Persist ReportedAs"):
    """The first peer that stores its report is down for so many seconds before it can send it."""
    terms = parameters(adversary=adversary)
    moment = [step.what for step in LabelRound(terms).play().steps].index(at)
    return LabelRound(terms, {moment: lambda peer: {peer: seconds}})


def closed_at(played):
    return next(event.at for event in played.events if isinstance(event, Closed))


@pytest.mark.parametrize("seconds", [70.0, waiting.REBOOT_SECONDS - 10])
@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_the_learner_waits_for_a_member_of_the_pool_and_ends_with_its_report(adversary, seconds):
    played = round_with_a_reboot(adversary, seconds).play()
    assert played.faults() == []
    assert closed_at(played) < seconds + 20


def test_without_that_wait_a_reboot_loses_the_report(monkeypatch):
    monkeypatch.setattr(waiting, "REBOOT_SECONDS", 0.0)
    assert round_with_a_reboot("malicious", 70.0).play().faults()


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_it_says_when_it_will_go_on_without_that_member_and_does_so(adversary):
    played = round_with_a_reboot(adversary, 3000.0)
    outlooks = []
    played.network.at(100.0, lambda: outlooks.append(played.learner.foresee(0, 100.0)))
    played.play()
    [outlook] = outlooks
    assert outlook.prospect is Prospect.GOES_ON
    assert waiting.REBOOT_SECONDS < outlook.at <= closed_at(played) < outlook.at + waiting.QUIET_SECONDS + 10
    assert len(played.learner.reports) == SIZE - 1


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_it_does_not_wait_that_long_for_a_member_outside_the_pool(adversary):
    assert closed_at(round_with_a_reboot(adversary, 3000.0, at="Persist CommittedTo").play()) < waiting.SLOW_SECONDS


def faults_after_an_outage(seconds):
    """Two peers are cut off just before the calls of a curious round."""
    outages = Disturbance([Absence("outage", peer, start=2.495, seconds=seconds) for peer in (0, 2)])
    terms = parameters(adversary="curious")
    return TwinRound(terms, outages, selections=NEXT, labels=[0] * SIZE).play().faults()


OUTAGES = [25.0, 40.0, 80.0, 200.0]


@pytest.mark.parametrize("seconds", OUTAGES)
def test_peers_that_were_cut_off_during_the_calls_have_the_exchange_repeated(seconds):
    assert faults_after_an_outage(seconds) == []


def test_peers_that_called_themselves_ready_after_an_outage_would_lose_reports(monkeypatch):
    monkeypatch.setattr(curious_learner_rule, "CUT_OFF_SECONDS", float("inf"))
    assert any(map(faults_after_an_outage, OUTAGES))


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [20, 60])
def test_a_cluster_whose_members_are_cut_off_in_turns_reports(seconds):
    settings = ["data.peers=20", "clusters.count=1", "clusters.minimum_size=10"]
    settings += ["conditions.outage_share=0.67", f"conditions.outage_seconds={seconds}"]
    prepared = experiment.prepare(config.load("breast-cancer", settings), engine="virtual", seed=0)
    assert len(virtual.play(prepared.study).collected.reports) == 20
