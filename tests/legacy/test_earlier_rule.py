"""Under the rule of 0.2.0, a round ends once for every peer, whatever fails, and no peer asks a second member.

The faults happen on the virtual network. The same round without faults shows the choices of all peers.
"""

import collections

import pytest
from support.rounds.faulty_peers import Scene
from support.rounds.hand_driven_exchange import reporting_peer
from support.rounds.hand_driven_legacy import legacy_committed_peer
from support.rounds.hand_driven_round import DEADLINES, MEMBERS
from support.rounds.rules import RULE_OF_0_2_0

from p2p_labeldp.events import Accepted, Answered, Flipped, Held, Outcome, Reason, Reported
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Answer, Ask, Refusal

REPORTED = (Outcome.REPORTED, None)
EARLY, AFTER_ASKS = 17.0, 23.9  # in the exchange phase, 16 to 24 s: before and after all label requests


def asked(scene):
    """Maps each peer to all members to which it sent a label request, even if it was lost."""
    found = collections.defaultdict(set)
    for sender, send in scene.sends:
        if isinstance(send.message, Ask):
            found[scene.ids.index(sender)].add(scene.ids.index(send.to.peer_id))
    return found


@pytest.fixture(scope="module")
def tolerant(round_of):
    """One cluster of twenty that reports while at least twelve hold an answer."""
    return round_of(seed=1, sizes=(20,), tolerated_loss=0.4)


@pytest.mark.slow
def test_without_faults_all_peers_report_and_each_asks_one_member(round_of):
    scene = Scene(round_of()).play()
    assert scene.ends() == dict.fromkeys(range(80), REPORTED)
    assert asked(scene) == {peer: {member} for peer, member in scene.selections().items() if member != peer}
    assert len(scene.facts(Answered)) == len(scene.facts(Accepted)) == 80
    assert scene.facts(Flipped) == []  # kept by its peer


@pytest.fixture(scope="module")
def undisturbed(tolerant):
    scene = Scene(tolerant).play()
    member = scene.most_selected_member()
    return scene, member, scene.peers_that_selected(member)


@pytest.mark.medium
def test_only_peers_that_selected_a_crashed_member_abstain(tolerant, undisturbed):
    _, member, askers = undisturbed
    scene = Scene(tolerant)
    scene.lose(member, EARLY)
    ends = scene.play().ends()
    assert len(askers - {member}) >= 2
    assert {ends[i] for i in askers - {member}} == {(Outcome.ABSTAINED, Reason.MATE_UNREACHABLE)}
    assert {ends[i] for i in range(20) if i not in askers | {member}} == {REPORTED}
    assert set(ends) == set(range(20)) - {member}
    assert askers - {member} <= scene.peers_that_selected(member)
    assert all(len(whom) == 1 for whom in asked(scene).values())


def test_peers_whose_selected_member_crashes_before_the_closing_phase_abstain(tolerant, undisturbed):
    _, member, askers = undisturbed
    scene = Scene(tolerant)
    scene.lose(member, AFTER_ASKS)
    ends = scene.play().ends()
    assert {ends[i] for i in askers - {member}} == {(Outcome.ABSTAINED, Reason.MATE_NOT_READY)}
    assert {ends[i] for i in range(20) if i not in askers | {member}} == {REPORTED}


@pytest.mark.medium
@pytest.mark.parametrize("until", [float("inf"), 24.0])
def test_a_peer_whose_selected_member_is_silent_abstains_and_asks_no_other(tolerant, undisturbed, until):
    usual, member, askers = undisturbed
    scene = Scene(tolerant, deaf={member: lambda now: now < until}).play()
    assert scene.unheard >= len(askers)
    ends = scene.ends()
    assert {ends[i] for i in askers} == {(Outcome.ABSTAINED, Reason.MATE_TIMEOUT)}
    assert {ends[i] for i in range(20) if i not in askers} == {REPORTED}
    assert set(ends) == set(range(20))
    assert scene.selections() == usual.selections()
    assert all(len(whom) == 1 for whom in asked(scene).values())


@pytest.mark.medium
def test_a_member_that_is_silent_for_a_while_still_answers_repeated_requests(round_of):
    """A request without a reply is repeated after its timeout."""
    run = round_of(seed=1, sizes=(20,), deadlines=Deadlines(join=16.0, exchange=56.0, closing=64.0, report=70.0))
    members = Scene(run).play().selections()
    scene = Scene(run, deaf={i: lambda now: now < 42.0 for i in range(20)}).play()
    assert scene.unheard
    assert scene.ends() == dict.fromkeys(range(20), REPORTED)
    assert scene.selections() == members


