"""A round ends once for every peer, whatever fails, and no peer selects a second member.

The faults happen on the virtual network. The same round without faults shows the choices of all peers.
"""

import collections
import dataclasses

import pytest
from protocol.little_round import (
    DEADLINES,
    MEMBERS,
    Hand,
    committed,
    gathered,
    given,
    keys,
    open_round,
    peer,
    record,
    roster,
)
from protocol.scenes import Scene
from protocol.test_report import reporting

from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.events import Accepted, Answered, Committed, Ended, Flipped, Gathered, Held, Outcome, Reason, Rejected
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines
from p2p_labeldp.protocol.messages import Answer, Ask, Digest, Done, GetManifest, Refusal, RosterReply
from p2p_labeldp.protocol.peer.peer import PeerState

REPORTED = (Outcome.REPORTED, None)
EARLY, AFTER_ASKS = 17.0, 23.9  # in the exchange phase, 16 to 24 s: before and after all label requests


def askers_of(scene, mate):
    return {peer for peer, asked in scene.mates().items() if asked == mate}


def asked(scene):
    """Maps each peer to all members to which it sent a label request, even if it was lost."""
    found = collections.defaultdict(set)
    for sender, send in scene.sends:
        if isinstance(send.message, Ask):
            found[scene.ids.index(sender)].add(scene.ids.index(send.to.peer_id))
    return found


def popular(study):
    """Returns a round without faults, and the peer that most others selected."""
    scene = Scene(study).play()
    assert set(scene.ends().values()) == {REPORTED}
    member = max(range(len(study)), key=lambda i: len(askers_of(scene, i) - {i}))
    return scene, member, askers_of(scene, member)


@pytest.fixture(scope="module")
def tolerant(round_of):
    """One cluster of twenty that reports while at least twelve hold an answer."""
    return round_of(seed=1, sizes=(20,), tolerated_loss=0.4)


def test_without_faults_all_peers_report_and_each_asks_one_member(round_of):
    scene = Scene(round_of()).play()
    assert scene.ends() == dict.fromkeys(range(80), REPORTED)
    assert asked(scene) == {peer: {member} for peer, member in scene.mates().items() if member != peer}
    assert len(scene.facts(Answered)) == len(scene.facts(Accepted)) == 80
    assert scene.facts(Flipped) == []  # kept by its peer


@pytest.fixture(scope="module")
def undisturbed(tolerant):
    return popular(tolerant)


def test_only_peers_that_selected_a_crashed_member_abstain(tolerant, undisturbed):
    _, member, askers = undisturbed
    scene = Scene(tolerant)
    scene.lose(member, EARLY)
    ends = scene.play().ends()
    assert len(askers - {member}) >= 2
    assert {ends[i] for i in askers - {member}} == {(Outcome.ABSTAINED, Reason.MATE_UNREACHABLE)}
    assert {ends[i] for i in range(20) if i not in askers | {member}} == {REPORTED}
    assert set(ends) == set(range(20)) - {member}
    assert askers - {member} <= askers_of(scene, member)
    assert all(len(whom) == 1 for whom in asked(scene).values())


def test_peers_whose_selected_member_crashes_before_the_closing_phase_abstain(tolerant, undisturbed):
    _, member, askers = undisturbed
    scene = Scene(tolerant)
    scene.lose(member, AFTER_ASKS)
    ends = scene.play().ends()
    assert {ends[i] for i in askers - {member}} == {(Outcome.ABSTAINED, Reason.MATE_NOT_READY)}
    assert {ends[i] for i in range(20) if i not in askers | {member}} == {REPORTED}


@pytest.mark.parametrize("until", [float("inf"), 24.0])
def test_a_peer_whose_selected_member_is_silent_abstains_and_asks_no_other(tolerant, undisturbed, until):
    usual, member, askers = undisturbed
    scene = Scene(tolerant, deaf={member: lambda now: now < until}).play()
    assert scene.unheard >= len(askers)
    ends = scene.ends()
    assert {ends[i] for i in askers} == {(Outcome.ABSTAINED, Reason.MATE_TIMEOUT)}
    assert {ends[i] for i in range(20) if i not in askers} == {REPORTED}
    assert set(ends) == set(range(20))
    assert scene.mates() == usual.mates()
    assert all(len(whom) == 1 for whom in asked(scene).values())


def test_a_member_that_is_silent_for_a_while_still_answers_repeated_requests(round_of):
    """A request without a reply is repeated after its timeout."""
    study = round_of(seed=1, sizes=(20,), deadlines=Deadlines(join=16.0, exchange=56.0, closing=64.0, report=70.0))
    members = Scene(study).play().mates()
    scene = Scene(study, deaf={i: lambda now: now < 42.0 for i in range(20)}).play()
    assert scene.unheard
    assert scene.ends() == dict.fromkeys(range(20), REPORTED)
    assert scene.mates() == members


def test_if_only_one_member_answers_no_peer_reports(round_of):
    study = round_of(seed=1, sizes=(20,))
    _, hearing, _ = popular(study)
    deaf = {i: lambda _: True for i in range(20) if i != hearing}
    scene = Scene(study, deaf=deaf).play()
    assert set(scene.ends()) == set(range(20))
    reasons = collections.Counter(reason for _, reason in scene.ends().values())
    holding = sum(member in (peer, hearing) for peer, member in scene.mates().items())
    assert reasons == {Reason.MATE_TIMEOUT: 20 - holding, Reason.TOO_FEW_HOLDING: holding}
    assert scene.facts(Accepted) == []
    assert holding > 1  # a peer that selected the answering member held an answer, but did not report it


def test_peers_report_if_the_losses_are_within_the_tolerated_share(round_of):
    study = round_of(seed=2, sizes=(40,), tolerated_loss=0.15)
    scene = Scene(study)
    for i in (3, 17):
        scene.lose(i, AFTER_ASKS)
    ends = scene.play().ends()
    outcomes = collections.Counter(ends.values())
    lost = sum(member in (3, 17) for peer, member in scene.mates().items() if peer not in (3, 17))
    assert outcomes == {REPORTED: 38 - lost, (Outcome.ABSTAINED, Reason.MATE_NOT_READY): lost}
    assert len(scene.facts(Accepted)) == 38 - lost


def test_with_15_percent_tolerated_loss_peers_report_although_5_percent_crash(round_of):
    """Peers that selected a crashed member lose its answer too, so about one in ten does not report."""
    study = round_of(seed=1, sizes=(60,), tolerated_loss=0.15, target_epsilon=1.0)
    usual = Scene(study).play()
    scene = Scene(study)
    for stopped in range(3):
        scene.lose(stopped, AFTER_ASKS)
    ends = scene.play().ends()
    (roster_,) = scene.collector.rosters.values()
    assert roster_.plan == usual.collector.rosters[0].plan  # the guarantee is the roster's
    abstained = {i for i, end in ends.items() if end == (Outcome.ABSTAINED, Reason.MATE_NOT_READY)}
    assert abstained == {i for i, member in scene.mates().items() if member < 3 and i >= 3}
    assert {ends[i] for i in range(3, 60) if i not in abstained} == {REPORTED}
    assert len(abstained) >= 2
    assert asked(scene) == {
        peer: {member} for peer, member in usual.mates().items() if member != peer
    }  # no second member


def test_all_peers_abstain_below_the_holding_minimum(round_of):
    study = round_of(seed=2, sizes=(40,), tolerated_loss=0.05)
    scene = Scene(study)
    for i in (3, 17, 25, 31):
        scene.lose(i, AFTER_ASKS)
    ends = scene.play().ends()
    assert {outcome for outcome, _ in ends.values()} == {Outcome.ABSTAINED}
    assert {reason for _, reason in ends.values()} == {Reason.TOO_FEW_HOLDING, Reason.MATE_NOT_READY}
    assert len(ends) == 36
    assert scene.facts(Accepted) == []


def test_directories_converge_without_the_learner(round_of):
    for seed in range(5):
        study = round_of(seed=seed)
        scene = Scene(study)
        scene.lose_learner(1.01)  # every peer has the manifest by then
        scene.play()
        clusters = Clustering.from_payload(study.terms.clustering).assign(study.features)
        sizes = collections.Counter(clusters.tolist())
        assert {f.peer: f.records for f in scene.facts(Gathered)} == {i: sizes[clusters[i]] for i in range(80)}
        assert scene.ends() == dict.fromkeys(range(80), (Outcome.UNREACHABLE, None))
        assert scene.facts(Committed) == []
        assert not any(isinstance(message, Ask) for *_, message, _ in scene.traffic)