@pytest.mark.medium
def test_if_only_one_member_answers_no_peer_reports(round_of):
    run = round_of(seed=1, sizes=(20,))
    hearing = Scene(run).play().most_selected_member()
    deaf = {i: lambda _: True for i in range(20) if i != hearing}
    scene = Scene(run, deaf=deaf).play()
    assert set(scene.ends()) == set(range(20))
    reasons = collections.Counter(reason for _, reason in scene.ends().values())
    holding = sum(member in (peer, hearing) for peer, member in scene.selections().items())
    assert reasons == {Reason.MATE_TIMEOUT: 20 - holding, Reason.TOO_FEW_HOLDING: holding}
    assert scene.facts(Accepted) == []
    assert holding > 1  # a peer that selected the answering member held an answer, but did not report it


@pytest.mark.medium
def test_peers_report_if_the_losses_are_within_the_tolerated_share(round_of):
    run = round_of(seed=2, sizes=(40,), tolerated_loss=0.15)
    scene = Scene(run)
    for i in (3, 17):
        scene.lose(i, AFTER_ASKS)
    ends = scene.play().ends()
    outcomes = collections.Counter(ends.values())
    lost = sum(member in (3, 17) for peer, member in scene.selections().items() if peer not in (3, 17))
    assert outcomes == {REPORTED: 38 - lost, (Outcome.ABSTAINED, Reason.MATE_NOT_READY): lost}
    assert len(scene.facts(Accepted)) == 38 - lost


@pytest.mark.slow
def test_with_15_percent_tolerated_loss_peers_report_although_5_percent_crash(round_of):
    """Peers that selected a crashed member lose its answer too, so about one in ten does not report."""
    run = round_of(seed=1, sizes=(60,), tolerated_loss=0.15, target_epsilon=1.0)
    usual = Scene(run).play()
    scene = Scene(run)
    for stopped in range(3):
        scene.lose(stopped, AFTER_ASKS)
    ends = scene.play().ends()
    (roster_,) = scene.collector.rosters.values()
    assert roster_.plan == usual.collector.rosters[0].plan  # the guarantee is the roster's
    abstained = {i for i, end in ends.items() if end == (Outcome.ABSTAINED, Reason.MATE_NOT_READY)}
    assert abstained == {i for i, member in scene.selections().items() if member < 3 and i >= 3}
    assert {ends[i] for i in range(3, 60) if i not in abstained} == {REPORTED}
    assert len(abstained) >= 2
    assert asked(scene) == {
        peer: {member} for peer, member in usual.selections().items() if member != peer
    }  # no second member


@pytest.mark.medium
def test_all_peers_abstain_below_the_holding_minimum(round_of):
    run = round_of(seed=2, sizes=(40,), tolerated_loss=0.05)
    scene = Scene(run)
    for i in (3, 17, 25, 31):
        scene.lose(i, AFTER_ASKS)
    ends = scene.play().ends()
    assert {outcome for outcome, _ in ends.values()} == {Outcome.ABSTAINED}
    assert {reason for _, reason in ends.values()} == {Reason.TOO_FEW_HOLDING, Reason.MATE_NOT_READY}
    assert len(ends) == 36
    assert scene.facts(Accepted) == []


@pytest.mark.parametrize("ringing", [True, False])
def test_a_peer_that_was_suspended_past_the_exchange_deadline_answers_no_request(ringing, monkeypatch):
    """Messages can be handled before timers that are due."""
    driver = legacy_committed_peer()
    if not ringing:  # the control
        monkeypatch.setattr(driver.machine, "wake", lambda now: None)
    accepted = driver.machine.rule.roster
    ask = Ask(accepted.roster.round_id, accepted.digest, bytes(16))
    reply = driver.receive(ask, accepted.members[0], DEADLINES.exchange + 0.5)
    assert (reply == Refusal("too_late")) == ringing
    assert (driver.facts(Answered) == []) == ringing


@pytest.mark.parametrize("ringing", [True, False])
def test_a_peer_that_was_suspended_past_the_exchange_deadline_accepts_no_answer(ringing, monkeypatch):
    driver = legacy_committed_peer()
    driver.run(DEADLINES.exchange - 0.1)
    (sent, *_) = driver.sent(Ask)
    if not ringing:  # the control
        monkeypatch.setattr(driver.machine, "wake", lambda now: None)
    driver.answer(sent, Answer(b"box"), DEADLINES.exchange + 0.5)
    assert (driver.facts(Held) == []) == ringing


def test_a_report_is_sent_at_a_uniformly_random_time():
    drivers = [reporting_peer(member, adversary=RULE_OF_0_2_0) for member in MEMBERS]
    times = [driver.persisted(Reported)[0].at for driver in drivers]
    assert all(DEADLINES.closing <= at < DEADLINES.report for at in times)
    assert len(set(times)) == len(times)