def test_the_learner_never_sends_a_peer_record(round_of):
    scene = Scene(round_of(seed=4)).play()
    said = [reply for *_, receiver, _, reply in scene.traffic if receiver == scene.learner]
    assert {type(reply).__name__ for reply in said} == {"RosterReply", "Receipt"}
    sent = [message for _, sender, *_, message, _ in scene.traffic if sender == scene.learner]
    assert sent
    assert all(message.records == () for message in sent)


def test_a_late_peer_ends_as_late_and_the_others_report(round_of):
    scene = Scene(round_of(seed=1), joins={11: DEADLINES.join + 0.5, 12: DEADLINES.exchange + 1}).play()
    ends = scene.ends()
    assert {i for i, end in ends.items() if end == (Outcome.LATE, None)} == {11, 12}
    assert {ends[i] for i in range(80) if i not in (11, 12)} == {REPORTED}


def test_a_cluster_below_the_minimum_abstains_and_the_others_report(round_of):
    study = round_of(seed=1, minimum_size=6)
    scene = Scene(study).play()
    clusters = Clustering.from_payload(study.terms.clustering).assign(study.features)
    for i, end in scene.ends().items():
        small = clusters[i] == 0
        assert end == ((Outcome.ABSTAINED, Reason.CLUSTER_TOO_SMALL) if small else REPORTED)
    assert len(scene.ends()) == 80
    assert {clusters[i] for i in scene.mates()} == {1, 2, 3}


# -- only the sealed label depends on the label -----------------------------------------------------------------------


@pytest.fixture(scope="module")
def victim_and_its_member(round_of):
    usual, victim, _ = popular(round_of(seed=5, sizes=(20,)))
    return victim, usual.mates()[victim]


@pytest.mark.parametrize("fault", ["none", "gone", "deaf", "small", "learner gone"])
def test_messages_do_not_depend_on_a_peers_label(round_of, victim_and_its_member, fault):
    def play(label):
        labels = [0, 1] * 10
        labels[victim] = label
        study = round_of(
            seed=5, sizes=(20,), labels=labels, tolerated_loss=0.4, minimum_size=21 if fault == "small" else 20
        )
        scene = Scene(study, deaf={member: lambda _: True} if fault == "deaf" else {})
        if fault == "gone":
            scene.lose(member, EARLY)
        if fault == "learner gone":
            scene.lose_learner(EARLY)
        return scene.play()

    victim, member = victim_and_its_member
    zero, one = play(0), play(1)
    assert zero.deliveries() == one.deliveries()
    assert len(zero.deliveries()) > 100

    def apart(scene):
        return [event for event in scene.network.facts if not isinstance(event, Accepted)]

    assert apart(zero) == apart(one)
    told = [[(f.peer, f.label) for f in scene.facts(Accepted)] for scene in (zero, one)]
    differ = {peer for (peer, a), (_, b) in zip(*told, strict=True) if a != b}
    if fault == "none":  # the control: exactly those who asked the victim reported another label
        assert differ == askers_of(zero, victim)
        assert differ
    else:
        assert differ <= askers_of(zero, victim)


# -- every round ends ------------------------------------------------------------------------------------------------


def joining():
    hand = Hand(peer())
    hand.start()
    return hand


def closing():
    hand = committed()
    hand.run(DEADLINES.exchange)
    return hand


STAGES = {
    PeerState.JOINING: (joining, 1.0),
    PeerState.COMMITTING: (gathered, DEADLINES.join + 3.2),
    PeerState.EXCHANGING: (committed, DEADLINES.join + 3.2),
    PeerState.CLOSING: (closing, DEADLINES.exchange),
    PeerState.REPORTING: (lambda: reporting()[0], DEADLINES.report),
}


@pytest.mark.parametrize("state", STAGES)
def test_closing_a_peer_ends_its_round_once(state):
    make, now = STAGES[state]
    hand = make()
    assert hand.machine.state is state
    for _ in range(2):
        hand.machine.close(now)
        hand.settle()
    sent = state is PeerState.REPORTING
    assert hand.end == ((Outcome.FAILED, Reason.NO_RECEIPT) if sent else (Outcome.ABSTAINED, Reason.NOT_READY))
    assert hand.machine.wake_at() is None
    hand.machine.wake(1000.0)
    assert hand.settle() == []


@pytest.mark.parametrize("state", STAGES)
def test_a_peer_without_any_further_message_ends_by_itself(state):
    make, _ = STAGES[state]
    hand = make()
    hand.run(DEADLINES.report + GRACE_SECONDS)
    assert len(hand.persisted(Ended)) == 1
    assert hand.machine.over


@pytest.mark.parametrize("now", [DEADLINES.join, DEADLINES.exchange, DEADLINES.closing, DEADLINES.report + 100])
def test_after_a_delay_all_due_timers_are_handled_in_order(now):
    hand = joining()
    hand.tell(*(record(i) for i in MEMBERS[1:]))
    hand.machine.wake(now)
    hand.settle()
    assert [event.records for event in hand.facts(Gathered)] == [5]
    assert len(hand.persisted(Ended)) == (now >= DEADLINES.exchange)


def test_an_ended_peer_still_gossips_but_answers_no_label_request():
    hand = given(roster(flip_probability=0.0))
    assert hand.end == (Outcome.REFUSED, Reason.POLICY)
    hand.tell(record(8), now=20.0)
    assert keys(8).peer_id in hand.machine.directory.mates
    ask = Ask(hand.machine.opened.round_id, bytes(32), bytes(16))
    assert hand.receive(ask, keys(2).peer_id, 20.0) == Refusal("too_late")


@pytest.mark.parametrize("message", [GetManifest("h", 1), RosterReply(b""), Done(), Refusal("why")])
def test_messages_for_a_learner_are_refused_and_logged(message):
    hand = joining()
    assert hand.receive(message, keys(2).peer_id, 1.0) == Refusal("not_for_a_peer")
    assert len(hand.facts(Rejected)) == 1


def test_a_deployed_peer_is_named_by_its_id():
    hand = gathered(opened=open_round(study=False), study=False)
    assert {event.peer for event in hand.facts(Gathered)} == {keys(1).peer_id.hex()}


@pytest.mark.parametrize("ringing", [True, False])
def test_a_peer_that_was_suspended_past_the_exchange_deadline_answers_no_request(ringing, monkeypatch):
    """Messages can be handled before timers that are due."""
    hand = committed()
    if not ringing:  # the control
        monkeypatch.setattr(hand.machine, "wake", lambda now: None)
    accepted = hand.machine.my.roster
    ask = Ask(accepted.roster.round_id, accepted.digest, bytes(16))
    reply = hand.receive(ask, accepted.members[0], DEADLINES.exchange + 0.5)
    assert (reply == Refusal("too_late")) == ringing
    assert (hand.facts(Answered) == []) == ringing


@pytest.mark.parametrize("ringing", [True, False])
def test_a_peer_that_was_suspended_past_the_exchange_deadline_accepts_no_answer(ringing, monkeypatch):
    hand = committed()
    hand.run(DEADLINES.exchange - 0.1)
    (sent, *_) = hand.sent(Ask)
    if not ringing:  # the control
        monkeypatch.setattr(hand.machine, "wake", lambda now: None)
    hand.answer(sent, Answer(b"box"), DEADLINES.exchange + 0.5)
    assert (hand.facts(Held) == []) == ringing


@pytest.mark.parametrize("retry", [True, False])
def test_a_first_contact_that_has_no_round_yet_is_asked_again_and_one_that_refuses_is_not(round_of, retry):
    """Operators start peers in any order. A host without a state machine replies ``not_ready``."""

    def made(ordinal, machine):
        receive = machine.receive

        def not_yet(message, sender, now):
            if now < 4.0 and isinstance(message, Digest):
                return Refusal("not_ready", retry=retry)
            return receive(message, sender, now)

        if ordinal == 0:
            machine.receive = not_yet

    study = dataclasses.replace(round_of(seed=1, sizes=(5,)), neighbours=[[], [0], [0], [0], [0]])
    ends = Scene(study, made=made).play().ends()
    assert (set(ends.values()) == {REPORTED}) is retry
